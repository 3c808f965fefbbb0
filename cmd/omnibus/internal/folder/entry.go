package folder

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

const (
	// forgetAfter is how long a file that is gone is remembered, in case its file system is mounted again. goneMax limits the
	// number of such files.
	forgetAfter = 24 * time.Hour
	goneMax     = 20_000
)

// fileEntry is a known file or log. runner.mu guards its fields.
type fileEntry struct {
	savedFileState
	index int

	dormant bool // the patterns of this run do not match Path
	link    bool
	isNew   bool // the present snapshot has added it
	// single means that the entry belongs to its file and not to its path, because a rotation may give the path another log's file.
	single  bool
	renamed string // tail.SiblingLogs.Renamed
	// givenTo is the log that has taken over the entry in its present file. If the entry has left it again, that log's follower does not
	// find the file, and a second attempt would repeat forever.
	givenTo string

	date      string // see dateOfLog
	timeLimit int64  // see limitTimesByDates; 0 for none

	now         pathState
	changed     time.Time          // when now last changed
	changing    time.Time          // since when it has changed without a pause of settleTime
	last        fileStat           // the last now that had a file
	version     *tail.FinishedFile // the file of now if it is not the entry's, or nil
	growthIsNew bool               // the last scan has set Grown
	caughtUp    time.Time          // all that the log had at this time is stored
	// held is the open file, so that it can be finished if it is deleted. It is nil on Windows, and if descriptors are scarce.
	held        *os.File
	heldStamp   fileStat
	heldDeleted bool

	wake      bool // a session is due, whatever now is
	queued    bool
	running   bool
	mustExit  bool       // the session must not linger
	ran       bool       // a session has ended in this process
	replaced  bool       // it was reported that another file is sent in its place
	stalled   bool       // its session waits for the end of a record that keeps growing
	unmatched bool       // a session has detached it, and no snapshot has been matched since
	ordered   bool       // see orderAfterRotatedFiles
	awaited   bool       // it is the after of another entry
	after     *fileEntry // the file that must be read first, or nil

	partialLine  uint64 // where the incomplete record at its end begins, or 0
	partialSince time.Time

	failure string // why the last session failed
	tried   pathState
	retry   time.Time
	retries retries
}

// unblocksSuccessors reports whether the entries that come after this one may be read.
func (e *fileEntry) unblocksSuccessors() bool {
	return e.isFreeSlot() || e.Closed || e.isAtPath() && (e.Seen != pathState{} || e.failure != "" || e.ran || !e.caughtUp.IsZero())
}

// passOnWait makes the entries that wait for a closed one wait for the file before it.
func (r *runner) passOnWait(closed *fileEntry) {
	if closed.after != nil && !closed.after.unblocksSuccessors() {
		for _, e := range r.entries {
			if e.after == closed {
				e.after = closed.after
			}
		}
	}
	closed.after = nil
}

func (e *fileEntry) isFreeSlot() bool { return e.Path == "" }
func (e *fileEntry) isAtPath() bool   { return !e.isFreeSlot() && e.Gone.IsZero() }

// isBeingDetached reports whether the path of a single entry has another file, and its session has yet to end.
func (e *fileEntry) isBeingDetached() bool {
	return e.single && e.running && e.now.Inode != e.Part.Inode
}

// isUnfollowable reports whether the entry's file cannot be read while it grows.
func (r *runner) isUnfollowable(e *fileEntry) bool { return r.Once || e.Compressed }

// restoreEntry adds an entry of the state.
func (r *runner) restoreEntry(e *fileEntry) {
	r.entries, e.date = append(r.entries, e), dateOfLog(e.Path)
	if e.Lines > 0 && (len(e.Earlier) == 0 && !e.Compressed || !tail.HasLogName(e.Path)) {
		r.order.check.record(&e.progress)
	}
	switch e.dormant = !e.isFreeSlot() && !r.selection.includes(e.Path); {
	case e.isFreeSlot():
		r.unused = append(r.unused, e)
	case e.isAtPath() && r.byPath[e.Path] != nil: // the state file is an older copy
		e.Gone = time.Now()
	case e.isAtPath():
		r.byPath[e.Path] = e
	}
}

