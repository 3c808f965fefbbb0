package folder

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"math"
	"slices"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// A session reads the text that --from-end skips like any other, so that its checksum, encoding and column names are known. Until then
// it is known only by its beginning and its end.

// skipExistingText makes an entry begin at the end of its file's text.
func (a *fileMatcher) skipExistingText(e *fileEntry, f *file) {
	if now, err := sysfile.Stat(f.path); err == nil && tail.Inode(now) == e.Part.Inode && (f.isReplacedBy(now, e.Part.Born) || now.Size() < f.Size) {
		return // it was rotated since the snapshot, so the entry's file has only new text
	}
	if f.Size == 0 {
		if e.Seen = e.now; !a.isUnfollowable(e) { // a follower records what shows later that its rotated files have expired
			e.Seen = e.now.unverified()
		}
		return
	}
	if err := checkReadable(f.path); err != nil { // it may have other text by the time it can be read
		a.Notify(fmt.Sprintf("--from-end cannot skip the text of a file that it cannot read, and sends all of it as soon as it can: %v", err))
		return
	}
	switch e.From, e.Seen = f.Size, e.now.unverified(); {
	case e.Compressed:
		e.From = math.MaxInt64
	case !a.Once && endsWithNULs(f.path):
		e.From = tail.TextEnd(f.path, f.Size)
	}
	e.FromCRC = checksumBefore(f.path, e.From)
}

// checkReadable returns the error of opening a file, unless that is gone.
func checkReadable(path string) error {
	file, err := sysfile.Open(path)
	if err == nil {
		file.Close()
	} else if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// reportSkippedText must be called after the first scan. Earlier runs may have failed, or their state may be gone.
func (r *runner) reportSkippedText(ctx context.Context) {
	var bytes int64
	for _, e := range r.byPath {
		bytes += e.Seen.Size
	}
	if r.FromEnd && bytes > 0 {
		r.save(ctx) // so that no later run skips what is written after the message; the loop reports an error
		r.Notify(fmt.Sprintf("%s knows no earlier run, so --from-end skips the %d bytes that the files have now", r.Dir, bytes))
	}
}

// checksumBefore returns the checksum of the bytes just before a position, or before the end of a shorter file. It is 0 after an error.
func checksumBefore(path string, position int64) uint32 {
	file, err := sysfile.Open(path)
	if err != nil {
		return 0
	}
	defer file.Close()
	if info, err := file.Stat(); err == nil {
		position = min(position, info.Size())
	}
	text := make([]byte, min(position, headBytes))
	n, _ := file.ReadAt(text, position-int64(len(text)))
	return crc32.ChecksumIEEE(text[:n])
}

// reportChangedSkippedText warns if the text to skip has its old beginning, but another end.
func (s *readSession) reportChangedSkippedText() {
	if s.at.From == 0 || s.at.FromCRC == 0 || s.observed.Inode != s.at.Part.Inode || checksumBefore(s.at.Path, s.at.From) == s.at.FromCRC ||
		tail.HasCompressedName(s.at.Path) && s.at.From != math.MaxInt64 { // it was compressed since
		return
	}
	if s.beginsWith(s.at.Path, s.at.Part.Fingerprint) {
		s.notifyOnce(fmt.Sprintf("%s was edited, or is compressed and has grown, since --from-end skipped its text: "+
			"new lines that it has now may be skipped too", s.at.Path))
	}
}

// reportUnskippedFile warns once per run of a new file that existed at the first start. It did not match then, or could not be listed.
func (a *fileMatcher) reportUnskippedFile(f *file) {
	isPredecessor := func(e *fileEntry) bool { return e.Path == f.path && !e.isAtPath() }
	if a.FromEnd && !a.reportedUnskipped && f.Size > 0 && cmp.Or(sysfile.CreationTime(f.path), f.time()).Before(a.since) &&
		!slices.ContainsFunc(a.family[f.path], isPredecessor) {
		a.reportedUnskipped = true
		a.Notify(fmt.Sprintf("--from-end applies only to the files that the first run found: older ones like %s are sent from their beginning", f.path))
	}
}
