package core

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/accumulator"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
)

// timedBroker says how long a broker takes for a request.
type timedBroker struct {
	way    time.Duration // the part that requests spend at the same time: the network, or a proxy's work
	turn   time.Duration // the part that they spend one after the other
	jitter float64       // each part is up to this share shorter or longer
}

// load is a core with one timedBroker, and keyed records in simulated time.
type load struct {
	*trips
	broker timedBroker
	random *rand.Rand

	rate       int  // records per second that arrive at random moments
	callers    int  // or goroutines that each wait for their record
	isAwaited  bool // a new caller waits for each record of rate
	valueBytes int

	arrivals  []time.Duration // when the next records come, in order
	responses []time.Duration // when the requests of trips are answered
	idleAt    time.Duration   // when the broker has answered them all
	appended  map[*Partition][]time.Duration

	measured loadResult
}

// loadResult is what happened during load.run.
type loadResult struct {
	latencies []time.Duration // of the records, sorted
	requests  int
}

func (r loadResult) percentile(p int) time.Duration { return r.latencies[len(r.latencies)*p/100] }

// wakeUpTime is how long a caller takes from its outcome to its next record.
const wakeUpTime = 5 * time.Microsecond

func newLoad(t testing.TB, partitions int, broker timedBroker) *load {
	l := &load{
		trips: newTrips(t, partitions), broker: broker, random: rand.New(rand.NewPCG(1, 2)),
		appended: make(map[*Partition][]time.Duration),
	}
	l.core.effects = l
	l.core.Config.ProduceTimeoutMillis = 25_000
	l.now = time.Second
	return l
}

// atRate makes records arrive at random moments.
func (l *load) atRate(perSecond int) *load {
	l.rate = perSecond
	l.arrivals = []time.Duration{l.now}
	return l
}

// fromCallers makes each of the callers send a record as soon as its last one is acknowledged.
func (l *load) fromCallers(callers int) *load {
	l.callers = callers
	for range callers {
		l.wakeCaller()
	}
	return l
}

func (l *load) wakeCaller() {
	after := l.now
	if len(l.arrivals) > 0 {
		after = l.arrivals[len(l.arrivals)-1]
	}
	l.arrivals = append(l.arrivals, after+wakeUpTime)
}

func (l *load) vary(d time.Duration) time.Duration {
	return time.Duration(float64(d) * (1 + l.broker.jitter*(2*l.random.Float64()-1)))
}

func (l *load) Send(n *Node, r *Request) bool {
	began := max(l.now+l.vary(l.broker.way), l.idleAt)
	l.idleAt = began + l.vary(l.broker.turn)
	l.responses = append(l.responses, l.idleAt)
	l.measured.requests++
	return l.trips.Send(n, r)
}

func (l *load) Resolve(p *Partition, b *Batch, o recordbatch.Outcome) {
	for _, at := range l.appended[p][:b.Count()] {
		l.measured.latencies = append(l.measured.latencies, l.now-at)
		if l.callers > 0 {
			l.wakeCaller()
		}
	}
	l.appended[p] = l.appended[p][b.Count():]
	l.tell(b, o)
}

// run lets the time pass.
func (l *load) run(span time.Duration) loadResult {
	l.measured = loadResult{}
	end := l.now + span
	for l.now < end {
		l.step(end)
	}
	slices.Sort(l.measured.latencies)
	return l.measured
}

// step handles the next event, if it comes before end.
func (l *load) step(end time.Duration) {
	at, handle := end, func() {}
	if tick, ok := l.next(); ok && tick < at {
		at, handle = tick, func() { l.core.Tick(l.now) }
	}
	if len(l.arrivals) > 0 && l.arrivals[0] < at {
		at, handle = l.arrivals[0], l.arrive
	}
	if len(l.responses) > 0 && l.responses[0] < at {
		at, handle = l.responses[0], l.respond
	}
	l.now = at
	handle()
}

func (l *load) arrive() {
	l.arrivals = l.arrivals[1:]
	if l.rate > 0 {
		gap := l.random.ExpFloat64() * float64(time.Second) / float64(l.rate)
		l.arrivals = append(l.arrivals, l.now+time.Duration(gap))
	}

	partitions := l.topics[0].acc.Partitions()
	part := partitions[l.random.IntN(len(partitions))]
	entry := recordbatch.Entry{Record: recordbatch.Record{Value: make([]byte, l.valueBytes)}, Timestamp: l.now.Milliseconds()}
	if _, err := l.acc.Append(l.t.Context(), part.Topic, &entry, &accumulator.AppendOptions{Partition: part, Waiter: l.callers > 0 || l.isAwaited}); err != nil {
		l.t.Fatal(err)
	}
	p := l.core.Partition(part)
	l.appended[p] = append(l.appended[p], l.now)
	l.news()
}

func (l *load) respond() {
	r := l.requests[0]
	l.requests = l.requests[1:]
	l.responses = l.responses[1:]
	l.offset += 1 << 20 // beyond the records of any batch
	l.answer(r)
}
