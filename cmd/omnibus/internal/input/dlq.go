package input

import (
	"cmp"
	"context"
	"fmt"
	"time"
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
	if !letter.HasRawLine() {
		return fmt.Sprintf("correct %s, and send it again from there", RecordLocation{File: letter.File, Line: letter.Line})
	}
	fix := fmt.Sprintf("run omnibus replay %s --print-bad > bad.txt, correct that, and run omnibus produce %s bad.txt with the flags of the first run and another --dlq",
		file, cmp.Or(letter.Record.Topic, "TOPIC"))
	switch {
	case fileExtension(letter.File) == ".avro":
		return fix + ", but with --format json, and without --resume and --follow"
	case letter.Names == nil && letter.Line > 1 && hasTableName(letter.File): // earlier versions did not keep the names
		fix += ", below the table's header row if it has one"
	}
	if !utf8.Valid(letter.Record.Value) {
		return fix + ", but without --resume, --follow and --skip-lines; the lines keep the encoding of " + letter.File + ", so they may need --encoding"
	}
	return fix + ", but without --resume, --follow, --encoding and --skip-lines"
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
	record.Tag = piece.Seq
	if l.last.AutoTimestamp {
		record.Timestamp = time.Time{}
	}
	if !l.keepPartition {
		record.Partition = omnibus.Partition{}
	}
	return nil
}
