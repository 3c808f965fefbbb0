package produce

import (
	"context"
	"math"
	"time"

	"github.com/omnibus-kafka/omnibus"
)

const (
	// backlogTime is how long the cluster should need for the backlog. It is far longer than a round trip, so that the link stays
	// busy, and far shorter than the default delivery timeout, so that the link may become slower.
	backlogTime = 5 * time.Second
	// slowestRate is the speed in bytes per second that is assumed of a cluster which has acknowledged nothing lately.
	slowestRate = 2 << 10
	// stepBytes is the size of the groups of records that a backlog counts. A check for each record would be too expensive.
	stepBytes = 32 << 10
	// framingBytes is about what a batch adds to each record, and to each header.
	framingBytes = 8
)

// backlog counts the records that were accepted and have no outcome yet. A record's delivery timeout begins when it is accepted,
// and a slow cluster may need longer than that for a full buffer. But a file or a pipe can wait. So the backlog is limited to what
// the cluster has taken in the last few seconds.
//
// The limit is an amount and not a measured speed, because a quota begins with a burst. The zero value has no limit.
type backlog struct {
	timeout time.Duration // delivery.timeout.ms

	open      backlogStep   // the step that is being filled
	steps     []backlogStep // full steps without an outcome, oldest first
	bytes     int           // of steps
	recent    float64       // bytes of finished steps, decaying exponentially
	updatedAt time.Time
}

// backlogStep is a group of consecutive records.
type backlogStep struct {
	end   uint64 // the number of records that were accepted up to its end
	bytes int
}

// add counts an accepted record.
func (b *backlog) add(r *omnibus.Record) {
	b.open.end++
	b.open.bytes += framingBytes + len(r.Key) + len(r.Value)
	for i := range r.Headers {
		b.open.bytes += framingBytes + len(r.Headers[i].Key) + len(r.Headers[i].Value)
	}
}

// needsCheck reports whether a step is full, so that hasRoom must allow the next one.
func (b *backlog) needsCheck() bool { return b.open.bytes >= stepBytes && b.timeout > 0 }

// hasRoom reports whether more records may be accepted. outcomes is the number of records that have one. They count as the oldest.
func (b *backlog) hasRoom(outcomes uint64) bool {
	if b.open.bytes > 0 {
		b.steps, b.bytes = append(b.steps, b.open), b.bytes+b.open.bytes
		b.open.bytes = 0
	}
	now := time.Now()
	b.recent *= math.Exp(-now.Sub(b.updatedAt).Seconds() / min(backlogTime, b.timeout/4).Seconds())
	b.updatedAt = now
	for ; len(b.steps) > 0 && b.steps[0].end <= outcomes; b.steps = b.steps[1:] {
		b.bytes -= b.steps[0].bytes
		b.recent += float64(b.steps[0].bytes)
	}
	return float64(b.bytes) <= b.recent+max(slowestRate*b.timeout.Seconds(), stepBytes)
}

// awaitBacklog waits until the backlog has room. If ctx ends first, it returns the context's cause.
func (j *job) awaitBacklog(ctx context.Context) error {
	hasRoom := func() bool { return j.backlog.hasRoom(j.outcomes.counts().total()) }
	if hasRoom() {
		return nil
	}
	brief, cancel := context.WithTimeout(ctx, awaitPoll)
	defer cancel()
	j.producer.Flush(brief) // no further records will fill the batches that linger
	if !pollUntil(ctx, hasRoom) {
		return context.Cause(ctx)
	}
	return nil
}
