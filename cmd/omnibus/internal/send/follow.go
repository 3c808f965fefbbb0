package send

import (
	"context"
	"math"
	"sync"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/bookmark"
	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
)

// endless reports whether a signal is the normal end of the input.
func (w *work) endless() bool { return w.Follow && !w.ExitAtEnd }

// following returns the settings for following the file.
func (j *job) following(ctx context.Context, tell func(string)) *bookmark.Following {
	return &bookmark.Following{
		Again: j.again(), NULs: j.Input.NULs(), Olddir: j.Olddir, ExitAtEnd: j.ExitAtEnd, Tell: tell,
		Interrupted: func() error { return context.Cause(ctx) },
	}
}

// lookEvery is how often look checks which file the followed path names.
const lookEvery = time.Second

// look checks which file the followed path names, until the input is closed. It also runs before the first read, because
// that can be long in coming while the cluster is unavailable.
func (j *job) look(ctx context.Context) {
	defer j.factory.Recover()
	looks := time.NewTicker(lookEvery)
	defer looks.Stop()
	for {
		j.resumption.Follower().Look()
		select {
		case <-looks.C:
		case <-ctx.Done():
			return
		}
	}
}

// handed holds the position of the last record handed to each partition. The bookmark uses it to find the files that are
// sent completely.
type handed struct {
	sync.Mutex
	last map[int32]uint64
}

func (h *handed) note(partition int32, position uint64) {
	h.Lock()
	defer h.Unlock()
	h.last[partition] = position
}

// sent returns the position before which all records are finished, by the given marks. Records that this run has not reached
// yet do not count as finished, although an earlier run may have read them.
func (h *handed) sent(marks map[int32]checkpoint.PartitionCheckpoint) uint64 {
	h.Lock()
	defer h.Unlock()
	reached, open := uint64(0), uint64(math.MaxUint64)
	for partition, last := range h.last {
		reached = max(reached, last+1)
		if from := marks[partition].From; last >= from {
			open = min(open, from)
		}
	}
	for _, m := range marks {
		for _, refused := range m.Refused { // not finished until it is in the dead-letter file
			open = min(open, refused)
		}
	}
	return min(open, reached)
}
