package input

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"unicode/utf8"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/envelope"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/text"
)

// DLQOptions has the options for reading a dead-letter file.
type DLQOptions struct {
	// InDoubt also returns the records that may have been written already.
	InDoubt bool
	// AnyTopic accepts dead letters without a topic, because the caller has one for all records.
	AnyTopic bool
}

// SkippedError is returned by Reader.Next for a valid dead letter that must not be sent. It counts as read.
type SkippedError struct {
	// Letter is valid until the next call of Next. If it is Raw, it never was a record. Otherwise it is in doubt.
	Letter *envelope.DeadLetter
	// Origin is the entry's position in the dead-letter file.
	Origin RecordLocation
}

// Error returns the reason why the dead letter is skipped.
func (e *SkippedError) Error() string {
	if e.Letter.Raw {
		return fmt.Sprintf("%s: it never became a record (%s): %s", e.Origin, e.Letter.Error, rawInputResendHint(e.Letter, e.Origin.File))
	}
	return "skipped: it may already have been written"
}

// rawInputResendHint returns how to send the input of a Raw dead letter again. file is the dead-letter file.
func rawInputResendHint(letter *envelope.DeadLetter, file string) string {
	if !hasRawLine(letter) {
		return fmt.Sprintf("correct %s, and send it again from there", RecordLocation{File: letter.File, Line: letter.Line})
	}
	fix := fmt.Sprintf("run omnibus replay %s --print-bad > bad.txt, correct that, and run omnibus produce %s bad.txt with the flags of the first run and another --dlq",
		file, cmp.Or(letter.Record.Topic, "TOPIC"))
	switch kind := fileExtension(letter.File); {
	case kind == "avro":
		return fix + ", but with --format json, and without --resume and --follow"
	case letter.Names == nil && letter.Line > 1 && (kind == "csv" || kind == "tsv"): // earlier versions did not keep the names
		fix += ", below the table's header row if it has one"
	}
	if !utf8.Valid(letter.Record.Value) {
		return fix + ", but without --resume, --follow and --skip-lines; the lines keep the encoding of " + letter.File + ", so they may need --encoding"
	}
	return fix + ", but without --resume, --follow, --encoding and --skip-lines"
}

// hasRawLine reports whether a Raw dead letter has a text that can stand among others.
func hasRawLine(letter *envelope.DeadLetter) bool {
	return letter.Record.Value != nil && letter.Line > 0
}

// printedBytesMax is the size of a record up to which PrintBadInput reads dead letters.
const printedBytesMax = 128 << 20

// PrintBadInput writes the bad input in a dead-letter file as a text that can be read in the same way as its source. The text is for one
// topic and one table. The error names the first dead letter that is skipped for that or another reason.
func PrintBadInput(ctx context.Context, s Sources, out io.Writer) error {
	s.RecordBytesMax = printedBytesMax
	r, err := (&Options{Format: "envelope", DLQ: &DLQOptions{InDoubt: true, AnyTopic: true}}).Open(s)
	if err != nil {
		return cli.UsageError(err)
	}
	defer r.Close()
	var p badInputPrinter
	for {
		_, err := r.Next(ctx)
		left, isRaw := errors.AsType[*SkippedError](err)
		_, isBad := errors.AsType[*BadInputError](err)
		switch {
		case errors.Is(err, io.EOF):
			return p.result()
		case isRaw:
			if _, err := out.Write(p.rawInputOf(left)); err != nil {
				return cli.Fatal(err)
			}
		case isBad:
			p.skip(err)
		case err != nil:
			return cli.Fatal(err)
		}
	}
}

// badInputPrinter is the state of PrintBadInput.
type badInputPrinter struct {
	begun bool
	// These are of the first dead letter. top is the first line of the text.
	topic, top, delimiter string
	named                 bool

	skipped  uint64
	firstErr error // why the first dead letter was skipped
}

// rawInputOf returns what to print for a dead letter.
func (p *badInputPrinter) rawInputOf(left *SkippedError) (text []byte) {
	letter := left.Letter
	if !hasRawLine(letter) {
		p.skip(left)
		return nil
	}
	end := cmp.Or(string(letter.Delimiter), "\n")
	if !p.begun {
		p.begun, p.topic, p.delimiter, p.top = true, letter.Record.Topic, end, string(letter.Record.Value)
		if p.named = letter.Names != nil; p.named {
			p.top, text = string(letter.Names), slices.Concat(letter.Names, []byte(end))
		}
	}
	// A row of names that was bad input itself has a dead letter without names.
	if letter.Record.Topic != p.topic || end != p.delimiter || (p.named || letter.Names != nil) && !bytes.Equal(letter.Names, []byte(p.top)) {
		p.skip(fmt.Errorf("%s: it belongs to a different topic or table than the first one: print those from a separate file, "+
			"for example with jq -c 'select(.file == %q)'",
			left.Origin, letter.File))
		return nil
	}
	if letter.SingleValue { // --format json splits the outermost array
		return slices.Concat(text, []byte("["), letter.Record.Value, []byte("]"+end))
	}
	return slices.Concat(text, letter.Record.Value, []byte(end))
}

func (p *badInputPrinter) skip(why error) {
	if p.skipped++; p.firstErr == nil {
		p.firstErr = errors.New(why.Error()) // a dead letter is valid only until the next one is read
	}
}

func (p *badInputPrinter) result() error {
	if p.firstErr == nil {
		return nil
	}
	return &cli.ExitError{Code: cli.ExitBadInput, Err: fmt.Errorf("could not print %s; the first: %w", cli.FormatCountWithNoun(p.skipped, "line"), p.firstErr)}
}

// dlqParser parses the lines of a dead-letter file.
type dlqParser struct {
	DLQOptions
	keepPartition bool
	decoder       envelope.Decoder
	last          envelope.DeadLetter
}

func (l *dlqParser) fillRecord(_ context.Context, record *omnibus.Record, piece *text.Line) (err error) {
	if isBlank(piece.Bytes) {
		return errNoRecord
	}
	switch l.last, err = l.decoder.DecodeDeadLetter(piece.Bytes); {
	case err != nil:
		return cli.BadInput(err.Error(), "want a line as written by omnibus produce --dlq")
	case !l.last.Raw && l.last.Record.Topic == "" && !l.AnyTopic:
		return cli.BadInput("it has no topic", "specify one with --topic")
	case l.last.Raw, l.last.InDoubt && !l.InDoubt:
		return &SkippedError{Letter: &l.last}
	}
	*record = l.last.Record
	if record.Tag = piece.Seq; !l.keepPartition {
		record.Partition = omnibus.Partition{}
	}
	return nil
}
