package input

import (
	"cmp"
	"context"
	"fmt"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/envelope"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/text"
)

// Letters has the options for reading a dead-letter file.
type Letters struct {
	// InDoubt also returns the records that may have been written already.
	InDoubt bool
	// AnyTopic accepts letters without a topic, because the caller has one for all records.
	AnyTopic bool
}

// LeftOutError is returned by Reader.Next for a valid letter that must not be sent. It counts as read.
type LeftOutError struct {
	// Letter is valid until the next call of Next. If it is Raw, it never was a record. Otherwise it is in doubt.
	Letter *envelope.Failure
	// Origin is the letter's position in the dead-letter file.
	Origin Origin
}

// Error returns the reason why the letter is left out.
func (e *LeftOutError) Error() string {
	if e.Letter.Raw {
		return fmt.Sprintf("%s: it never was a record (%s): %s", e.Origin, e.Letter.Error, envelope.RawFix(e.Origin.File, cmp.Or(e.Letter.Record.Topic, "TOPIC")))
	}
	return "left out: it may have been written already"
}

// letters parses the lines of a dead-letter file.
type letters struct {
	Letters
	keepPartition bool
	decoder       envelope.Decoder
	last          envelope.Failure
}

func (l *letters) fill(_ context.Context, record *omnibus.Record, piece text.Line) (err error) {
	if blank(piece.Bytes) {
		return errNoRecord
	}
	switch l.last, err = l.decoder.DecodeFailure(piece.Bytes); {
	case err != nil:
		return cli.BadInput(err.Error(), "want a line as omnibus produce --dlq writes it")
	case !l.last.Raw && l.last.Record.Topic == "" && !l.AnyTopic:
		return cli.BadInput("it names no topic", "name one with --topic")
	case l.last.Raw, l.last.InDoubt && !l.InDoubt:
		return &LeftOutError{Letter: &l.last}
	}
	*record = l.last.Record
	if record.Tag = piece.Seq; !l.keepPartition {
		record.Partition = omnibus.Partition{}
	}
	return nil
}
