package livepage

import (
	"cmp"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/broker"
	"github.com/omnibus-kafka/omnibus/internal/health"
)

const (
	// Rates are calculated over rateWindow, distributions of times over latencyWindow.
	rateWindow    = 2 * time.Second
	latencyWindow = 10 * time.Second
	// historyWindow is the time that the charts and the slowest batches cover.
	historyWindow = time.Minute
	// silentAfter is the time without a response after which a broker is marked, unless it is always slow.
	silentAfter = time.Second
)

// monitor has the history of a producer since the first request. The send loop fills the field traced. Only one request at a time uses
// the other fields.
type monitor struct {
	journal bool // the producer has one
	traced  *traceStats
	stop    func()
	samples []statsSample // about a second apart, oldest first
	began   time.Time
	last    time.Time

	history []historyPoint
	filling float64                        // fraction of a batch's time before it is sent in which it fills, smoothed
	shown   map[broker.TopicPartition]bool // the busiest partitions of the last sample

	shownAt time.Time      // when they were last chosen afresh
	rows    []partitionRow // of the last sample

	partitionCounts map[string]int // of the last sample, by topic

	noAcks      bool                // brokers do not acknowledge records
	rewrite     func(string) string // see Config.Rewrite
	report      func() health.Report
	isOfService bool // the report is that of Config.Report
}

// statsSample has the counters at a point in time.
type statsSample struct {
	at    time.Time
	stats omnibus.Stats
}

func startMonitor(p *omnibus.Producer, linger time.Duration, c *Config) *monitor {
	now := time.Now()
	w := &monitor{traced: newTraceStats(linger), began: now, last: now, filling: 1, shown: make(map[broker.TopicPartition]bool)}
	w.samples = []statsSample{{now, p.Stats()}}
	w.noAcks = p.Config().Acks == omnibus.AcksNone
	w.rewrite = c.Rewrite
	w.journal = p.Config().Journal != nil
	w.stop = p.Watch(w.traced.trace())

	w.report = c.Report
	w.isOfService = c.Report != nil
	if !w.isOfService {
		w.report = newOwnHealth(p, c.Rewrite).report
	}
	return w
}

// rewriteErrors applies Config.Rewrite to everything but the health and the partitions, see partitionRow.state.
func (w *monitor) rewriteErrors(s *pageState) {
	for i := range s.Findings {
		s.Findings[i].Error = w.rewrite(s.Findings[i].Error)
	}
	for i := range s.Brokers {
		s.Brokers[i].Error = w.rewrite(s.Brokers[i].Error)
	}
	for i := range s.Slowest {
		s.Slowest[i].Error = w.rewrite(s.Slowest[i].Error)
	}
	for i := range s.Events {
		s.Events[i].Error = w.rewrite(s.Events[i].Error)
	}
}

// buildState returns the state for the producer's current counters, and adds them to the history.
func (w *monitor) buildState(stats omnibus.Stats, snapshot omnibus.Snapshot, closed bool, report health.Report) *pageState {
	now := statsSample{snapshot.At, stats}
	if queueTime, filled := w.traced.updateRates(now.at, max(now.at.Sub(w.last), time.Millisecond)); queueTime > 0 {
		w.filling += (float64(filled)/float64(queueTime) - w.filling) / 4
	}
	s := &pageState{At: now.at, Since: w.began, Closed: closed, Memory: memoryStats{Bytes: stats.BufferBytes, Used: stats.BufferUsedBytes, Callers: stats.Blocked}}
	s.Health = newPageHealth(report)
	s.Flow = w.computeThroughput(now)
	s.Batches = w.computeBatchStats(now)
	s.Brokers = w.brokerStates(now, snapshot)
	s.Stages = w.computeStageStats(now, snapshot, s.Brokers)
	if w.journal {
		held := stats.JournalRecords > 0 && stats.JournalErr != nil || s.Health.has(health.Journal)
		s.Stages.Journal = &journalStage{Records: stats.JournalRecords, Bytes: stats.JournalBytes, BytesMax: stats.JournalBytesMax, Held: held}
	}
	s.Partitions = w.summarizePartitions(snapshot)
	w.traced.mu.Lock()
	s.Slowest = w.traced.mu.slowest.list(now.at)
	s.Events = append([]event{}, w.traced.mu.events.list...)
	w.traced.mu.Unlock()
	s.Findings = w.findings(s, stats, snapshot)
	w.rewriteErrors(s)
	w.addSample(now)
	s.History = append([]historyPoint{}, w.history...)
	w.last = now.at
	return s
}

// sampleBefore returns the latest statsSample that is at least span old, or else the oldest one, and the time since then.
func (w *monitor) sampleBefore(now statsSample, span time.Duration) (then statsSample, seconds float64) {
	then = w.samples[0]
	for _, m := range w.samples {
		if now.at.Sub(m.at) >= span {
			then = m
		}
	}
	return then, max(now.at.Sub(then.at), time.Millisecond).Seconds()
}

// addSample adds a statsSample once a second, and removes those that are no longer needed.
func (w *monitor) addSample(now statsSample) {
	newest := w.samples[len(w.samples)-1]
	span := now.at.Sub(newest.at)
	if span < time.Second {
		return
	}
	w.history = append(w.history, historyPoint{
		At:      now.at,
		Records: float64(now.stats.Acked-newest.stats.Acked) / span.Seconds(),
		P99:     millis(now.stats.AckLatency.Since(newest.stats.AckLatency).Quantile(.99)),
	})
	w.history = slices.DeleteFunc(w.history, func(p historyPoint) bool { return now.at.Sub(p.At) >= historyWindow })
	w.samples = append(w.samples, now)
	for len(w.samples) > 2 && now.at.Sub(w.samples[1].at) >= latencyWindow {
		w.samples = w.samples[1:]
	}
}

