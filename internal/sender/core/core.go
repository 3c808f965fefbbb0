package core

import (
	"math/rand/v2"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/broker"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
	"github.com/omnibus-kafka/omnibus/internal/recovery"
)

// Config is the configuration of a Core. Durations are the producer's; 0 means 0, not a default.
type Config struct {
	InFlightMax int // maximum number of requests in flight on a connection
	// PartitionInFlightMax is the maximum number of batches in flight for a partition. 0 means InFlightMax.
	PartitionInFlightMax int
	// OutageTimeout, if set, is the least time that a batch waits for a leader; see Core.outlasted.
	OutageTimeout time.Duration
	// ShareRetries counts the failed attempts of a partition's oldest batch for all its batches.
	ShareRetries bool
	// ConnectionsMax is the maximum number of connections to a broker; see connections.go. 0 means 1.
	ConnectionsMax int
	// RequestBytesMax is the size of the largest request that brokers accept. Requests begin at RequestBytes, and a window lets
	// them grow up to RequestBytesMax. If RequestBytes is 0, all requests may have RequestBytesMax.
	RequestBytesMax, RequestBytes int
	// BackpressureBatches is the number of batches in flight to a broker, over all its requests, from which on the next request
	// waits for a response or for backpressurePause. busyRequests requests in flight have the same effect. 0 means that no
	// request waits.
	BackpressureBatches int
	Retries             int // attempts after the first; negative means no limit
	// ProduceTimeoutMillis is how long a broker may wait for its replicas. It is shorter than the request timeout, so that the
	// response comes before the connection is given up.
	ProduceTimeoutMillis int32
	RetryBackoff         broker.Backoff
	Reconnect            broker.Backoff
	HaltOnFailure        bool
	// TransactionalID, if set, means that records are sent only within transactions; see transaction.go.
	TransactionalID string
	// Recorded means that each epoch of a partition is written to the checkpoint before its first batch is sent.
	Recorded bool
	// Encoders is the maximum number of batches that are compressed at a time.
	Encoders int
	// Refusal returns the error that the user sees for a broker's error code about a topic.
	Refusal func(topic string, code int16, message string) error
	// Seed makes the jitter repeatable.
	Seed uint64
}

// BackpressureBatches is the Config.BackpressureBatches of a producer. A full request of 1 MiB has this number of batches of 4
// KiB. Half and twice as many made no measurable difference.
const BackpressureBatches = 256

// TopicConfig is the part of a topic's configuration that the core needs.
type TopicConfig struct {
	Acks            int16
	Idempotent      bool
	Codec           recordbatch.Codec
	Level           recordbatch.Level
	Linger          time.Duration
	DeliveryTimeout time.Duration
}

// LingerAim returns the TopicConfig.Linger with which batches linger for the given time on average. In a process that has little
// else to do, Go's timers fire up to a millisecond late, because epoll_wait counts in whole milliseconds. Half a millisecond less
// makes up for that, or an eighth of a short linger.
func LingerAim(linger time.Duration) time.Duration {
	return linger - min(linger/8, 500*time.Microsecond)
}

// openMax returns how long a batch takes records. All its records share one delivery timeout, and the last one must not fail
// moments after it was accepted.
func (t *TopicConfig) openMax() time.Duration { return t.Linger + (t.DeliveryTimeout-t.Linger)/8 }

// Topic is the sender's state of a topic.
type Topic struct {
	Name       string
	ID         [16]byte
	Config     TopicConfig
	ordinal    int32 // index among all topics
	partitions []*Partition
	// fitsBytes is the size of the largest batch that the topic accepted.
	fitsBytes int
	// mute is set once a broker has refused to report which batches it has of the topic, because this client may write to the
	// topic but not read it. It is always set for a transactional producer, which does not ask.
	mute  bool
	times Times
	// Used is when the loop last called Dependencies.Used for the topic.
	Used time.Duration
}

// Core makes the decisions. See the package doc; every method with a now parameter is a step.
type Core struct {
	Config Config
	do     Effects
	random *rand.Rand
	now    time.Duration

	Nodes  []*Node  // in the order in which they became known, so that a replay visits them in the same order
	topics []*Topic // in the same order, for the same reason
	// partitions has the partitions of all topics, by their IDs in the accumulator.
	partitions []*Partition
	met        int32 // number of topics so far
	open       list
	table      *recovery.Numberings

	NoID error // set while a producer id is being fetched: why there is none yet, as reported by the loop
	// idCountedAt is when a failure to fetch a producer id last counted as an attempt of the batches that wait for one.
	idCountedAt  time.Duration
	id           recovery.ProducerID
	haveID       bool
	transaction  transaction
	encoding     int // batches on workers
	turn         int // the ordinal after that of the node that got the last worker; the node with it is the next to get one
	abandoned    int // batches that are resolved when their request drops them
	spare        []*Request
	spareBatches []*Batch
	ending       []*Partition // partitions with batches that will never leave: halted in this step, or no longer existing
	closing      bool
	short        bool // callers have been blocked for memory since the last response

	// sparedUntil is the time before which no batch fails by its delivery timeout; see Paused.
	sparedUntil time.Duration
	// leaderless is when metadata is requested again for partitions without a leader; 0 if there are none.
	leaderless time.Duration
	// retire is when the first of the waiting batches may become too old to take records; 0 if there are none.
	retire time.Duration
}

