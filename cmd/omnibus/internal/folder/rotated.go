package folder

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
)

// A matching file with the name of a rotated one may also be a separate file: worker-2.log beside worker.log. So it waits until the
// log's follower has read all that it considers its own. If none of that is the file's text, the file gets an entry.

const (
	// headBytes is the length of the text that tail.Fingerprint.LikelyPrefixOf compares.
	headBytes = 4096
	// settleTime is how long a file must be unchanged to count as complete.
	settleTime = time.Second
	// growingMax is how long a candidate that keeps growing waits.
	growingMax = 3 * time.Second
)

// errChanged means that a file has changed since the snapshot was taken.
var errChanged = errors.New("the file has changed")

// pendingFile is a file that waits for a decision.
type pendingFile struct {
	fileStat
	born           time.Time
	first, changed time.Time
	log            string
	head           tail.Fingerprint
	// passive means that only a change of the file or its log can end the wait.
	passive bool
	// unreadable is the error of an archive that waits because its original may still be being compressed.
	unreadable error
}

// hasFailed reports whether the file is an unreadable archive that is no longer being written.
func (c *pendingFile) hasFailed() bool {
	return c.unreadable != nil && max(time.Since(c.changed), time.Since(c.time())) > unsettledMax
}

// reportFailedArchives returns the paths of such files. They get no entry, which might send a part of the original again.
func (r *runner) reportFailedArchives() (paths []string) {
	for path, c := range r.waiting {
		if c.hasFailed() {
			paths = append(paths, path)
			r.notifyOnce(fmt.Sprintf("%s is not sent: %v; if an interrupted compression has left it, delete it", path, c.unreadable))
		}
	}
	return paths
}

// matchRotatedFile reports whether a file needs no entry of its own, or none yet.
func (a *fileMatcher) matchRotatedFile(f *file) bool {
	if a.awaitsCopy(f) || a.awaitsLateLog(f) {
		return true
	}
	logs := a.candidateLogsFor(f)
	if len(logs) == 0 {
		return false
	}
	if tail.IsNumberedName(filepath.Base(f.path)) && a.hasOwnRotatedFile(f.path) {
		return false
	}
	c := a.updatePendingFile(f, logs[0].Path)
	if c.passive, c.unreadable = false, nil; !a.isReadyToMatch(f, c, logs) || time.Since(c.first) < tail.CopyTimeout && a.awaitsTruncation(f, logs) {
		a.waiting[f.path] = c
		return true
	}
	if !a.Once && a.isEmptyArchive(f) {
		a.recordCopy(f)
		return true
	}
	known, err := a.matchByContent(f, logs)
	recent := tail.HasCompressedName(f.path) && time.Since(f.time()) < tail.CopyTimeout
	if !known && err == nil && recent { // an incomplete archive differs from every text
		err = a.readToEnd(f)
	}
	if err == errChanged || err != nil && a.isBeingCompressed(f) || recent && errors.Is(err, io.ErrUnexpectedEOF) {
		if a.waiting[f.path] = c; err != errChanged {
			c.passive, c.unreadable = true, err
		}
		return true
	}
	if errors.Is(err, fs.ErrPermission) { // an entry would send all of it once it can be read
		a.waiting[f.path], c.passive, a.problems[f.path] = c, true, err
		return true
	}
	if !known && err == nil && a.trackRecreatedLog(f, logs) {
		a.waiting[f.path] = c
		return true
	}
	return known
}

// isNumberedLog reports whether a file like worker.2.log has no sign of a rotation: it was not renamed after its last write, and the
// name that a first rotation gives is unused.
func (a *fileMatcher) isNumberedLog(f *file, log string) bool {
	ending := filepath.Ext(log)
	exists := func(number string) bool { return a.matched[strings.TrimSuffix(log, ending)+number+ending] != nil }
	return f.Changed == f.Modified && tail.IsNumberedName(filepath.Base(f.path)) && !exists(".0") && !exists(".1")
}

