package folder

import (
	"testing"
	"time"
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
