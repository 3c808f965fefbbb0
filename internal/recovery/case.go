package recovery

import "time"

const (
	// quarantine is how long a sequence must be missing from the log before batches in doubt get new sequences. By then, a
	// broker that answers has read everything that was sent to it over a closed connection.
	quarantine = 5 * time.Second
	// locateMax is how often a leader is asked for the offsets of proven batches before they are given up.
	locateMax = 5
)

// Stage is the stage of settling a partition.
type Stage uint8

// The stages.
const (
	Settled    Stage = iota
	Unsettled        // the leader is to be asked, once nothing is in flight
	Asked            // the leader was asked
	Confirming       // the newest batch known to be in the log is sent again: if the broker recognizes it, all before it are there too
	Guessing         // the client may not ask: batches are sent newest first, until the broker recognizes one
	Relocating       // some batches are proven to be in the log; the leader is to be asked for their offsets
	Locating         // the leader was asked for the offsets
)

// Case is the state of settling one partition's sequences. Its zero value is settled. The sender owns it.
type Case struct {
	// Stage is the current stage.
	Stage Stage
	// Round is the number of the current question. Only its answer counts.
	Round uint64

	refused      bool // a broker refused a sequence as out of order
	tries        int  // consecutive questions without an answer
	missing      int32
	missingSince time.Duration // when missing was found to be the last sequence that the broker has; 0 if it was not
}

// Reopen notes that the log may have batches whose outcome is unknown. The leader is asked, or asked again.
func (k *Case) Reopen() {
	k.Stage = Unsettled
	k.Round++
}

// Misnumbered notes that a broker refused a sequence that should follow the last one it has.
func (k *Case) Misnumbered() {
	k.refused = true
	k.Reopen()
}

// Refused reports whether a broker refused a sequence as out of order. If so, the broker remembers the producer, even if its
// answer to a question says otherwise.
func (k *Case) Refused() bool { return k.refused }

// Proven notes that batches were proven to be in the log, and that their offsets are still to be asked for.
func (k *Case) Proven() {
	*k = Case{Stage: Relocating, Round: k.Round + 1}
}

// Settle ends the case: nothing is in doubt any more.
func (k *Case) Settle() { *k = Case{Round: k.Round + 1} }

// Due reports whether the leader is to be asked.
func (k *Case) Due() bool { return k.Stage == Unsettled || k.Stage == Relocating }

// Ask notes that the leader was asked.
func (k *Case) Ask() {
	if k.Stage == Relocating {
		k.Stage = Locating
	} else {
		k.Stage = Asked
	}
}

// Expects reports whether the answer to the question of the given round counts.
func (k *Case) Expects(round uint64) bool {
	return round == k.Round && (k.Stage == Asked || k.Stage == Locating)
}

// Open is the state of a partition's batches: the spans of those that have a sequence, oldest first, the sequence that comes
// after them, and whether the log may have the oldest one.
type Open struct {
	Spans   []Span
	Next    int32
	InDoubt bool
}

// Action is what the sender does after an answer.
type Action uint8

// The actions.
const (
	GoOn     Action = iota // settled: the oldest batch is sent next
	AskAgain               // ask the same again, after a pause or at Step.Until
	AskWhere               // ask again at once, with Question.Locate
	SendAt                 // send the batch at Step.At again, before older ones
	Renumber               // none of the remaining batches is in the log: they take the next epoch
	GiveUp                 // the remaining batches stay in doubt
	Locate                 // the proven batches end, with the offsets in the evidence
)

// Step is what the sender does after a leader's answer. First it acknowledges the oldest open batches, one for each entry of
// Acked, which is that batch's offset or -1. Then it carries out the action in Do.
type Step struct {
	Acked []int64
	Do    Action
	At    int
	Until time.Duration
	// Tries is the number of consecutive questions without an answer. The pause before the next question depends on it.
	Tries int
	// Follows is set when, once Acked is done, the leader is known to have every sequence before the batch at At.
	Follows bool
}

// Learn returns the next step after an answer.
func (k *Case) Learn(now time.Duration, q *Question, e *Evidence, open Open) Step {
	switch {
	case k.Stage == Locating && e.Err != nil && k.tries < locateMax:
		k.tries++
		k.Stage = Relocating
		return Step{Do: AskAgain, Tries: k.tries}
	case k.Stage == Locating:
		return Step{Do: Locate}
	case len(open.Spans) == 0:
		k.Settle()
		return Step{}
	case e.Err != nil:
		k.tries++
		k.Reopen()
		return Step{Do: AskAgain, Tries: k.tries}
	case e.Refused && k.refused:
		return k.Guess(len(open.Spans), open)
	case e.Refused:
		k.Settle() // the batches are sent oldest first, one at a time
		return Step{}
	}
	return k.weigh(now, q, e, open)
}

// weigh returns the next step after evidence of what the leader has.
func (k *Case) weigh(now time.Duration, q *Question, e *Evidence, open Open) Step {
	v := q.Judge(e, open.Spans, open.Next, k.refused)
	step := Step{Acked: v.Offsets}
	switch {
	case v.Fenced:
		k.Settle()
		step.Do = GiveUp
	case !e.Remembered && e.Removed && v.In == 0 && open.InDoubt: // the batch may have been in the log, and been deleted since
		k.Settle()
		step.Do = GiveUp
	case v.In > 0 && v.Offsets == nil && !v.Confirm: // the batch that the leader recognizes has expired here: the log itself must prove the rest
		k.Round++
		step.Do = AskWhere
	case v.In > 1 && v.Offsets == nil:
		k.Stage = Confirming
		step.Do, step.At, step.Follows = SendAt, v.In-1, true
	case v.Gap && (v.In == 0 || v.Offsets != nil):
		return k.lack(now, e, open, step)
	default: // at most the oldest is in the log: the broker recognizes it when it is sent again
		k.Settle()
		step.Follows = true
	}
	return step
}

// lack returns the next step when the broker lacks a sequence that was used. The batches after it take the next epoch.
func (k *Case) lack(now time.Duration, e *Evidence, open Open, step Step) Step {
	last := e.Last
	if !e.Remembered {
		last = -1
	}
	if k.missingSince == 0 || k.missing != last {
		k.missing, k.missingSince = last, now
	}
	if step.Until = k.missingSince + quarantine; open.InDoubt && now < step.Until {
		k.Reopen()
		step.Do = AskAgain
		return step
	}
	k.Settle()
	step.Do = Renumber
	return step
}

// Guess returns the next step when the broker does not say what it has: the newest of the first n batches is sent. The broker
// refuses a batch that does not follow, so a wrong guess costs nothing. The oldest batch was refused before. If no other is
// left, the batches in doubt stay so.
func (k *Case) Guess(n int, open Open) Step {
	switch {
	case !open.InDoubt:
		k.Settle()
		return Step{Do: Renumber}
	case n <= 1:
		k.Settle()
		return Step{Do: GiveUp}
	}
	k.Stage = Guessing
	return Step{Do: SendAt, At: n - 1}
}
