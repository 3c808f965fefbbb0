package pipeline

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/accumulator"
	"github.com/omnibus-kafka/omnibus/internal/broker"
	"github.com/omnibus-kafka/omnibus/internal/bufferpool"
	"github.com/omnibus-kafka/omnibus/internal/callbacks"
	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
	"github.com/omnibus-kafka/omnibus/internal/clientmetrics"
	"github.com/omnibus-kafka/omnibus/internal/cluster"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
	"github.com/omnibus-kafka/omnibus/internal/recovery"
	"github.com/omnibus-kafka/omnibus/internal/sender"
	"github.com/omnibus-kafka/omnibus/internal/sender/core"
)

// trimEvery is the interval at which the stages release memory and goroutines that were not needed lately.
const trimEvery = 10 * time.Second

// Config is the configuration of a Pipeline. Durations have no defaults.
type Config struct {
	BufferBytes int64
	// RequestBytesMax limits the size of a record, as the buffer does.
	RequestBytesMax int
	// Callbacks runs the callbacks. The caller closes it, after the pipeline.
	Callbacks *callbacks.Dispatcher
	// Network is the configuration of all connections, Bootstrap the addresses of the first ones.
	Network   broker.Config
	Bootstrap []string
	// Discover is cluster.ClientConfig.Discover.
	Discover func() []string
	// CanonicalNames replaces the names in Bootstrap by their canonical names.
	CanonicalNames bool
	// KeepBrokers disables rebootstrapping.
	KeepBrokers bool
	Reconnect   broker.Backoff
	Metadata    cluster.Config
	Sender      core.Config
	// TransactionTimeout is the maximum duration of a transaction (transaction.timeout.ms).
	TransactionTimeout time.Duration
	Spread             Spread
	// Topic returns the settings of a topic.
	Topic func(name string) TopicConfig
	// Tell is called on the send loop with the outcome of a batch; see sender.Dependencies.
	Tell func(from *Pipeline, p *accumulator.Partition, b *recordbatch.Batch, o recordbatch.Outcome)
	// Compressor is sender.Dependencies.Compressor.
	Compressor func(recordbatch.Codec, recordbatch.Level) *recordbatch.Compressor
	// Checkpointer is nil unless the source of the records can be resumed.
	Checkpointer *checkpoint.Checkpointer
	// Lost is called on the send loop when a partition no longer has acknowledged records.
	Lost func(topic string, partition int32, loss recovery.Loss)
	// Updated is called on the metadata manager's goroutine after metadata has changed.
	Updated func(changed []string)
	Watch   sender.Watch
	// PushMetrics sends the cluster the metrics that it subscribes to. They are labeled with Rack, if set.
	PushMetrics bool
	Rack        string
	Logger      *slog.Logger
}

// Spread is how records without a key are distributed.
type Spread struct {
	// Uniform disables the adaptive choice.
	Uniform bool
	// AvailabilityMax excludes partitions whose broker has taken no data for this long. 0 disables that.
	AvailabilityMax time.Duration
	// Rack, if set, prefers partitions with a leader in this rack.
	Rack string
}

// TopicConfig has the settings that may differ between topics.
type TopicConfig struct {
	Batching accumulator.Settings
	Sender   core.TopicConfig
}

// Pipeline is a running pipeline.
type Pipeline struct {
	Callbacks   *callbacks.Dispatcher
	Accumulator *accumulator.Accumulator
	Metadata    *cluster.Manager
	Sender      *sender.Sender
	// Transactions is nil without a transactional id.
	Transactions *Transactions
	// Network has the counters of all connections.
	Network *broker.Counters

	config     Config
	pool       *bufferpool.Pool
	control    *cluster.Client
	leaderless *accumulator.Leader // for partitions without a leader
	chance     *broker.Random
	metrics    *clientmetrics.Reporter

	// routes has a *Route for each topic in use, by name. firstRoute is the first of them, or nil.
	routes     sync.Map
	firstRoute atomic.Pointer[Route]
	closing    atomic.Bool
	stopped    atomic.Bool
	mu         struct {
		sync.Mutex
		brokers []core.Broker      // the cluster's brokers, as passed to the sender
		leading map[int32]struct{} // brokers that lead a partition of a topic in use
		closed  error              // why the pipeline refuses new routes, and records in new partitions; nil while it is open
		retired int64              // number of records appended to topics that were dropped
	}
	stop    context.CancelFunc // ends the goroutines in running
	running sync.WaitGroup     // the metadata manager, the trimming, and the control connections
}

// Open returns a running pipeline. It does not dial. Only the values of ctx are used. With a seed (broker.WithSeed), all random
// numbers are derived from it, and config.Sender.Seed is ignored.
func Open(ctx context.Context, config Config) *Pipeline {
	p := &Pipeline{config: config, Callbacks: config.Callbacks, Network: new(broker.Counters), chance: broker.RandomFrom(ctx)}
	if config.Checkpointer != nil {
		p.config.Sender.Recorded = true
		p.config.RequestBytesMax = config.Sender.RequestBytesMax // an earlier process may have sent larger records
	}
	if p.chance != nil {
		p.config.Sender.Seed = p.chance.Uint64()
	}
	p.config.Network.Counters = p.Network
	p.pool = bufferpool.New(config.BufferBytes, bufferpool.Hooks{OnPressure: func() { p.Sender.Pressure() }})
	p.leaderless = &accumulator.Leader{
		Account: p.pool.Account(bufferpool.NoLeader),
		Away:    func() error { return core.ErrNoLeader },
	}
	p.Accumulator = accumulator.New(p.pool, p.Callbacks)
	p.openControl()
	if id := config.Sender.TransactionalID; id != "" {
		p.Transactions = p.newTransactions(id, config.TransactionTimeout)
	}
	p.Sender = sender.Start(p.config.Sender, p.dependencies())
	if config.Checkpointer != nil {
		config.Checkpointer.Attach(resumer{p})
	}
	if config.PushMetrics {
		p.metrics = p.newReporter(ctx)
	}
	background, stop := context.WithCancel(context.WithoutCancel(ctx))
	p.stop = stop
	p.running.Go(func() { p.Metadata.Run(background) })
	p.running.Go(func() { p.trim(background) })
	return p
}

