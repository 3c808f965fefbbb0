package live

import (
	"cmp"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/broker"
)

const (
	// Rates are calculated over rateSpan, distributions of times over timesSpan.
	rateSpan  = 2 * time.Second
	timesSpan = 10 * time.Second
	// historyMax is the number of seconds in the page's history.
	historyMax = 60
)

// watch has the history of a producer since the first request. The send loop fills the tally. Only one request at a time uses
// the other fields.
type watch struct {
	journal bool // the producer has one
	tally   *tally
	stop    func()
	past    []moment // about a second apart, oldest first
	last    time.Time

	history []second
	filling float64                        // fraction of a batch's time before it is sent in which it fills, smoothed
	shown   map[broker.TopicPartition]bool // the busiest partitions of the last reading

	blind    bool      // brokers do not acknowledge records
	failures int64     // number of failed metadata requests at the last reading
	failed   time.Time // time of the first failure since a broker answered
}

// moment has the counters at a point in time.
type moment struct {
	at    time.Time
	stats omnibus.Stats
}

func watchProducer(p *omnibus.Producer, linger time.Duration) *watch {
	now := time.Now()
	w := &watch{tally: newTally(linger), last: now, filling: 1, shown: make(map[broker.TopicPartition]bool)}
	w.past = []moment{{now, p.Stats()}}
	w.blind, w.failures = p.Config().Acks == omnibus.AcksNone, w.past[0].stats.MetadataFailures
	w.journal = p.Config().Journal != nil
	w.stop = p.Watch(w.tally.trace())
	return w
}

// picture returns the state for the producer's current counters, and adds them to the history.
func (w *watch) picture(stats omnibus.Stats, snapshot omnibus.Snapshot, closed bool) *state {
	now := moment{snapshot.At, stats}
	if stats.Accepted < w.past[len(w.past)-1].stats.Accepted { // a journal's counters start again
		w.past = []moment{now}
	}
	if boarded, filled := w.tally.smooth(now.at, max(now.at.Sub(w.last), time.Millisecond)); boarded > 0 {
		w.filling += (float64(filled)/float64(boarded) - w.filling) / 4
	}
	s := &state{At: now.at, Closed: closed, Memory: memory{Bytes: stats.BufferBytes, Used: stats.BufferUsedBytes, Callers: stats.Blocked}}
	s.Flow = w.flow(now)
	s.Batches = w.batches(now)
	s.Brokers = w.brokers(now, snapshot)
	s.Stages = w.stages(now, snapshot, s.Brokers)
	if w.journal {
		s.Stages.Journal = journalStageOf(&stats, &s.Stages)
	}
	s.Partitions = w.partitions(snapshot)
	w.tally.mu.Lock()
	s.Slowest = w.tally.mu.slowest.list(now.at)
	s.Events = append([]event{}, w.tally.mu.events.list...)
	w.tally.mu.Unlock()
	s.Findings = w.findings(s, stats, snapshot)
	w.remember(now)
	s.History = append([]second{}, w.history...)
	w.last = now.at
	return s
}

// since returns the latest moment that is at least span old, or else the oldest one, and the time since then.
func (w *watch) since(now moment, span time.Duration) (then moment, seconds float64) {
	then = w.past[0]
	for _, m := range w.past {
		if now.at.Sub(m.at) >= span {
			then = m
		}
	}
	return then, max(now.at.Sub(then.at), time.Millisecond).Seconds()
}

// remember adds a moment once a second, and removes those that are no longer needed.
func (w *watch) remember(now moment) {
	newest := w.past[len(w.past)-1]
	span := now.at.Sub(newest.at)
	if span < time.Second {
		return
	}
	w.history = append(w.history, second{
		Records: float64(now.stats.Acked-newest.stats.Acked) / span.Seconds(),
		P99:     millis(now.stats.AckLatency.Since(newest.stats.AckLatency).Quantile(.99)),
	})
	w.history = w.history[max(len(w.history)-historyMax, 0):]
	w.past = append(w.past, now)
	for len(w.past) > 2 && now.at.Sub(w.past[1].at) >= timesSpan {
		w.past = w.past[1:]
	}
}

