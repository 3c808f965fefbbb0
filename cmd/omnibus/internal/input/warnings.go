package input

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"
	"unicode/utf8"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/text"
)

// These are the classes of notes. Like the classes of dead letters, they are part of the command's interface.
const (
	noteNotUTF8     = "not_utf8"
	noteReplaced    = "replaced"
	noteReturns     = "carriage_returns"
	noteNoKey       = "no_key"
	noteJSON        = "multiline_json"
	noteNumbers     = "row_numbers"
	noteArray       = "json_array"
	noteTable       = "table_as_lines"
	noteNamesKept   = "names_kept"
	noteEncoding    = "other_encoding"
	noteXML         = "multiline_xml"
	noteKeyCut      = "key_cut"
	noteDLQAsLines  = "letters_as_lines"
	noteCentury     = "timestamp_century"
	noteOneColumn   = "one_column"
	noteFixedKey    = "fixed_key"
	noteSplit       = "record_split"
	noteDumpAsLines = "envelopes_as_lines"
	noteDateOffset  = "date_with_offset"
	noteNoStart     = "no_record_start"
	noteNoTimestamp = "no_timestamp"
	noteFunction    = "jq_function"
	noteUnion       = "avro_union"
	noteRounded     = "rounded_number"
	noteNUL         = "nul_bytes"
	noteOtherNames  = "other_names"
	noteBOM         = "byte_order_mark"
)

// Warning is a warning about input that became records nevertheless.
type Warning struct {
	// Class is one word for programs.
	Class string `json:"class"`
	// File and Line are the first place where this was found. Line is 0 for a whole file.
	File string `json:"file"`
	Line uint64 `json:"line"`
	// Text describes the problem and the fix.
	Text string `json:"text"`
}

// isAboutOneFile reports whether the cause is in one file, and is not a flag or a format that other files share.
func (w Warning) isAboutOneFile() bool {
	return w.isAboutEncoding() || slices.Contains([]string{noteNamesKept, noteOtherNames, noteSplit, noteNoStart}, w.Class)
}

// isAboutEncoding reports whether a file may be sent garbled. One such warning of a class covers all of its lines.
func (w Warning) isAboutEncoding() bool {
	return w.Class == noteEncoding || w.Class == noteNotUTF8 || w.Class == noteReplaced || w.Class == noteNUL
}

// covers reports whether a further warning of the same class would repeat this one.
func (w Warning) covers(at RecordLocation) bool {
	return !w.isAboutOneFile() || w.File == at.File && (w.Line == at.Line || w.isAboutEncoding())
}

// warningsMax limits the warnings that repeat a class.
const warningsMax = 1000

// WarningSet collects the warnings of one Reader or several. It is safe for concurrent use. Only the first warning of each class
// is kept, except for those about one file.
type WarningSet struct {
	mu struct {
		sync.Mutex
		list   []Warning
		advice map[string]string // the encodings that the beginning of a file has shown, by its name
	}
}

// add adds a warning with its place in the text, unless it repeats one.
func (n *WarningSet) add(class string, at RecordLocation, format string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if slices.ContainsFunc(n.mu.list, func(note Warning) bool {
		return note.Class == class && (note.covers(at) || len(n.mu.list) >= warningsMax)
	}) {
		return
	}
	n.mu.list = append(n.mu.list, Warning{class, at.File, at.Line, fmt.Sprintf(format, at)})
}

// addEncodingWarning adds a warning about a file that does not fit the encoding in which it is read.
func (n *WarningSet) addEncodingWarning(file, encoding, advice string) {
	n.add(noteEncoding, RecordLocation{File: file}, "%s does not look like "+escapePercent(encoding+", and may be sent garbled: "+advice))
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.mu.advice == nil {
		n.mu.advice = make(map[string]string)
	}
	n.mu.advice[file] = advice
}

// encodingHintFor returns the advice that addEncodingWarning got for a file, or "".
func (n *WarningSet) encodingHintFor(file string) string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.mu.advice[file]
}

