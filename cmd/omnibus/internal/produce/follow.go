package produce

import (
	"context"
	"fmt"
	"math"
	"sync"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/bookmark"
	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
)

// runsUntilSignal reports whether a signal is the normal end of the input.
func (w *options) runsUntilSignal() bool { return w.Follow && !w.ExitAtEnd }

// followConfig returns the settings for following the file.
func (j *job) followConfig(ctx context.Context, report func(string)) *bookmark.FollowOptions {
	return &bookmark.FollowOptions{
		Resend: j.resendsInDoubt(), NULs: j.Input.AllowsNULs(), Olddir: j.Olddir, ExitAtEnd: j.ExitAtEnd, Notify: report,
		Interrupted: func() error { return context.Cause(ctx) },
	}
}

// rotationPollInterval is how often look checks which file the followed path names.
const rotationPollInterval = time.Second

// watchRotations checks which file the followed path names, until the input is closed. It also runs before the first read, because
// that can be long in coming while the cluster is unavailable.
func (j *job) watchRotations(ctx context.Context) {
	defer j.factory.Recover()
	looks := time.NewTicker(rotationPollInterval)
	defer looks.Stop()
	for {
		j.resume.ObservePath()
		select {
		case <-looks.C:
		case <-ctx.Done():
			return
		}
	}
}

// enqueuedPositions holds the position of the last record handed to each partition. The bookmark uses it to find the files that are
// sent completely.
type enqueuedPositions struct {
	sync.Mutex
	last map[int32]uint64
}

func (h *enqueuedPositions) record(partition int32, position uint64) {
	h.Lock()
	defer h.Unlock()
	h.last[partition] = position
}

// firstUnfinishedPosition returns the position before which all records are finished, by the given checkpoint. Records that this run has not reached
// yet do not count as finished, although an earlier run may have read them.
func (h *enqueuedPositions) firstUnfinishedPosition(checkpoints map[int32]checkpoint.PartitionCheckpoint) uint64 {
	h.Lock()
	defer h.Unlock()
	reached, open := uint64(0), uint64(math.MaxUint64)
	for partition, last := range h.last {
		reached = max(reached, last+1)
		if from := checkpoints[partition].From; last >= from {
			open = min(open, from)
		}
	}
	for _, m := range checkpoints {
		for _, refused := range m.Rejected { // not finished until it is in the dead-letter file
			open = min(open, refused)
		}
	}
	return min(open, reached)
}

// olddirFlag rejects a second folder, which would replace the first without a message.
type olddirFlag string

// Set implements pflag.Value, like String and Type.
func (f *olddirFlag) Set(folder string) error {
	if *f != "" && string(*f) != folder {
		return fmt.Errorf("it is already %s: use a separate command for the logs of each folder", string(*f))
	}
	*f = olddirFlag(folder)
	return nil
}

func (f *olddirFlag) String() string { return string(*f) }
func (*olddirFlag) Type() string     { return "string" }
