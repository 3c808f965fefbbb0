package folder

import (
	"cmp"
	"slices"
)

// A key may have records in several files. With Config.Ordered, the files that wait are therefore read one at a time, the oldest first.
// Rotated logs do not take part: they are written at the same time, and their followers may have to wait.

// turnBytesSpare is how much a file may grow during its turn. A log that grows faster than it is read must not block the others.
const turnBytesSpare = 1 << 20

// takesTurn reports whether an entry must wait for the older files. This and the following methods need runner.mu.
func (r *runner) takesTurn(e *fileEntry) bool {
	return r.Ordered && e.isAtPath() && e.now.Size > 0 && e.now.Rotated == 0
}

// sortQueue puts the entries that need not wait first. With equal times, part-9 precedes part-10.
func (r *runner) sortQueue() {
	turn := func(e *fileEntry) int64 {
		if r.takesTurn(e) {
			return e.now.Modified
		}
		return -1
	}
	slices.SortStableFunc(r.queue, func(a, b *fileEntry) int {
		if turn(a) < 0 && turn(b) < 0 {
			return 0
		}
		return cmp.Or(cmp.Compare(turn(a), turn(b)), len(a.Path)-len(b.Path), cmp.Compare(a.Path, b.Path))
	})
}

// endTurn lets the next file begin.
func (s *readSession) endTurn() {
	if s.turn == s {
		s.turn = nil
		s.wakeLoop()
	}
}
