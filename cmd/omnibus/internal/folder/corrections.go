package folder

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"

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
				"after line %d: if it is a new file, its earlier lines and the rest of the old one are missing", f.path, e.Lines))
			e.progress, e.Stopped, e.StoredCRC = at, false, 0
			e.Seen, e.Grown, e.now, e.last = pathState{}, unreadEnd{}, pathState{}, fileStat{}
			a.attachToPath(e, f.path)
			a.indexEntry(e)
			return true
		}
	}
	return false
}

// wasRemovedAtBadInput reports whether a file that cannot be finished was renamed to a name that neither matches nor is that of a rotated
// file. It would otherwise block its path for good.
func (a *fileMatcher) wasRemovedAtBadInput(e *fileEntry) bool {
	return e.Stopped && a.StopAtBadInput && e.now.Inode != e.Part.Inode && a.unmatchedNameOf(e.Part.LocationHints) != "" &&
		!slices.ContainsFunc(a.rotated[e.Path], func(f *file) bool { return f.Inode == e.Part.Inode })
}
