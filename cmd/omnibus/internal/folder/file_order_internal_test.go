package folder

import (
	"testing"
	"time"
)

func TestALogThatWasCompressedBeforeItsEndWasReadPrecedesTheNextOne(t *testing.T) {
	compressed := time.Unix(100, 0)
	old, next := &fileEntry{now: pathState{Rotated: 1}}, new(fileEntry)
	old.Path, old.Modified, old.Part.Born, old.Part.Inode = "a-1.log", compressed, compressed, 1
	next.Path, next.Part.Inode = "a-2.log", 2
	next.now.fileStat = fileStat{Inode: 2, Size: 1, Modified: compressed.Add(-time.Second).UnixNano()}
	r := &runner{entries: []*fileEntry{old, next}}
	if r.limitTimesByDates(); old.unreadSince() >= next.unreadSince() {
		t.Errorf("the old log has the time %d, and the next one %d", old.unreadSince(), next.unreadSince())
	}
	if old.Seen = old.now; old.unreadSince() != never {
		t.Error("the old log is read, and still delays the next one")
	}
}
