package idempotence

import (
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/omnibus-kafka/omnibus/internal/broker"
	"github.com/omnibus-kafka/omnibus/internal/cluster"
)

const (
	// missingSequenceDelay is how long a sequence must be missing from the log before batches in doubt get new sequences. By then, a
	// broker that responds has read everything that was sent to it over a closed connection.
	missingSequenceDelay = 5 * time.Second
	// locateAttemptsMax is how often a leader is asked for the offsets of proven batches before they are given up.
	locateAttemptsMax = 5
	// queryAttemptsMax is the number of consecutive failures after which a query counts as unavailable.
	queryAttemptsMax = 5
)

// ResolveStage is the stage of settling a partition.
type ResolveStage uint8

// The stages.
const (
	Settled    ResolveStage = iota
	Unsettled               // the leader is to be asked, once nothing is in flight
	Querying                // the leader was asked
	Confirming              // the newest batch known to be in the log is sent again: if the broker recognizes it, all before it are there too
	Guessing                // the leader cannot be asked: batches are sent newest first, until the broker recognizes one
	Relocating              // some batches are proven to be in the log; the leader is to be asked for their offsets
	Locating                // the leader was asked for the offsets
)

// InDoubtResolver is the state of settling one partition's sequences. Its zero value is settled. The sender owns it.
type InDoubtResolver struct {
	// Stage is the current stage.
	Stage ResolveStage
	// Round is the number of the current query. Only its response counts.
	Round uint64

	outOfOrder   bool // a broker rejected a sequence as out of order
	tries        int  // consecutive queries without a response
	missing      int32
	missingSince time.Duration // when missing was found to be the last sequence that the broker has; 0 if it was not
}

// MarkInDoubt records that the log may have batches whose outcome is unknown. The leader is asked, or asked again.
func (r *InDoubtResolver) MarkInDoubt() {
	r.Stage = Unsettled
	r.Round++
}

// MarkOutOfOrder records that a broker rejected a sequence that should follow the last one it has.
func (r *InDoubtResolver) MarkOutOfOrder() {
	r.outOfOrder = true
	r.MarkInDoubt()
}

// SawOutOfOrder reports whether a broker rejected a sequence as out of order. If so, the broker remembers the producer, even if its
// response to a query says otherwise.
func (r *InDoubtResolver) SawOutOfOrder() bool { return r.outOfOrder }

// SawSequenceGap reports whether the leader has said that it lacks a sequence. Only its log can prove that: its table of producers may lag.
func (r *InDoubtResolver) SawSequenceGap() bool { return r.missingSince != 0 }

// KeepsFailing reports whether the query that has just failed with err counts as unavailable. Errors that show an election or a replication
// under way never count, because they end by themselves. Nor does a query that did not reach the broker.
func (r *InDoubtResolver) KeepsFailing(err error) bool {
	for _, passing := range []error{errNotReplicated, kerr.OffsetNotAvailable, kerr.FencedLeaderEpoch, kerr.UnknownLeaderEpoch, cluster.ErrUnknownBroker} {
		if errors.Is(err, passing) {
			return false
		}
	}

	failedAtBroker := err != nil && !errors.As(err, new(*broker.ConnectError))
	return failedAtBroker && r.tries+1 >= queryAttemptsMax
}

// MarkProvenInLog records that batches were proven to be in the log, and that their offsets are still to be asked for.
func (r *InDoubtResolver) MarkProvenInLog() {
	*r = InDoubtResolver{Stage: Relocating, Round: r.Round + 1}
}

// MarkResolved ends the case: nothing is in doubt any more.
func (r *InDoubtResolver) MarkResolved() { *r = InDoubtResolver{Round: r.Round + 1} }

// NeedsQuery reports whether the leader is to be asked.
func (r *InDoubtResolver) NeedsQuery() bool { return r.Stage == Unsettled || r.Stage == Relocating }

// MarkQueried records that the leader was asked.
func (r *InDoubtResolver) MarkQueried() {
	if r.Stage == Relocating {
		r.Stage = Locating
	} else {
		r.Stage = Querying
	}
}

// ExpectsRound reports whether the response to the query of the given round counts.
func (r *InDoubtResolver) ExpectsRound(round uint64) bool {
	asked := r.Stage == Querying || r.Stage == Locating
	return asked && round == r.Round
}

// UnresolvedBatches is the state of a partition's batches: the spans of those that have a sequence, oldest first, the sequence that comes
// after them, and whether the log may have the oldest one.
type UnresolvedBatches struct {
	Spans   []SequenceRange
	Next    int32
	InDoubt bool
}

// Action is what the sender does after a response.
type Action uint8

