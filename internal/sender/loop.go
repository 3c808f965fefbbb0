package sender

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/accumulator"
	"github.com/omnibus-kafka/omnibus/internal/broker"
	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
	"github.com/omnibus-kafka/omnibus/internal/idempotence"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
	"github.com/omnibus-kafka/omnibus/internal/sender/core"
)

// Dependencies are the functions and objects that the loop calls. All functions are called on the send loop and must not block,
// unless their comment says otherwise.
type Dependencies struct {
	Accumulator *accumulator.Accumulator
	Broker      *broker.Config
	// OnTopicUsed is called for a topic that gets records, at most once a second.
	OnTopicUsed func(topic string)
	// Refresh requests new metadata of one topic, because of an error about it. RefreshAll requests all metadata, because a
	// connection was lost.
	Refresh    func(topic string)
	RefreshAll func(reason string)
	// OnDeadConn is called when the connection to an address turned out to be dead. Other connections to the address may be dead
	// too.
	OnDeadConn func(address string)
	// OnLeaderHint passes on the new leader that a broker named in its response (KIP-951).
	OnLeaderHint func(r *core.Request, sent core.RequestBatch, a *core.PartitionResponse)
	// FetchProducerID gets a producer id. It calls failed after each failed attempt that it repeats. It may block and has its own
	// goroutine.
	FetchProducerID func(ctx context.Context, failed func(error)) (idempotence.ProducerID, error)
	// QueryLeader asks a broker which of a producer's batches it has. It calls report for each query as soon as the response is known.
	// It may block and has its own goroutine.
	QueryLeader func(ctx context.Context, broker int32, questions []idempotence.StateQuery, tell func(i int, e idempotence.LeaderState))
	// AddToTransaction makes the coordinator add partitions to the open transaction. It calls failed when the coordinator rejects
	// a partition. It may block and has its own goroutine.
	AddToTransaction func(ctx context.Context, partitions []broker.TopicPartition, failed func(error)) error
	// Checkpointer links the sequences of partitions to positions in a source. It may be nil.
	Checkpointer *checkpoint.Checkpointer
	// OnLoss is called when a partition no longer has records that were acknowledged.
	OnLoss func(topic string, partition int32, loss idempotence.LostRange)
	// OnBatchDone is called with the outcome of a batch's records before the batch is released. It wakes waiters and queues the
	// callbacks. It takes over the pipeline's reference to the batch.
	OnBatchDone func(part *accumulator.Partition, b *recordbatch.Batch, o recordbatch.Outcome)
	// Compressor returns the application's compressor, or nil for the built-in one. It is called on a worker, and may be nil.
	Compressor func(recordbatch.Codec, recordbatch.Level) *recordbatch.Compressor
	// Hooks has the functions behind the user's Trace.
	Hooks  Hooks
	Logger *slog.Logger
}

// Sender is the running send loop.
type Sender struct {
	deps    Dependencies
	core    *core.Core
	inbox   *accumulator.Inbox
	clock   *accumulator.Clock
	workers *compressionPool
	stats   *Stats
	ctx     context.Context // ends with the loop; dialing and fetching ids end with it
	cancel  context.CancelFunc
	done    chan struct{}

	// Used by the loop alone.
	now               time.Duration // when the current turn began
	due               time.Duration // when the current turn was to begin at the latest; 0 for never
	polledTimer       bool          // see usePolledTimer
	partitions        []*accumulator.Partition
	fresh             []*recordbatch.Batch
	running           []event
	queries           leaderQueries
	txnPartitions     pendingTxnPartitions
	transactionUsed   atomic.Bool // a partition has joined the transaction or is about to
	producerIDFailing core.FailingSince

	mu struct {
		sync.Mutex
		events  []event
		stopped bool
	}
	// background counts the goroutines that dial, fetch ids or ask brokers, and the open connections.
	background sync.WaitGroup
}