// trackRecreatedLog adds an entry for a log that was deleted, if a file shows that it was since created and rotated between two scans.
// Its lines then keep their path and their order.
func (a *fileMatcher) trackRecreatedLog(f *file, logs []*fileEntry) (added bool) {
	i := slices.IndexFunc(logs, func(e *fileEntry) bool { return len(e.Earlier) > 0 && f.hasRelation(tail.Suffixed, e.Path) })
	if i < 0 || a.Once || a.byPath[logs[i].Path] != nil || a.matched[logs[i].Path] != nil || logs[i].dormant {
		return false
	}
	probe := &fileEntry{savedFileState: savedFileState{progress: progress{Path: logs[i].Path}}}
	since := a.rotatedFilesCutoff(probe)
	if _, repeats := a.findSentText(f); repeats || f.time().Before(since) {
		return false
	}
	part, err := a.oldestFileModifiedSince(probe.Path, since)
	if err != tail.ErrCopyPending && (err != nil || part.Bytes == 0 || wasRead(part, logs)) {
		return false
	}
	return a.addMissingLog(probe, part)
}

// wasRead reports whether a file of the logs had the same beginning.
func wasRead(part tail.SavedFile, logs []*fileEntry) bool {
	return slices.ContainsFunc(logs, func(e *fileEntry) bool {
		return slices.ContainsFunc(e.texts(), func(text progress) bool { return text.Part.Head == part.Head })
	})
}

// readToEnd returns the error of reading a file's text.
func (a *fileMatcher) readToEnd(f *file) (err error) {
	opened := a.withContent(f, func(text tail.File) { _, err = io.Copy(io.Discard, text) })
	return cmp.Or(opened, err)
}

func (a *fileMatcher) isEmptyArchive(f *file) (empty bool) {
	if tail.HasCompressedName(f.path) {
		a.withContent(f, func(text tail.File) {
			_, err := io.CopyN(io.Discard, text, 1)
			empty = err == io.EOF
		})
	}
	return empty
}

// candidateLogsFor returns the entries of the logs of which a file has the name of a rotated file.
func (a *fileMatcher) candidateLogsFor(f *file) (logs []*fileEntry) {
	for _, o := range f.origins {
		for _, e := range a.family[o.log] {
			rotates := len(e.Earlier) > 0 || !e.single && (e.isAtPath() || o.relation != tail.Infixed)
			if e.Path == o.log && (rotates || o.relation == tail.CompressedForm && e.isAtPath()) {
				logs = append(logs, e)
			}
		}
	}
	return logs
}

// isReadyToMatch reports whether the file is complete, and the logs were read to their ends since.
func (a *fileMatcher) isReadyToMatch(f *file, c *pendingFile, logs []*fileEntry) bool {
	since, ready := c.changed, true
	if time.Since(c.changed) < settleTime && time.Since(f.time()) < settleTime {
		since, ready = c.first, time.Since(c.first) > growingMax && !tail.IsCompressed(f.path)
	}
	for _, e := range logs {
		switch relation, _ := f.relationTo(e.Path); {
		case f.Size == 0 && !a.Once, e.failure != "" && relation == tail.Suffixed:
			c.passive = true
			return false
		case !e.isAtPath() && !e.Gone.Before(a.taken): // the file may be a copy of the next log, which has no entry yet
			ready, a.stale = false, true
		case !e.isAtPath() || e.dormant || e.failure != "" || e.caughtUp.After(since):
		case e.running || e.wake || e.Seen != e.now:
			e.wake, ready = e.wake || !e.running, false
		}
	}
	return ready
}

// isBeingCompressed reports whether a file's uncompressed form still exists.
func (a *fileMatcher) isBeingCompressed(f *file) bool {
	for _, o := range f.origins {
		for _, other := range a.rotated[o.log] {
			if a.hasRotationRelation(f.path, other.path, tail.CompressedForm) {
				return true
			}
		}
		if o.relation == tail.CompressedForm && a.matched[o.log] != nil {
			return true
		}
	}
	return false
}
