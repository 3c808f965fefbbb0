package folder

import (
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
)

// The path's next entry inherits column names only from one that is not closed yet.
func TestEnd_AFileThatIsGoneIsFinishedOnlyAfterTheNextScan(t *testing.T) {
	r := &runner{matching: make(chan struct{}, 1), byPath: make(map[string]*fileEntry)}
	e := r.addEntry(progress{Path: "app.log"})
	(&readSession{runner: r, entry: e}).end(t.Context(), errGone)
	if r.needsSession(e) {
		t.Error("a session is due before the scan")
	}
	if r.matchFiles(new(folderSnapshot), false); !r.needsSession(e) {
		t.Error("no session is due after the scan")
	}
}

func TestMayBegin_WaitsAsLongAsAnOlderFileIsBeingRead(t *testing.T) {
	for _, running := range []bool{false, true} {
		r := &runner{Config: Config{Ordered: true, Follow: true}, byPath: make(map[string]*fileEntry)}
		older, newer := r.addEntry(progress{Path: "a.txt"}), r.addEntry(progress{Path: "b.txt"})
		older.now.fileStat, older.running = fileStat{Size: 1, Modified: 1}, running
		newer.now.fileStat, newer.queued = fileStat{Size: 1, Modified: 2}, true
		r.queue, r.order.blocked = []*fileEntry{newer}, time.Now().Add(-2*barrierWaitMax)
		if r.orderQueue(); r.order.mayBegin(newer) == running {
			t.Errorf("the older file is being read: %v; the newer one may begin: %[1]v", running)
		}
	}
}

func TestCheckGrowingRecord_EndsTheTurn(t *testing.T) {
	r, warnings := new(runner), 0
	r.Notify = func(string) { warnings++ }
	file := &fileReader{readSession: &readSession{runner: r, entry: new(fileEntry)}}
	r.order.turn = file.readSession
	for want, growing := range []time.Duration{0, 2 * barrierWaitMax} {
		file.active = time.Now().Add(growing)
		if file.checkGrowingRecord(); warnings != want || (r.order.turn == nil) != (want == 1) {
			t.Errorf("after %v: %d warnings, and the turn is %p", growing, warnings, r.order.turn)
		}
	}
}

func TestNewSession_IgnoresTheTimeOfAnEarlierFileWithTheSameInodeNumber(t *testing.T) {
	born := time.Unix(100, 0)
	for changed, want := range map[time.Time]bool{born.Add(-time.Second): false, born: true} {
		r := &runner{byPath: make(map[string]*fileEntry), view: new(folderSnapshot)}
		r.Input = new(input.Options)
		e := r.addEntry(progress{Path: "app.log", Lines: 1})
		e.Part.Bytes, e.Part.Inode, e.Part.Born = 2, 7, born
		e.Seen.fileStat = fileStat{Inode: 7, Size: 2, Modified: changed.UnixNano(), Changed: changed.UnixNano()}
		if completed := r.newSession(e).completed; completed.Equal(changed) != want {
			t.Errorf("seen at %v: completed at %v", changed, completed)
		}
	}
}

func TestReuseClearedSlots_NothingLeadsToTheNextEntryOfASlot(t *testing.T) {
	r := &runner{byPath: make(map[string]*fileEntry)}
	cleared, waiting := r.addEntry(progress{Path: "app.log.1"}), r.addEntry(progress{Path: "app.log"})
	cleared.queued, r.queue, waiting.after = true, []*fileEntry{cleared}, cleared
	r.detachFromPath(cleared)
	if r.clearSlot(cleared); r.addEntry(progress{Path: "early.log"}) == cleared {
		t.Fatal("the slot was reused within its snapshot")
	}
	r.reuseClearedSlots()
	if r.addEntry(progress{Path: "other.log"}) != cleared || len(r.queue) > 0 || waiting.after != nil {
		t.Errorf("the slot has %q, %d entries are queued, and the log waits for %p", cleared.Path, len(r.queue), waiting.after)
	}
}
