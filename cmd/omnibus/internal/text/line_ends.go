package text

import (
	"bytes"
	"strings"
)

// lineEnds is the state for lines that may end in "\n", "\r" or "\r\n".
type lineEnds struct {
	newline, cr int    // index of the next one in the chunk, or the chunk's length if there is none; -1 if unknown
	pending     bool   // the last line ended with "\r" at the end of its chunk, and the "\n" may follow
	late        bool   // the "\n" did follow
	newlines    bool   // the source's first line ended with a newline
	inQuotes    bool   // all lines so far have ended with a newline within quotes
	firstEnd    uint64 // Seq of the line whose end has decided
}

// loneCRIsData reports whether a carriage return alone is part of a line. This is so if the source's first line ends with
// a newline, because databases write Windows texts in this way.
func (r *Reader) loneCRIsData() bool { return r.text.newlines && r.seq >= r.first }

// skipLFAfterCR skips the newline of a "\r\n" whose "\r" was at the end of the last chunk.
func (r *Reader) skipLFAfterCR() {
	if !r.text.pending || r.at == len(r.chunk.bytes) {
		return
	}
	r.text.pending = false
	if r.chunk.bytes[r.at] == '\n' {
		r.at, r.text.late = r.at+1, true
		r.text.newlines = r.text.newlines || r.seq == r.text.firstEnd
	}
}

// findLineEnd returns the length of the rest of the line, and the length of its end. It returns 0 if the line continues after
// the chunk. It remembers the position of the next newline. Otherwise a chunk without newlines would be searched again for
// each line.
func (r *Reader) findLineEnd() (size, end int) {
	if !r.config.CR {
		return r.findDelimiter(r.chunk.bytes[r.at:]), len(r.config.Delimiter)
	}
	newline := r.indexByte(&r.text.newline, '\n')
	if r.loneCRIsData() {
		return r.findNewlineEnd(newline)
	}
	cr := r.indexByte(&r.text.cr, '\r')
	behind := min(newline, cr) + 1
	switch {
	case behind > len(r.chunk.bytes):
		return 0, 0
	case cr > newline:
	case behind == len(r.chunk.bytes):
		r.text.pending = true
	case newline == behind:
		return behind + 1 - r.at, 2
	}
	return behind - r.at, 1
}

// findNewlineEnd is findLineEnd for sources in which only newlines end a line.
func (r *Reader) findNewlineEnd(newline int) (size, end int) {
	switch {
	case newline == len(r.chunk.bytes):
		return 0, 0
	case newline > r.at && r.chunk.bytes[newline-1] == '\r':
		return newline + 1 - r.at, 2
	}
	return newline + 1 - r.at, 1
}

// indexByte returns the index of the next byte b in the chunk. known caches the result.
func (r *Reader) indexByte(known *int, b byte) int {
	if *known < r.at {
		*known = len(r.chunk.bytes)
		if i := bytes.IndexByte(r.chunk.bytes[r.at:], b); i >= 0 {
			*known = r.at + i
		}
	}
	return *known
}

// finishLineWithEnd is finishLine, but with Config.CR it also sets End and Late.
func (r *Reader) finishLineWithEnd(piece []byte, end int) (Line, error) {
	if !r.config.CR {
		return r.finishLine(piece, end)
	}
	line, err := r.finishLine(piece[:len(piece)-end], 0)
	line.End, line.Late, r.text.late = "\r\n"[2-end:], r.text.late, false
	if end == 1 && piece[len(piece)-1] == '\r' {
		line.End = "\r"
	}
	if len(piece) == 1 && line.End == "\n" && bytes.HasSuffix(line.Bytes, []byte{'\r'}) { // the "\r" was in the chunk before
		line.Bytes, line.End = line.Bytes[:len(line.Bytes)-1], "\r\n"
	}
	if line.Number == 1 || r.text.inQuotes {
		r.decideLineEnds(line)
	}
	return line, err
}

// decideLineEnds records how the source's first line, or first row, has ended.
func (r *Reader) decideLineEnds(line Line) {
	endsWithNewline := line.End == "\n" || line.End == "\r\n"
	beginsInQuotes := r.text.inQuotes && line.Number > 1

	r.text.inQuotes = r.config.Quotes && endsWithNewline && endsInQuotes(line.Bytes, beginsInQuotes)
	r.text.newlines = endsWithNewline && !r.text.inQuotes
	r.text.firstEnd = line.Seq
}

// endsInQuotes reports whether a line of a table ends within a cell in quotes.
func endsInQuotes(line []byte, open bool) bool {
	for i, c := range line {
		if c == '"' {
			mayOpen := i == 0 || strings.IndexByte(",;\t|\"", line[i-1]) >= 0
			open = !open && mayOpen
		}
	}
	return open
}
