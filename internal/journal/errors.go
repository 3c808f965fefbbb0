package journal

import (
	"errors"
	"fmt"
	"math"
)

// ErrClosed means that the log was closed.
var ErrClosed = errors.New("journal: closed")

// ErrWouldBlock means that a record cannot be appended before WaitForSpace has returned.
var ErrWouldBlock = errors.New("journal: the append would block")

// ErrInUse means that another process uses the folder.
var ErrInUse = errors.New("in use by another process")

// FullError means that a record would exceed the size limit of the log.
type FullError struct {
	// Bytes is the size of the log, and BytesMax its limit.
	Bytes, BytesMax int64
	// Needed is the space that the record needs at most.
	Needed int64
}

// Error returns a text with both sizes and how to make room.
func (e *FullError) Error() string {
	return fmt.Sprintf("journal: it is full, with %d bytes of %d: space is freed as records are sent; wait, or raise the limit", e.Bytes, e.BytesMax)
}

// unboundedPosition is the last position of damage after which nothing in the file can be read.
const unboundedPosition = math.MaxUint64

// DamageError means that a file of the log has changed since it was written. An unfinished end is not damage.
type DamageError struct {
	Path string
	// Offset is the beginning of the damage.
	Offset int64
	// First and Last are the positions of the first and the last record that cannot be read. There is none if Last is less than
	// First. If Last is the largest number, no later record in the file can be read.
	First, Last uint64

	resumeOffset int64 // offset from which on the file can be read again, or 0
}

// Error returns a text that includes which records are lost, and how to save the others.
func (e *DamageError) Error() string {
	return fmt.Sprintf("journal: %s is damaged at byte %d: %s; omnibus journal export saves what can be read, "+
		"then move the folder away to start over, which also forgets its notes and an agent's idempotency keys", e.Path, e.Offset, e.describeLoss())
}

// describeLoss returns a text that names the records that cannot be read.
func (e *DamageError) describeLoss() string {
	switch {
	case e.Last < e.First:
		return "that part has no record"
	case e.Last == unboundedPosition:
		return fmt.Sprintf("the records from %d on cannot be read in this file", e.First)
	case e.Last == e.First:
		return fmt.Sprintf("record %d cannot be read", e.First)
	}
	return fmt.Sprintf("the records %d to %d cannot be read", e.First, e.Last)
}
