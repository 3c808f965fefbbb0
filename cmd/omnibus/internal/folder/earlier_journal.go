package folder

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/bookmark"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// The default place of the progress depends on the arguments. This file finds the journal of a command that named the same files
// in another way.

// DefaultDir returns the folder of the journal for the files in root.
func DefaultDir(root, topic string) string { return filepath.Join(root, ".omnibus-"+topic) }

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

// CheckNotSent returns an error if a journal with the default name knows one of the files, and warns if one has searched their folders.
func CheckNotSent(files []string, topic string, notify func(string)) error {
	if err := (journalSearch{files: files, topic: topic}).check(); err != nil {
		return err
	}
	q := journalSearch{folders: make(map[string]folderID), topic: topic}
	for _, path := range files {
		if _, known := q.folders[filepath.Dir(path)]; !known {
			if id, found := identifyFolder(filepath.Dir(path)); found {
				q.folders[filepath.Dir(path)] = id
			}
		}
	}
	for _, other := range q.find() {
		if other.unreadable {
			notify(other.unreadableMessage())
			continue
		}
		notify(fmt.Sprintf("the command with the journal %s has searched %s: files that it has sent under other names are sent again; "+
			"put patterns in quotes, so that a command always gets the same arguments", other.dir, other.path))
	}
	return nil
}

// CheckNoOtherJournal returns an error if a folder is new to the journal in Dir, and another one with the default name has it.
func (c *Config) CheckNoOtherJournal() error {
	r, err := newRunner(*c)
	if err != nil {
		return err
	}
	r.Notify = func(string) {} // Run gives the warnings
	r.folders = peekState(c.Dir).Folders
	return r.searchInNewFolders(r.takeSnapshot(), r.folders).check()
}

// reportOtherJournals warns of the default journals of folders that are not among the known ones. It must follow the first snapshot.
func (r *runner) reportOtherJournals(known map[string]folderID) {
	for _, other := range r.searchInNewFolders(r.view, known).find() {
		if other.unreadable {
			r.Notify(other.unreadableMessage())
			continue
		}
		r.Notify(fmt.Sprintf("%s is new to the journal %s, so its progress in %s is ignored: lines may be sent twice or left out", other.path, r.Dir, other.dir))
	}
}

// reportNewJournal must follow the first snapshot of a journal without files. Other journals cannot always be found, and a relative
// path depends on the working directory, so each says that it begins.
func (r *runner) reportNewJournal() {
	if files := len(r.view.matched); files > 0 && !r.FromEnd {
		r.Notify(fmt.Sprintf("%s is a new journal, so the matching files (%d) are sent from their beginnings, also those that another command has sent", r.Dir, files))
	}
}

// reportJournalBelow warns if a default journal shares a folder with one below it, as when their first runs overlapped. Only the upper
// command warns, because it can exclude the folder.
func (r *runner) reportJournalBelow() {
	if filepath.Base(r.Dir) != DefaultDir("", r.Topic) {
		return
	}
	root := r.selection.absolute(filepath.Dir(r.Dir))
	for folder := range r.view.listings {
		if !strings.HasPrefix(r.selection.absolute(folder), root+string(filepath.Separator)) {
			continue
		}
		dir := DefaultDir(folder, r.Topic)
		if others := peekState(dir).readFolders(); len(others) > 0 {
			if common := commonFolders(r.view.folders, others); len(common) > 0 {
				r.notifyOnce(fmt.Sprintf("%s is also searched with the journal %s, so lines may be sent twice: "+
					"--exclude that folder, or delete that journal if its command is no longer used", slices.Min(common), dir))
			}
		}
	}
}

// journalSearch looks for a journal with the default name that knows one of the files, or has searched one of the folders. The
// folders count because their files may have been compressed, moved or deleted since.
type journalSearch struct {
	files   []string
	folders map[string]folderID
	topic   string
	own     string // the journal of this command, if it has one
}

// searchInNewFolders returns the search for the folders of a snapshot that are not known, and for their files.
func (r *runner) searchInNewFolders(v *folderSnapshot, known map[string]folderID) journalSearch {
	q := journalSearch{folders: maps.Clone(v.folders), topic: r.Topic, own: r.Dir}
	for _, folder := range commonFolders(v.folders, slices.Collect(maps.Values(known))) {
		delete(q.folders, folder)
	}
	for path := range v.matched {
		if _, isNew := q.folders[filepath.Dir(path)]; isNew {
			q.files = append(q.files, path)
		}
	}
	return q
}

// otherJournal is the folder of a journal, and a file or folder that it knows.
type otherJournal struct {
	dir, path  string
	unreadable bool // it is above the files, and may know any of them; path is empty
}

func (o otherJournal) unreadableMessage() string {
	return fmt.Sprintf("the journal %s of another command cannot be read: if that command has searched the same folders, lines are sent twice", o.dir)
}

func (q journalSearch) check() error {
	found := slices.DeleteFunc(q.find(), func(other otherJournal) bool { return other.unreadable })
	if len(found) == 0 {
		return nil
	}
	first := found[0]
	subject := first.path + " was"
	if _, isFolder := q.folders[first.path]; isFolder {
		subject = "files of " + first.path + " may have been"
	}
	switch {
	case q.own != "" && HasState(q.own):
		return fmt.Errorf("%s sent with the journal %s, and journals cannot be merged: leave that folder to its own command, "+
			"or add --resume=%s to send its files again", subject, first.dir, q.own)
	case len(found) > 1:
		return fmt.Errorf("%s sent with the journal %s, and others with %s, and journals cannot be merged: keep separate commands, "+
			"or name another place with --resume=PATH to send everything again", subject, first.dir, found[1].dir)
	}
	return fmt.Errorf("%s sent with the journal %s: add --resume=%[2]s to continue from there, or name another place "+
		"with --resume=PATH to send everything again", subject, first.dir)
}