// New returns a core without topics and brokers. It calls do to carry out its decisions.
func New(config Config, do Effects) *Core {
	return &Core{
		Config: config, do: do,
		random: rand.New(rand.NewPCG(config.Seed, 1)),
		table:  recovery.NewNumberings(),
	}
}

// News handles the news of a partition: the batches begun since the last call, and whether a caller waits.
func (c *Core) News(now time.Duration, p *Partition, waiter bool, fresh []*recordbatch.Batch) {
	c.now = now
	for _, begun := range fresh {
		b := c.newBatch()
		*b = Batch{Batch: begun, partition: p, deadline: begun.Created + p.Topic.Config.DeliveryTimeout}
		c.open.add(b)
		c.retire = sooner(c.retire, b.Created+p.Topic.Config.openMax())
		p.batches = append(p.batches, b)
		if c.stopped(p) {
			c.failWaiting(p, b, c.stopError(p), "queue")
		}
	}
	if len(p.batches) == 0 {
		return
	}
	if waiter {
		p.hurry(p.batches[len(p.batches)-1].id, recordbatch.ReasonWaiter)
	}
	c.place(p)
	c.pumpLeader(p)
}

// place puts the partition into the queue where it belongs: the ready or the lingering partitions of its leader, or none.
func (c *Core) place(p *Partition) {
	if p.moves != nil && p.InFlight == 0 {
		p.arrive()
	}
	why, due, leaves := c.departure(p)
	if p.leader == nil {
		return
	}
	if p.why = why; why == recordbatch.ReasonFull {
		c.keepSmall(p)
	}
	p.leader.note(p, leaves && due <= c.now && (why == recordbatch.ReasonFull || why == recordbatch.ReasonRetry || why == recordbatch.ReasonClose))
	if leaves && (due <= c.now && p.slot.ready() || due > c.now && p.slot.lingers(due)) {
		return // and the partition keeps its turn
	}
	p.slot.leave()
	switch {
	case !leaves:
	case due > c.now:
		p.leader.lingering.add(p, due)
	default:
		p.leader.ready.add(p, 0)
	}
}

// pauseMin is the shortest pause. It keeps a configured backoff of 0 from making the send loop spin while a broker cannot be
// reached or refuses everything.
const pauseMin = time.Millisecond

// pause returns the backoff before the next attempt, after the given number of attempts.
func (c *Core) pause(attempts int) time.Duration {
	return max(c.Config.RetryBackoff.After(attempts, c.random.Float64()), pauseMin)
}

// wantLeader requests metadata because the partition has batches and no leader. Tick repeats the request until there is a leader.
func (c *Core) wantLeader(p *Partition) {
	c.do.Refresh(p.Topic.Name)
	if c.leaderless == 0 {
		c.leaderless = c.now + c.pause(1)
	}
}

// pumpLeader sends what can be sent to the partition's leader.
func (c *Core) pumpLeader(p *Partition) {
	if p.leader != nil {
		c.pump(p.leader)
	}
}

// pump sends what can be sent to the node: it fills requests while partitions are ready and the node accepts more.
func (c *Core) pump(n *Node) {
	if n.ready.waiting == 0 || !c.reach(n) {
		return
	}
	for n.ready.waiting > 0 && n.link == linkUp && n.slots(c.Config.InFlightMax) > 0 && c.encoding < c.Config.Encoders && !c.laden(n) {
		if c.heldUntil(n) > c.now || !c.depart(n) {
			return
		}
	}
}

// reach reports whether the node accepts requests now. It opens a connection if there is none and retryAt has come.
func (c *Core) reach(n *Node) bool {
	switch n.link {
	case linkUp:
		return n.first.throttled <= c.now
	case linkDown:
		if n.retryAt <= c.now {
			n.link, n.dialedAt = linkConnecting, c.now
			c.do.Connect(n)
		}
	}
	return false
}

