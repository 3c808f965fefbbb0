package whole

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing/synctest"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/broker"
	"github.com/omnibus-kafka/omnibus/internal/sim"
	"github.com/omnibus-kafka/omnibus/internal/sim/draw"
	"github.com/omnibus-kafka/omnibus/internal/sim/fault"
	"github.com/omnibus-kafka/omnibus/internal/sim/model"
	"github.com/omnibus-kafka/omnibus/internal/sim/timeline"
)

// Result is the result of a schedule.
type Result struct {
	// Trace is a checksum of what arrived at the brokers: time, connection and request, and for batches the partition,
	// first sequence and count.
	Trace uint64
	// Faults is how many faults of the plan took place. The others hit something that was already down.
	Faults int
	// Steps is the number of events, Requests the number of requests that a broker read, Produced how many of these were
	// Produce requests.
	Steps, Requests, Produced int
	// Connections is how many connections were opened, Late how many of them had requests that a broker read after the
	// producer had closed them.
	Connections, Late int
	// Records is the number of produced records. The next four count them by outcome.
	Records, Acked, NotWritten, Unknown, Refused int
	// Inquiries and Alarms are the producer's own counts of questions about partitions, and of losses of acknowledged data.
	Inquiries, Alarms int64
	// Lost is how many acknowledged records are missing in the log where that is allowed.
	Lost int
	// Took is the simulated time of the schedule.
	Took time.Duration
	// Violations are the broken promises, nil for none.
	Violations []string
}

// Add adds the counts of another result.
func (r *Result) Add(other *Result) {
	r.Faults += other.Faults
	r.Steps += other.Steps
	r.Requests += other.Requests
	r.Produced += other.Produced
	r.Connections += other.Connections
	r.Late += other.Late
	r.Records += other.Records
	r.Acked += other.Acked
	r.NotWritten += other.NotWritten
	r.Unknown += other.Unknown
	r.Refused += other.Refused
	r.Inquiries += other.Inquiries
	r.Alarms += other.Alarms
	r.Lost += other.Lost
	r.Took += other.Took
}

// Times and limits of a schedule.
const (
	settledMax = draw.FaultsEnd + 30*time.Second // a record without an outcome then will never have one
	closeMax   = 10 * time.Second
	lateMax    = 2 * time.Second
	stepsMax   = 2_000_000
)

// violationsMax is how many broken promises are reported.
const violationsMax = 10

// schedule is one run. Its goroutine simulates the network, the brokers and the time, and is the only one that uses the fields.
type schedule struct {
	timeline.Timeline
	timeline.Trace
	setup  *Setup
	dice   draw.Dice
	began  time.Time
	result Result

	cluster     *sim.Cluster
	peers       []*peer
	links       []*link // those on which something can still happen, in the order of their dialing
	network     network
	application application
	omitted     *omission // set by decide for the request that begins

	producer *omnibus.Producer
	topics   []*topic
	writers  []*writer
	doing    doings
}

// doings is the state of what is in progress.
type doings struct {
	copying   bool // a fetch of the followers is scheduled
	mended    bool
	noIDUntil time.Duration
	excused   bool // a fault happened that may make any record fail
	gaveUp    bool // the producer was closed before all records had an outcome
	closed    atomic.Bool
	alarms    struct {
		sync.Mutex
		all []omnibus.DataLoss
	}
}

// Play runs a schedule. It must be called in a bubble of testing/synctest whose main goroutine ends with it, so that
// synctest reports goroutines that are left over. If text is not nil, the events are also written there.
func Play(setup *Setup, plan fault.Plan, text io.Writer) *Result {
	s := &schedule{
		setup: setup, dice: draw.NewDice(setup.Seed, draw.ForWorld), Trace: timeline.Trace{Text: text}, began: time.Now(),
		network: network{wake: make(chan struct{}, 1)},
	}
	if err := s.start(); err != nil {
		s.broke("%v", err)
		return &s.result
	}
	for i := range plan {
		s.After(plan[i].Time(), func() { s.fault(&plan[i]) })
	}
	s.After(draw.FaultsEnd, s.mend)
	s.load()
	s.play()
	s.judge()
	s.result.Trace = s.Sum
	s.cluster.Close()
	return &s.result
}

