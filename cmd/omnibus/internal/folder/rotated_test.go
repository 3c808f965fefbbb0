package folder

import (
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
)

func TestMatchRotatedFile_ANewTemporaryFileWaitsForItsCopy(t *testing.T) {
	for _, c := range []struct {
		renamed, copyWritten time.Duration // how long ago
		waits                bool
	}{{0, time.Hour, true}, {30 * time.Second, 0, true}, {30 * time.Second, 20 * time.Second, false}, {time.Hour, 0, false}} {
		changed := func(ago time.Duration, relation tail.RotationKind) *file {
			return &file{fileStat: fileStat{Changed: time.Now().Add(settleTime/2 - ago).UnixNano()}, origins: []rotationSource{{"app.log", relation}}}
		}
		files := []*file{changed(c.renamed, tail.Temporary), changed(c.copyWritten, tail.Suffixed)}
		a := &fileMatcher{runner: new(runner), folderSnapshot: &folderSnapshot{rotated: map[string][]*file{"app.log": files}}}
		if waits := a.matchRotatedFile(files[0]); waits != c.waits || a.stale != c.waits {
			t.Errorf("%+v: waits %v, scans again %v", c, waits, a.stale)
		}
		if files[0].Modified = files[0].Changed; a.matchRotatedFile(files[0]) {
			t.Errorf("%+v: a file that was just written waits", c)
		}
	}
}

func TestMatchRotatedFile_WaitsIfItsLogWasDetachedDuringTheScan(t *testing.T) {
	a := &fileMatcher{runner: new(runner), folderSnapshot: &folderSnapshot{taken: time.Now()}}
	for after, want := range map[time.Duration]bool{-time.Second: true, time.Second: false} {
		log := &fileEntry{savedFileState: savedFileState{progress: progress{Path: "app.log"}, Gone: a.taken.Add(after)}}
		if got := a.isReadyToMatch(&file{fileStat: fileStat{Size: 1}}, new(pendingFile), []*fileEntry{log}); got != want {
			t.Errorf("detached %v after the snapshot: ready is %v", after, got)
		}
	}
}