// addEntry returns a new entry for a path, or nil if there are too many.
func (r *runner) addEntry(at progress) *fileEntry {
	e := r.allocateEntry(at)
	if e != nil {
		e.isNew = true
		r.attachToPath(e, at.Path)
	}
	return e
}

// allocateEntry is addEntry without attach.
func (r *runner) allocateEntry(at progress) *fileEntry {
	if len(r.unused) == 0 && len(r.entries) < filesMax {
		r.restoreEntry(&fileEntry{index: len(r.entries)})
	}
	if len(r.unused) == 0 {
		r.problems[at.Path] = fmt.Errorf("%s is not sent: one command tracks at most %d files: remove sent files, or use narrower patterns",
			at.Path, filesMax)
		return nil
	}
	e := r.unused[len(r.unused)-1]
	r.unused = r.unused[:len(r.unused)-1]
	at.Seq = e.Seq
	*e = fileEntry{savedFileState: savedFileState{progress: at}, index: e.index}
	return e
}

// attachToPath makes an entry that of a path. The state is saved before its next session.
func (r *runner) attachToPath(e *fileEntry, path string) {
	if r.byPath[e.Path] == e {
		delete(r.byPath, e.Path)
		r.forgetReported(e.Path)
	}
	if before := r.byPath[path]; before != nil {
		r.detachFromPath(before)
	}
	if r.sendsPaths() && (e.Lines > 0 || filepath.Ext(e.Path) == ".log") && e.Path != path {
		e.PreviousKey = cmp.Or(e.PreviousKey, tail.EscapePath(e.Path))
	}
	e.Path, e.Gone, e.Closed, e.dormant, e.ran, e.replaced, e.failure = path, time.Time{}, false, false, false, false, ""
	r.byPath[path], e.date, e.timeLimit = e, dateOfLog(path), 0
	r.changes, r.urgent = r.changes+1, true
}

// detachFromPath records that an entry's file is no longer at its path.
func (r *runner) detachFromPath(e *fileEntry) {
	delete(r.byPath, e.Path)
	r.forgetReported(e.Path)
	e.Gone, e.failure, e.version = time.Now(), "", nil
	r.changes++
}

// freeDeletedSlots frees the slots of files that have been gone for long.
func (r *runner) freeDeletedSlots(v *folderSnapshot) {
	var gone []*fileEntry
	for _, e := range r.entries {
		switch {
		case e.isFreeSlot() || e.running || e.queued || v.mayBeIncompleteFor(e.Path):
		case !e.isAtPath() && (e.Closed || e.dormant):
			if !e.coversRotatedFiles(v) {
				gone = append(gone, e)
			}
		case e.dormant && !r.isDeselected(e): // the next run without --exclude finds what has happened to it
		case e.isAtPath() && e.isAbandoned():
			r.reportDeselected(e, true)
			r.detachFromPath(e)
			e.Closed = true
		case e.isAtPath():
			r.reportDeselected(e, false)
		}
	}
	slices.SortFunc(gone, func(a, b *fileEntry) int { return a.Gone.Compare(b.Gone) })
	for i, e := range gone {
		if len(gone)-i <= goneMax && time.Since(e.Gone) < forgetAfter {
			break
		}
		if i == 0 {
			r.recordMatchedPatterns(gone)
		}
		if len(e.Earlier) > 0 && e.Modified.After(r.since) { // its rotated files may be in a folder that is not searched
			r.since = e.Modified.Add(1)
		}
		if e.Gone.After(r.forgotten) {
			r.forgotten = e.Gone
		}
		r.clearSlot(e)
	}
	r.reuseClearedSlots()
}

// clearSlot forgets an entry that has no session, and is not at its path.
func (r *runner) clearSlot(e *fileEntry) {
	r.closeIdleFile(e)
	*e = fileEntry{savedFileState: savedFileState{progress: progress{Seq: e.Seq}}, index: e.index}
	r.cleared, r.changes = append(r.cleared, e), r.changes+1
}

// reuseClearedSlots makes them available, after it has removed the pointers that would lead to their next entries.
func (r *runner) reuseClearedSlots() {
	if len(r.cleared) == 0 {
		return
	}
	r.queue = slices.DeleteFunc(r.queue, (*fileEntry).isFreeSlot)
	for _, e := range r.entries {
		if e.after != nil && e.after.isFreeSlot() {
			e.after = nil
		}
	}
	r.unused, r.cleared = append(r.unused, r.cleared...), nil
}

