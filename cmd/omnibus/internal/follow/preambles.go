package follow

// What a file passes on to later ones: its encoding, and the columns of its table.

import (
	"slices"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
	tables "github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/table"
)

// columnsMax is the number of tables whose column names are remembered.
const columnsMax = 16

// inheritedPreamble returns what the files before a stream have shown, because a program whose log is truncated does not write its
// column names again.
func (f *follower) inheritedPreamble(s *stream) input.Preamble {
	for _, older := range slices.Backward(s.log.streams[:max(0, slices.Index(s.log.streams, s))]) {
		if f.passesOnPreamble(older) {
			return older.Progress.Preamble
		}
	}
	return s.Progress.Preamble
}

// inheritPreambles stores inheritedPreamble in the streams that were not begun. The older ones may be forgotten before these have text.
func (f *follower) inheritPreambles(l *log) {
	var last *stream
	for _, s := range l.streams {
		if last != nil && s.Progress.Start.Line == 0 {
			s.Progress.Preamble = last.Progress.Preamble
		}
		if f.passesOnPreamble(s) {
			last = s
		}
	}
}

// passesOnPreamble reports whether a stream's preamble holds for later ones. A file that has only replaced another in a folder is a table
// of its own.
func (f *follower) passesOnPreamble(s *stream) bool {
	if s.Progress.Preamble == (input.Preamble{}) || f.selector.onlyNamed || f.needsWholeFile() {
		return false
	}
	wasCopied := len(s.Copies) > 0
	return s.Role == rotated || s.Grew || wasCopied || f.selector.isNamed(s.Log)
}

// swapColumnNames records the column names of a table, and returns those of the most similar earlier one.
func (f *follower) swapColumnNames(names []string) (similar []string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, earlier := range f.columns {
		if tables.ColumnNames(names).CountShared(earlier) >= tables.ColumnNames(names).CountShared(similar) {
			similar = earlier
		}
	}
	others := slices.DeleteFunc(slices.Clone(f.columns), func(earlier []string) bool { return slices.Equal(earlier, names) })
	f.columns = append(others[max(0, len(others)+1-columnsMax):], names)
	return similar
}
