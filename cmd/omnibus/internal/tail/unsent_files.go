package tail

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"sync"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// unread_files.go checks the folder when the next file begins. This file checks it at the end of the log, when no file follows.

// unsentCheckShare limits these checks to one part in so many of the time.
const unsentCheckShare = 1000

// unsentCheck is the state of reportUnsentFiles.
type unsentCheck struct {
	inventory *Inventory // nil with Config.Neighbors, whose owner has one for all logs
	listings  DirCache
	writers   []Writer
	kept      KeptFiles
	due       time.Time
}

// startInventory must be called before a file is opened.
func (f *Follower) startInventory() {
	if f.Neighbors != nil {
		return
	}
	f.resolveSymlinks()
	f.unsent.inventory, f.unsent.kept.Max = NewInventory(f.Inventory, f.Config.Notify), lateWatchesMax
	f.Config.Notify = f.unsent.inventory.Notify
	f.unsent.inventory.Start(f.relatedFiles())
	f.unsent.inventory.CheckFolders(filepath.Dir(f.resolved)) // before a bookmark in that folder changes its times
}

// StartInventory returns Config.Inventory for a log that does not exist yet.
func StartInventory(config Config) InventoryState {
	f := newFollower(config)
	defer f.unsent.kept.Close()
	f.startInventory()
	return f.InventoryState()
}

// OldFilesMessage returns the warning about the rotated files of a first start, or "". It is needed because earlier starts may have left
// no state, or that may have been deleted. The earlier targets of links count too, unless skip returns true.
func OldFilesMessage(files []RelatedFile, skip func(path string) bool, links ...string) string {
	files = slices.DeleteFunc(slices.Clone(files), func(file RelatedFile) bool {
		return !IsCopyName(file.name, file.Log, true) && !IsCopyName(file.name, targetOf(file.Log), true) || file.otherLog || file.isEmpty()
	})
	for _, link := range links[:min(len(links), datedArgumentsMax)] {
		if len(files) == 0 {
			files = earlierTargets(link, skip)
		}
	}
	if len(files) == 0 {
		return ""
	}
	newest := slices.MaxFunc(files, func(a, b RelatedFile) int { return a.ModTime().Compare(b.ModTime()) })
	return fmt.Sprintf("no earlier run is known, so files that were rotated before this one are not sent: found %d, the newest is %s", len(files), newest.name)
}

// InventoryState returns Config.Inventory for the next process. It is safe for concurrent use.
func (f *Follower) InventoryState() InventoryState { return f.unsent.inventory.State() }

func (f *Follower) logFolder() *LogFolder { return f.folderOfTarget(f.resolved) }

func (f *Follower) folderOfTarget(target string) *LogFolder {
	folder, name := filepath.Dir(target), filepath.Base(target)
	if name != filepath.Base(f.Path) {
		folder, name = LinkTargetName(target)
	}
	return &LogFolder{Path: folder, Alias: filepath.Dir(f.Path), Since: f.Inventory.Since, Logs: map[string]string{name: f.Path}, Writers: f.unsent.writers,
		Selects: func(path string) bool { return path == f.resolved || path == f.Path }, Excludes: f.isOwnFile}
}

func (f *Follower) relatedFiles() []RelatedFile {
	f.unsent.writers = FindWriters()
	files := append(f.logFolder().RelatedFiles(&f.unsent.listings, f.Olddir), EarlierFiles([]string{f.Path}, f.isOwnFile)...)
	for _, target := range append(FormerTargets(f.Path, f.finished.get()), filepath.Join(f.folder(), filepath.Base(f.Path))) {
		if target != f.resolved {
			folder := f.folderOfTarget(target)
			maps.Copy(folder.Logs, f.logFolder().Logs)
			files = append(files, folder.RelatedFiles(&f.unsent.listings, "")...)
		}
	}
	isSent := func(number uint64) bool {
		log, err := sysfile.Stat(f.Path)
		return err == nil && inode(log) == number
	}
	files = f.unsent.inventory.WithMovedFiles(files, f.unsent.writers, isSent)
	return f.unsent.kept.Update(files, f.unsent.writers, f.unsent.inventory, isSent)
}

func (f *Follower) lastText() ReadText { return ReadText{*f.last.sum, f.last.info.ModTime()} }

// listRelatedFilesIfDue returns the argument for reportUnsentFiles. last means that no call follows.
func (f *Follower) listRelatedFilesIfDue(last bool) (files []RelatedFile, due bool) {
	began := time.Now()
	if f.unsent.inventory == nil || began.Before(f.unsent.due) && !last {
		return nil, false
	}
	files = f.relatedFiles()
	f.unsent.due = began.Add(max(finishedCheckInterval, unsentCheckShare*time.Since(began)))
	return files, true
}

// reportUnsentFiles must be called at the end of the log.
func (f *Follower) reportUnsentFiles(files []RelatedFile) {
	f.unsent.inventory.CheckFolders(filepath.Dir(f.resolved))
	isAtEnd := sync.OnceValue(func() bool {
		search := f.silentCopy()
		return search.isStillAtEnd() && search.searchErr == nil
	})
	f.unsent.inventory.Check(files, []ReadText{f.lastText()}, func(RelatedFile) bool { return isAtEnd() })
}

