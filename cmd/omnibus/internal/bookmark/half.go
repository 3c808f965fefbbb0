package bookmark

import (
	"errors"

	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
)

// errHalf is returned if the last record of a file was read before it was complete.
var errHalf = errors.New("grown within its last record, of which the beginning was sent (--follow waits for the end of a line)")

// sendWhole makes the last record be sent again if only its beginning was sent. All other records have outcomes.
func (f *File) sendWhole() {
	s := &f.state
	for partition, m := range s.Marks {
		if s.Half == 0 || m.From <= s.Half {
			continue
		}
		sent := checkpoint.TopicCheckpoint{Of: map[int32]checkpoint.PartitionCheckpoint{partition: m}}
		sent.BeginAt(s.Half)
		s.Marks[partition] = sent.Of[partition]
		f.completes = true
	}
}

// Completes reports whether the last record of an earlier run is sent again, because only its beginning existed then.
func (f *File) Completes() bool { return f.completes }
