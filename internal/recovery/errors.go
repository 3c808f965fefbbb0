package recovery

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
)

var (
	// ErrOvertaken means that a leader has more records than this process sent: requests of an earlier process arrived after
	// this one began.
	ErrOvertaken = errors.New("records of an earlier run arrived after this one began")
	// ErrRecreated means that the records that were sent before are gone, together with the topic.
	ErrRecreated = errors.New("the topic was deleted and made anew, or this is another cluster: what was sent before is not there")
)

// RecordAtFault reports whether the error is the record's own: it would fail again, whenever and with whatever it is sent.
func RecordAtFault(err error) bool {
	return errors.Is(err, kerr.MessageTooLarge) || errors.Is(err, kerr.RecordListTooLarge) ||
		errors.Is(err, kerr.InvalidRecord) || errors.Is(err, kerr.InvalidTimestamp)
}
