// Package filelock keeps other processes out of a folder or a state file. It is not part of package sysfile, so that programs without a
// journal do not depend on flock.
package filelock

import (
	"context"
	"errors"
	"time"

	"github.com/gofrs/flock"
)

// ErrLocked means that another process holds the lock.
var ErrLocked = errors.New("locked by another process")

// pollInterval is the pause between two attempts.
const pollInterval = 40 * time.Millisecond

// Lock creates and locks a file until unlock is called or the process ends. It waits for another holder, such as a process that was just
// killed, for up to a timeout. If ctx ends first, the error is its cause.
//
// The file must not be removed: two processes could then lock two files with that name.
func Lock(ctx context.Context, path string, timeout time.Duration) (unlock func() error, err error) {
	lock := flock.New(path)
	for deadline := time.Now().Add(timeout); ; {
		switch locked, err := lock.TryLock(); {
		case err != nil:
			return nil, err
		case locked:
			return lock.Unlock, nil
		case !time.Now().Before(deadline):
			return nil, ErrLocked
		}
		select {
		case <-time.After(pollInterval):
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}