// openControl creates the control plane.
func (p *Pipeline) openControl() {
	plane := cluster.ClientConfig{
		Bootstrap: p.config.Bootstrap, Discover: p.config.Discover, RequestTimeout: p.config.Network.RequestTimeout,
		Reconnect: p.config.Reconnect, KeepBrokers: p.config.KeepBrokers, Logger: p.config.Logger, Chance: p.chance.Split(),
		Connect: p.connectControl,
	}
	if p.config.CanonicalNames {
		plane.Resolve = broker.CanonicalAddresses
	}
	p.control = cluster.NewClient(plane)
	about := p.config.Metadata
	about.OnUpdate, about.Logger, about.Chance = p.metadataChanged, p.config.Logger, p.chance.Split()
	p.Metadata = cluster.NewManager(p.control, about)
}

// connectControl opens a connection that carries no records.
func (p *Pipeline) connectControl(ctx context.Context, address string, dialing *broker.Dialing) (cluster.Requester, error) {
	conn, err := dialing.Connect(ctx, &p.config.Network, address)
	if err != nil {
		return nil, err
	}
	p.running.Add(1)
	conn.Start(controlConn{&p.running})
	return conn, nil
}

// controlConn is the handler of a control connection. It makes Close wait for the connection's loops.
type controlConn struct{ running *sync.WaitGroup }

// BeforeWrite implements broker.Handler. It is never called, because control connections carry no Produce requests.
func (controlConn) BeforeWrite(*broker.ProduceCall) {}

// Done implements broker.Handler. It is never called either.
func (controlConn) Done(*broker.ProduceCall, *broker.ProduceResponse, bool, error) {}

// Closed is called when the connection's loops have ended.
func (c controlConn) Closed(*broker.Conn, error) { c.running.Done() }

// dependencies returns the functions and objects that the sender uses.
func (p *Pipeline) dependencies() sender.Dependencies {
	ids := p.chance.Split()
	return sender.Dependencies{
		Accumulator: p.Accumulator,
		Broker:      &p.config.Network,
		Used:        p.Metadata.Want,
		Refresh:     func(topic string) { p.Metadata.Refresh(topic) },
		RefreshAll:  p.Metadata.RefreshNow,
		Forgotten:   p.control.HangUp,
		Hint:        p.hinted,
		FetchID: func(ctx context.Context, failed func(error)) (recovery.ProducerID, error) {
			return recovery.FetchProducerID(ctx, p.control, p.config.Metadata.Client, func(failures int, err error) time.Duration {
				failed(err)
				return p.config.Metadata.Retry.After(failures, ids.Float64())
			})
		},
		Inquire: func(ctx context.Context, broker int32, questions []recovery.Question, tell func(int, recovery.Evidence)) {
			recovery.Inquire(ctx, p.control, broker, questions, tell)
		},
		Join: func(ctx context.Context, partitions []broker.TopicPartition) error {
			return p.Transactions.join(ctx, partitions)
		},
		Checkpointer: p.config.Checkpointer, Compressor: p.config.Compressor,
		Lost: p.config.Lost,
		Tell: func(part *accumulator.Partition, b *recordbatch.Batch, o recordbatch.Outcome) {
			p.config.Tell(p, part, b, o)
		},
		Watch:  p.config.Watch,
		Logger: p.config.Logger,
	}
}

// hinted passes on a leader that a broker named in its response.
func (p *Pipeline) hinted(r *core.Request, sent core.Sent, a *core.Answer) {
	nodes := make([]cluster.Broker, 0, len(r.Nodes))
	for _, n := range r.Nodes {
		nodes = append(nodes, cluster.NewBroker(n.ID, n.Host, n.Port, n.Rack))
	}
	topic := sent.Partition.Topic
	p.Metadata.Hint(cluster.Hint{
		Topic: topic.Name, TopicID: topic.ID, Partition: sent.Partition.Part.Number, Leader: a.Leader, LeaderEpoch: a.Epoch, Nodes: nodes,
	})
}

// trim calls the Trim methods of the stages and drops unused topics, every trimEvery.
func (p *Pipeline) trim(ctx context.Context) {
	ticker := time.NewTicker(trimEvery)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
			p.pool.Trim()
			p.Accumulator.Trim()
			p.Sender.Trim()
			p.Callbacks.Trim()
			p.retireUnused()
		case <-ctx.Done():
			return
		}
	}
}

// Checkpointer returns Config.Checkpointer.
func (p *Pipeline) Checkpointer() *checkpoint.Checkpointer { return p.config.Checkpointer }

// PoolStats returns the statistics of the buffer pool.
func (p *Pipeline) PoolStats() bufferpool.Stats { return p.pool.Stats() }

// Accepted returns the number of records appended so far.
func (p *Pipeline) Accepted() int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	records := p.mu.retired
	p.routes.Range(func(_, r any) bool {
		for _, partition := range r.(*Route).Topic.Partitions() {
			records += partition.Accepted()
		}
		return true
	})
	return records
}
