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
	"github.com/omnibus-kafka/omnibus/internal/idempotence"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
	"github.com/omnibus-kafka/omnibus/internal/sender"
	"github.com/omnibus-kafka/omnibus/internal/sender/core"
)

// trimInterval is the interval at which the stages release memory and goroutines that were not needed lately.
const trimInterval = 10 * time.Second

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
	Unkeyed            UnkeyedConfig
	// Topic returns the settings of a topic.
	Topic func(name string) TopicConfig
	// OnBatchDone is called on the send loop with the outcome of a batch; see sender.Dependencies.
	OnBatchDone func(from *Pipeline, p *accumulator.Partition, b *recordbatch.Batch, o recordbatch.Outcome)
	// Compressor is sender.Dependencies.Compressor.
	Compressor func(recordbatch.Codec, recordbatch.Level) *recordbatch.Compressor
	// Checkpointer is nil unless the source of the records can be resumed.
	Checkpointer *checkpoint.Checkpointer
	// OnLoss is called on the send loop when a partition no longer has acknowledged records.
	OnLoss func(topic string, partition int32, loss idempotence.LostRange)
	// OnMetadata is called on the metadata manager's goroutine after metadata has changed.
	OnMetadata func(changed []string)
	Hooks      sender.Hooks
	// PushMetrics sends the cluster the metrics that it subscribes to. They are labeled with Rack, if set.
	PushMetrics bool
	Rack        string
	Logger      *slog.Logger
}

// UnkeyedConfig is how records without a key are distributed.
type UnkeyedConfig struct {
	// Uniform disables the adaptive choice.
	Uniform bool
	// AvailabilityMax excludes partitions whose broker has taken no data for this long. 0 disables that.
	AvailabilityMax time.Duration
	// Rack, if set, prefers partitions with a leader in this rack.
	Rack string
}

// TopicConfig has the settings that may differ between topics.
type TopicConfig struct {
	Batching accumulator.PartitionConfig
	Sender   core.TopicConfig
}

// Pipeline is a running pipeline.
type Pipeline struct {
	Callbacks   *callbacks.Dispatcher
	Accumulator *accumulator.Accumulator
	Metadata    *cluster.Manager
	Sender      *sender.Sender
	// Transactions is nil without a transactional id.
	Transactions *TxnManager
	// Network has the counters of all connections.
	Network *broker.Counters
	// Held is the number of accepted records that wait for their topic's metadata, or have failed before they were appended.
	Held atomic.Int64

	config     Config
	pool       *bufferpool.Pool
	control    *cluster.Client
	leaderless *accumulator.Leader // for partitions without a leader
	random     *broker.Random
	metrics    *clientmetrics.Reporter

	// routes has a *Route for each topic in use, by name. firstRoute is the first of them, or nil.
	routes     sync.Map
	firstRoute atomic.Pointer[Route]
	closing    atomic.Bool
	stopped    atomic.Bool
	// undescribed is set once a leader has not answered DescribeProducers.
	undescribed atomic.Bool
	mu          struct {
		sync.Mutex
		brokers  []core.Broker      // the cluster's brokers, as passed to the sender
		leading  map[int32]struct{} // brokers that lead a partition of a topic in use
		closed   error              // why the pipeline rejects new routes, and records in new partitions; nil while it is open
		retired  int64              // number of records appended to topics that were dropped
		accepted int64              // the last result of AcceptedRecords
	}
	stop    context.CancelFunc // ends the goroutines in running
	running sync.WaitGroup     // the metadata manager, the trimming, and the control connections
}

// Open returns a running pipeline. It does not dial. Only the values of ctx are used. With a seed (broker.WithSeed), all random
// numbers are derived from it, and config.Sender.Seed is ignored.
func Open(ctx context.Context, config Config) *Pipeline {
	p := &Pipeline{config: config, Callbacks: config.Callbacks, Network: new(broker.Counters), random: broker.RandomFrom(ctx)}
	if config.Checkpointer != nil {
		p.config.Sender.CheckpointEpochs = true
		p.config.RequestBytesMax = config.Sender.RequestBytesMax // an earlier process may have sent larger records
	}
	if p.random != nil {
		p.config.Sender.Seed = p.random.Uint64()
	}
	p.config.Network.Counters = p.Network
	p.pool = bufferpool.New(config.BufferBytes, bufferpool.Hooks{OnPressure: func() { p.Sender.OnMemoryPressure() }})
	p.pool.SetAccounts([]int32{bufferpool.Spare})
	p.leaderless = &accumulator.Leader{
		Account: p.pool.Account(bufferpool.NoLeader),
		DownErr: func() error { return core.ErrNoLeader },
	}
	p.Accumulator = accumulator.New(p.pool, p.Callbacks)
	p.openMetadataClient()
	if id := config.Sender.TransactionalID; id != "" {
		p.Transactions = p.newTxnManager(id, config.TransactionTimeout)
	}
	p.Sender = sender.Start(p.config.Sender, p.dependencies())
	if config.Checkpointer != nil {
		config.Checkpointer.SetCluster(checkpointCluster{p})
	}
	if config.PushMetrics {
		p.metrics = p.newReporter(ctx)
	}
	background, stop := context.WithCancel(context.WithoutCancel(ctx))
	p.stop = stop
	p.running.Go(func() { p.Metadata.Run(background) })
	p.running.Go(func() { p.trimIdleResources(background) })
	return p
}

