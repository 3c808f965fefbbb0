package folder

import (
	"bytes"
	"fmt"
	"io"
	"path/filepath"
	"slices"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// Logs of several folders may have the same name. The name of a file in --olddir then does not say whose it is.

// hasTextOfNamesake reports whether a file in --olddir begins with text that was read from another log of that name, and not from this one.
func (r *runner) hasTextOfNamesake(log, name string) bool {
	if !r.isOlddir(filepath.Dir(name)) {
		return false
	}
	var own, others []tail.Fingerprint
	r.mu.Lock()
	for _, e := range r.entries {
		if filepath.Base(e.Path) != filepath.Base(log) {
			continue
		}
		texts := &others
		if e.Path == log {
			texts = &own
		}
		*texts = append(*texts, e.Part.Fingerprint)
		for _, earlier := range e.Earlier {
			*texts = append(*texts, earlier.Part.Fingerprint)
		}
	}
	r.mu.Unlock()
	if len(others) == 0 {
		return false
	}
	file, err := sysfile.Open(name)
	if err != nil {
		return false // the follower reports it
	}
	text := tail.OpenStatic(file, true)
	defer text.Close()
	head, _ := io.ReadAll(io.LimitReader(text, headBytes))
	begins := func(sum tail.Fingerprint) bool { return sum.Bytes > 0 && sum.LikelyPrefixOf(bytes.NewReader(head)) }
	return slices.ContainsFunc(others, begins) && !slices.ContainsFunc(own, begins)
}

// reportSharedOlddir warns if files in --olddir may be those of several logs.
func (a *fileMatcher) reportSharedOlddir() {
	for log, files := range a.rotated {
		i := slices.IndexFunc(files, func(f *file) bool { return a.isOlddir(filepath.Dir(f.path)) })
		if i < 0 || a.byPath[log] == nil {
			continue
		}
		name := filepath.Base(log)
		if slices.ContainsFunc(files[i].origins, func(o rotationSource) bool {
			return o.log != log && filepath.Base(o.log) == name && a.byPath[o.log] != nil
		}) {
			a.notifyOnce(fmt.Sprintf("several logs are named %s, so a file in %s that was rotated before any of it was read may be sent for each "+
				"of them: use a separate command for the logs that are rotated to that folder", name, a.Olddir))
		}
	}
}

// skipEarlierRotations makes the empty logs begin when they were last seen, if an earlier file of their path was sent and not found again.
// A new --olddir may have that file. The inventory names what is left out.
func (s *state) skipEarlierRotations() {
	gone := make(map[string]bool)
	for _, e := range s.Slots {
		gone[e.Path] = gone[e.Path] || e.Closed && e.Lines > 0
	}
	for _, e := range s.Slots {
		if emptied := e.Seen.time().Add(1); gone[e.Path] && e.Part.Bytes == 0 && e.Seen.Size == 0 && emptied.After(e.Part.Since) {
			e.Part.Since, e.Modified = emptied, emptied
		}
	}
}

// reportSentFilesInOlddir warns if a new --olddir has files that a pattern has matched.
func (r *runner) reportSentFilesInOlddir(files []*savedFileState) {
	if i := slices.IndexFunc(files, func(e *savedFileState) bool { return e.Path != "" && r.isOlddir(filepath.Dir(e.Path)) }); i >= 0 {
		r.Notify(fmt.Sprintf("%s was read as a log before --olddir named its folder: if it is a rotated file, lines may be sent twice", files[i].Path))
	}
}

// familyInAllFolders adds to the family of a log the entries like old/app.log.1, unless their folder has had a log of that name itself.
func (a *fileMatcher) familyInAllFolders(log string) []*fileEntry {
	family, checked := a.family[log], make(map[string]bool)
	for _, f := range a.rotated[log] {
		namesake := filepath.Join(filepath.Dir(f.path), filepath.Base(log))
		if namesake == log && tail.IsCopyName(f.path, log, true) { // it is rotated within its folder
			return a.family[log]
		}
		if namesake == log || checked[namesake] {
			continue
		}
		checked[namesake] = true
		if !a.isOrWasLog(namesake) {
			family = slices.Concat(family, a.family[namesake])
		}
	}
	return family
}
