package folder

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
)

func TestMatchRotatedFile_WaitsIfItsLogWasDetachedDuringTheScan(t *testing.T) {
	a := &fileMatcher{runner: new(runner), folderSnapshot: &folderSnapshot{taken: time.Now()}}
	for after, want := range map[time.Duration]bool{-time.Second: true, time.Second: false} {
		log := &fileEntry{savedFileState: savedFileState{progress: progress{Path: "app.log"}, Gone: a.taken.Add(after)}}
		if got := a.isReadyToMatch(&file{fileStat: fileStat{Size: 1}}, new(pendingFile), []*fileEntry{log}); got != want {
			t.Errorf("detached %v after the snapshot: ready is %v", after, got)
		}
	}
}

func TestRecordRetry_EndsOnlyAfterManyAttemptsAtAnUnchangedPath(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := new(fileEntry)
		attempts := func(pause time.Duration) (n int) {
			for e.recordRetry(nil); e.recordRetry(errReassign); time.Sleep(pause) {
				n++
			}
			return n
		}
		if often, paused := attempts(time.Second), attempts(time.Hour); often != 31 || paused != retriesMax {
			t.Errorf("%d attempts, and %d in a paused process", often, paused)
		}
		if e.changed = time.Now(); !e.recordRetry(tail.ErrRotating) {
			t.Error("no attempt follows a change of the path")
		}
	})
}
