package core

import "time"

// A response wakes the callers that waited for it, and often they send again at once. If the next request left before that, the callers
// would form two groups, and each would wait for the other's turn at the broker. So it waits a moment for them, as long as most of
// them come back.

const (
	// gatherTurnMin is the turn from which on waiting pays.
	gatherTurnMin = 2 * time.Millisecond
	// The wait is a sixteenth of a turn, and at most gatherMax.
	gatherMax = time.Millisecond
	// Each time in a row that callers do not come back, twice as many responses go without a wait, up to gatherPauseMax.
	gatherPauseMax = 128
)

// gathering is the wait for the callers of a connection's last response.
type gathering struct {
	until  time.Duration
	woken  int // records of that response; 0 without a wait
	queued int // records that were ready then

	pause     int // responses that go without a wait
	nextPause int
}

// gatherCallers begins the wait after the response to a request.
func (c *Core) gatherCallers(r *Request) {
	n := r.Node
	g := &n.pace.gathering

	isWorthwhile := n.pace.turn >= max(gatherTurnMin, n.pace.way) && !r.hasFullBatch
	if !isWorthwhile || n.requestsUnderWay() > 0 || r.Records() == 1 || !r.isAwaited() {
		return
	}
	if g.pause > 0 {
		g.pause--
		return
	}

	g.until = c.now + min(n.pace.turn/16, gatherMax)
	g.woken = r.Records()
	g.queued = c.queuedRecords(r)
}

// queuedRecords returns the number of records that may leave with the request after r.
func (c *Core) queuedRecords(r *Request) (records int) {
	for _, entry := range r.Node.ready.entries {
		if !entry.isStale() {
			records += c.QueueState(entry.partition).Records
		}
	}

	for _, sent := range r.Batches {
		if !sent.Partition.slot.isReady() { // it waits for this response
			records += c.QueueState(sent.Partition).Records
		}
	}
	return records
}

// end is called with each request that was filled.
func (g *gathering) end(r *Request) {
	if g.woken == 0 {
		return
	}

	joined := r.Records() - g.queued
	if 2*joined > g.woken {
		g.nextPause = 0
	} else {
		g.pause = g.nextPause
		g.nextPause = min(max(2*g.nextPause, 1), gatherPauseMax)
	}
	g.woken = 0
}
