package tail

import (
	"os"
	"slices"
	"sync"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// A log that waits for its turn may be compressed while a program still writes to it. Its archive lacks those lines.

// waitingWatchesMax limits the open files during a backlog.
const waitingWatchesMax = 4

// waitingWatches has the files that were seen at the path, and have not been opened for reading.
type waitingWatches struct {
	mu     sync.Mutex
	list   []*LateWriteWatch
	opened os.FileInfo // the last file that was opened for reading, or got a watch of the follower
}

// watchWaitingFiles watches the file at the path, and reports the earlier ones that have grown after their deletion.
func (f *Follower) watchWaitingFiles() {
	if !keepsRotatedOpen {
		return
	}
	for _, loss := range f.waiting.check(f) {
		f.reportLoss(loss, RemovedFileMessage(loss))
	}
}

func (w *waitingWatches) check(f *Follower) (losses []DataLoss) {
	w.mu.Lock()
	defer w.mu.Unlock()
	log, err := sysfile.Stat(f.Path)
	unwatched := err == nil && log.Mode().IsRegular() && !os.SameFile(log, w.opened)
	w.list = slices.DeleteFunc(w.list, func(l *LateWriteWatch) bool {
		if info, err := l.file.Stat(); err == nil && l.unread != nil {
			l.end = info.Size() // without an archive, other checks report this text
			if unwatched = unwatched && !os.SameFile(info, log); !isDeleted(info) {
				return false
			}
		}
		loss, more := l.CheckRemoved(func(uint64) bool { return true })
		if loss.Bytes > 0 {
			losses = append(losses, loss)
		}
		return !more
	})
	if unwatched && !f.isClosed() {
		w.add(Config{Path: f.Path, Olddir: f.Olddir}, log.Size())
	}
	return losses
}

func (w *waitingWatches) add(log Config, size int64) {
	file, err := sysfile.Open(log.Path)
	if err != nil {
		return // the reader reports it
	}
	if len(w.list) == waitingWatchesMax {
		i := max(0, slices.IndexFunc(w.list, func(l *LateWriteWatch) bool { return !hasWriter(l.file) }))
		w.list[i].Close()
		w.list = slices.Delete(w.list, i, i+1)
	}
	w.list = append(w.list, &LateWriteWatch{file: file, end: size, unread: &log})
}

// release ends the watch of a file that the follower has opened.
func (w *waitingWatches) release(info os.FileInfo) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.opened = info
	w.list = slices.DeleteFunc(w.list, func(l *LateWriteWatch) bool {
		if l.Inode() == inode(info) {
			l.Close()
		}
		return l.file == nil
	})
}

// take returns the watches of deleted files, and ends the others.
func (w *waitingWatches) take() (deleted []*LateWriteWatch) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, l := range w.list {
		if stillExists(l.file) {
			l.Close()
		} else {
			deleted = append(deleted, l)
		}
	}
	w.list = nil
	return deleted
}
