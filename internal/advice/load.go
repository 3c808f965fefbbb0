package advice

import (
	"cmp"
	"iter"
	"slices"
	"time"
)

// arrival is a number of records that the program sent to one partition at the same time.
type arrival struct {
	at      time.Duration // time since the beginning of the load
	lane    int32
	records int32
	bytes   int32
	waited  bool // a caller waits for the outcome of the last record
	keyless bool
}

// load is the part of the recording that a replay needs: the arrivals of records, and the answers of the brokers.
type load struct {
	lasted   time.Duration
	lanes    []laneState
	arrivals []arrival   // by time
	answers  []answer    // by time
	batches  []sentBatch // by time
	// models has a model for each broker, by id. ratio is the compression ratio.
	models map[int32]*brokerModel
	ratio  float64
	assumption
	// think is the time from an answer to a caller's next record, and singles are the records that callers send.
	think   time.Duration
	singles []arrival
	// late and lag are the delays that findDelays measured.
	late, lag time.Duration
	samples   []*sample
	failures  float64 // as a fraction of the batches
}

// arrivalsMax bounds the number of arrivals in a replay. If there were more, the last ones are used.
const arrivalsMax = 40_000

// piecesMin is the minimum number of arrivals for a batch, if it has that many records.
const piecesMin = 8

// load returns the recording of the last minute. Batches are divided into arrivals of about pieceBytes.
func (r *recorder) load(pieceBytes int) *load {
	l, now := r.snapshot()
	from := l.trim(now, pieceBytes)
	for i := range l.batches {
		l.batches[i].at -= from
		l.arrive(&l.batches[i], pieceBytes)
	}
	for i := range l.answers {
		l.answers[i].at -= from
	}
	slices.SortStableFunc(l.arrivals, func(a, b arrival) int { return cmp.Compare(a.at, b.at) })
	l.lasted = now - from
	l.learn()
	return l
}

// snapshot copies the recording, so that the send loop can continue it.
func (r *recorder) snapshot() (l *load, now time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now = time.Since(r.since)
	l = &load{
		lanes: slices.Clone(r.known), samples: slices.Clone(r.samples.kept),
		failures: float64(r.failed) / float64(max(r.sent.added, 1)),
	}
	l.batches, l.answers = slices.Collect(r.sent.all()), slices.Collect(r.answered.all())
	return l, now
}

// trim removes data that is older than keptFor or than the oldest known answer, and data beyond the limit for a replay. It
// returns the beginning of the remaining data.
func (l *load) trim(now time.Duration, pieceBytes int) (from time.Duration) {
	from = max(now-keptFor, 0)
	left := arrivalsMax
	for i := len(l.batches) - 1; i >= 0; i-- {
		b := &l.batches[i]
		if left -= b.pieces(pieceBytes); left < 0 || b.at < from {
			from, l.batches = b.at, l.batches[i+1:]
			break
		}
	}
	if len(l.answers) == answersMax { // older answers were removed
		from = max(from, l.answers[0].at)
	}
	l.batches = slices.DeleteFunc(l.batches, func(b sentBatch) bool { return b.at-b.boarded < from })
	l.answers = slices.DeleteFunc(l.answers, func(a answer) bool { return a.at-a.latency < from })
	return from
}

// learn derives the models of the brokers from their answers.
func (l *load) learn() {
	var before, after float64
	for i := range l.batches {
		if b := &l.batches[i]; b.wire > 0 {
			before, after = before+float64(b.bytes+batchHeaderBytes), after+float64(b.wire)
		}
	}
	l.ratio = 1
	if before > 0 {
		l.ratio = after / before
	}
	of := make(map[int32][]answer)
	for _, a := range l.answers {
		of[a.broker] = append(of[a.broker], a)
	}
	l.models = make(map[int32]*brokerModel)
	for id, answers := range of {
		l.models[id] = learn(answers, l.ratio)
	}
	for i := range l.lanes { // lanes without an answer are assigned to any broker
		if l.models[l.lanes[i].broker] == nil {
			for id := range l.models {
				l.lanes[i].broker = id
			}
		}
	}
}

// largest returns the size of the largest arrival.
func (l *load) largest() (bytes int) {
	for i := range l.arrivals {
		bytes = max(bytes, int(l.arrivals[i].bytes))
	}
	return bytes
}

// measured returns the producer's actual outcome.
func (l *load) measured() outcome {
	out := outcome{requests: len(l.answers)}
	for i := range l.batches {
		b := &l.batches[i]
		out.batches++
		out.records += int(b.records)
		out.bytes += int64(b.bytes)
		if b.age == 0 {
			continue
		}
		for after, records := range b.moments() {
			out.latency.add(b.age-after, int(records))
		}
	}
	return out
}

// pieces returns the approximate number of arrivals for the batch.
func (b *sentBatch) pieces(pieceBytes int) int {
	return min(int(b.records), int(b.bytes)/pieceBytes+max(len(b.came), piecesMin))
}

// arrive adds the records of a batch as arrivals: at their known times, or else evenly distributed from the first record on.
func (l *load) arrive(b *sentBatch, pieceBytes int) {
	for after, records := range b.moments() {
		bytes := int(int64(b.bytes) * int64(records) / int64(b.records))
		pieces := max(min(bytes/pieceBytes, int(records)), 1)
		for i := range pieces {
			l.arrivals = append(l.arrivals, arrival{
				at: b.at - b.boarded + after, lane: b.lane, keyless: b.keyless,
				records: part(records, i, pieces), bytes: part(int32(bytes), i, pieces),
			})
		}
	}
	l.arrivals[len(l.arrivals)-1].waited = b.waited
}

// moments returns the times at which records arrived, relative to the first one, and their numbers. If only some records were
// examined, these represent all of them; if none were, an even distribution is assumed.
func (b *sentBatch) moments() iter.Seq2[time.Duration, int32] {
	return func(yield func(time.Duration, int32) bool) {
		if len(b.came) == 0 {
			pieces := min(int(b.records), piecesMin)
			for i := range pieces {
				if !yield(b.boarded*time.Duration(i)/time.Duration(pieces), part(b.records, i, pieces)) {
					return
				}
			}
			return
		}
		whole, before := int32(0), int32(0)
		for _, m := range b.came {
			whole += m.records
		}
		for so, i := int32(0), 0; i < len(b.came); i++ {
			so += b.came[i].records
			until := int32(int64(b.records) * int64(so) / int64(whole))
			if until > before && !yield(min(time.Duration(b.came[i].micros)*time.Microsecond, b.boarded), until-before) {
				return
			}
			before = until
		}
	}
}

// part returns the size of piece i if whole is divided into pieces of about the same size.
func part(whole int32, i, pieces int) int32 {
	return int32(int64(whole)*int64(i+1)/int64(pieces) - int64(whole)*int64(i)/int64(pieces))
}

// figures returns the outcome as Figures.
func (o *outcome) figures(l *load) Figures {
	if o.batches == 0 {
		return Figures{}
	}
	return Figures{
		BatchRecords: float64(o.records) / float64(o.batches), BatchBytes: float64(o.bytes) / float64(o.batches),
		RequestsPerSecond: float64(o.requests) / l.lasted.Seconds(),
		RecordsPerSecond:  float64(o.records) / l.lasted.Seconds(),
		P50Millis:         o.latency.quantile(.5), P99Millis: o.latency.quantile(.99),
	}
}
