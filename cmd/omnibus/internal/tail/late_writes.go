package tail

import (
	"cmp"
	"os"
	"runtime"
	"slices"
	"time"
)

// LateWriteWatch is a finished file that stays open for some time. A program may still write to it, even if it is deleted.
type LateWriteWatch struct {
	file  *os.File
	end   int64
	until time.Time // zero while the program has not written to the next file
}

// lateWatchDuration is how long a finished file is checked.
const lateWatchDuration = time.Minute

// keepsRotatedOpen is false on Windows, where the name of an open file may not be free for the next rotation. Text that is added
// there is reported at the next rotation or start.
const keepsRotatedOpen = runtime.GOOS != "windows"

// WatchLateWrites watches a file that was read up to end. The watch closes the file.
func WatchLateWrites(file *os.File, end int64) *LateWriteWatch {
	l := &LateWriteWatch{file: file, end: end}
	l.startTimeout()
	return l
}

func (l *LateWriteWatch) startTimeout() {
	if l != nil && l.until.IsZero() {
		l.until = time.Now().Add(lateWatchDuration)
	}
}

// TakeLateWriteWatch returns the watch of the last finished file, or nil, for a caller that outlives the follower. Only the reading
// goroutine may call it.
func (f *Follower) TakeLateWriteWatch() *LateWriteWatch {
	l := f.late
	if f.late = nil; l == nil || l.file == nil {
		return nil
	}
	l.startTimeout()
	return l
}

// CheckDeleted returns a loss if the file has grown and is deleted. Followers find the other files by their names. The watch has
// ended unless more is true.
func (l *LateWriteWatch) CheckDeleted() (loss DataLoss, more bool) {
	name := l.file.Name()
	if grown := l.poll(); grown != nil && isDeleted(grown) {
		loss = DataLoss{name, l.end, grown.Size() - l.end, "written after the file was deleted"}
	}
	return loss, l.file != nil
}

// poll returns the file's state if it has got text. It ends the watch then, or after the timeout.
func (l *LateWriteWatch) poll() (grown os.FileInfo) {
	if l == nil || l.file == nil {
		return nil
	}
	info, err := l.file.Stat()
	if err == nil && info.Size() > l.end && l.hasText() {
		grown = info
	}
	if grown != nil || err != nil || !l.until.IsZero() && time.Now().After(l.until) {
		l.Close()
	}
	return grown
}

// checkLateWriteWatch reports text that was added to the last finished file.
func (f *Follower) checkLateWriteWatch() {
	l := f.late
	if l == nil || l.file == nil {
		return
	}
	opened := l.file.Name()
	if info := l.poll(); info != nil {
		rotated := f.listRotated()
		name := nameAt(rotated, slices.IndexFunc(rotated, (&foundFile{info: info}).isSameFile))
		f.reportLateWrite(cmp.Or(name, opened), l.end, info.Size()-l.end)
		f.markLateWriteReported(l.end, info.Size())
	}
}

// replaceLateWriteWatch ends the present watch with a last check, and watches file if that is possible. Otherwise it closes file.
func (f *Follower) replaceLateWriteWatch(file *os.File, end int64, watch bool) error {
	f.checkLateWriteWatch()
	f.late.Close()
	if !watch || !keepsRotatedOpen {
		return file.Close()
	}
	f.late = &LateWriteWatch{file: file, end: end}
	return nil
}

// hasText reports whether the file has more than allocated room after the end.
func (l *LateWriteWatch) hasText() bool {
	more := make([]byte, gapBytes)
	n, _ := l.file.ReadAt(more, l.end)
	return countNULs(more[:n]) < n
}

// Close ends the watch.
func (l *LateWriteWatch) Close() {
	if l != nil && l.file != nil {
		l.file.Close()
		l.file = nil
	}
}
