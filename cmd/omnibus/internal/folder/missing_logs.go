package folder

import (
	"io"
	"path/filepath"
	"slices"
	"sync"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
)

// findMissingLogs adds the logs that were created and rotated or compressed between two scans, if the patterns do not match the rotated files.
// It leaves out those that are about to get the entry of a moved log.
func (a *fileMatcher) findMissingLogs(moving map[string]bool) {
	linked := sync.OnceValue(a.linkedLogs)
	for log, files := range a.rotated {
		if a.Once || a.fromEnd || moving[log] || a.byPath[log] != nil || a.matched[log] != nil || a.selection.excludes(log) || len(linked()) > 0 && linked()[a.canonical(log)] {
			continue
		}
		probe := &fileEntry{savedFileState: savedFileState{progress: progress{Path: log}}}
		since := a.rotatedFilesCutoff(probe)
		i := slices.IndexFunc(files, func(f *file) bool {
			return !f.time().Before(since) && a.mayBeOfMissingLog(log, f) && (f.hasRelation(tail.Suffixed, log) || a.isCompressedNewLog(log, f)) &&
				!a.isArchivedElsewhere(log, f)
		})
		if i < 0 {
			a.reportOrphans(log, since)
			continue
		}
		part, err := a.oldestFileModifiedSince(log, since)
		if err != nil && err != tail.ErrCopyPending && files[i].hasRelation(tail.CompressedForm, log) {
			err = a.withContent(files[i], func(text tail.File) { io.CopyN(io.Discard, text, headBytes); part = text.Position().SavedFile })
		}
		if err == nil && part.Bytes > 0 || err == tail.ErrCopyPending {
			if text, found := a.findSentText(files[i]); found && text.path != log {
				a.notifyOnce(tail.NotACopy(files[i].path, text.path, text.sum.Bytes))
			} else {
				a.notifyOnce(unmatchedMessage(files[i].path, log))
			}
			a.addMissingLog(probe, part)
		} else {
			a.reportOrphans(log, since)
		}
	}
}

// mayBeOfMissingLog reports whether a file that does not match can only be the rotated or compressed form of a log.
func (a *fileMatcher) mayBeOfMissingLog(log string, f *file) bool {
	return f.Size > 0 && !a.matches(f.path) && !a.isExcludedTemporaryFile(log, f) &&
		(f.hasRelation(tail.Suffixed, log) || f.hasRelation(tail.CompressedForm, log)) && a.isOnlyRotationSource(log, f)
}

// isExcludedTemporaryFile reports whether the user has excluded a file like orders.txt.4711, and nothing says that orders.txt is a log.
func (a *fileMatcher) isExcludedTemporaryFile(log string, f *file) bool {
	return !tail.HasLogName(log) && len(a.family[log]) == 0 && a.selection.excludes(f.path)
}

// addMissingLog adds the entry of a log whose path has no file. probe has passed through rotatedFilesCutoff.
func (a *fileMatcher) addMissingLog(probe *fileEntry, first tail.SavedFile) (added bool) {
	e := a.addEntry(progress{Path: probe.Path, Part: first, Modified: first.Since, Pending: true, Preamble: a.inheritedPreamble(probe.Path)})
	if e != nil {
		e.after, e.wake = probe.after, true
		a.indexEntry(e)
		a.reportUnseenRotations(e)
	}
	return e != nil
}

// isCompressedNewLog reports whether a file is the compressed form of a log that was never seen, under this name or another.
func (a *fileMatcher) isCompressedNewLog(log string, f *file) bool {
	return f.hasRelation(tail.CompressedForm, log) && len(a.family[log]) == 0 && !a.selection.excludes(f.path) &&
		!slices.ContainsFunc(a.vanished, func(e *fileEntry) bool {
			return f.hasCopiedTime(e.Modified) && a.hasTextOf(f, e) && !a.keepsFileOfTime(e.Path, e.Modified, f)
		})
}

func (a *fileMatcher) hasTextOf(f *file, e *fileEntry) bool {
	verdict, _ := a.compareContent(f, nil, e.Part.Fingerprint)
	return e.Part.Bytes > 0 && verdict != textDiffers
}

// isOnlyRotationSource reports whether a rotated file is where a log's rotation puts it, and no other log may have been rotated there.
func (a *fileMatcher) isOnlyRotationSource(log string, f *file) bool {
	folder, name := filepath.Dir(f.path), filepath.Base(log)
	if above := filepath.Dir(folder); tail.IsOlddirName(filepath.Base(folder)) && !a.isOlddir(folder) &&
		f.hasRelation(tail.Suffixed, filepath.Join(above, name)) && !a.isOrWasLog(filepath.Join(folder, name)) {
		folder = above
	}
	return folder == filepath.Dir(log) && !a.isOlddir(folder) && !slices.ContainsFunc(f.origins, func(o rotationSource) bool {
		return o.log != log && a.isOrWasLog(o.log)
	})
}
