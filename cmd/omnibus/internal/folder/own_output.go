package folder

import (
	"bytes"
	"io"
	"slices"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/bookmark"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/envelope"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// reportOutput warns of a matching file that may be input, but is left out because it is an output, or is named after one.
func (r *runner) reportOutput(path string) {
	switch absolute := r.selection.absolute(path); {
	case r.selection.matchesExclusion(absolute):
	case r.selection.isRotatedOutput(absolute):
		r.notifyOnce(path + " is not sent, because it is named like a rotated file of --dlq: if it is input, rename it; otherwise add it to --exclude")
	case r.view == nil && slices.Contains(r.selection.own, absolute) && beginsWithOtherText(path): // later scans may see half a dead letter
		r.notifyOnce(path + " is not sent, because it is the --dlq file, although it begins with other text: if that is input, choose another --dlq")
	case hasBookmarkName(absolute) && !slices.Contains(r.selection.own, absolute) && !bookmark.MayBeginWith(headOfRegularFile(path)):
		r.notifyOnce(path + " is not sent, because it is named like a bookmark: if it is input, rename it; otherwise add it to --exclude")
	}
}

// hasBookmarkName reports whether a file may be the bookmark of another command.
func hasBookmarkName(path string) bool { return bookmark.HasName(path) && !mayBeFolder(path) }

const comparedHeadMax = 64 << 10

// beginsWithOtherText reports whether the first line of a file is known to be no dead letter.
func beginsWithOtherText(path string) bool {
	head := headOfRegularFile(path)
	line, _, _ := bytes.Cut(head, []byte("\n"))
	return len(head) > 0 && len(line) < comparedHeadMax && !envelope.IsDeadLetter(line)
}

// headOfRegularFile returns as much of the first comparedHeadMax bytes as can be read.
func headOfRegularFile(path string) []byte {
	if info, err := sysfile.Stat(path); err != nil || !info.Mode().IsRegular() {
		return nil
	}
	file, err := sysfile.Open(path)
	if err != nil {
		return nil
	}
	defer file.Close()
	head, _ := io.ReadAll(io.LimitReader(file, comparedHeadMax))
	return head
}
