package forwarder

import (
	"context"
	"errors"

	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
	"github.com/omnibus-kafka/omnibus/internal/journal"
)

// Source stores records until Kafka has them. The forwarder reads it, saves its checkpoint there, and completes or rejects each record.
// The methods may be called from any goroutine.
type Source interface {
	Records
	// Traits returns what never changes while the source is open.
	Traits() Traits

	// Assign tells the source the partition of a record, before the checkpoint is asked about the record. It returns the position of
	// the partition's first record that the source has dropped although it may have had a sequence, or 0. No other record may get that
	// sequence: older requests, which may still be under way, would follow it.
	Assign(position uint64, topic string, partition int32) (gap uint64)
	// Admit is called before each attempt to send a record. inherited is set if it would go under an earlier process's producer id.
	Admit(position uint64, r *journal.Record, inherited bool) (Admission, error)

	// Checkpoint returns the checkpoint that was saved last, encoded, or nil.
	Checkpoint() []byte
	// Save makes a checkpoint durable. The source may then remove the records that are both finished in it and complete.
	Save(cp checkpoint.Checkpoint) error

	// Complete notes that count records have their final outcome.
	Complete(count int, positionOf func(i int) uint64)
	// MissingPositions returns the positions of records that are not complete although the checkpoint counts them as finished.
	// Unless there is a fault, such records exist only for a moment.
	MissingPositions() []uint64

	// Reject stores a record as a dead letter, and returns its tag, which a batch does not have. If that is not atomic with removing the
	// record, it first calls saveRejection, which keeps the next process from sending it. The error is ErrNoRoom if the record has to
	// stay where it is.
	Reject(ctx context.Context, position uint64, r journal.Record, reason string, saveRejection func() error) (tag uint64, err error)

	Close() error
}

// Encoder is a Source whose records are not stored as they are sent. One goroutine at a time calls it, for a topic's records in order.
type Encoder interface {
	// Encode returns the record that is sent for a stored one, which must be the same in every process. It is valid until the next
	// call. Once Encode has returned a record for a position, it does not make that position wait.
	Encode(position uint64, stored *journal.Record) (Encoding, error)
}

// Encoding is the result of Encoder.Encode. The zero value means that the source has rejected and removed the record.
type Encoding struct {
	Record *journal.Record
	// Wait means that the record and the later ones of its topic cannot be sent yet. Cause is set if that is due to a failure.
	Wait  bool
	Cause error
}

// Records are the records of a source, in the order of their positions, which begin at 1.
type Records interface {
	State() State
	// WaitReadable blocks until a reader can read the record at a position. It returns the context's cause, or an error if
	// there will be no such record.
	WaitReadable(ctx context.Context, position uint64) error
	// ReadFrom returns a reader that starts at a position.
	ReadFrom(position uint64) Reader
	// Has reports whether there is a record at a position.
	Has(position uint64) bool
	// Count returns the number of records from a position on.
	Count(from uint64) int64
	// CountLost returns an upper bound for the number of records in [from, to) that have vanished although the checkpoint does not
	// count them as finished.
	CountLost(from, to uint64) int
}

// Reader reads a source. Only one goroutine at a time may use it. It need not be closed.
type Reader interface {
	// TryNext returns the next record and its position. The record is valid until the next call. ok is false if there is no
	// record yet.
	TryNext() (record *journal.Record, position uint64, ok bool, err error)
	// Seek continues at a position, which may be an earlier one.
	Seek(position uint64)
}

// State is a source at one moment.
type State struct {
	// Oldest is the first position that may have a record, Readable the last one that can be read, and Next that of the next record.
	Oldest, Readable, Next uint64
	// OwnTimestamps is set if records may have timestamps that were not taken from this machine's clock.
	OwnTimestamps bool
	// Err is why nothing more can be read or saved, or nil.
	Err error
}

// Traits are the properties of a source that the forwarder has to allow for.
type Traits struct {
	// Resend means that records in doubt are sent again. ResendOption is the name of the user's option for that.
	Resend       bool
	ResendOption string
	// Volatile means that records can be read before they are durable, and are dropped by checkpoints that are not saved yet.
	Volatile bool
	// Crashed means that the previous process did not close the source.
	Crashed bool
	// KeepsFinished means that records are removed only in ranges. So finished and rejected records are read again, and a checkpoint
	// also saves where the source ends.
	KeepsFinished bool
	// HoldsKeys means that a rejected record holds back later records with its key: see Admission.Reject.
	HoldsKeys bool
}

// Admission is what a source says about a record that is about to be sent. The zero value lets it pass.
type Admission struct {
	// Wait means that the record cannot be sent yet.
	Wait bool
	// Reject is the reason why the record must never be sent, or "".
	Reject string
	// Callback, if not nil, is the accumulator.AppendOptions.Callback of this attempt. It may never be called.
	Callback any
}

// ErrNoRoom means that a source's dead letters are full.
var ErrNoRoom = errors.New("no room for another dead letter")
