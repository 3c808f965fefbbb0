package tail

import (
	"cmp"
	"os"
	"runtime"
	"slices"
	"time"
)

// lateWriteWatch is a finished file. It is checked for some time, because text added now would be lost silently.
type lateWriteWatch struct {
	file  *os.File
	end   int64
	until time.Time
}

// lateWatchDuration is how long a finished file is checked.
const lateWatchDuration = time.Minute

// keepsRotatedOpen is false on Windows, where the name of an open file may not be free for the next rotation. Text that is added
// there is reported at the next rotation or start.
const keepsRotatedOpen = runtime.GOOS != "windows"

func (l *lateWriteWatch) check(f *Follower) {
	if l == nil || l.file == nil {
		return
	}
	info, err := l.file.Stat()
	grown := err == nil && info.Size() > l.end && l.hasText()
	if grown {
		rotated := f.listRotated()
		name := nameAt(rotated, slices.IndexFunc(rotated, (&foundFile{info: info}).isSameFile))
		f.reportLateWrite(cmp.Or(name, l.file.Name()), l.end, info.Size()-l.end)
		f.markLateWriteReported(l.end, info.Size())
	}
	if grown || err != nil || time.Now().After(l.until) {
		l.close()
	}
}

// hasText reports whether the file has more than allocated room after the end.
func (l *lateWriteWatch) hasText() bool {
	more := make([]byte, gapBytes)
	n, _ := l.file.ReadAt(more, l.end)
	return countNULs(more[:n]) < n
}

func (l *lateWriteWatch) close() {
	if l != nil && l.file != nil {
		l.file.Close()
		l.file = nil
	}
}