// Warnings returns warnings about the input read so far, in the order in which they were found.
func (r *Reader) Warnings() []Warning { return r.notes.List() }

// List returns the warnings so far. Later calls only add to the result.
func (n *WarningSet) List() []Warning {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Clip(n.mu.list)
}

// contentConfig returns the configuration for reading the content of a source.
func (r *Reader) contentConfig(o *Options, name string) text.DecodingConfig {
	encoding, _ := text.LookupEncoding(o.Encoding)
	config := text.DecodingConfig{
		NoDecompress: o.NoDecompress, Binary: o.format().binary || strings.EqualFold(o.Encoding, text.BinaryName),
		Encoding: encoding, Delimiter: o.Delimiter,
		OnWrongEncoding: func(advice string) { r.notes.addEncodingWarning(name, cmp.Or(o.Encoding, "UTF-8"), advice) },
		OnMixedEncoding: func() {
			r.notes.add(noteEncoding, RecordLocation{File: name}, "%s begins as UTF-16, but has lines in another encoding, which are sent garbled: "+
				"send that part separately, and make all programs write the file in one encoding")
		},
	}
	if !config.Binary && bytes.IndexByte(slices.Concat(o.Delimiter, o.KeySeparator, o.FieldSeparator), 0) < 0 {
		config.OnNUL = func() {
			r.notes.add(noteNUL, RecordLocation{File: name}, "%s has NUL bytes, which were kept: if only a part of it is UTF-16, as PowerShell's >> appends it, "+
				"send that part separately")
		}
	}
	if o.format().crEndsLine == nil && o.format().values == nil && o.CRLF == "" && o.Delimiter == nil {
		config.Newlines, config.KeepPlainCRLF = true, o.KeepPlainCRLF
	}
	if config.Newlines && !o.crEndsLines() {
		config.OnCarriageReturn = func() {
			r.notes.add(noteReturns, RecordLocation{File: name}, `the lines of %s end in carriage returns only, which do not end a record: use -D '\r' to split there`)
		}
	}
	return config
}

// AllowsNULs reports whether lines may contain AllowsNULs, as in UTF-16.
func (o *Options) AllowsNULs() bool {
	encoding, _ := text.LookupEncoding(o.Encoding)
	return o.format().binary || strings.EqualFold(o.Encoding, text.BinaryName) || bytes.IndexByte(o.Delimiter, 0) >= 0 ||
		encoding != nil && text.HasNULs(encoding)
}

// warnAt adds a warning about the line with a Seq.
func (r *Reader) warnAt(class string, seq uint64, format string) {
	r.notes.add(class, r.LocationOf(seq), format)
}

// warnNoKey adds a warning about a record in which --key found nothing. Without it, a misspelled field name would silently
// send all records without keys.
func (r *Reader) warnNoKey(seq uint64) {
	r.notes.add(noteNoKey, r.LocationOf(seq), "--key found no key in some records, the first at %s: they were sent without a key")
	r.keyed = false
}

// warnInvalidChar adds a warning about the first invalid or replaced character in a piece.
func (r *Reader) warnInvalidChar(piece *text.Line) {
	for at := 0; at < len(piece.Bytes); {
		char, size := utf8.DecodeRune(piece.Bytes[at:])
		if char != utf8.RuneError {
			at += size
			continue
		}
		origin := r.LocationOf(piece.Seq)
		origin.Line += uint64(bytes.Count(piece.Bytes[:at], []byte{'\n'}))
		switch _, isEnvelope := r.parser.(*envelopeParser); {
		case size > 1:
			r.notes.add(noteReplaced, origin, "characters that are invalid in the encoding were replaced by U+FFFD, the first at %s: choose another --encoding")
		case !isEnvelope: // in a dump of kcat these are the record's bytes, and in other envelopes they are bad input
			r.notes.add(noteNotUTF8, origin, "bytes that are not UTF-8 were kept as they are, the first at %s: "+
				escapePercent(r.suggestEncodings(piece))+"; --encoding binary treats them as binary data")
		}
		r.lines.ResetInvalidChars()
		return
	}
}