// start starts the cluster and opens the producer.
func (s *schedule) start() (err error) {
	c := &s.setup.Cluster
	versionMax := int16(0)
	if c.ByName && c.IDsFrom == 0 {
		versionMax = 12
	}
	var without []int16
	if s.setup.Whole.Undescribed {
		without = []int16{sim.DescribeProducers}
	}
	s.cluster, err = sim.Start(sim.Options{
		Nodes: c.Nodes, Stepped: true, Without: without, ProduceVersionMax: versionMax,
		Rules: model.Options{Stepwise: c.Stepwise, Election: true, ReplicaLagMax: c.LagMax, UnknownProducerID: c.Old},
	})
	if err != nil {
		return err
	}
	for i, at := range s.cluster.Brokers() {
		s.peers = append(s.peers, &peer{id: int32(i + 1), address: at, dice: draw.NewDice(s.setup.Seed, draw.ForPeers+uint64(i))})
	}
	for i := range s.setup.Topics {
		s.addTopic(&s.setup.Topics[i])
	}
	config := s.setup.config()
	config.Brokers, config.Dial, config.Logger = s.cluster.Brokers(), s.network.dial, slog.New(slog.DiscardHandler)
	config.Trace = s.trace()
	hooks := &s.application.hooks
	if hooks.panicEvery, hooks.rejectEvery = s.setup.Whole.PanicEvery, s.setup.Whole.RejectEvery; hooks.rejectEvery > 0 {
		config.Interceptors = []omnibus.Interceptor{hooks}
	}
	s.producer, err = omnibus.Open(broker.WithSeed(context.Background(), s.setup.Seed), config)
	return err
}

// trace returns trace functions of which every seventh call takes a while. The send loop blocks meanwhile, so that other
// goroutines run between two of its steps.
func (s *schedule) trace() *omnibus.Trace {
	t := &omnibus.Trace{DataLost: s.lost}
	takes := s.setup.Whole.TraceTakes
	if takes == 0 {
		return t
	}
	var calls atomic.Uint32
	pause := func() {
		if calls.Add(1)%7 == 0 {
			<-time.After(takes)
		}
	}
	t.BatchLeaves, t.BatchDone = func(omnibus.BatchLeave) { pause() }, func(omnibus.BatchOutcome) { pause() }
	t.BatchRetried, t.RequestDone = func(omnibus.BatchOutcome) { pause() }, func(omnibus.RequestOutcome) { pause() }
	return t
}

// lost is the DataLost of omnibus.Trace.
func (s *schedule) lost(loss omnibus.DataLoss) {
	s.doing.alarms.Lock()
	defer s.doing.alarms.Unlock()
	s.doing.alarms.all = append(s.doing.alarms.all, loss)
}

// broke records a broken promise.
func (s *schedule) broke(format string, args ...any) {
	if len(s.result.Violations) < violationsMax {
		at := fmt.Sprintf("at %.3f ms: ", s.Now.Seconds()*1000)
		s.result.Violations = append(s.result.Violations, at+fmt.Sprintf(format, args...))
	}
	s.Note(s.Now, "BROKEN")
}

// model calls f with the state of the brokers.
func (s *schedule) model(f func(now time.Time, m *model.Cluster)) { s.cluster.Model(f) }

// play runs events until the producer is closed. It runs the next one only when all goroutines of the producer are blocked.
func (s *schedule) play() {
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	for s.result.Steps < stepsMax {
		synctest.Wait()
		s.Now = time.Since(s.began)
		s.collect()
		s.poll()
		if s.doing.closed.Load() {
			return
		}
		run, wait := s.next()
		if run != nil {
			s.result.Steps++
			run()
			continue
		}
		timer.Reset(wait)
		select {
		case <-timer.C:
		case <-s.network.wake:
		}
	}
	s.broke("the producer does not come to rest")
	s.producer = nil
}

// next returns the event that is due now, or nil and the time until the next one.
func (s *schedule) next() (run func(), wait time.Duration) {
	wait = time.Hour
	if at, ok := s.Timeline.Next(); ok {
		if at <= s.Now {
			return s.Take(), 0
		}
		wait = at - s.Now
	}
	var tick time.Time
	s.model(func(_ time.Time, m *model.Cluster) { tick = m.Next() })
	if !tick.IsZero() {
		if left := time.Until(tick); left > 0 {
			wait = min(wait, left)
		} else {
			return func() { s.model(func(now time.Time, m *model.Cluster) { m.Tick(now) }) }, 0
		}
	}
	return nil, wait
}
