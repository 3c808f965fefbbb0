package folder

import (
	"fmt"
	"slices"
	"unicode/utf8"
)

// applyEncoding forgets the column names that another --encoding has decoded. Each session reads its file from the beginning, and finds
// them again. Those of an earlier file of a log cannot be read again.
func (r *runner) applyEncoding(s *state) {
	if s.Encoding == r.Input.Encoding {
		return
	}
	r.changes, r.urgent = r.changes+1, true
	s.Columns = slices.DeleteFunc(s.Columns, func(names []string) bool { return slices.ContainsFunc(names, hasNonASCII) })
	for _, slot := range s.Slots {
		switch table := slot.Preamble.Table; {
		case table == nil || !slices.ContainsFunc(table.Names, hasNonASCII):
		case slot.Closed && len(slot.Earlier) == 0: // no later file gets them
		case table.Inherited || slot.Closed:
			r.Notify(fmt.Sprintf("--encoding has changed, but %s keeps the column names of an earlier file: if they are garbled, use another file name", slot.Path))
		default:
			slot.Preamble.Table = nil
			r.Notify(fmt.Sprintf("--encoding has changed, so the column names of %s are read again: its further records may have other fields", slot.Path))
		}
	}
}

func hasNonASCII[T string | []byte](text T) bool {
	return slices.ContainsFunc([]byte(text), func(b byte) bool { return b >= utf8.RuneSelf })
}
