package differential

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// FailsTogether is a Row.Allows. The original failed messages during the fault too, but not the same ones: that depends on
// which batch a message was in.
func FailsTogether(d Difference) bool {
	switch d.Plan.Fault {
	case Pause, Outage, LostResponse, ErrorCode, AnotherLeader, Moved:
		return d.Kind == Fails && d.During && d.OriginalFailed
	}
	return false
}

// LastAttempt is a Row.Allows. The fault ended near the last attempt, which the clients make at different times. Either the
// adapter gave up after all pauses, and after half of the time that the original needed; or the original gave up during a
// pause of the brokers, and the adapter's retry without idempotence got through.
func LastAttempt(d Difference) bool {
	if d.Kind == Doubles {
		return d.Plan.Fault == Pause && d.Program.Acks == 1 && d.OriginalFailed
	}
	ends := d.Plan.Lasts > 0 || d.Plan.Fault == Moved
	return d.Kind == Fails && d.During && ends && d.Adapter.Took >= d.Program.Pauses && d.Original.Took <= 2*d.Adapter.Took+d.Plan.Slack()
}

// WithinPatience is a Row.Allows. While brokers refused connections or the topic was deleted, a message failed no later than the settings allow.
func WithinPatience(d Difference) bool {
	attempts := time.Duration(d.Program.Attempts) * 4 * d.Plan.RTT
	return d.Kind == Slow && (d.Plan.Fault == Outage || d.Plan.Fault == DeletedTopic) && d.Adapter.Took <= 2*d.Program.Patience+attempts+d.Plan.Slack()
}

// Splits is a Row.Allows. A message failed late because the brokers rejected its batch as too large.
func Splits(d Difference) bool {
	return d.Kind == Slow && d.Adapter.Class == d.Original.Class && (d.Plan.Code == kerr.MessageTooLarge.Code || d.Plan.Fault == LargeMessage)
}

// AsksTheLeader is a Row.Allows. With idempotence, each retry took up to three more round trips.
func AsksTheLeader(d Difference) bool {
	inquiries := time.Duration(d.Program.Attempts) * 3 * d.Plan.RTT
	return d.Kind == Slow && d.Program.Acks == -1 && d.Adapter.Took <= 2*d.Original.Took+inquiries+d.Plan.Slack()
}
