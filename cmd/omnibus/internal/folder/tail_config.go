package folder

import (
	"os"
	"slices"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// tailConfig returns the configuration for following a log.
func (r *runner) tailConfig(path, renamed string) tail.Config {
	return tail.Config{
		Path: path, Delimiter: r.Input.Delimiter, NULs: r.Input.AllowsNULs(), Olddir: r.Olddir, ExitAtEnd: true, Written: r.Written,
		Notify: func(text string) { r.notifyOnceFor(path, text) },
		Neighbors: &tail.SiblingLogs{
			Inventory: r.inventory,
			Listings:  &r.listings, Selects: r.selection.includes, Excludes: r.selection.excludes, Renamed: renamed, Tracks: r.hasEntryFor,
			Foreign: func(name string, info os.FileInfo) bool {
				return r.belongsToOtherLog(path, name, tail.Inode(info)) || r.hasTextOfNamesake(path, name)
			},
		},
	}
}

// hasEntryFor reports whether an entry has a path, even if its file is gone.
func (r *runner) hasEntryFor(path string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.ContainsFunc(r.family[path], func(e *fileEntry) bool { return e.Path == path })
}

// belongsToOtherLog reports whether a file is that of an entry with another path than log. It may have been renamed since the last scan.
func (r *runner) belongsToOtherLog(log, name string, inode uint64) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.ContainsFunc(r.byInode[inode], func(e *fileEntry) bool {
		switch {
		case e.Path == log || e.Part.Inode != inode || e.isFreeSlot() || e.Closed:
			return false
		case e.Path == name && e.isAtPath():
			return (!e.dormant || r.isLiveInstance(e.progress)) && e.Part.IsSameFile(tail.LocationHints{Inode: inode, Born: sysfile.CreationTime(name)})
		case e.dormant: // it may be this log under another spelling
			return false
		}
		return e.held != nil && e.heldStamp.Inode == inode || !e.Part.Born.IsZero() && e.Part.Born.Equal(sysfile.CreationTime(name))
	})
}
