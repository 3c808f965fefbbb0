package input

import (
	"bytes"
	"fmt"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/envelope"
)

// BadInputError describes a piece of the input that cannot become a record. The piece was skipped, and reading may continue
// after it.
type BadInputError struct {
	// Origin is the place of the piece.
	Origin RecordLocation
	// Tag is the tag that the record would have had.
	Tag uint64
	// What is the problem, and Fix is how to solve it.
	What, Fix string
	// Raw is the piece without its delimiter, valid until the next call of Next. It is nil if the piece was too long to
	// keep.
	Raw []byte
	// Names and Delimiter are those of an envelope.DeadLetter.
	Names, Delimiter []byte
	// EndsFile reports whether all later pieces of the file are bad input too.
	EndsFile bool
}

// Error returns the file, the line, the problem and the fix.
func (e *BadInputError) Error() string { return fmt.Sprintf("%s: %s: %s", e.Origin, e.What, e.Fix) }

// DeadLetter returns the piece as a dead letter. It is valid as long as Raw.
func (e *BadInputError) DeadLetter(topic, class string) *envelope.DeadLetter {
	return &envelope.DeadLetter{
		Record: omnibus.Record{Topic: topic, Value: e.Raw, Tag: e.Tag}, Raw: true, Names: e.Names, Delimiter: e.Delimiter,
		SingleValue: e.Origin.ofValues && bytes.HasPrefix(e.Raw, []byte{'['}),
		File:        e.Origin.File, Line: e.Origin.Line, Error: e.What, Class: class,
	}
}

// RegistryError ends the reading at a piece that may be valid. The schema registry failed for this piece, and would fail for
// all later pieces too.
type RegistryError struct {
	// Origin is the place of the piece. This piece and all later ones were not read.
	Origin RecordLocation
	// Err is the registry's error.
	Err error
}

// Error returns the file, the line and the cause.
func (e *RegistryError) Error() string { return fmt.Sprintf("%s: gave up here: %v", e.Origin, e.Err) }

// Unwrap returns Err.
func (e *RegistryError) Unwrap() error { return e.Err }
