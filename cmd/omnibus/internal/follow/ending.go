package follow

// What the end of a text means. A line needs its newline, unless its file is finished.

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
)

// ending is what the end of a text means.
type ending int

const (
	growing ending = iota // a last line without a newline waits, and so does the last record of --record-start
	paused                // only that line waits
	final                 // all of the text becomes records
)

// endingOf returns what the present end of a stream means. soon reports whether that changes after a short rest.
func (f *follower) endingOf(s *stream, now time.Time) (e ending, soon bool) {
	if s.Seen.Packed {
		return final, false
	}

	rest := now.Sub(s.changed)
	needed, canFinish := f.restToFinish(s)
	hasRested := needed == 0 || rest >= needed
	isDue := canFinish && hasRested
	if isDue && f.showsItsEnd(s) && !s.file.hasOtherSize() {
		return final, false
	}

	if f.Follow && rest < f.recordTimeout() {
		return growing, true
	}
	return paused, needed == settle && !hasRested
}

// restToFinish returns how long a plain file must rest to count as finished. canFinish is false if no rest is enough.
func (f *follower) restToFinish(s *stream) (rest time.Duration, canFinish bool) {
	switch {
	case s.Role == live && s.Grew && !f.needsWholeFile(): // its writer may have a buffer, and any pause
		return 0, false
	case !f.Follow:
		return 0, true
	case f.needsWholeFile() && !s.Grew:
		return settle, true
	case s.Role != live && !s.Newest: // it is rotated, and the logger has begun the next file
		return settle, true
	default:
		return patience, true
	}
}

// showsItsEnd reports whether a file that has rested needs no further sign, or has one: an upload may pause for longer than any rest.
func (f *follower) showsItsEnd(s *stream) bool {
	if !f.Follow || s.Role != live || f.needsWholeFile() {
		return true
	}
	if s.whole.version != s.Seen {
		isWhole, err := f.endsWithWholeRecord(s)
		if err != nil { // the reading reports it
			return false
		}
		s.whole = verdict{s.Seen, isWhole}
	}
	return s.whole.holds
}

// verdict is a fact about one version of a file.
type verdict struct {
	version
	holds bool
}

// endsWithWholeRecord reports whether the text ends without a newline, but with JSON that parses or with a row that has all its columns.
func (f *follower) endsWithWholeRecord(s *stream) (bool, error) {
	disk := s.file.withOwnHandle()
	if err := disk.open(); err != nil {
		return false, err
	}
	defer disk.close()

	var last [1]byte
	if err := disk.readAt(last[:], disk.Len-1); err != nil {
		return false, err
	}
	if last[0] == '\n' && f.Input.Delimiter == nil { // which saves most files a second reading
		return false, nil
	}

	start := s.Progress.Start
	text, _ := disk.from(start.Text.N) // only an archive can fail
	defer text.Close()
	stream := &input.Stream{
		Reader: text, LinesBefore: start.Line, Preamble: s.Progress.Preamble, Warnings: new(input.WarningSet),
		SwapColumnNames: func([]string) []string { return nil },
	}
	if start.Line == 0 {
		stream.Preamble = f.inheritedPreamble(s)
	}
	records, err := f.framing().Open(input.Sources{RecordBytesMax: f.RecordBytesMax, Stream: stream})
	if err != nil {
		return false, err
	}
	defer records.Close()
	return f.isLastRecordWhole(records)
}

// framing returns the options that split the input as the user's do, but make nothing of the pieces.
func (f *follower) framing() *input.Options {
	o := f.Input
	if !o.IsTable() {
		return &input.Options{Delimiter: o.Delimiter, KeySeparator: o.KeySeparator, Encoding: o.Encoding, ExpectsNULs: o.ExpectsNULs}
	}
	return &input.Options{
		Format: o.Format, FormatGiven: true, Delimiter: o.Delimiter, Encoding: o.Encoding, ExpectsNULs: o.ExpectsNULs,
		FieldSeparator: o.FieldSeparator, Quotes: o.Quotes, Escapes: o.Escapes,
		CSVHeader: o.CSVHeader || o.Columns.BuildsJSONObject(), ValueColumn: "2", // a single column shows nothing
	}
}

func (f *follower) isLastRecordWhole(records *input.Reader) (bool, error) {
	isWhole := false
	for {
		record, err := records.Next(f.disk.ctx)
		switch {
		case err == nil:
			isWhole = records.Unended().Line > 0 && (f.Input.IsTable() || isClosedJSON(record.Value))
		case errors.As(err, new(*input.BadInputError)):
			isWhole = false
		default:
			return isWhole && err == io.EOF, nil
		}
		if err := f.disk.ctx.Err(); err != nil {
			return false, err
		}
	}
}

// isClosedJSON reports whether a text is an object or an array. A number parses even if it is cut.
func isClosedJSON(text []byte) bool {
	text = bytes.TrimSpace(text)
	return json.Valid(text) && (text[0] == '{' || text[0] == '[')
}

// needsWholeFile reports whether the format cannot be read while a file grows.
func (f *follower) needsWholeFile() bool {
	return f.Input.Format == "raw" || f.Input.CheckFollow() != nil
}

func (f *follower) recordTimeout() time.Duration {
	if f.Input.RecordStart == "" {
		return 0
	}
	return cmp.Or(f.Input.RecordTimeout, input.RecordTimeoutDefault)
}
