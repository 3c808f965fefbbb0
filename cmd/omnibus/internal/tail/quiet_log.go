package tail

import (
	"bytes"
	"cmp"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// A quiet log is empty, absent or only a header. It has no text from which later rotations could be counted, so this file counts them
// from the rotated files of that time.

// hasOnlyHeader reports whether the log is the last file, and has one line that was read.
func (f *Follower) hasOnlyHeader(size int64) bool {
	if size == 0 || size != f.bytesRead() || !f.last.sum.mayBeHeader() {
		return false
	}
	if inSpool := f.Neighbors != nil && len(f.last.order.Older) == 0; inSpool || !f.isAtPath(f.last) { // a spool may have many such files
		return false
	}
	return isOneLine(f.last.file, size)
}

// IsOneLine reports whether the first bytes of a file are one line that may be a header.
func IsOneLine(path string, size int64) bool {
	file, err := sysfile.Open(path)
	if err != nil {
		return false
	}
	defer file.Close()
	return size <= headerBytesMax && isOneLine(file, size)
}

func isOneLine(file io.ReaderAt, size int64) bool {
	text, _ := io.ReadAll(io.NewSectionReader(file, 0, size))
	return bytes.Count(text, []byte("\n")) == 1
}

// detectGapSince returns the sign that a file was removed or emptied since a time at which the log was quiet, or "". hadCopies is
// as in FinishedFile.
func (f *Follower) detectGapSince(quiet time.Time, hadCopies bool) string {
	list := f.listRotated()
	info, err := sysfile.Stat(f.Path)
	switch {
	case err != nil || !info.ModTime().After(quiet):
		return ""
	case len(list) == 0 && hadCopies && !f.hasRotatedName():
		return "all its rotated files were removed, and a new one may have been among them"
	}
	first := slices.IndexFunc(list, func(at foundFile) bool { return at.info.ModTime().After(quiet) })
	if first < 0 {
		if first = len(list); first == 0 || lastChange(list[first-1].info) <= quiet.UnixNano() {
			return ""
		}
	}
	log, from := foundFile{name: f.Path, info: info}, max(0, first-1)
	return cmp.Or(f.describeMissingRotation(list, from, log), describeMissingDate(list, from, len(list)-1), f.describeEmptiedFile(list[first:], log))
}

// hasRotatedName also counts the files that have turned out to be other logs.
func (f *Follower) hasRotatedName() bool {
	entries, _ := f.dirEntries(filepath.Dir(f.resolved))
	return slices.ContainsFunc(entries, func(entry os.DirEntry) bool { return f.isRotated(entry.Name()) })
}

// reportGapSince warns of such a sign, and of a folder that may hide a rotated file. search makes the listings.
func (f *Follower) reportGapSince(search *Follower, quiet time.Time, hadCopies bool) {
	if denied := search.findDeniedFolder(quiet.Add(1)); denied != nil {
		f.reportDeniedFolder(foundFile{name: f.Path}, denied)
	} else if sign := f.confirmMissingFiles(func() string { return search.detectGapSince(quiet, hadCopies) }); sign != "" {
		f.Notify(missingFilesMessage(f.Path, sign))
	}
}

// ReportGapSince checks a log that is not followed, and was quiet at a time.
func ReportGapSince(config Config, quiet time.Time, hadCopies bool) {
	f := newFollower(config)
	f.resolveSymlinks()
	f.reportGapSince(f, quiet, hadCopies)
}

// copyTimeMax is the time from the last change of a rotated file until its rotation has emptied the log.
const copyTimeMax = time.Minute

// ReportRefilledLog warns if a log that an earlier process left without records at a modification time was written to, and nothing shows
// where its rotation puts the files. A copy and a truncation meanwhile would then have left no trace. A dated log needs no rotation.
func ReportRefilledLog(config Config, modified time.Time) {
	f := newFollower(config)
	f.resolveSymlinks()
	if log, err := sysfile.Stat(f.Path); err != nil || log.Size() == 0 || log.ModTime().Equal(modified) || DateOf(filepath.Base(f.resolved)) != "" {
		return
	}
	if !f.wasRotatedSince(modified.Add(-copyTimeMax)) {
		f.Notify(f.Path + " had no records when it was last read, so a truncation since then would not show: if copytruncate has copied it to " +
			"another folder, lines may be missing: send the copy separately, and name its folder with --olddir")
	}
}

// wasRotatedSince reports whether a rotated file nearby was written or renamed after a time.
func (f *Follower) wasRotatedSince(t time.Time) bool {
	return slices.ContainsFunc(f.listNearby(t), func(at foundFile) bool {
		return at.name != f.resolved && f.isRotated(filepath.Base(at.name)) && lastChange(at.info) > t.UnixNano()
	})
}

// isArchiveOfEmptyLog reports whether a file is like app.log.gz, and has text from after the log was saved empty. It leaves
// out those that the caller selects or excludes.
func (f *Follower) isArchiveOfEmptyLog(at foundFile, saved *SavedFile) bool {
	decided := f.Neighbors != nil && (f.Neighbors.Selects(at.name) || f.Neighbors.Excludes(at.name))
	return trimCompressedSuffix(at.name) == f.resolved && !decided && at.info.ModTime().After(latest(saved.Since, saved.Born)) && !at.isEmpty()
}
