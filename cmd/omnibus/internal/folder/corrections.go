package folder

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// A file that has stopped at bad input may be corrected. The text that was read includes the bad line, so it cannot identify the
// result. A checksum of the lines before that one does.

// checksumStoredLines returns the checksum of those lines of a text that a session would not read again, or 0.
func (r *runner) checksumStoredLines(ctx context.Context, text io.Reader, at progress, once bool) uint32 {
	return r.Input.ChecksumLines(ctx, r.sourcesOf(text, at, once), cmp.Or(at.Unended.Line, at.Lines+1)-1)
}

// checksumBeforeBadInput returns savedFileState.StoredCRC for a session that has stopped. It is 0 if the path has another file.
func (s *readSession) checksumBeforeBadInput(ctx context.Context) uint32 {
	file, err := sysfile.Open(s.at.Path)
	if err != nil {
		return 0
	}
	check := tail.OpenStatic(file, !s.Input.NoDecompress)
	defer check.Close()
	if !s.at.Part.IsPrefixOf(check) {
		return 0
	}
	text := tail.OpenStatic(file, !s.Input.NoDecompress)
	defer text.Close()
	return s.checksumStoredLines(ctx, text, s.at, s.once)
}

// withCorrectionAdvice qualifies the advice of a parser, which knows nothing of stored lines, rotations and archives.
func (e *fileEntry) withCorrectionAdvice(err error) error {
	cause, bad := errors.AsType[*input.BadInputError](err)
	if bad && cause.EndsFile {
		err = fmt.Errorf("%w; the rest of this file waits: --on-bad-input skip or dlq would send none of it", err)
	} else if bad {
		err = fmt.Errorf("%w; the rest of this file waits: --on-bad-input skip or dlq continues", err)
	}
	switch {
	case bad && e.Part.Bytes > 0 && e.Part.Inode != e.now.Inode:
		return fmt.Errorf("%w; this line is in a rotated or replaced file, so do not correct it; the present file waits too", err)
	case e.Lines == 0:
		return err
	case e.Compressed && !errors.Is(err, io.ErrUnexpectedEOF):
		return fmt.Errorf("%w; its first %d lines are sent, and may be garbled if the archive is damaged", err, e.Lines)
	case e.StoredCRC == 0:
		return fmt.Errorf("%w; its earlier lines are sent, and a corrected file or another syntax can only be sent from the beginning", err)
	}
	return fmt.Errorf("%w; its earlier lines are sent, so keep them and the syntax flags as they are if you correct it", err)
}

// matchCorrection reports whether a new file has the path and the stored lines of one that had stopped. Its entry continues there.
func (a *fileMatcher) matchCorrection(f *file) bool {
	for _, e := range a.family[f.path] {
		if e.Path != f.path || e.isAtPath() || e.StoredCRC == 0 {
			continue
		}
		if !a.requestPause(e) {
			return true
		}
		at, once, sum := e.progress, a.isUnfollowable(e), uint32(0)
		err := a.withContent(f, func(text tail.File) {
			sum = a.checksumStoredLines(context.Background(), text, at, once)
			at.Part = text.Position().SavedFile
		})
		if err == errChanged {
			a.stale = true
			return true
		}
		if sum == e.StoredCRC {
			a.Notify(fmt.Sprintf("%s had stopped at bad input, and still has the text that was sent, so it counts as corrected, and continues "+
				"after line %d: any later lines that only the old version has are missing, so have its logger reopen it; "+
				"if it is a new file, its first lines are missing too", f.path, e.Lines))
			a.watchReplacedFile(e, f)
			e.continueIn(at.Part)
			a.attachToPath(e, f.path)
			a.indexEntry(e)
			return true
		}
	}
	return false
}

// continueIn gives the entry the correction of its file, and forgets where the original ended.
func (e *fileEntry) continueIn(correction tail.SavedFile) {
	e.Part, e.Stopped, e.StoredCRC = correction, false, 0
	e.Seen, e.Grown, e.now, e.last = pathState{}, unreadEnd{}, pathState{}, fileStat{}
	e.Late = slices.DeleteFunc(slices.Clone(e.Late), func(file tail.FinishedFile) bool { return file.Length > 0 })
}

// watchReplacedFile makes sure that lines are reported which a logger writes to the original of a correction.
func (a *fileMatcher) watchReplacedFile(e *fileEntry, correction *file) {
	if e.held == nil || e.heldStamp.Inode == correction.Inode {
		return
	}
	now, _ := statOpenFile(e.held.Fd())
	if now.Modified > correction.Modified {
		now.Size = min(now.Size, max(e.Grown.Size, e.Part.Length, e.Part.Bytes))
	}
	if file := duplicate(e.held); file != nil {
		a.addWatch(tail.WatchLateWrites(file, now.Size))
	}
	a.closeIdleFile(e)
}

// wasRemovedAtBadInput reports whether a file that cannot be finished was renamed to a name that neither matches nor is that of a rotated
// file. It would otherwise block its path for good.
func (a *fileMatcher) wasRemovedAtBadInput(e *fileEntry) bool {
	return e.Stopped && a.StopAtBadInput && e.now.Inode != e.Part.Inode && a.unmatchedNameOf(e.Part.LocationHints) != "" &&
		!slices.ContainsFunc(a.rotated[e.Path], func(f *file) bool { return f.Inode == e.Part.Inode })
}
