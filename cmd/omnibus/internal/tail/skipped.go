package tail

import (
	"io"
	"os"
	"path/filepath"
	"slices"
)

// Two kinds of rotated files are not read: those from before the first start, and logs that were empty when the next one had text. A
// program may still write to them, so they are checked like finished files.

// skippedMax is the number of files before the open one that are considered.
const skippedMax = 2

// recordSkipped records the rotated files just before an opened file that were not read. A copy is created later than its log, and
// does not count: it may be incomplete.
func (f *Follower) recordSkipped(opened *fileIdentity) {
	defer func(unsure error) { f.searchErr = unsure }(f.searchErr)
	list := slices.DeleteFunc(f.finished.get(), func(file FinishedFile) bool {
		return file.Skipped && file.Inode == inode(opened.info) && file.Born.Equal(opened.born)
	})
	before := f.listRotated()
	if i := slices.IndexFunc(before, func(at foundFile) bool { return os.SameFile(at.info, opened.info) }); i >= 0 {
		before = before[:i]
	} else if !f.isAtPath(opened) {
		before = nil
	}
	for _, at := range before[max(0, len(before)-skippedMax):] {
		born := creationTime(at.name)
		if hasCompressedSuffix(at.name) || born.IsZero() || !born.Before(opened.born) || f.isNumbered(filepath.Base(at.name)) ||
			slices.ContainsFunc(list, func(file FinishedFile) bool { return file.Inode == inode(at.info) && file.Born.Equal(born) }) {
			continue
		}
		file := FinishedFile{Skipped: true, Inode: inode(at.info), Born: born, Modified: at.info.ModTime(), Reported: at.info.Size(), Size: at.info.Size()}
		at.withContent(func(text io.Reader) error {
			_, err := io.CopyN(&file.Fingerprint, text, headBytes)
			return err
		})
		// The listing is ordered by times that may be wrong, and a file in this list is never read.
		if older := opened.order.Older; file.Bytes == 0 || older == nil || slices.Contains(older, file.Head) {
			list = slices.Insert(list, 0, file)
		}
	}
	f.finished.set(list)
}
