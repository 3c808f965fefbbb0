//go:build !linux

package timerfd

import (
	"errors"
	"time"
)

// Timer does not exist on this system.
type Timer struct{}

// New returns errors.ErrUnsupported.
func New(func()) (*Timer, error) { return nil, errors.ErrUnsupported }

// Reset is never called.
func (*Timer) Reset(time.Duration) {}

// Close is never called.
func (*Timer) Close() {}