func (w *monitor) computeThroughput(now statsSample) throughputStats {
	then, seconds := w.sampleBefore(now, rateWindow)
	rate := func(now, then int64) float64 { return float64(max(now-then, 0)) / seconds }
	f := throughputStats{
		Records: rate(now.stats.Acked, then.stats.Acked), Bytes: rate(now.stats.WireBytes, then.stats.WireBytes),
		Requests: rate(now.stats.Requests, then.stats.Requests), Pending: now.stats.Pending,
		Failed: now.stats.NotWritten + now.stats.Unknown,
	}
	then, _ = w.sampleBefore(now, latencyWindow)
	times := now.stats.AckLatency.Since(then.stats.AckLatency)
	f.P50, f.P99, f.Max = millis(times.Quantile(.5)), millis(times.Quantile(.99)), millis(times.Max())
	return f
}

func (w *monitor) computeBatchStats(now statsSample) batchStats {
	then, seconds := w.sampleBefore(now, latencyWindow)
	b := batchStats{Reasons: make(map[string]float64)}
	total := int64(0)
	for reason, n := range now.stats.Batches {
		if n -= then.stats.Batches[reason]; n > 0 {
			b.Reasons[reason] = float64(n)
			total += n
		}
	}
	if total == 0 {
		return b
	}
	for reason, n := range b.Reasons {
		b.Reasons[reason] = n / float64(total)
	}
	b.PerSecond = float64(total) / seconds
	if records := now.stats.BatchRecords.Since(then.stats.BatchRecords); records.Count() > 0 {
		b.Records = float64(records.Sum()) / float64(records.Count())
	}
	b.Bytes = float64(now.stats.RecordsBytes-then.stats.RecordsBytes) / float64(total)
	return b
}

// computeStageStats returns how many records are in each stage, and how long they stay there.
func (w *monitor) computeStageStats(now statsSample, snapshot omnibus.Snapshot, brokers []brokerState) stageSummary {
	var s stageSummary
	for i := range snapshot.Partitions {
		p := &snapshot.Partitions[i]
		in := &s.Ready
		if p.Wait == "linger" {
			in = &s.Filling
		}
		in.Records += int64(p.Records)
		in.Oldest = max(in.Oldest, millis(p.WaitingAge))
	}
	for _, b := range brokers {
		s.InFlight.Records += int64(b.Records)
		if len(b.Requests) > 0 {
			s.InFlight.Oldest = max(s.InFlight.Oldest, b.Requests[0])
		}
	}
	s.Ready.Held, s.InFlight.Held = s.Ready.Oldest > millis(w.traced.linger+lateAfter), s.InFlight.Oldest > millis(lateAfter)
	then, _ := w.sampleBefore(now, latencyWindow)
	queued := now.stats.QueueTime.Since(then.stats.QueueTime).Mean()
	filling := min(time.Duration(float64(queued)*w.filling), w.traced.linger)
	s.Filling.Millis, s.Ready.Millis = millis(filling), millis(queued-filling)
	s.InFlight.Millis = millis(now.stats.RequestLatency.Since(then.stats.RequestLatency).Mean())
	s.Memory.Records, s.Memory.Held = now.stats.Blocked, now.stats.Blocked > 0
	s.Memory.Oldest = millis(now.stats.BlockedLongest)
	if accepted := now.stats.Accepted - then.stats.Accepted; accepted > 0 {
		s.Memory.Millis = millis((now.stats.BlockedTime - then.stats.BlockedTime) / time.Duration(accepted))
	}
	return s
}

func (w *monitor) brokerStates(now statsSample, snapshot omnibus.Snapshot) []brokerState {
	then, _ := w.sampleBefore(now, latencyWindow)
	usual := now.stats.RequestLatency.Since(then.stats.RequestLatency).Mean()
	silentAfter := millis(max(silentAfter, 3*usual)) // some brokers are always slow
	waiting, queued := make(map[int32]int), make(map[int32]int)
	for i := range snapshot.Partitions {
		p := &snapshot.Partitions[i]
		waiting[p.Leader]++
		queued[p.Leader] += p.RecordsBytes
	}
	all := make([]brokerState, 0, len(snapshot.Brokers))
	w.traced.mu.Lock()
	defer w.traced.mu.Unlock()
	for _, b := range snapshot.Brokers {
		s := brokerState{
			ID: b.ID, Address: b.Address, State: b.State, Requests: make([]float64, 0, len(b.Requests)), Waiting: waiting[b.ID], Queued: queued[b.ID],
			Retry: millis(b.Retry), Throttled: millis(b.Throttled), Cause: health.CauseOf(b.Err), Error: errorText(b.Err),
		}
		for _, r := range b.Requests {
			s.Requests = append(s.Requests, millis(r.Age))
			s.Records += r.Records
		}
		if len(b.Requests) > 0 {
			s.Silent = millis(b.Requests[0].Age)
			if answered, ok := w.traced.mu.respondedAt[b.ID]; ok {
				s.Silent = min(s.Silent, millis(max(snapshot.At.Sub(answered), 0))) // a response may have arrived since
			}
		}
		s.Held = s.Silent >= silentAfter || s.Throttled > 0 || s.Error != "" && s.State != "connected"
		all = append(all, s)
	}
	slices.SortFunc(all, func(a, b brokerState) int { return cmp.Compare(a.ID, b.ID) })
	return all
}