func (w *watch) flow(now moment) flow {
	then, seconds := w.since(now, rateSpan)
	rate := func(now, then int64) float64 { return float64(max(now-then, 0)) / seconds }
	f := flow{
		Records: rate(now.stats.Acked, then.stats.Acked), Bytes: rate(now.stats.WireBytes, then.stats.WireBytes),
		Requests: rate(now.stats.Requests, then.stats.Requests), Pending: now.stats.Pending,
		Failed: now.stats.NotWritten + now.stats.Unknown,
	}
	then, _ = w.since(now, timesSpan)
	times := now.stats.AckLatency.Since(then.stats.AckLatency)
	f.P50, f.P99, f.Max = millis(times.Quantile(.5)), millis(times.Quantile(.99)), millis(times.Max())
	return f
}

func (w *watch) batches(now moment) batches {
	then, seconds := w.since(now, timesSpan)
	b := batches{Reasons: make(map[string]float64)}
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

// stages returns how many records are in each stage, and how long they stay there.
func (w *watch) stages(now moment, snapshot omnibus.Snapshot, brokers []brokerState) stages {
	var s stages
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
		s.Way.Records += int64(b.Records)
		if len(b.Requests) > 0 {
			s.Way.Oldest = max(s.Way.Oldest, b.Requests[0])
		}
	}
	s.Ready.Held, s.Way.Held = s.Ready.Oldest > millis(w.tally.linger+lateAfter), s.Way.Oldest > millis(lateAfter)
	then, _ := w.since(now, timesSpan)
	queued := now.stats.QueueTime.Since(then.stats.QueueTime).Mean()
	filling := min(time.Duration(float64(queued)*w.filling), w.tally.linger)
	s.Filling.Millis, s.Ready.Millis = millis(filling), millis(queued-filling)
	s.Way.Millis = millis(now.stats.RequestLatency.Since(then.stats.RequestLatency).Mean())
	s.Memory.Records, s.Memory.Held = now.stats.Blocked, now.stats.Blocked > 0
	if accepted := now.stats.Accepted - then.stats.Accepted; accepted > 0 {
		s.Memory.Millis = millis((now.stats.BlockedTime - then.stats.BlockedTime) / time.Duration(accepted))
	}
	return s
}

// journalStageOf returns the journal's stage. Its records stay stored until they are acknowledged, so those in later stages are subtracted.
func journalStageOf(stats *omnibus.Stats, later *stages) *journalStage {
	records := max(stats.JournalRecords-later.Filling.Records-later.Ready.Records-later.Way.Records, 0)
	return &journalStage{Records: records, Bytes: stats.JournalBytes, Held: records > 0 && stats.JournalTrouble != ""}
}

func (w *watch) brokers(now moment, snapshot omnibus.Snapshot) []brokerState {
	then, _ := w.since(now, timesSpan)
	usual := now.stats.RequestLatency.Since(then.stats.RequestLatency).Mean()
	silentAfter := millis(max(silentAfter, 3*usual)) // some brokers are always slow
	waiting, queued := make(map[int32]int), make(map[int32]int)
	for i := range snapshot.Partitions {
		p := &snapshot.Partitions[i]
		waiting[p.Leader]++
		queued[p.Leader] += p.RecordsBytes
	}
	all := make([]brokerState, 0, len(snapshot.Brokers))
	w.tally.mu.Lock()
	defer w.tally.mu.Unlock()
	for _, b := range snapshot.Brokers {
		s := brokerState{
			ID: b.ID, Address: b.Address, State: b.State, Requests: make([]float64, 0, len(b.Requests)), Waiting: waiting[b.ID], Queued: queued[b.ID],
			Retry: millis(b.Retry), Throttled: millis(b.Throttled), Error: cut(b.Trouble),
		}
		for _, r := range b.Requests {
			s.Requests = append(s.Requests, millis(r.Age))
			s.Records += r.Records
		}
		if len(b.Requests) > 0 {
			s.Silent = millis(b.Requests[0].Age)
			if answered, ok := w.tally.mu.answered[b.ID]; ok {
				s.Silent = min(s.Silent, millis(max(snapshot.At.Sub(answered), 0))) // an answer may have arrived since
			}
		}
		s.Held = s.Silent >= silentAfter || s.Throttled > 0 || s.Error != "" && s.State != "connected"
		all = append(all, s)
	}
	slices.SortFunc(all, func(a, b brokerState) int { return cmp.Compare(a.ID, b.ID) })
	return all
}
