package bufferpool

import (
	"errors"
	"fmt"
	"time"
)

// ErrClosed is returned by requests after Close, and by requests that are waiting when Close is called.
var ErrClosed = errors.New("bufferpool: the pool is closed: no more records can be enqueued")

// ErrTimeout matches every TimeoutError with errors.Is.
var ErrTimeout = errors.New("bufferpool: timed out waiting for buffer space")

// TimeoutError means that memory did not become free in time. It corresponds to Java's BufferExhaustedException: nothing was
// accepted, and a later attempt may succeed.
type TimeoutError struct {
	Wanted int64         // size of the request in bytes
	Waited time.Duration // how long it waited
	Used   int64         // bytes used by all accounts at that time
	Total  int64         // buffer.memory in bytes

	Account     int32 // a broker's id, NoLeader or Callbacks
	AccountUsed int64 // bytes used by that account

	// Trouble is why the earlier records of the request's topic do not leave, if the caller of the pool knows and has added that.
	Trouble error
}

// ReservedForOthers reports whether there was enough free memory, but the account may not use it because it is reserved for others.
func (e *TimeoutError) ReservedForOthers() bool { return e.Wanted <= e.Total-e.Used }

// IsLargeRequest reports whether the request is so large that it fits only while little memory is used.
func (e *TimeoutError) IsLargeRequest() bool { return e.Wanted > e.Total/2 }

// Error returns the sizes and advice.
func (e *TimeoutError) Error() string {
	hint := "send less, wait longer (max.block.ms) or raise buffer.memory"
	if e.IsLargeRequest() {
		hint = "a request above half of buffer.memory is served only while little is in use: raise buffer.memory"
	}
	return fmt.Sprintf("bufferpool: no space for %d bytes within %v: %d of %d bytes are in use: %s",
		e.Wanted, e.Waited, e.Used, e.Total, hint)
}

// WithTrouble sets the Trouble of err if that is a *TimeoutError, and returns err.
func WithTrouble(err error, trouble func() error) error {
	if timeout, ok := errors.AsType[*TimeoutError](err); ok {
		timeout.Trouble = trouble()
	}
	return err
}

// Unwrap returns ErrTimeout.
func (e *TimeoutError) Unwrap() error { return ErrTimeout }

// TooLargeError means that a request can never be served.
type TooLargeError struct {
	Wanted int64 // size of the request in bytes
	Max    int64 // maximum size of a request in bytes
}

// Error returns the sizes and advice.
func (e *TooLargeError) Error() string {
	return fmt.Sprintf("bufferpool: a request of %d bytes exceeds buffer.memory, which is %d bytes: raise buffer.memory",
		e.Wanted, e.Max)
}
