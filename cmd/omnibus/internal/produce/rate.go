package produce

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/omnibus-kafka/omnibus"
)

const (
	// rateSlice is the time for which records pass without waiting. It is short enough for an even flow, and long enough to
	// avoid reading the clock and setting a timer for each record.
	rateSlice = 5 * time.Millisecond
	// catchUpMax is the longest delay that is made up for. Without making up for delays, late timers would lower the rate.
	// Without a limit, a flood of records would follow a pause in the input.
	catchUpMax = 50 * time.Millisecond
)

// rateLimiter delays records to keep a maximum rate of records or bytes.
type rateLimiter struct {
	perSecond float64
	bytes     bool // the rate is in bytes, not records

	due      time.Time // when the next slice may pass
	started  bool
	consumed float64 // records or bytes passed since due was last moved
}

// parseRate parses --rate: records a second (500, 500/s) or bytes a second (10MB/s, 64KiB/s). It returns nil if the text is
// empty.
func parseRate(text string) (*rateLimiter, error) {
	if text == "" {
		return nil, nil
	}
	number := strings.TrimSuffix(text, "/s")
	p := &rateLimiter{}
	unit := 1.0
	for _, known := range []struct {
		suffix string
		bytes  float64
	}{{"KiB", 1 << 10}, {"MiB", 1 << 20}, {"GiB", 1 << 30}, {"kB", 1e3}, {"KB", 1e3}, {"MB", 1e6}, {"GB", 1e9}, {"B", 1}} {
		if before, ok := strings.CutSuffix(number, known.suffix); ok {
			number, unit, p.bytes = before, known.bytes, true
			break
		}
	}
	rate, err := strconv.ParseFloat(number, 64)
	if err != nil || !(rate*unit > 0) || rate*unit > 1e15 {
		return nil, fmt.Errorf("--rate is %q, want records per second such as 500/s, or bytes per second such as 10MB/s or 64KiB/s", text)
	}
	p.perSecond = rate * unit
	return p, nil
}

// maxBurstRecords returns how many records may wait for each other without making the flow uneven, or 0 for any number.
func (p *rateLimiter) maxBurstRecords() int {
	const usualBytes = 200
	if p == nil {
		return 0
	}
	records := p.perSecond * catchUpMax.Seconds()
	if p.bytes {
		records /= usualBytes
	}
	return int(min(max(records, 1), 1<<20))
}

// throttle waits until the rate allows a record. A nil limiter allows any rate.
func (p *rateLimiter) throttle(ctx context.Context, record *omnibus.Record) error {
	if p == nil {
		return nil
	}
	return p.wait(ctx, len(record.Key)+len(record.Value))
}

// wait returns when a record of this size may be sent. If ctx ends first, it returns the context's cause.
func (p *rateLimiter) wait(ctx context.Context, size int) error {
	slice := p.perSecond * rateSlice.Seconds()
	if p.consumed >= slice || !p.started {
		if err := p.catchUp(ctx); err != nil {
			return err
		}
	}
	if p.bytes {
		p.consumed += float64(size)
	} else {
		p.consumed++
	}
	return nil
}

// catchUp waits until the records passed so far match the rate.
func (p *rateLimiter) catchUp(ctx context.Context) error {
	now := time.Now()
	p.due = p.due.Add(time.Duration(p.consumed / p.perSecond * float64(time.Second)))
	p.consumed = 0
	if !p.started || p.due.Before(now.Add(-catchUpMax)) {
		p.started, p.due = true, now
		return nil
	}
	wait := p.due.Sub(now)
	if wait <= 0 {
		return nil
	}
	select {
	case <-time.After(wait):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
