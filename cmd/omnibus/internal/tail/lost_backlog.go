package tail

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"time"
)

// reportLostBacklog must be called at the end of the log.
func (f *Follower) reportLostBacklog() {
	if len(f.finished.waiting) == 0 {
		return
	}
	search := f.silentCopy()
	lost := search.findLostFiles(f.finished.waiting)
	if search.searchErr != nil || !search.isStillAtEnd() {
		return
	}
	for _, file := range f.finished.removeWaiting(func(FinishedFile) bool { return true }) {
		f.history.forget(file)
	}
	f.reportLostFiles(lost)
}

// ReportLostBacklog is for a log that no follower can continue, because its saved file is gone, which had a modification time when it was last
// read. It reports the files of Config.Finished that waited, and are gone too.
func ReportLostBacklog(config Config, gone SavedFile, modified time.Time) {
	f := newFollower(config)
	f.resolved = f.Path
	// After a crash, the backlog may still have the saved file. If that has grown since, their checksums cannot be compared.
	f.finished.removeWaiting(func(file FinishedFile) bool { return file.Head == gone.Head })
	f.reportLostFiles(f.findLostFiles(f.finished.waiting), ReadText{gone.Fingerprint, modified})
}

// reportLostFiles compares the files with texts that were read, although they have not left the backlog. A checksum cannot show whether a
// short file has grown to such a text.
func (f *Follower) reportLostFiles(lost []FinishedFile, read ...ReadText) {
	if len(lost) > 0 && f.Neighbors != nil && f.Neighbors.OtherTexts != nil {
		read = append(read, f.Neighbors.OtherTexts()...)
	}
	for _, file := range lost {
		isSame, mayHaveGrown := false, false
		for _, text := range read {
			if file.Bytes > 0 && file.Modified.Unix() <= text.Modified.Unix() {
				isSame = isSame || file.Head == text.Head
				mayHaveGrown = mayHaveGrown || file.Bytes < min(text.Bytes, headBytes)
			}
		}
		switch {
		case isSame:
		case mayHaveGrown && file.at.name == "":
			f.Notify(fmt.Sprintf("a file of %s had %d unread bytes at %s, and is gone: unless it has grown and was read since, they are missing",
				f.Path, file.Size, file.Modified.Format(time.RFC3339)))
		default:
			f.reportLostFile(file)
		}
	}
}

// findLostFiles returns the waiting files whose text is neither in the checkedFiles nor in the foreignFiles. It sets their at if another
// file has it. A rotation can hide a file, so it searches until the folders have not changed meanwhile.
func (f *Follower) findLostFiles(waiting []FinishedFile) []FinishedFile {
	var before []foundFile
	waiting = slices.DeleteFunc(slices.Clone(waiting), func(file FinishedFile) bool { return file.Bytes > 0 && file.BeginsFile(f.Path) }) // saves a search
	for attempt := 0; len(waiting) > 0 && attempt < extraFindAttempts; attempt++ {
		nearby := f.listNearby(time.Time{})
		separate := slices.DeleteFunc(f.foreignFiles(), func(at foundFile) bool { return !IsCopyName(at.name, f.Path, true) }) // app-2.log is another log
		checked := append(f.checkedFiles(nearby), separate...)
		var lost []FinishedFile
		for _, file := range waiting {
			hasText := func(at foundFile) bool { return file.Bytes > 0 && at.hasPrefix(&file.Fingerprint) }
			if !slices.ContainsFunc(checked, hasText) {
				file.at = foundFile{name: nameAt(nearby, slices.IndexFunc(nearby, hasText))}
				lost = append(lost, file)
			}
		}
		nearby = slices.DeleteFunc(nearby, func(at foundFile) bool { return !f.belongsToLog(at) })
		if attempt > 0 && slices.EqualFunc(before, nearby, func(a, b foundFile) bool { return a.name == b.name && a.isSameFile(b) }) {
			return lost
		}
		waiting, before = lost, nearby
	}
	return waiting
}

func (f *Follower) reportLostFile(file FinishedFile) {
	text := fmt.Sprintf("a file of %s had %d unread bytes at %s, and was deleted, moved or truncated before its turn: they are not sent",
		f.Path, file.Size, file.Modified.Format(time.RFC3339))
	switch {
	case file.Bytes == 0:
		f.Notify(fmt.Sprintf("a file of %s had %d bytes at %s, could not be read, and is gone or truncated: its lines may be missing",
			f.Path, file.Size, file.Modified.Format(time.RFC3339)))
	case file.at.name != "":
		f.reportUnrelatedName(file.at, file.Size)
	case f.Neighbors != nil && f.wasRenamedToSelected(file):
	case f.Neighbors != nil:
		f.Notify(text + ", unless the file now has another matching name")
	default:
		f.reportLoss(DataLoss{File: f.Path, Bytes: file.Size, Why: "deleted before it was read"}, text)
	}
}

// wasRenamedToSelected reports whether the caller sends a file of the backlog under another name, in the log's folder or a subfolder.
func (f *Follower) wasRenamedToSelected(file FinishedFile) bool {
	for _, folder := range append([]string{filepath.Dir(f.Path)}, slices.Concat(slices.Collect(maps.Values(f.subfolders()))...)...) {
		entries, _ := f.readDir(folder) // without a listing, the file is reported
		for _, entry := range entries {
			at := foundFile{name: filepath.Join(folder, entry.Name())}
			if !f.isSelected(at) {
				continue
			}
			if info, err := entry.Info(); err == nil && inode(info) == file.Inode && at.hasPrefix(&file.Fingerprint) {
				return true
			}
		}
	}
	return false
}
