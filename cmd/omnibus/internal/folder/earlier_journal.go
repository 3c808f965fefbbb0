package folder

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// The default place of the progress depends on the arguments. This file finds the journal of a command that named the same files
// in another way.

// DefaultDir returns the folder of the journal for the files in root.
func DefaultDir(root, topic string) string { return filepath.Join(root, ".omnibus-"+topic) }

// MatchingFiles returns the files that the patterns match now.
func (c *Config) MatchingFiles() ([]string, error) {
	r, err := newRunner(*c)
	if err != nil {
		return nil, err
	}
	r.Notify = func(string) {} // Run gives the warnings
	return slices.Sorted(maps.Keys(r.takeSnapshot().matched)), nil
}

// EarlierFiles returns the files that the patterns had with earlier dates, from a tail.DateOf on.
func (c *Config) EarlierFiles(from string) []tail.RelatedFile {
	if !slices.ContainsFunc(c.Patterns, func(pattern string) bool { return tail.DateOf(pattern) != "" }) {
		return nil
	}
	selection, err := newPathSelector(c)
	if err != nil {
		return nil
	}
	return tail.EarlierFiles(c.Patterns, func(path string) bool {
		return tail.DateOf(path) < from || selection.includes(path) || selection.excludes(path)
	})
}

// MatchesJournal reports whether dir is a journal with these settings, and the patterns match the name of one of its files.
func (c *Config) MatchesJournal(dir string) bool {
	s, err := readState(&Config{Dir: dir, Fixed: c.settings()})
	if s == nil || err != nil {
		return false
	}
	selection, err := newPathSelector(c)
	return err == nil && slices.ContainsFunc(s.Slots, func(slot *savedFileState) bool { return slot.Path != "" && selection.includes(slot.Path) })
}

// SentTexts returns the texts that a journal has stored. found is false unless it is one for the topic.
func SentTexts(dir, topic string) (texts []tail.ReadText, found bool) {
	s, err := readState(&Config{Dir: dir, Fixed: map[string]string{TopicSetting: topic}})
	if s == nil || err != nil {
		return nil, false
	}
	for _, slot := range s.Slots {
		for _, at := range slot.texts() {
			if !at.Pending {
				texts = append(texts, tail.ReadText{Fingerprint: at.Part.Fingerprint, Modified: at.Modified})
			}
		}
	}
	return texts, true
}

// CheckNotSent returns an error if findEarlierJournal finds one.
func CheckNotSent(files []string, topic string) error {
	if path, dir := findEarlierJournal(files, topic); path != "" {
		return fmt.Errorf("%s was sent with the journal %s: add --resume=%[2]s to continue from there, or name another place "+
			"with --resume=PATH to send everything again", path, dir)
	}
	return nil
}

// reportEarlierJournal must be called at the first start, before the state is saved.
func (r *runner) reportEarlierJournal() {
	if path, dir := findEarlierJournal(slices.Collect(maps.Keys(r.view.matched)), r.Topic); path != "" {
		r.Notify(fmt.Sprintf("%s is a new journal, so the progress of %s in %s is ignored: lines may be sent twice or left out", r.Dir, path, dir))
	}
}

// findEarlierJournal returns one of the files that is known to a journal with the default name, in the file's folder or above it.
func findEarlierJournal(files []string, topic string) (file, journal string) {
	inodes, folders := make(map[uint64]string), make(map[string]bool)
	for _, path := range files {
		if info, err := sysfile.Stat(path); err == nil { // reading the file reports the error
			inodes[tail.Inode(info)] = path
		}
		target := path
		if _, err := os.Readlink(path); err == nil {
			target, _ = filepath.EvalSymlinks(path)
		}
		for _, name := range []string{path, target} {
			for folder, _ := filepath.Abs(filepath.Dir(name)); !folders[folder]; folder = filepath.Dir(folder) {
				folders[folder] = true
			}
		}
	}
	for _, folder := range slices.Sorted(maps.Keys(folders)) {
		dir := DefaultDir(folder, topic)
		var s state
		if text, err := os.ReadFile(filepath.Join(dir, stateName)); err != nil || json.Unmarshal(text, &s) != nil {
			continue
		}
		for _, slot := range s.Slots {
			if path := slot.findAmong(inodes); path != "" {
				return path, dir
			}
		}
	}
	return "", ""
}

// findAmong returns the path of the slot's file, or of the log that has followed it, or "".
func (s *savedFileState) findAmong(inodes map[uint64]string) string {
	if s == nil || s.Path == "" {
		return ""
	}
	if path, found := inodes[s.Part.Inode]; found && s.Part.Born.Equal(sysfile.CreationTime(path)) {
		return path
	}
	if info, err := sysfile.Stat(tail.UnescapePath(s.Path)); err == nil {
		return inodes[tail.Inode(info)]
	}
	return ""
}