// openMetadataClient creates the control plane.
func (p *Pipeline) openMetadataClient() {
	plane := cluster.ClientConfig{
		Bootstrap: p.config.Bootstrap, Discover: p.config.Discover, RequestTimeout: p.config.Network.RequestTimeout,
		Reconnect: p.config.Reconnect, KeepBrokers: p.config.KeepBrokers, Logger: p.config.Logger, Random: p.random.Split(),
		Connect: p.dialControlConn,
	}
	if p.config.CanonicalNames {
		plane.Resolve = broker.CanonicalAddresses
	}
	p.control = cluster.NewClient(plane)
	about := p.config.Metadata
	about.OnUpdate, about.Logger, about.Random = p.onMetadataChanged, p.config.Logger, p.random.Split()
	p.Metadata = cluster.NewManager(p.control, about)
}

// dialControlConn opens a connection that carries no records.
func (p *Pipeline) dialControlConn(ctx context.Context, address string, dialing *broker.DialState) (cluster.Requester, error) {
	conn, err := dialing.Connect(ctx, &p.config.Network, address)
	if err != nil {
		return nil, err
	}
	p.running.Add(1)
	conn.Start(controlConnHandler{&p.running})
	return conn, nil
}

// controlConnHandler is the handler of a control connection. It makes Close wait for the connection's loops.
type controlConnHandler struct{ running *sync.WaitGroup }

// BeforeWrite implements broker.Handler. It is never called, because control connections carry no Produce requests.
func (controlConnHandler) BeforeWrite(*broker.ProduceCall) {}

// Done implements broker.Handler. It is never called either.
func (controlConnHandler) Done(*broker.ProduceCall, *broker.ProduceResponse, bool, error) {}

// Closed is called when the connection's loops have ended.
func (c controlConnHandler) Closed(*broker.Conn, error) { c.running.Done() }

// dependencies returns the functions and objects that the sender uses.
func (p *Pipeline) dependencies() sender.Dependencies {
	ids := p.random.Split()
	return sender.Dependencies{
		Accumulator:  p.Accumulator,
		Broker:       &p.config.Network,
		OnTopicUsed:  p.Metadata.AddTopic,
		Refresh:      func(topic string) { p.Metadata.Refresh(topic) },
		RefreshAll:   p.Metadata.RefreshNow,
		OnDeadConn:   p.control.CloseConn,
		OnLeaderHint: p.onLeaderHint,
		FetchProducerID: func(ctx context.Context, failed func(error)) (idempotence.ProducerID, error) {
			return idempotence.FetchProducerID(ctx, p.control, p.config.Metadata.Client, func(failures int, err error) time.Duration {
				failed(err)
				return p.config.Metadata.Retry.After(failures, ids.Float64())
			})
		},
		QueryLeader: func(ctx context.Context, broker int32, queries []idempotence.StateQuery, report func(int, idempotence.LeaderState)) {
			idempotence.QueryLeader(ctx, p.control, broker, queries, report)
		},
		AddToTransaction: func(ctx context.Context, partitions []broker.TopicPartition, failed func(error)) error {
			return p.Transactions.addPartitions(ctx, partitions, failed)
		},
		Checkpointer: p.config.Checkpointer, Compressor: p.config.Compressor,
		OnLoss: p.config.OnLoss,
		OnBatchDone: func(part *accumulator.Partition, b *recordbatch.Batch, o recordbatch.Outcome) {
			p.config.OnBatchDone(p, part, b, o)
		},
		Hooks:  p.config.Hooks,
		Logger: p.config.Logger,
	}
}

// onLeaderHint passes on a leader that a broker named in its response.
func (p *Pipeline) onLeaderHint(r *core.Request, sent core.RequestBatch, a *core.PartitionResponse) {
	nodes := make([]cluster.Broker, 0, len(r.Nodes))
	for _, n := range r.Nodes {
		nodes = append(nodes, cluster.NewBroker(n.ID, n.Host, n.Port, n.Rack))
	}
	topic := sent.Partition.Topic
	p.Metadata.AddLeaderHint(cluster.LeaderHint{
		Topic: topic.Name, TopicID: topic.ID, Partition: sent.Partition.Part.Number, Leader: a.Leader, LeaderEpoch: a.Epoch, Nodes: nodes,
	})
}

// trimIdleResources calls the Trim methods of the stages and drops unused topics, every trimInterval.
func (p *Pipeline) trimIdleResources(ctx context.Context) {
	ticker := time.NewTicker(trimInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
			p.pool.Trim()
			p.Accumulator.Trim()
			p.Sender.Trim()
			p.Callbacks.Trim()
			p.removeIdleTopics()
		case <-ctx.Done():
			return
		}
	}
}

// Checkpointer returns Config.Checkpointer.
func (p *Pipeline) Checkpointer() *checkpoint.Checkpointer { return p.config.Checkpointer }

// PoolStats returns the statistics of the buffer pool.
func (p *Pipeline) PoolStats() bufferpool.Stats { return p.pool.Stats() }

// AcceptedRecords returns the number of records accepted so far.
func (p *Pipeline) AcceptedRecords() int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	records := p.mu.retired
	p.routes.Range(func(_, r any) bool {
		for _, partition := range r.(*Route).Topic.Partitions() {
			records += partition.AcceptedRecords()
		}
		return true
	})
	// A record on its way from Held to a partition is in neither count.
	p.mu.accepted = max(p.mu.accepted, records+p.Held.Load())
	return p.mu.accepted
}
