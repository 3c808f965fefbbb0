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

// RecordLocation is the place of a record in the input.
type RecordLocation struct {
	// File is the name of the input as the user gave it, or "standard input".
	File string
	// Line is the record's first line in the file, from 1. It is 0 if the record is the whole file.
	Line uint64
	// ofValues reports whether Line counts the file's values instead.
	ofValues bool
	// inTopic reports whether File is a partition, and Line an offset.
	inTopic bool
}

// LocationInTopic returns the place of a record that was read from Kafka. Its file is "topic/partition".
func LocationInTopic(topic string, partition int32, offset uint64) RecordLocation {
	return RecordLocation{File: fmt.Sprintf("%s/%d", topic, partition), Line: offset, inTopic: true}
}

// String returns "file:line", as compilers print it.
func (o RecordLocation) String() string {
	switch {
	case o.inTopic:
		return fmt.Sprintf("%s, offset %d", o.File, o.Line)
	case o.Line == 0:
		return o.File
	case o.ofValues:
		return fmt.Sprintf("%s, value %d", o.File, o.Line)
	}
	return fmt.Sprintf("%s:%d", o.File, o.Line)
}