// topicUsedInterval is the interval of Dependencies.OnTopicUsed for each topic. It is short enough that only topics which were not used for
// minutes are dropped.
const topicUsedInterval = time.Second

// suspendThreshold is the delay of a turn from which on the process counts as having been suspended.
const suspendThreshold = time.Second

// event is an event for the core.
type event func(now time.Duration)

// Start starts a send loop, which runs until Stop.
func Start(config core.Config, deps Dependencies) *Sender {
	s := &Sender{
		deps: deps, inbox: deps.Accumulator.Inbox, clock: deps.Accumulator.Clock,
		stats: new(Stats), done: make(chan struct{}),
	}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.core = core.New(config, effects{s})
	s.workers = &compressionPool{workersMax: config.Encoders, done: s.onEncoded, wake: s.inbox.Wake, custom: deps.Compressor}
	go s.run()
	return s
}

// run is the send loop.
func (s *Sender) run() {
	defer close(s.done)
	if ended := s.deps.Hooks.Stopped; ended != nil {
		defer ended()
	}
	defer s.inbox.StopAlarm()
	for {
		s.runOnce()
		s.inbox.Park()
		events, stopped := s.queuedOrStopped()
		if !s.inbox.Empty() || len(s.partitions) > 0 || events {
			s.inbox.Unpark()
			continue
		}
		if stopped {
			return
		}
		if s.due = s.core.NextTick(); s.due != 0 {
			s.inbox.WakeBy(s.due)
		}
		<-s.inbox.C()
		s.inbox.Unpark()
	}
}

// runOnce handles everything that happened since the last turn and lets the core decide. Events are handled before partition events, because the
// event that adds a partition is posted before its first record can be appended.
func (s *Sender) runOnce() {
	s.partitions = s.inbox.Take(s.partitions)
	s.mu.Lock()
	s.running, s.mu.events = s.mu.events, s.running[:0]
	s.mu.Unlock()
	s.now = s.clock.Now()
	now := s.now
	if s.inbox.TakeAlarmDelay() > suspendThreshold || s.due != 0 && now-s.due > suspendThreshold {
		s.core.OnSuspended(now)
	}
	s.due = now // run sets it again if the loop sleeps
	for i, run := range s.running {
		run(now)
		s.running[i] = nil
	}
	s.processPartitionEvents(now)
	if next := s.core.NextTick(); next != 0 && next <= now {
		s.core.Tick(now)
	}
	s.startQueries()
	s.startAddPartitions()
}

// processPartitionEvents passes the events of s.partitions to the core. A partition that the core does not know yet, because the event that adds
// it is still queued, is kept for the next turn.
func (s *Sender) processPartitionEvents(now time.Duration) {
	if len(s.partitions) == 0 {
		return
	}
	later := s.partitions[:0]
	for _, part := range s.partitions {
		if part.ID == 0 {
			later = append(later, part)
			continue
		}
		var waiter bool
		waiter, s.fresh = part.TakeEvents(s.fresh[:0])
		p := s.core.Partition(part)
		if p == nil {
			continue // its topic was dropped
		}
		if len(s.fresh) > 0 && (p.Topic.Used == 0 || now-p.Topic.Used >= topicUsedInterval) {
			p.Topic.Used = now
			s.deps.OnTopicUsed(part.Topic.Name)
		}
		s.core.OnAppend(now, p, waiter, s.fresh)
		clear(s.fresh)
	}
	clear(s.partitions[len(later):])
	s.partitions = later
	s.core.SendAppended(now)
}

// drainInbox passes the events that came since the turn began to the core.
func (s *Sender) drainInbox(now time.Duration) {
	s.partitions = s.inbox.Take(s.partitions)
	s.processPartitionEvents(now)
}

// post queues an event for the loop, and wakes it.
func (s *Sender) post(run event) {
	s.queue(run)
	s.inbox.Wake()
}

