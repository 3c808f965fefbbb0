package tail

import (
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// detectResetMtimes returns the saved files, with Untimed set if the folder was copied without modification times since they were read: the
// folder is newer than they are, and so are all rotated files. It warns of that, and of such a copy into an existing folder.
func (f *Follower) detectResetMtimes(savedFiles ...SavedFile) []SavedFile {
	f.resolveSymlinks()
	savedFiles, created := slices.Clone(savedFiles), creationTime(filepath.Dir(f.resolved))
	log, _ := sysfile.Stat(f.Path)
	reset := false
	for i, saved := range savedFiles {
		switch {
		case saved.Untimed || saved.Since.IsZero():
		case created.After(latest(saved.Since, saved.Born)):
			list := f.listRotatedAnywhere(saved.Since)
			moved := !saved.Born.IsZero() && slices.ContainsFunc(list, saved.hasInodeOf)
			savedFiles[i].Untimed = !moved && allModifiedSince(list, created)
			reset = reset || savedFiles[i].Untimed && saved.LinkTarget == f.relativeTarget(f.linkTarget()) // a new target may have a new folder
		case i == len(savedFiles)-1 && len(saved.Older) > 0 && !saved.hasInodeOf(foundFile{name: f.Path, info: log}):
			reset = reset || f.hasRewrittenPredecessors(&saved)
		}
	}
	if reset {
		f.Notify(fmt.Sprintf("the rotated files of %s seem to be copies without their modification times: this run and later ones may send them "+
			"out of order or again, also those from before the first start; copy logs with cp -a or rsync -a", f.Path))
	}
	return savedFiles
}

// hasRewrittenPredecessors reports whether a saved file was replaced, and even the files before it have later modification times.
func (f *Follower) hasRewrittenPredecessors(saved *SavedFile) bool {
	list := f.listRotatedAnywhere(saved.Since)
	if !allModifiedSince(list, saved.Since.Add(1)) || slices.ContainsFunc(list, saved.hasInodeOf) {
		return false
	}
	return slices.ContainsFunc(list, func(at foundFile) bool {
		head, err := at.headFingerprint()
		return err == nil && slices.Contains(saved.Older, head.Head)
	})
}

// listRotatedAnywhere is listRotated before a subfolder with rotated files is known. It skips subfolders that have not changed since a time.
func (f *Follower) listRotatedAnywhere(since time.Time) []foundFile {
	search := f.silentCopy()
	if list := search.listRotated(); len(list) > 0 {
		return list
	}
	return slices.DeleteFunc(search.listNearby(since), func(at foundFile) bool { return !f.isRotated(filepath.Base(at.name)) })
}

// allModifiedSince is false for an empty list.
func allModifiedSince(list []foundFile, since time.Time) bool {
	return len(list) > 0 && !slices.ContainsFunc(list, func(at foundFile) bool { return at.info.ModTime().Before(since) })
}
