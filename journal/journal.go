// Package journal stores records on disk until Kafka has them, so that they survive a crash of the process:
//
//	config.Journal = journal.Dir("/var/lib/orders/journal")
//
// See omnibus.Config.Journal for the guarantees.
package journal

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/journal"
	"github.com/omnibus-kafka/omnibus/internal/journalsource"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
	"github.com/omnibus-kafka/omnibus/internal/sysfile/filelock"
)

// Journal is a journal in a directory, for omnibus.Config.Journal.
type Journal struct {
	// Dir is a directory on a local disk that is used for nothing else. It is created if it does not exist. Only one
	// process at a time can use it.
	Dir string
	// BytesMax limits the disk space for records. When it is used up, Enqueue waits for room, as it does for memory
	// without a journal. A waiting record keeps little more than its own bytes. Rejected records, in the directory
	// refused, may take as much again; further ones stay in the journal. Default 1073741824 (1 GiB).
	BytesMax int64
	// Spill sends records from memory. They are written to disk only while Kafka is unavailable or too slow, and when
	// the producer is closed before all were sent. An outage then loses no records, but a crash may lose those that are
	// neither on disk nor in Kafka: the records of about the last second.
	Spill bool
	// Again sends records again from the last saved position if it cannot be determined which of them a partition has.
	// The records of up to about a second may then be in the log twice. By default, the records of that topic wait, and
	// the log has the reason.
	Again bool
}

const bytesMaxDefault = 1 << 30

// reserveBytes is enough for the checkpoints of some thousand partitions.
const reserveBytes = 256 << 10

// Dir returns the journal in a directory.
func Dir(path string) *Journal { return &Journal{Dir: path} }

// Validate returns an error if a field is invalid. It does not access the directory.
func (j *Journal) Validate() error {
	switch {
	case j.Dir == "":
		return errors.New("no directory is set: use journal.Dir")
	case j.BytesMax < 0:
		return fmt.Errorf("BytesMax is %d: want 1 or more, or 0 for the default %d", j.BytesMax, bytesMaxDefault)
	}
	return nil
}

// Open is called by omnibus.Open.
func (j *Journal) Open() (journalsource.Handle, error) {
	if err := journal.CheckNoForeignFiles(j.Dir); err != nil {
		return journalsource.Handle{}, err
	}
	bytesMax := j.BytesMax
	if bytesMax == 0 {
		bytesMax = bytesMaxDefault
	}
	o := journal.Options{BytesMax: bytesMax, ReserveBytes: reserveBytes, Generations: true, Resend: j.Again, Lock: lockFile}
	if j.Spill {
		o.SpillAfter = spillAfter
	}
	return journalsource.Open(j.Dir, o)
}

// spillAfter is how long records wait in memory for Kafka before they are written to disk. It may take up to twice as
// long.
const spillAfter = 500 * time.Millisecond

// lockTimeout is how long Open waits for a killed process to release its lock.
const lockTimeout = 2 * time.Second

func lockFile(path string) (unlock func() error, err error) {
	deadline := time.Now().Add(lockTimeout)
	unlockFile, err := filelock.Lock(context.Background(), path, lockTimeout)
	if errors.Is(err, filelock.ErrLocked) {
		return nil, journal.ErrInUse
	} else if err != nil {
		return nil, err
	}
	for { // an operator may have deleted the file that another process has locked
		if release, ok := sysfile.ClaimDir(filepath.Dir(path)); ok {
			return func() error {
				release()
				return unlockFile()
			}, nil
		}
		if !time.Now().Before(deadline) {
			return nil, errors.Join(journal.ErrInUse, unlockFile())
		}
		time.Sleep(lockTimeout / 50)
	}
}
