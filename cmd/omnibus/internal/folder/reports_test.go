package folder

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
)

// The file is deleted between the scan that sees it grow and its session, which a test of the command cannot arrange.
func TestReportGone_TextThatWasSeenButNotReadIsLost(t *testing.T) {
	for size, lost := range map[int64]int{3: 0, 6: 1} {
		said := ""
		r := &runner{Config: Config{Notify: func(text string) { said += text }}}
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
