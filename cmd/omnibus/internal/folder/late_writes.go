package folder

import (
	"fmt"
	"maps"
	"slices"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// A program may write to a deleted or moved file after its last session. These methods report that. They are called with runner.mu held.

// addWatch checks a file at each scan, unless it has a watch.
func (r *runner) addWatch(watch *tail.LateWriteWatch) {
	key := watchKey{watch.Name(), watch.Inode()}
	if !r.runsForever() || r.watches[key] != nil || !r.hasDescriptor(0) {
		watch.Close()
		return
	}
	r.watches[key], r.descriptors = watch, r.descriptors-1
}

func (r *runner) removeWatch(key watchKey) {
	if watch := r.watches[key]; watch != nil {
		watch.Close()
		delete(r.watches, key)
		r.descriptors++
	}
}

// watchKey identifies a watched file. Its inode number is not reused while it is open.
type watchKey struct {
	name  string
	inode uint64
}

// watchHeldFile watches an entry's open file from its present end, unless a follower has finished it.
func (r *runner) watchHeldFile(e *fileEntry) {
	if slices.ContainsFunc(e.Earlier, func(p progress) bool { return p.Part.Inode == e.heldStamp.Inode }) {
		return
	}
	if now, exists := statOpenFile(e.held.Fd()); !exists {
		if file := duplicate(e.held); file != nil {
			r.addWatch(tail.WatchLateWrites(file, now.Size))
		}
	}
}

// reopenRenamedLogs opens the logs that got a name which does not match before this process started. Only an open file shows their growth.
func (a *fileMatcher) reopenRenamedLogs() {
	for _, e := range a.byPath {
		absent := e.now.fileStat == fileStat{} && !e.dormant && !e.single && e.Part.Bytes > 0
		if !absent || !a.runsForever() || e.ran || e.running || e.held != nil || a.unmatchedNameOf(e.Part.LocationHints) == "" || !a.hasDescriptor(0) {
			continue
		}
		file, err := sysfile.Open(a.unmatchedPathOf(e.Part.Inode))
		if err != nil {
			continue // its session reports that
		}
		e.held, a.descriptors = file, a.descriptors-1
		if e.heldStamp, _ = statOpenFile(file.Fd()); e.heldStamp.Inode != e.Part.Inode {
			a.closeIdleFile(e)
		}
	}
}

// checkWatches reports such files that have grown, and removes the watches that have ended.
func (r *runner) checkWatches() {
	maps.DeleteFunc(r.watches, func(_ watchKey, watch *tail.LateWriteWatch) bool {
		loss, more := watch.CheckRemoved(r.view.pollsInode)
		if loss.Bytes > 0 {
			r.losses = append(r.losses, loss)
			r.Notify(tail.RemovedFileMessage(loss))
		}
		if !more {
			r.descriptors++
		}
		return !more
	})
}

// pollsInode reports whether the growth of a file causes a session: it matches, or is a rotated file in a folder of matching ones.
func (v *folderSnapshot) pollsInode(inode uint64) bool {
	if v.matchesInode(inode) {
		return true
	}
	for _, files := range v.rotated {
		if slices.ContainsFunc(files, func(f *file) bool { return f.Inode == inode }) {
			return v.unmatchedPathOf(inode) != ""
		}
	}
	return false
}

// withdrawLoss must be called when an entry's file has returned, so that its late lines are read.
func (r *runner) withdrawLoss(e *fileEntry) {
	r.losses = slices.DeleteFunc(r.losses, func(loss tail.DataLoss) bool {
		withdrawn := loss.File == e.Path && loss.From == e.Part.Bytes && loss.Why == tail.WrittenAfterDeletion
		if withdrawn {
			r.Notify(fmt.Sprintf("%s has returned, so its lines after byte %d are sent, although they were reported as missing", e.Path, loss.From))
		}
		return withdrawn
	})
}

// closeWatches checks the watched files a last time.
func (r *runner) closeWatches() {
	r.checkWatches()
	for _, watch := range r.watches {
		watch.Close()
	}
}
