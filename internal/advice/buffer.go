package advice

import (
	"cmp"
	"fmt"
	"math/bits"
	"slices"
	"strconv"
	"time"

	"github.com/omnibus-kafka/omnibus"
)

const (
	// blockedFractionMin is the fraction of time that callers must wait for memory before that is reported.
	blockedFractionMin = .01
	// bufferGrowthMax is the maximum factor for a larger buffer. A program that needs more sends faster than the brokers accept
	// records.
	bufferGrowthMax = 8
	// burstGap ends a burst: the buffer has been less than half full for this long.
	burstGap = 200 * time.Millisecond
)

// blockedTime returns the total time that callers have waited for memory.
func blockedTime(p *omnibus.Producer) time.Duration { return p.Stats().BlockedTime }

// suggestBufferMemory looks for a buffer.memory that is large enough for a whole burst.
func (a *analysis) suggestBufferMemory() []scoredAdvice {
	const name = "buffer.memory"
	now := currentSettings(&a.config).number(name)
	if a.blocked < blockedFractionMin {
		return nil
	}
	if a.stillBlocked { // the burst is not over, so its size is unknown
		return nil
	}
	burst := a.load.largestBurst()
	room := int64(1) << bits.Len64(uint64(max(now, burst+burst/4))) // batches take more memory than their records
	if room > bufferGrowthMax*now {
		return nil
	}
	f := a.measured.toPerformance(a.load)
	share := 100 * min(a.blocked, 1)
	return []scoredAdvice{{score: 1 + a.blocked, Advice: Advice{
		Setting: name, From: strconv.FormatInt(now, 10), To: strconv.FormatInt(room, 10), Now: f, Then: f, Confidence: medium,
		English: fmt.Sprintf("room for the largest burst so far; callers now wait %.0f %% of the time", share),
		Chinese: fmt.Sprintf("可以容纳迄今最大的突发流量（目前有 %.0f%% 的时间在等待）", share),
	}}}
}

// largestBurst returns the bytes of all batches that passed through the buffer in its busiest period. Callers have waited, so the buffer
// was full at its peak.
func (l *workload) largestBurst() (largest int64) {
	type change struct {
		at    time.Duration
		bytes int64
	}
	changes := make([]change, 0, 2*len(l.batches))
	for i := range l.batches {
		b := &l.batches[i]
		began := b.at - b.queueTime
		changes = append(changes, change{began, int64(b.bytes)}, change{max(began+b.age, b.at), -int64(b.bytes)})
	}
	slices.SortStableFunc(changes, func(a, b change) int { return cmp.Compare(a.at, b.at) })
	var held, peak, burst int64
	for _, c := range changes {
		held += c.bytes
		peak = max(peak, held)
	}
	busyUntil := time.Duration(-1)
	for _, c := range changes {
		held += c.bytes
		if burst += max(c.bytes, 0); c.at > busyUntil {
			burst = held
		}
		if held > peak/2 {
			busyUntil, largest = c.at+burstGap, max(largest, burst)
		}
	}
	return largest
}
