package folder

import (
	"errors"
	"fmt"
	"io/fs"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// Text that a scan has seen must be read or reported, also by a later run. A follower checks that while it watches the file. This file
// checks it for an entry that waits. The methods need runner.mu.

// unreadEnd is a state in which an entry's file had more text than was read.
type unreadEnd struct {
	pathState
	// Length is the size without preallocated space, and CRC its checksumBefore. They are 0 while a follower watches the file.
	// CRC is also 0 for a file that may not be read.
	Length int64  `json:"length,omitempty"`
	CRC    uint32 `json:"last_crc,omitempty"`
}

// measure sets Length and CRC.
func (u *unreadEnd) measure(path string) {
	if u.Length = tail.TextEnd(path, u.Size); u.Length > 0 {
		u.CRC = checksumBefore(path, u.Length)
	} else if file, err := sysfile.Open(path); err == nil {
		file.Close()
	} else if errors.Is(err, fs.ErrPermission) {
		u.Length = u.Size
	}
}

// hadUnreadText reports whether the entry's file was seen to grow beyond the text that was read.
func (e *fileEntry) hadUnreadText() bool { return e.showsUnreadText(e.last) }

func (e *fileEntry) showsUnreadText(s fileStat) bool {
	if s.Inode != e.Part.Inode || s.Size == 0 {
		return false
	}
	if e.Compressed {
		return e.Pending || e.Stopped
	}
	return s.Size > max(e.Part.Bytes, e.Seen.Size)
}

// hasReusedInode reports whether the path has a new file with the inode number of the entry's.
func (e *fileEntry) hasReusedInode() bool {
	born := sysfile.CreationTime(e.Path)
	info, err := sysfile.Stat(e.Path)
	return err == nil && tail.Inode(info) == e.Part.Inode && !e.Part.IsSameFile(tail.LocationHints{Inode: e.Part.Inode, Born: born})
}

// recordGrowth must follow each scan. Text that is still unread at the next one is saved at once, in case of a crash.
func (r *runner) recordGrowth(e *fileEntry) {
	if e.held == nil && e.last != e.Grown.fileStat && e.hadUnreadText() && e.hasReusedInode() {
		e.last = e.Grown.fileStat
	}
	changed := !e.isPathWatched() && e.now.fileStat == e.last && (e.Grown.fileStat != e.last || e.Grown.Length == 0)
	if changed {
		r.reportLostEnd(e)
	}
	waited := e.showsUnreadText(e.Grown.fileStat)
	r.urgent = r.urgent || waited && e.growthIsNew && !(e.running && e.Pending)
	switch e.growthIsNew = false; {
	case e.hadUnreadText() && (changed || !waited):
		e.Grown, e.growthIsNew, r.changes = unreadEnd{pathState: pathState{e.last, e.now.Rotated}}, !waited, r.changes+1
		if changed {
			e.Grown.measure(e.Path)
		}
	case !waited:
		e.Grown = unreadEnd{}
	}
}

// reportLostEnd reports a file that has kept the text that was read, but not its unread end. Other checks find a new beginning.
func (r *runner) reportLostEnd(e *fileEntry) {
	end := e.Grown
	switch {
	case end.Length == 0 || !e.showsUnreadText(end.fileStat) || !e.isAtPath() || e.now.Inode != e.Part.Inode:
		return
	case !e.single && (end.Rotated != e.now.Rotated || end.Length <= e.Part.Length): // the follower checks it
		return
	}
	now, err := sysfile.Stat(e.Path)
	if err != nil || tail.Inode(now) != e.Part.Inode {
		return
	}
	if end.CRC == 0 {
		if now.Size() != end.Size || !now.ModTime().Equal(end.time()) {
			r.notifyOnce(e.Path + " has changed while it could not be read: unless it was only appended to, lines are missing")
			e.Grown, e.last, r.changes = unreadEnd{}, fileStatOf(now), r.changes+1
		}
		return
	}
	if checksumBefore(e.Path, end.Length) == end.CRC || !r.beginsWith(e.Path, e.Part.Fingerprint) {
		return
	}
	e.Grown, e.last, r.changes = unreadEnd{}, fileStatOf(now), r.changes+1
	if e.StoredCRC != 0 && !e.Part.BeginsFile(e.Path) { // it is reported as corrected, or as lost
		return
	}
	if e.Compressed || now.Size() >= end.Length || !e.Part.IsDistinctive() { // a short text may also begin the next log
		r.Notify(fmt.Sprintf("%s had %d bytes, and was overwritten or truncated before they were read: lines may be missing", e.Path, end.Length))
		return
	}
	r.Notify(fmt.Sprintf("%s was shortened from %d to %d bytes before its end was read: the removed lines are not sent", e.Path, end.Length, now.Size()))
	r.losses = append(r.losses, tail.DataLoss{File: e.Path, From: now.Size(), Bytes: end.Length - now.Size(), Why: "deleted before it was read"})
}

// beginsWith reports whether a file has the first headBytes of a text.
func (r *runner) beginsWith(path string, known tail.Fingerprint) bool {
	file, err := sysfile.Open(path)
	if err != nil {
		return false
	}
	text := tail.OpenStatic(file, !r.Input.NoDecompress)
	defer text.Close()
	return known.LikelyPrefixOf(text)
}
