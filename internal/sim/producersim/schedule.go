package producersim

import (
	"context"
	"io"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"testing/synctest"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/broker"
	"github.com/omnibus-kafka/omnibus/internal/sim"
	"github.com/omnibus-kafka/omnibus/internal/sim/fault"
	"github.com/omnibus-kafka/omnibus/internal/sim/harness"
	"github.com/omnibus-kafka/omnibus/internal/sim/model"
	"github.com/omnibus-kafka/omnibus/internal/sim/simgen"
)

// Result is the result of a schedule.
type Result struct {
	harness.Result
	// Trace is a checksum of what arrived at the brokers: time, connection and request, and for batches the partition,
	// first sequence and count.
	Trace uint64
	// Steps is the number of events, Requests the number of requests that a broker read, Produced how many of these were
	// Produce requests.
	Steps, Requests, Produced int
	// Connections is how many connections were opened, Late how many of them had requests that a broker read after the
	// producer had closed them.
	Connections, Late int
	// Further is how many connections got their first Produce request while another open one to the broker had had one.
	Further int
	// Inquiries and Alarms are the producer's own counts of queries about partitions, and of losses of acknowledged data.
	Inquiries, Alarms int64
	// Held is how many records were accepted before any broker had responded.
	Held int64
	// Took is the simulated time of the schedule.
	Took time.Duration
}

// Add adds the counts of another result.
func (r *Result) Add(other *Result) {
	r.Result.Add(&other.Result)
	r.Steps += other.Steps
	r.Requests += other.Requests
	r.Produced += other.Produced
	r.Connections += other.Connections
	r.Late += other.Late
	r.Further += other.Further
	r.Inquiries += other.Inquiries
	r.Alarms += other.Alarms
	r.Held += other.Held
	r.Took += other.Took
}

// Times and limits of a schedule.
const (
	closeMax = 10 * time.Second
	stepsMax = 2_000_000
)

// schedule is one run. Its goroutine simulates the network, the brokers and the time, and is the only one that uses the fields.
type schedule struct {
	*harness.Schedule
	setup  *Setup
	result Result

	cluster     *sim.Cluster
	model       *model.Cluster // of cluster; it needs no lock, because a stepped cluster has no goroutines
	peers       []*brokerPeer
	links       []*link // those on which something can still happen, in the order of their dialing
	network     network
	application application
	omitted     *omittedPartition // set by scriptRequest for the request that begins

	producer *omnibus.Producer
	topics   []*topic
	writers  []*writer
	doing    inProgress
	ended    chan struct{} // closed at the end of the schedule
}

// inProgress is the state of what is in progress.
type inProgress struct {
	gaveUp bool // the producer was closed before all records had an outcome
	closed atomic.Bool
	alarms struct {
		sync.Mutex
		all []omnibus.DataLoss
	}
}

// Run runs a schedule. It must be called in a bubble of testing/synctest whose main goroutine ends with it, so that
// synctest reports goroutines that are left over. If text is not nil, the events are also written there.
func Run(setup *Setup, plan fault.Plan, text io.Writer) *Result {
	s := &schedule{setup: setup, network: network{wake: make(chan struct{}, 1), distant: setup.Whole.Distant}, ended: make(chan struct{})}
	defer close(s.ended)
	if err := s.start(text); err != nil {
		s.result.Violations = []string{err.Error()}
		return &s.result
	}
	s.ScheduleFaults(plan)
	s.After(simgen.FaultsEnd, s.ClearFaults)
	s.scheduleWorkload()
	s.scheduleOutageChecks()
	s.runEvents()
	s.verify()
	s.result.Trace = s.Sum
	s.cluster.Close()
	return &s.result
}

// start starts the cluster and opens the producer.
func (s *schedule) start(text io.Writer) (err error) {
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
	s.cluster.WithModel(func(_ time.Time, m *model.Cluster) { s.model = m })
	s.Schedule = harness.New(&s.setup.Setup, s.model, time.Now(), &s.result.Result, text, harness.Hooks{
		Reset: s.resetBrokerConns, Crash: s.closeBrokerConns, WriteForeign: s.appendFromOtherProducer, Acked: s.onAcked,
		Serving: func() bool { return slices.ContainsFunc(s.links, func(l *link) bool { return l.serving != nil }) },
	})
	for i, at := range s.cluster.Brokers() {
		s.peers = append(s.peers, &brokerPeer{Broker: s.Brokers[i], address: at})
	}
	for i := range s.setup.Topics {
		s.topics = append(s.topics, &topic{Topic: s.AddTopic(&s.setup.Topics[i], s.setup.Whole.Writers)})
	}
	config := s.setup.config()
	config.Brokers, config.Dial, config.Logger = s.cluster.Brokers(), s.network.dial, slog.New(slog.DiscardHandler)
	if s.setup.Whole.LogBlocks {
		config.Logger = slog.New(slog.NewTextHandler(blockedWriter(s.ended), &slog.HandlerOptions{Level: slog.LevelDebug}))
	}
	config.Trace = s.slowTrace()
	s.pauseSendLoopOnce(config.Trace)
	hooks := &s.application.hooks
	if hooks.panicEvery, hooks.rejectEvery = s.setup.Whole.PanicEvery, s.setup.Whole.RejectEvery; hooks.rejectEvery > 0 {
		config.Interceptors = []omnibus.Interceptor{hooks}
	}
	s.producer, err = omnibus.Open(broker.WithSeed(context.Background(), s.setup.Seed), config)
	return err
}

// slowTrace returns trace functions of which every seventh call takes a while. The send loop blocks meanwhile, so that other
// goroutines run between two of its steps.
func (s *schedule) slowTrace() *omnibus.Trace {
	t := &omnibus.Trace{DataLost: s.onDataLost}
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

// onDataLost is the DataLost of omnibus.Trace.
func (s *schedule) onDataLost(loss omnibus.DataLoss) {
	s.doing.alarms.Lock()
	defer s.doing.alarms.Unlock()
	s.doing.alarms.all = append(s.doing.alarms.all, loss)
}

// runEvents runs events until the producer is closed. It runs the next one only when all goroutines of the producer are blocked.
func (s *schedule) runEvents() {
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	for s.result.Steps < stepsMax {
		synctest.Wait()
		s.Now = time.Since(s.Start)
		s.pollNetwork()
		s.sendReadyResponses()
		if s.doing.closed.Load() {
			return
		}
		run, wait := s.nextEvent()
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
	s.ReportViolation("the producer does not come to rest")
	s.producer = nil
}

// nextEvent returns the event that is due now, or nil and the time until the next one.
func (s *schedule) nextEvent() (run func(), wait time.Duration) {
	wait = time.Hour
	if at, ok := s.Timeline.NextEventTime(); ok {
		if at <= s.Now {
			return s.PopEvent(), 0
		}
		wait = at - s.Now
	}
	if tick := s.model.NextDeadline(); !tick.IsZero() {
		if left := time.Until(tick); left > 0 {
			wait = min(wait, left)
		} else {
			return func() { s.model.Tick(s.Clock()) }, 0
		}
	}
	return nil, wait
}