// silentCopy returns a follower for searches that must not print anything, or change what is read.
func (f *Follower) silentCopy() *Follower {
	search := newFollower(f.Config)
	search.Config.Notify, search.resolved, search.oldKind, search.last = func(string) {}, f.resolved, f.oldKind, f.last
	search.finished.set(f.finished.get())
	return search
}

func (f *Follower) isSelected(at foundFile) bool {
	return f.Neighbors != nil && f.Neighbors.Selects(at.name)
}

// isStillAtEnd reports whether the log was not written to, rotated or truncated since it was read to its end.
func (f *Follower) isStillAtEnd() bool {
	if _, found := f.findNextFile(*f.last); found {
		return false
	}
	if now, err := f.last.file.Stat(); err == nil && !hasCompressedSuffix(now.Name()) && textEnd(f.last.file, now.Size()) > f.last.sum.Bytes {
		return false
	}
	log, err := sysfile.Stat(f.Path)
	return !f.isAtPath(f.last) || err == nil && isFileUnchanged(log, f.last.info) && log.Size() >= f.last.sum.Bytes
}

// Continuation is a file that is not selected, and was written after one that is gone, with whose text it begins.
type Continuation struct {
	// Name is empty if there is no such file.
	Name string
	// Certain is true if it has further text, and cannot be another file with the same beginning.
	Certain bool
	// Rewritten is true if it has no further text.
	Rewritten bool
}

// FindContinuation searches the nearby files that were modified after a time.
func FindContinuation(config Config, gone SavedFile, modified time.Time) Continuation {
	f := newFollower(config)
	f.resolved = f.Path
	return f.findContinuation(f.listNearby(modified), gone, modified)
}

// FindContinuationAmong is FindContinuation for other files than the nearby ones.
func FindContinuationAmong(paths []string, config Config, gone SavedFile, modified time.Time) Continuation {
	var files []foundFile
	for _, path := range paths {
		if info, err := sysfile.Lstat(path); err == nil {
			files = append(files, foundFile{name: path, info: info})
		}
	}
	return newFollower(config).findContinuation(files, gone, modified)
}

func (f *Follower) findContinuation(files []foundFile, gone SavedFile, modified time.Time) (found Continuation) {
	for _, at := range files {
		itself := gone.hasInodeOf(at) && !gone.Born.IsZero()
		if gone.Bytes == 0 && !itself || !at.info.ModTime().After(modified) || f.isSelected(at) || !at.hasPrefix(&gone.Fingerprint) {
			continue
		}
		if more, _ := at.bytesAfter(gone.Bytes); more > 0 {
			return Continuation{Name: at.name, Certain: itself || gone.IsDistinctive()}
		}
		named := filepath.Base(trimCompressedSuffix(at.name)) == filepath.Base(f.Path)
		if (itself || named) && at.wasRewrittenSince(&gone, gone.Completed) {
			found = Continuation{Name: at.name, Rewritten: true}
		}
	}
	return found
}

// IsNearby reports whether a file that is gone, or its compressed form, is in its folder or a subfolder.
func IsNearby(listings *DirCache, path, olddir string, gone SavedFile) bool {
	f := newFollower(Config{Path: path, Olddir: olddir, Neighbors: &SiblingLogs{Listings: listings, Foreign: func(string, os.FileInfo) bool { return false }}})
	f.resolved = f.Path
	return slices.ContainsFunc(f.listNearby(time.Time{}), func(at foundFile) bool {
		// Every archive begins with an empty text, so its times must fit.
		fits := gone.Bytes > 0 || !at.isOlderThan(gone.Born) && (gone.Born.IsZero() || creationTime(at.name).After(gone.Since))
		return (gone.hasInodeOf(at) || hasCompressedSuffix(at.name) && fits) && at.hasPrefix(&gone.Fingerprint)
	})
}

// RemovedMessage returns the warning for a log that is gone, and was read up to a line.
func RemovedMessage(path string, lines uint64) string {
	return fmt.Sprintf("%s was removed after it was last read: if it got lines after line %d meanwhile, they are missing, "+
		"as are later files that were removed with it", path, lines)
}

// dailyLogAge is how long after its last known line a log with a date in its name may have got more.
const dailyLogAge = 48 * time.Hour

var dailyLogName = regexp.MustCompile(`20[0-9]{2}([-._T]?[0-9]{2}){2,3}\.log$`)

// MayBeActiveLog reports whether a file is like app.log, worker-2.log or a recent app-2026-01-31.log. Finished files have other endings,
// or a time or a long number in their names.
func MayBeActiveLog(path string, modified time.Time) bool {
	if dailyLogName.MatchString(path) {
		return time.Since(modified) < dailyLogAge
	}
	return filepath.Ext(path) == ".log" && !dateInName.MatchString(filepath.Base(path)) && !datedFolder.MatchString(stemOf(path))
}
