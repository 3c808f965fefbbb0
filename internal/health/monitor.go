package health

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"
)

const (
	// CheckInterval is how often Monitor.Check should be called.
	CheckInterval = time.Second
	// SettleTime is how long a condition must last to be a trouble, and be gone to have ended. Elections and retries take less.
	SettleTime = 3 * time.Second
	// LossesMax limits Report.Losses.
	LossesMax = 100
)

// Monitor follows the troubles of a service. The exported fields must be set before its first use.
type Monitor struct {
	// State is called from several goroutines, and must not block.
	State func() State
	// Rewrite is applied to the text of each error.
	Rewrite func(string) string
	// JoinsLate makes the first Check take all conditions for lasting ones. It is for a producer that has been running unwatched.
	JoinsLate bool

	// These belong to Check.
	finder finder
	open   map[Subject]*openCondition // nil before the first Check

	mu struct {
		sync.Mutex
		troubles []Trouble // replaced, never changed
		losses   []Loss
		lost     int64
	}
}

// openCondition is a condition that is a trouble, or may become one.
type openCondition struct {
	Trouble
	seenAt    time.Time // last time
	settlesAt time.Time
	hasBegun  bool
}

// Check looks for conditions, and returns how the troubles have changed. It may wait some seconds for the cluster. Only one goroutine at
// a time may call it.
func (m *Monitor) Check(ctx context.Context) (events []Event) {
	state := m.State()
	found := m.finder.find(ctx, &state)
	if ctx.Err() != nil {
		return nil
	}

	now := time.Now()
	m.note(found, now)

	var troubles []Trouble
	isDown := found.has(Cluster)
	for _, subject := range slices.SortedFunc(maps.Keys(m.open), compareSubjects) {
		c := m.open[subject]
		switch isPresent := found[subject] != nil; {
		case isDown && subject.Kind.isAboutKafka():
			c.settlesAt = now.Add(SettleTime)
		case isPresent && !c.hasBegun && !now.Before(c.settlesAt):
			c.hasBegun = true
			events = append(events, Event{Trouble: c.Trouble, Change: Began})
		case !isPresent && !c.hasBegun:
			delete(m.open, subject)
		case !isPresent && c.isOver(now):
			delete(m.open, subject)
			events = append(events, c.lastEvent(&state))
			continue
		}

		if c.hasBegun {
			troubles = append(troubles, c.Trouble)
		}
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	m.mu.troubles = troubles
	return events
}

// note opens the conditions that are new, and renews the reasons of all.
func (m *Monitor) note(found conditions, now time.Time) {
	settleTime := SettleTime
	if m.open == nil {
		m.open = make(map[Subject]*openCondition)
		if m.JoinsLate {
			settleTime = 0
		}
	}

	for subject, err := range found {
		c := m.open[subject]
		if c == nil {
			since := now
			if subject.Kind == Cluster { // the probe may have waited for a response
				since = m.finder.cluster.downSince
			}
			c = &openCondition{Trouble: Trouble{Subject: subject, Since: since}, settlesAt: since.Add(settleTime)}
			m.open[subject] = c
		}

		c.seenAt = now
		c.Cause = CauseOf(err)
		c.Error = m.Rewrite(err.Error())
	}
}

// isOver reports whether a trouble whose condition is gone has ended. For the cluster, one response proves that.
func (c *openCondition) isOver(now time.Time) bool {
	return c.Kind == Cluster || now.Sub(c.seenAt) >= SettleTime
}

func (c *openCondition) lastEvent(state *State) Event {
	e := Event{Trouble: c.Trouble, Change: Ended, Lasted: (c.seenAt.Sub(c.Since) + CheckInterval).Round(time.Second)}
	needsProducer := c.Kind == Cluster || c.Kind == Doubt || c.Kind.isAboutKafka()
	if needsProducer && state.Standby {
		e.Change = Unknown
	}
	return e
}

// AddLoss records a loss.
func (m *Monitor) AddLoss(loss Loss) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.mu.lost++
	m.mu.losses = append(m.mu.losses[max(len(m.mu.losses)+1-LossesMax, 0):], loss)
}

// Report returns the current figures, with the troubles of the last Check.
func (m *Monitor) Report() Report {
	state := m.State()
	r := Report{Summary: Summary{Status: OK, Role: "active", Rejected: state.Rejected, RejectedInput: state.RejectedInput}}
	if state.Standby {
		r.Role = "standby"
	}
	if state.Behind != nil {
		r.Behind = state.Behind
		r.BehindUnit = state.BehindUnit
	}

	m.mu.Lock()
	r.Troubles = append([]Trouble{}, m.mu.troubles...)
	r.Losses = append([]Loss{}, m.mu.losses...)
	r.Lost = m.mu.lost
	m.mu.Unlock()

	r.Waiting, r.WaitingFor = m.waiting(&state)
	isInDoubt := len(r.Troubles) > 0 && r.Troubles[0].Kind == Doubt
	if r.Waiting > 0 && isInDoubt {
		r.WaitingFor = r.Troubles[0].Error // the one that will not end by itself
	}

	if err := cmp.Or(state.JournalErr, state.DatabaseErr); err != nil {
		r.Status = Failing
		r.Error = m.Rewrite(err.Error())
	} else if len(r.Troubles) > 0 || r.Rejected > 0 || r.Lost > 0 {
		r.Status = Degraded
	}
	return r
}

// waiting returns the number of records that Kafka does not have yet, and a reason.
func (m *Monitor) waiting(state *State) (records int64, reason string) {
	if state.Producer == nil {
		return state.Backlog, ""
	}

	stats := state.Producer.Stats()
	if state.Producer.Config().Journal == nil {
		return stats.Pending, ""
	}
	return stats.JournalRecords, m.Rewrite(stats.JournalTrouble)
}