// find returns the journals in the same folders or above them, or else those from whose folders the files were moved.
func (q journalSearch) find() (found []otherJournal) {
	inodes, places := make(map[uint64]string), make(map[string]bool)
	addWithParents := func(folder string) {
		for folder, _ = filepath.Abs(folder); !places[folder]; folder = filepath.Dir(folder) {
			places[folder] = true
		}
	}
	for folder := range q.folders {
		addWithParents(folder)
		if absolute, err := filepath.Abs(folder); err == nil {
			addWithParents(resolveLinks(absolute))
		}
	}
	for _, path := range q.files {
		if info, err := sysfile.Stat(path); err == nil { // reading the file reports the error
			inodes[tail.Inode(info)] = path
		}
		addWithParents(filepath.Dir(path))
		if _, err := os.Readlink(path); err == nil {
			target, _ := filepath.EvalSymlinks(path)
			addWithParents(filepath.Dir(target))
		}
	}
	for _, place := range slices.Sorted(maps.Keys(places)) {
		dir := DefaultDir(place, q.topic)
		if sameFile(dir, q.own) {
			continue
		}
		s := peekState(dir)
		if path := s.findKnown(inodes, q.folders); path != "" || s.unreadable {
			found = append(found, otherJournal{dir, path, path == ""})
		}
	}
	if len(found) == 0 {
		return q.findFormerJournals(inodes)
	}
	return found
}

// findFormerJournals returns the journals near a new default one that have sent one of the files, which was then moved.
func (q journalSearch) findFormerJournals(files map[uint64]string) (found []otherJournal) {
	if filepath.Base(q.own) != DefaultDir("", q.topic) || HasState(q.own) {
		return nil
	}
	for _, dir := range append(SiblingStates(q.own), inSubfolders(filepath.Dir(q.own), filepath.Base(q.own))...) {
		if path := peekState(dir).findMoved(files); path != "" {
			found = append(found, otherJournal{dir: dir, path: path})
		}
	}
	return found
}

// findMoved returns one of the files that the journal knows under any name, or "". After a kill only its notes show what was sent.
func (s *state) findMoved(files map[uint64]string) string {
	for _, slot := range slices.DeleteFunc(s.Slots, func(slot *savedFileState) bool { return slot == nil }) {
		for _, text := range slot.texts() {
			path, found := files[text.Part.Inode]
			if found && text.Part.Born.Equal(sysfile.CreationTime(path)) && (!text.Part.Born.IsZero() || text.Part.Bytes > 0 && text.Part.BeginsFile(path)) {
				return path
			}
		}
	}
	return ""
}

// findKnown returns one of the files or folders that the journal knows, or "".
func (s *state) findKnown(files map[uint64]string, folders map[string]folderID) string {
	for _, slot := range s.Slots {
		if path := slot.findAmong(files); path != "" {
			return path
		}
	}
	if common := commonFolders(folders, s.readFolders()); len(common) > 0 {
		return slices.Min(common)
	}
	return ""
}

// commonFolders returns the names of the folders that others has too, under any name.
func commonFolders(folders map[string]folderID, others []folderID) (names []string) {
	byInode := make(map[uint64][]folderID, len(others))
	for _, id := range others {
		byInode[id.Inode] = append(byInode[id.Inode], id)
	}
	for name, id := range folders {
		if slices.ContainsFunc(byInode[id.Inode], id.equal) {
			names = append(names, name)
		}
	}
	return names
}

// readFolders returns the folders whose files the journal's command reads.
func (s *state) readFolders() []folderID {
	folders := slices.Collect(maps.Values(s.Folders))
	if olddir, found := identifyFolder(tail.UnescapePath(s.Olddir)); found {
		return append(folders, olddir)
	}
	return folders
}

// peekState returns the state in a journal's folder, with escaped paths. A journal that cannot be read, such as another user's, is
// assumed to have searched the folder that it is in.
func peekState(dir string) *state {
	s := new(state)
	text, err := os.ReadFile(filepath.Join(dir, stateName))
	if os.IsNotExist(err) || err == nil && json.Unmarshal(text, s) == nil {
		return s
	}
	if id, found := identifyFolder(filepath.Dir(dir)); found && IsFolder(dir) {
		return &state{Folders: map[string]folderID{filepath.Dir(dir): id}, unreadable: true}
	}
	return new(state)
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

// hasBookmark reports whether a file has a bookmark, or is in that of a list.
func (a *fileMatcher) hasBookmark(path string) bool {
	if a.bookmarked == nil {
		a.bookmarked = make(map[string]bool)
		for folder, listing := range a.folderSnapshot.listings {
			if listing == nil {
				continue
			}
			for _, entry := range listing.Entries {
				if strings.HasSuffix(entry.Name(), bookmark.Suffix) && entry.Type().IsRegular() {
					for _, name := range bookmark.InputNames(filepath.Join(folder, entry.Name()), a.Topic) {
						// The name may be relative to another working directory.
						a.bookmarked[a.selection.absolute(name)] = true
						a.bookmarked[a.selection.absolute(filepath.Join(folder, filepath.Base(name)))] = true
					}
				}
			}
		}
	}
	_, err := sysfile.Lstat(path + bookmark.Suffix)
	return err == nil || a.bookmarked[a.selection.absolute(path)]
}