// queue queues an event for the loop's next turn.
func (s *Sender) queue(run event) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.mu.stopped { // otherwise nothing would ever run it
		s.mu.events = append(s.mu.events, run)
	}
}

// postAndWait posts an event and returns when the loop has run it. It is for events that must be handled before records appended
// afterwards: a turn may take the events of such records before events that were posted after the turn began.
func (s *Sender) postAndWait(run event) {
	ran := make(chan struct{})
	s.post(func(now time.Duration) {
		run(now)
		close(ran)
	})
	select {
	case <-ran:
	case <-s.done:
	}
}

// queuedOrStopped reports whether events are queued, and whether Stop has finished, so that nothing more can happen.
func (s *Sender) queuedOrStopped() (events, stopped bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.mu.events) > 0, s.mu.stopped
}

// AddPartitions makes the partitions of a topic known to the sender. It must be called before a record can be appended to them.
func (s *Sender) AddPartitions(t *core.Topic, partitions []*accumulator.Partition) {
	s.post(func(time.Duration) { s.core.AddPartitions(t, partitions) })
}

// RemoveTopic drops a topic if none of its batches is open and take returns true. take is called on the send loop and reports whether
// the topic is unused.
func (s *Sender) RemoveTopic(t *core.Topic, deleted bool, take func() bool) {
	s.post(func(now time.Duration) {
		s.drainInbox(now)
		if t.Idle() && take() {
			s.core.RemoveTopic(t, deleted)
		}
	})
}

// UpdateLeaders passes new brokers and new leaders to the core.
func (s *Sender) UpdateLeaders(brokers []core.Broker, leaders []core.Leader) {
	s.post(func(now time.Duration) {
		s.core.UpdateBrokers(now, brokers)
		s.core.UpdateLeaders(now, leaders)
	})
}

// Flush makes all batches that exist now leave without lingering. It returns when all of them have their outcome or ctx ends.
func (s *Sender) Flush(ctx context.Context) error {
	var done chan struct{}
	if ctx.Err() == nil {
		done = make(chan struct{})
	}
	s.post(func(now time.Duration) {
		s.drainInbox(now) // with the records that were appended before Flush was called
		s.core.Flush(now, done)
	})
	select {
	case <-done:
		return nil
	case <-s.done:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// OnMemoryPressure is called when a caller is blocked for lack of memory.
func (s *Sender) OnMemoryPressure() {
	s.post(func(now time.Duration) {
		s.drainInbox(now) // the batches that the caller waits for may be among the latest partition events
		s.core.OnMemoryPressure(now)
	})
}

// BeginClose makes all batches leave without lingering from now on.
func (s *Sender) BeginClose() { s.post(func(now time.Duration) { s.core.Close(now) }) }

// Stop ends all open batches with err, closes all connections and returns when no goroutine of the sender is left.
func (s *Sender) Stop(err error) {
	aborted := make(chan struct{})
	s.post(func(now time.Duration) {
		s.drainInbox(now)
		s.core.Abort(now, err)
		s.cancel() // nothing is dialed after this
		for _, n := range s.core.Nodes {
			effects{s}.Disconnect(n, nil)
		}
		close(aborted)
	})
	<-aborted
	s.background.Wait() // the loop still runs, because connections and helpers report to it
	s.workers.workers.Wait()
	s.mu.Lock()
	s.mu.stopped = true
	s.mu.Unlock()
	s.inbox.Wake()
	<-s.done
	s.clock.Stop()
}

// Trim frees the compressors that were not used since the last Trim. It is called every few seconds.
func (s *Sender) Trim() { s.workers.trim() }

// CountNotWritten counts a record that has failed before it was in a batch.
func (s *Sender) CountNotWritten(topic string) {
	s.stats.NotWritten.Add(1)
	s.post(func(time.Duration) { s.stats.Topics.Get(topic).NotWritten.Add(1) })
}

// Stats returns the sender's counters.
func (s *Sender) Stats() *Stats { return s.stats }
