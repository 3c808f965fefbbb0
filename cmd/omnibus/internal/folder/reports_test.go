package folder

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
)

// The file is deleted between the scan that sees it grow and its session, which a test of the command cannot arrange.
func TestReportGone_TextThatWasSeenButNotReadIsLost(t *testing.T) {
	for size, lost := range map[int64]int{3: 0, 6: 1} {
		said := ""
		r := &runner{view: new(folderSnapshot), Config: Config{Notify: func(text string) { said += text }}}
		e := &fileEntry{savedFileState: savedFileState{progress: progress{Path: filepath.Join(t.TempDir(), "a"), Lines: 1}, Seen: pathState{fileStat: fileStat{7, 3, 1, 1}}}}
		e.Part = tail.SavedFile{Fingerprint: tail.Fingerprint{Bytes: 3}, LocationHints: tail.LocationHints{Inode: 7}}
		e.recordPathState(pathState{fileStat: fileStat{7, size, 2, 2}})
		e.recordPathState(pathState{})
		(&readSession{runner: r, entry: e, at: e.progress}).reportGone()
		if len(r.losses) != lost || strings.Count(said, "after line 1 are not sent") != lost {
			t.Errorf("size %d: %v, %q", size, r.losses, said)
		}
	}
}

// The file waits for a log that is busy, which a test of the command cannot arrange.
func TestReportRemovedFiles(t *testing.T) {
	for read, want := range map[string]int{"line\n": 0, "other\n": 1} {
		said, log, waiting := "", &fileEntry{running: true}, &pendingFile{log: "a"}
		log.Path = "a"
		waiting.head.Add([]byte("line\n"))
		r := &runner{Config: Config{Notify: func(text string) { said += text }}, entries: []*fileEntry{log}, waiting: map[string]*pendingFile{"a.1": waiting}}
		(&fileMatcher{runner: r, folderSnapshot: &folderSnapshot{taken: time.Now()}}).recordRemovedFiles()
		r.reportRemovedFiles(false)
		log.Part.Add([]byte(read))
		log.caughtUp = time.Now().Add(time.Second)
		if r.reportRemovedFiles(false); strings.Count(said, "a.1 was removed while it waited") != want {
			t.Errorf("after %q: %q", read, said)
		}
	}
}

func TestIsSnapshotStale_WithoutANewModificationTime(t *testing.T) {
	if windows {
		t.Skip("needs links and change times")
	}
	dir, target, old := t.TempDir(), filepath.Join(t.TempDir(), "a"), time.Now().AddDate(0, 0, -1)
	r := &runner{Config: Config{Patterns: []string{dir}}}
	var err error
	r.selection, err = newPathSelector(&r.Config)
	if err := errors.Join(err, os.Symlink(target, filepath.Join(dir, "link")), os.Chtimes(dir, old, old)); err != nil {
		t.Fatal(err)
	}
	for name, change := range map[string]func() error{
		"a link gets its target": func() error { return os.WriteFile(target, nil, 0o600) },
		"the time is set back": func() error {
			return errors.Join(os.WriteFile(filepath.Join(dir, "b"), nil, 0o600), os.Chtimes(dir, old, old))
		},
	} {
		v := r.takeSnapshot()
		for r.isSnapshotStale(v) {
			v = r.takeSnapshot()
		}
		if err := change(); err != nil || !r.isSnapshotStale(v) {
			t.Errorf("%s: not stale, %v", name, err)
		}
	}
}
