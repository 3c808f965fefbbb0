package send

import (
	"context"
	"math"
	"sync"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/resume"
)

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

// open returns two positions, by the given marks. No record before open is unfinished. All records before sent are
// finished; sent is 0 if there are none.
func (h *handed) open(marks map[int32]resume.Mark) (open, sent uint64) {
	h.Lock()
	defer h.Unlock()
	open = math.MaxUint64
	for partition, last := range h.last {
		sent = max(sent, last+1)
		if from := marks[partition].From; last >= from {
			open = min(open, from)
		}
	}
	for _, m := range marks {
		for _, refused := range m.Refused { // not finished until it is in the dead-letter file
			open = min(open, refused)
		}
	}
	return open, min(open, sent)
}