// numbers reports whether the partition's batches can get sequences. If that needs a producer id, numbers requests one.
func (c *Core) numbers(p *Partition) bool {
	switch {
	case c.transactional():
		return c.joined(p)
	case !p.Topic.Config.Idempotent || p.num != nil:
		return true
	case !c.haveID:
		c.askID()
		return false
	}
	p.num = c.table.Ensure(p.Topic.ID, p.Topic.Name, p.Part.Number, c.id)
	return true
}

// Resume sets the producer ids and sequences with which an earlier process ended. The core must not know any of these partitions
// yet.
func (c *Core) Resume(topicID [16]byte, topic string, numbers map[int32]*recovery.Numbering) {
	for partition, n := range numbers {
		c.table.Put(topicID, topic, partition, n)
	}
}

// Renew makes later batches of a partition use other sequences: see Numbering.End.
func (c *Core) Renew(topicID [16]byte, topic string, partition int32, own bool) {
	if n := c.table.Get(topicID, topic, partition); n != nil {
		n.End(own)
	}
}

// record writes the partition's epoch to the checkpoint if that is required and not done yet. It reports whether the epoch's first
// batch must wait for it.
func (c *Core) record(p *Partition, b *Batch) (waits bool) {
	if !c.Config.Recorded || !p.Topic.Config.Idempotent || p.num.Recorded {
		return false
	}
	p.recording = true
	c.do.Record(p, b, p.num.ID)
	return true
}

// Recorded handles the event that an epoch of the partition was written to the checkpoint.
func (c *Core) Recorded(now time.Duration, p *Partition, id recovery.ProducerID) {
	c.now = now
	p.recording = false
	p.num.Record(id)
	c.place(p)
	c.pumpLeader(p)
}

// askID requests a producer id, unless a request is already under way.
func (c *Core) askID() {
	if c.NoID == nil {
		c.NoID = errNoID
		c.do.FetchID()
	}
}

// ProducerID handles a new producer id, or the error if the cluster gives none.
func (c *Core) ProducerID(now time.Duration, id recovery.ProducerID, err error) {
	c.now, c.NoID = now, nil
	if err != nil {
		c.failWithoutID(err)
		return
	}
	c.id, c.haveID = id, true
	for _, t := range c.topics {
		for _, p := range t.partitions {
			if p.awaitsID {
				p.awaitsID = false
				p.num.Renew(id)
			}
			c.place(p)
		}
	}
	c.pumpAll()
}

// pumpAll calls pump for every node. The nodes take turns at being first. Otherwise, when compression takes most of the time, the
// first node would get every worker that becomes free, and the last node none.
func (c *Core) pumpAll() {
	first := c.turn
	for i := range c.Nodes {
		c.pump(c.Nodes[(first+i)%len(c.Nodes)])
	}
}

// Tick handles everything that is due.
func (c *Core) Tick(now time.Duration) {
	c.now = now
	c.expire()
	c.endPartitions()
	c.endFlushes()
	c.retireBatches()
	for _, n := range c.Nodes {
		for p := n.lingering.first(); p != nil && p.slot.due <= now; p = n.lingering.first() {
			c.place(p)
		}
		c.lookForFewer(n)
	}
	c.pumpAll()
	if c.leaderless != 0 && c.leaderless <= now {
		c.leaderless = 0
		c.countLeaderless()
		c.placeLeaderless()
	}
}

// placeLeaderless requests metadata again for the partitions that still need a leader.
func (c *Core) placeLeaderless() {
	for _, t := range c.topics {
		for _, p := range t.partitions {
			if p.leader == nil && len(p.batches) > 0 {
				c.place(p)
			}
		}
	}
}

// Next returns when Tick must be called next, or 0 if that is not before the next event.
func (c *Core) Next() time.Duration {
	if len(c.ending) > 0 {
		return max(c.now, 1)
	}
	next := c.leaderless
	if c.open.earliest != 0 {
		next = sooner(next, max(c.open.earliest, c.sparedUntil))
	}
	if c.open.oldestWaiting() != nil {
		next = sooner(next, c.retire)
	}
	for _, n := range c.Nodes {
		next = sooner(next, n.connections.lookAt)
		if p := n.lingering.first(); p != nil {
			next = sooner(next, p.slot.due)
		}
		if n.ready.waiting == 0 {
			continue
		}
		switch {
		case n.link == linkDown:
			next = sooner(next, n.retryAt)
		case n.link == linkUp && n.first.throttled > c.now:
			next = sooner(next, n.first.throttled)
		case n.link == linkUp && n.slots(c.Config.InFlightMax) > 0 && c.encoding < c.Config.Encoders && !c.laden(n):
			next = sooner(next, c.heldUntil(n))
		}
	}
	return next
}