// coversRotatedFiles reports whether rotated files of the entry's path may have text that only this entry knows to be sent.
func (e *fileEntry) coversRotatedFiles(v *folderSnapshot) bool {
	return slices.ContainsFunc(v.rotated[e.Path], func(f *file) bool {
		relation, _ := f.relationTo(e.Path)
		return (len(e.Earlier) > 0 || relation != tail.Infixed) && f.time().Before(e.Gone)
	})
}

// isAbandoned reports whether the path has long been without a file, although the file was not found to be deleted.
func (e *fileEntry) isAbandoned() bool {
	if e.dormant {
		_, err := sysfile.Lstat(e.Path)
		return os.IsNotExist(err)
	}
	return e.ran && e.failure == "" && e.now == pathState{} && e.Seen == e.now && time.Since(e.Modified) > forgetAfter
}

// keepFileOpen opens the entry's file, if that is at its path.
func (r *runner) keepFileOpen(e *fileEntry) {
	if e.held != nil && e.heldStamp.Inode != e.Part.Inode {
		r.watchHeldFile(e)
		r.closeIdleFile(e)
	}
	if e.held != nil || e.now.Inode != e.Part.Inode || e.now.fileStat == (fileStat{}) || !r.runsForever() || !r.hasDescriptor(r.limits.watchReserve) {
		return
	}
	file, err := sysfile.Open(e.Path)
	if err != nil {
		return
	}
	info, err := file.Stat()
	if err != nil || tail.Inode(info) != e.Part.Inode || !e.Part.Born.IsZero() && !e.Part.Born.Equal(sysfile.CreationTimeOfOpen(file)) {
		file.Close()
		return
	}
	e.held, e.heldStamp = file, fileStatOf(info)
	r.descriptors--
	r.removeWatch(watchKey{e.Path, e.Part.Inode}) // it would report the lines that this entry sends
}

func (r *runner) closeIdleFile(e *fileEntry) {
	if e.held != nil {
		e.held.Close()
		e.held, e.heldDeleted = nil, false
		r.descriptors++
	}
}

// pollPath updates the stamp of an entry's path. It returns false if the path has another file than the snapshot shows.
func (e *fileEntry) pollPath() (same bool) {
	now := e.now.fileStat
	if e.held != nil && e.pollHeldFile() { // cheaper than by its path; a rename changes the folder
		now = e.heldStamp
	} else if now != (fileStat{}) {
		info, err := sysfile.Stat(e.Path)
		if err != nil || tail.Inode(info) != now.Inode || e.hasUnreadVersion() && fileStatOf(info) != now {
			return false
		}
		now = fileStatOf(info)
	}
	e.recordPathState(pathState{now, e.now.Rotated})
	return true
}

// pollHeldFile updates the stamp of the open file, and reports whether that is at the path.
func (e *fileEntry) pollHeldFile() (atPath bool) {
	held, exists := statOpenFile(e.held.Fd())
	atPath = exists && held.Inode == e.now.Inode && !e.link
	changed := held != e.heldStamp || !exists && !e.heldDeleted
	// No snapshot shows the changes of a deleted or moved file, and a follower finishes it only for a next one.
	e.wake = e.wake || !atPath && changed && (!e.running || !exists || e.now.Inode == 0)
	e.heldStamp, e.heldDeleted = held, !exists
	return atPath
}

func (e *fileEntry) recordPathState(now pathState) {
	if now != e.now {
		if time.Since(e.changed) > settleTime {
			e.changing = time.Now()
		}
		e.now, e.changed = now, time.Now()
	}
	if now.fileStat != (fileStat{}) {
		e.last = now.fileStat
	}
}

// willBeFinished reports whether the entry's file has unread lines, and is still open although another one has its path.
func (e *fileEntry) willBeFinished() bool {
	now, err := sysfile.Stat(e.Path)
	return e.Pending && !e.Stopped && e.held != nil && err == nil && tail.Inode(now) != e.heldStamp.Inode
}
