package journal

import "context"

// Queue holds the records that a producer sends, in the order of their positions, which begin at 1. It is a [Log], or a table
// to which other programs write.
type Queue interface {
	// Oldest returns the first position that may have a record.
	Oldest() uint64
	// NextPosition returns the position of the next record.
	NextPosition() uint64
	// ReadablePosition returns the last position that a reader can read.
	ReadablePosition() uint64
	// WaitReadable blocks until a reader can read the record at a position. It returns the context's cause, or an error if
	// there will be no such record.
	WaitReadable(ctx context.Context, position uint64) error
	// ReadFrom returns a reader that starts at a position.
	ReadFrom(position uint64) QueueReader
	// Count returns the number of records from a position on.
	Count(from uint64) int64
	// Has reports whether there is a record at a position.
	Has(position uint64) bool
	// Checkpoint returns the checkpoints that Save saved last, or nil.
	Checkpoint() []byte
	// Save makes checkpoints durable. It then removes the records before a position whose outcome is in the CompletedSet.
	Save(marks []byte, before uint64) error
	// Completed returns the set to which the sender adds the records that have their final outcome.
	Completed() *CompletedSet
	// MissingPositions returns the positions of records that lack an outcome although the checkpoints count them as finished, at most
	// MissingMax. Unless there is a fault, such records exist only for a moment.
	MissingPositions() []uint64
	// CountLost returns an upper bound for the number of records in [from, to) that the queue has lost although the checkpoints do not
	// count them as finished.
	CountLost(from, to uint64) int
	// ResendsInDoubt reports whether records in doubt are sent again. ResendOptionName returns the name of the option for that.
	ResendsInDoubt() bool
	ResendOptionName() string
	// Err returns why nothing more can be read or saved, or nil.
	Err() error
	Close() error
}

// QueueReader reads a queue. Only one goroutine at a time may use it. It need not be closed.
type QueueReader interface {
	// TryNext returns the next record and its position. The record is valid until the next call. ok is false if there is no
	// record yet.
	TryNext() (record *Record, position uint64, ok bool, err error)
	// Seek continues at a position, which may be an earlier one.
	Seek(position uint64)
}

// ExternalQueue is a queue that other programs write to. It removes records one by one, and stores the rejected ones itself.
type ExternalQueue interface {
	Queue
	// RecordPartition records the partition to which the record at a position is sent, or was sent. The record is finished when the
	// partition's checkpoint is after it.
	RecordPartition(position uint64, topic string, partition int32)
	// Callback returns the accumulator.AppendOptions.Callback for an attempt to send a record, or nil. It may never be called.
	Callback(r *Record) any
	// Reject removes the record at a position from the queue, and stores it with the reason.
	Reject(position uint64, reason string) error
	// SequenceGap returns the position of a partition's first rejected record after which no record has a sequence yet, or 0. The next
	// process must not give the rejected record's sequence to another record: older requests, which may still be under way,
	// would follow that one.
	SequenceGap(topic string, partition int32) uint64
	// HoldsKeys reports whether a rejected record holds back later records with the same key. Only then is HoldReason called, which
	// returns the reason if the record at a position must not be sent, otherwise "".
	HoldsKeys() bool
	HoldReason(position uint64, r *Record) (reason string, err error)
}

// ResendOptionName implements [Queue].
func (l *Log) ResendOptionName() string { return "journal.Journal.Again (--on-doubt again)" }

// Oldest implements [Queue].
func (l *Log) Oldest() uint64 { return l.Segments()[0].First }

// ReadFrom implements [Queue]. It is Reader with another result type.
func (l *Log) ReadFrom(position uint64) QueueReader { return l.Reader(position) }

// Save saves the checkpoints. Then it removes the segments that end before a position, if the CompletedSet has an outcome for each of their
// records (removablePosition). The newest segment stays. The forwarder calls Save with the position before which all topics are finished;
// Compact frees the space after it. Only one goroutine at a time may call Save.
func (l *Log) Save(checkpoint []byte, before uint64) error {
	listed, segments := l.buildManifest(before)
	if err := l.SaveCheckpoint(listed.addTo(checkpoint)); err != nil {
		return err
	}
	l.mu.Lock()
	l.mu.serial, l.mu.done = listed.Serial, listed.Done
	if before >= l.mu.next { // a busy log keeps its blocks, to reuse them
		l.mu.tail.shrink(l.mu.synced)
	}
	l.mu.Unlock()
	l.end.checkpointSaved(listed.End - 1)
	if listed.Marker != l.end.times() { // the marker was just created
		return l.Save(checkpoint, before)
	}
	l.SetCheckpointPosition(before)
	before = l.removablePosition(before)
	for _, s := range segments[:len(segments)-1] {
		if s.last >= before {
			break
		}
		if err := l.remove(s); err != nil {
			return err
		}
	}
	return nil
}
