package journal

import "context"

// Queue holds the records that a producer sends, in the order of their positions, which begin at 1. It is a [Log], or a table
// to which other programs write.
type Queue interface {
	// Oldest returns the first position that may have a record.
	Oldest() uint64
	// Next returns the position of the next record.
	Next() uint64
	// Readable returns the last position that a reader can read.
	Readable() uint64
	// WaitReadable blocks until a reader can read the record at a position. It returns the context's cause, or an error if
	// there will be no such record.
	WaitReadable(ctx context.Context, position uint64) error
	// ReadFrom returns a reader that starts at a position.
	ReadFrom(position uint64) QueueReader
	// Count returns the number of records from a position on.
	Count(from uint64) int64
	// Has reports whether there is a record at a position.
	Has(position uint64) bool
	// Marks returns the marks that Save saved last, or nil.
	Marks() []byte
	// Save makes marks durable. It then removes the records before a position whose outcome is in the Tally.
	Save(marks []byte, before uint64) error
	// Tally returns the tally in which the sender notes the records that have their final outcome.
	Tally() *Tally
	// Missing returns the positions of records that lack an outcome although the marks count them as finished, at most
	// MissingMax. Unless there is a fault, such records exist only for a moment.
	Missing() []uint64
	// Vanished returns an upper bound for the number of records in [from, to) that the queue has lost although the marks do not
	// count them as finished.
	Vanished(from, to uint64) int
	// Again reports whether records in doubt are sent again. AgainOption returns the name of the option for that.
	Again() bool
	AgainOption() string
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

// Table is a queue that other programs write to. It removes records one by one, and stores the refused ones itself.
type Table interface {
	Queue
	// Handed notes the partition to which the record at a position is sent, or was sent. The record is finished when the
	// partition's mark is after it.
	Handed(position uint64, topic string, partition int32)
	// Refuse removes the record at a position from the queue, and stores it with the reason.
	Refuse(position uint64, reason string) error
	// Gap returns the position of a partition's first refused record after which no record has a sequence yet, or 0. The next
	// process must not give the refused record's sequence to another record: older requests, which may still be under way,
	// would follow that one.
	Gap(topic string, partition int32) uint64
	// Holds reports whether a refused record holds back later records with the same key. Only then is Held called, which
	// returns the reason if the record at a position must not be sent, otherwise "".
	Holds() bool
	Held(position uint64, r *Record) (reason string, err error)
}

// AgainOption implements [Queue].
func (l *Log) AgainOption() string { return "journal.Journal.Again (--on-doubt again)" }

// Oldest implements [Queue].
func (l *Log) Oldest() uint64 { return l.Segments()[0].First }

// ReadFrom implements [Queue]. It is Reader with another result type.
func (l *Log) ReadFrom(position uint64) QueueReader { return l.Reader(position) }

// Save saves the marks. Then it removes the segments that end before a position, if the Tally has an outcome for each of their
// records (settled). The newest segment stays. The feed calls Save with the position before which all topics are finished;
// Compact frees the space after it. Only one goroutine at a time may call Save.
func (l *Log) Save(marks []byte, before uint64) error {
	inventory, segments := l.takeInventory(before)
	if err := l.SaveMarks(inventory.addTo(marks)); err != nil {
		return err
	}
	l.mu.Lock()
	l.mu.serial, l.mu.done = inventory.Serial, inventory.Done
	l.mu.Unlock()
	l.Marked(before)
	before = l.settled(before)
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