// The actions.
const (
	Continue     Action = iota // settled: the oldest batch is sent next
	RetryQuery                 // ask the same again, after a pause or at Step.Until
	QueryOffsets               // ask again at once, with StateQuery.Locate
	ResendAt                   // send the batch at Step.At again, before older ones
	Resequence                 // none of the remaining batches is in the log: they take the next epoch
	GiveUp                     // the remaining batches stay in doubt
	Locate                     // the proven batches end, with the offsets in the leader's state
)

// Step is what the sender does after a leader's response. First it acknowledges the oldest open batches, one for each entry of
// Acked, which is that batch's offset or -1. Then it carries out the action in Action.
type Step struct {
	Acked  []int64
	Action Action
	At     int
	Until  time.Duration
	// Tries is the number of consecutive queries without a response. The pause before the next query depends on it.
	Tries int
	// Follows is set when, once Acked is done, the leader is known to have every sequence before the batch at At.
	Follows bool
}

// NextStep returns the next step after a response.
func (r *InDoubtResolver) NextStep(now time.Duration, q *StateQuery, e *LeaderState, open UnresolvedBatches) Step {
	switch {
	case r.Stage == Locating && e.Err != nil && r.tries < locateAttemptsMax:
		r.tries++
		r.Stage = Relocating
		return Step{Action: RetryQuery, Tries: r.tries}
	case r.Stage == Locating:
		return Step{Action: Locate}
	case len(open.Spans) == 0:
		r.MarkResolved()
		return Step{}
	case e.Err != nil:
		r.tries++
		r.MarkInDoubt()
		return Step{Action: RetryQuery, Tries: r.tries}
	case e.Denied && r.outOfOrder:
		return r.StepWithoutLeaderState(len(open.Spans), open)
	case e.Denied:
		r.MarkResolved() // the batches are sent oldest first, one at a time
		return Step{}
	}
	return r.stepForLeaderState(now, q, e, open)
}

// stepForLeaderState returns the next step after evidence of what the leader has.
func (r *InDoubtResolver) stepForLeaderState(now time.Duration, q *StateQuery, e *LeaderState, open UnresolvedBatches) Step {
	v := q.Evaluate(e, open.Spans, open.Next, r.outOfOrder)
	// The oldest batch may have been in the log, and been deleted since.
	mayBeDeleted := !e.KnowsProducer && e.Removed && v.InLog == 0 && open.InDoubt
	// The log has batches that are not known to be on all replicas.
	unconfirmed := v.InLog > 0 && v.Offsets == nil

	step := Step{Acked: v.Offsets}
	switch {
	case v.Fenced, mayBeDeleted:
		r.MarkResolved()
		step.Action = GiveUp
	case unconfirmed && !v.Confirm: // the batch that the leader recognizes has expired here: the log itself must prove the rest
		r.Round++
		step.Action = QueryOffsets
	case unconfirmed && v.InLog > 1:
		r.Stage = Confirming
		step.Action = ResendAt
		step.At = v.InLog - 1
		step.Follows = true
	case v.Gap && !unconfirmed:
		return r.stepForSequenceGap(now, e, open, step)
	default: // at most the oldest is in the log: the broker recognizes it when it is sent again
		r.MarkResolved()
		step.Follows = true
	}
	return step
}

// stepForSequenceGap returns the next step when the broker lacks a sequence that was used. The batches after it take the next epoch.
func (r *InDoubtResolver) stepForSequenceGap(now time.Duration, e *LeaderState, open UnresolvedBatches, step Step) Step {
	last := e.Last
	if !e.KnowsProducer {
		last = -1
	}
	if r.missingSince == 0 || r.missing != last {
		r.missing = last
		r.missingSince = now
	}

	step.Until = r.missingSince + missingSequenceDelay
	if open.InDoubt && now < step.Until {
		r.MarkInDoubt()
		step.Action = RetryQuery
		return step
	}

	r.MarkResolved()
	step.Action = Resequence
	return step
}

// StepWithoutLeaderState returns the next step when the broker does not say what it has: the newest of the first n batches is sent. The broker
// rejects a batch that does not follow, so a wrong guess costs nothing. The oldest batch was rejected before. If no other is
// left, the batches in doubt stay so.
func (r *InDoubtResolver) StepWithoutLeaderState(n int, open UnresolvedBatches) Step {
	switch {
	case !open.InDoubt:
		r.MarkResolved()
		return Step{Action: Resequence}
	case n <= 1:
		r.MarkResolved()
		return Step{Action: GiveUp}
	}

	r.Stage = Guessing
	return Step{Action: ResendAt, At: n - 1}
}
