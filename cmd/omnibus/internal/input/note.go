package input

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"sync"
	"unicode/utf8"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/text"
)

// These are the classes of notes. Like the classes of letters, they are part of the command's interface.
const (
	noteNotUTF8    = "not_utf8"
	noteReplaced   = "replaced"
	noteReturns    = "carriage_returns"
	noteNoKey      = "no_key"
	noteJSON       = "multiline_json"
	noteNumbers    = "row_numbers"
	noteArray      = "json_array"
	noteTable      = "table_as_lines"
	noteNamesKept  = "names_kept"
	noteTorn       = "torn_line"
	noteEncoding   = "other_encoding"
	noteXML        = "multiline_xml"
	noteKeyCut     = "key_cut"
	noteLetters    = "letters_as_lines"
	noteCentury    = "timestamp_century"
	noteOneColumn  = "one_column"
	noteFixedKey   = "fixed_key"
	noteQuotedNull = "quoted_null"
)

// Note is a warning about input that became records nevertheless.
type Note struct {
	// Class is one word for programs.
	Class string `json:"class"`
	// File and Line are the first place where this was found. Line is 0 for a whole file.
	File string `json:"file"`
	Line uint64 `json:"line"`
	// Text describes the problem and the fix.
	Text string `json:"text"`
}

// notes collects the notes of two goroutines: one reads ahead, the other makes records. Only the first note of each class
// is kept.
type notes struct {
	mu struct {
		sync.Mutex
		list []Note
	}
}

// add adds a note with its place in the text, unless there is one of this class.
func (n *notes) add(class string, at Origin, format string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if slices.ContainsFunc(n.mu.list, func(note Note) bool { return note.Class == class }) {
		return
	}
	n.mu.list = append(n.mu.list, Note{class, at.File, at.Line, fmt.Sprintf(format, at)})
}

// Notes returns warnings about the input read so far, in the order in which they were found.
func (r *Reader) Notes() []Note {
	r.notes.mu.Lock()
	defer r.notes.mu.Unlock()
	return append([]Note(nil), r.notes.mu.list...)
}

// contentOf returns the configuration for reading the content of a source.
func (r *Reader) contentOf(o *Options, name string) text.ContentConfig {
	encoding, _ := text.EncodingOf(o.Encoding)
	config := text.ContentConfig{
		AsIs: o.NoDecompress, Binary: o.format().binary || strings.EqualFold(o.Encoding, text.BinaryName),
		Encoding: encoding, Delimiter: o.Delimiter,
		Doubt: func(advice string) {
			r.notes.add(noteEncoding, Origin{File: name}, "%s does not look like "+noVerbs(o.Encoding+", and may be sent garbled: "+advice))
		},
	}
	if o.format().returns == nil && o.format().values == nil && o.CRLF == "" && o.Delimiter == nil {
		config.Newlines = true
	}
	if config.Newlines && !o.returnsEndLines() {
		config.Returns = func(end string) { r.noteReturns(name, end) }
	}
	return config
}

// NULs reports whether lines may contain NULs, as in UTF-16.
func (o *Options) NULs() bool {
	encoding, _ := text.EncodingOf(o.Encoding)
	if encoding == nil {
		return strings.EqualFold(o.Encoding, text.BinaryName)
	}
	return text.HasNULs(encoding)
}

// noteReturns adds a note about carriage returns that are kept at the end of lines.
func (r *Reader) noteReturns(name, end string) {
	if end == "\r" {
		r.notes.add(noteReturns, Origin{File: name}, `the lines of %s end in carriage returns alone, which end no record: -D '\r' makes them do so`)
		return
	}
	r.notes.add(noteReturns, Origin{File: name}, "lines of %s end in CRLF, and the carriage returns were kept: --crlf strip removes them")
}

// noteAt adds a note about the line with a Seq.
func (r *Reader) noteAt(class string, seq uint64, format string) {
	r.notes.add(class, r.Origin(seq), format)
}

// noteTorn adds a note about a rotated file's last line, which has no delimiter.
func (r *Reader) noteTorn(seq uint64) {
	r.notes.add(noteTorn, r.Origin(seq), "the line at %s had no end when the file was rotated, and was sent as it is: its rest may begin the next file; "+
		"have the program write whole lines, or rotate by renaming")
}

// noteNoKey adds a note about a record in which --key found nothing. Without it, a misspelled field name would silently
// send all records without keys.
func (r *Reader) noteNoKey(seq uint64) {
	r.notes.add(noteNoKey, r.Origin(seq), "--key found no key in some records, the first at %s: they went without one")
	r.keyed = false
}

// noteOdd adds a note about the first invalid or replaced character in a piece.
func (r *Reader) noteOdd(piece text.Line) {
	for at := 0; at < len(piece.Bytes); {
		char, size := utf8.DecodeRune(piece.Bytes[at:])
		if char != utf8.RuneError {
			at += size
			continue
		}
		origin := r.Origin(piece.Seq)
		origin.Line += uint64(bytes.Count(piece.Bytes[:at], []byte{'\n'}))
		if size == 1 {
			r.notes.add(noteNotUTF8, origin, "bytes that are not UTF-8 were kept as they are, the first at %s: "+
				noVerbs(r.adviseEncoding(piece))+"; --encoding binary says that they are not text")
		} else {
			r.notes.add(noteReplaced, origin, "characters that the encoding does not have were replaced by U+FFFD, the first at %s: name another --encoding")
		}
		r.lines.Calm()
		return
	}
}
