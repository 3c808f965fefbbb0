package omnibus

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/cluster"
	"github.com/omnibus-kafka/omnibus/internal/pipeline"
	"github.com/omnibus-kafka/omnibus/internal/sender"
	"github.com/omnibus-kafka/omnibus/internal/sender/core"
)

// Snapshot is the state of the producer at one moment: which records are waiting and for what, and which requests are
// in flight. Stats has counters, Trace reports events, and Snapshot shows the state between events. Monitoring tools
// need nothing else.
type Snapshot struct {
	// At is the time of the snapshot.
	At time.Time
	// Partitions lists the partitions that have records without an outcome, grouped by topic. Idle is the number of all
	// other partitions in use.
	Partitions []PartitionSnapshot
	Idle       int
	// PartitionCounts has the number of partitions, idle or not, of each topic in use.
	PartitionCounts map[string]int
	// TopicWaits lists the topics whose metadata callers are waiting for, as in Stats. Their records do not have a
	// partition yet.
	TopicWaits []TopicWait
	// Brokers lists the brokers that are, or were, part of the cluster.
	Brokers []BrokerSnapshot
}

// PartitionSnapshot is the state of a partition that has records without an outcome.
type PartitionSnapshot struct {
	// Topic and Partition identify the partition.
	Topic     string
	Partition int32
	// Leader is the broker id of the partition's leader, or -1 if it is unknown.
	Leader int32
	// Batches, Records and RecordsBytes (uncompressed) are what waits to be sent. InFlight is the number of batches in
	// flight.
	Batches, Records, RecordsBytes int
	InFlight                       int
	// BatchBytes is the size at which the partition's next batch is full. It grows with the number of batches in
	// flight.
	BatchBytes int
	// Age is the age of the oldest batch without an outcome. WaitingAge is the age of the oldest batch that waits to be
	// sent, or 0 if there is none.
	Age, WaitingAge time.Duration
	// Wait is what the next batch waits for: "linger", "request" (the broker has enough requests in
	// flight), "answer" (to the partition's own batches in flight), "retry", "leader", "connection", "throttle",
	// "producer id", "recovery" (a response was lost, and the leader is being asked which records it has), "halted", or
	// "" if no batch waits.
	Wait string
	// Due is the time until that batch is sent or retried, or 0 if it is unknown.
	Due time.Duration
	// Err is the error of the last attempt, or nil if it succeeded. Trouble is its text.
	Err     error `json:"-"`
	Trouble string
}

// BrokerSnapshot is the state of a broker, from the producer's point of view.
type BrokerSnapshot struct {
	// ID and Address are the broker's id and address in the cluster's metadata.
	ID      int32
	Address string
	// State is "connected", "connecting", or "disconnected".
	State string
	// Ready is the number of partitions whose next batch only waits for the next request to this broker.
	Ready int
	// Requests lists the requests without a response, oldest first. Compressing is the number of requests whose batches
	// are being compressed.
	Requests    []RequestSnapshot
	Compressing int
	// Retry is the time until the next attempt to connect, Throttled the time for which the broker still throttles the
	// producer. Both are 0 if they do not apply.
	Retry, Throttled time.Duration
	// Err is the reason why the broker cannot be reached, or nil. Trouble is its text.
	Err     error `json:"-"`
	Trouble string
}

// RequestSnapshot is a Produce request without a response.
type RequestSnapshot struct {
	// Batches and Records are the numbers of batches and records in the request.
	Batches, Records int
	// Age is the time since the request was passed to its connection. Written reports whether it has been sent
	// completely.
	Age     time.Duration
	Written bool
}

// Snapshot returns the current state of the producer. Sending stops while it visits every partition in use. That takes
// some microseconds, or milliseconds with thousands of partitions, so a few calls per second are fine. The error is
// ErrClosed or the cause of ctx.
func (p *Producer) Snapshot(ctx context.Context) (Snapshot, error) {
	pipe := p.currentPipeline()
	s := Snapshot{At: time.Now(), TopicWaits: topicWaits(pipe)}
	looked, err := pipe.Sender.Inspect(ctx, func(now time.Duration, c *core.Core) { s.fillFromCore(now, c) })
	switch {
	case err != nil:
		return Snapshot{}, err
	case !looked && (p.journal == nil || p.shutdown.begun.Load()): // with a journal, there may be no sender for a moment
		return Snapshot{}, ErrClosed
	}
	return s, nil
}

// fillFromCore adds the state of the core. It runs on the send loop.
func (s *Snapshot) fillFromCore(now time.Duration, c *core.Core) {
	s.PartitionCounts = make(map[string]int)
	for p := range c.Partitions() {
		s.PartitionCounts[p.Topic.Name]++
		if p.Idle() {
			s.Idle++
			continue
		}
		s.Partitions = append(s.Partitions, partitionSnapshot(now, c, p))
	}
	for _, n := range c.Nodes {
		b := brokerSnapshot(now, c, n)
		if n.IsExtraConn() {
			s.Brokers[slices.IndexFunc(s.Brokers, func(first BrokerSnapshot) bool { return first.ID == n.ID })].merge(&b)
		} else {
			s.Brokers = append(s.Brokers, b)
		}
	}
}

// merge adds the state of another connection to the same broker.
func (s *BrokerSnapshot) merge(other *BrokerSnapshot) {
	s.Ready += other.Ready
	s.Compressing += other.Compressing
	s.Requests = append(s.Requests, other.Requests...)
	slices.SortStableFunc(s.Requests, func(a, b RequestSnapshot) int { return cmp.Compare(b.Age, a.Age) })
}

func partitionSnapshot(now time.Duration, c *core.Core, p *core.Partition) PartitionSnapshot {
	q := c.QueueState(p)
	out := PartitionSnapshot{
		Topic: p.Topic.Name, Partition: p.Part.Number, Leader: -1,
		Batches: q.Batches, Records: q.Records, RecordsBytes: q.RecordsBytes, InFlight: p.InFlight,
		BatchBytes: p.Part.Settings.FullBatchBytes(p.InFlight),
		Age:        max(now-q.Oldest, 0), Wait: partitionWaitNames()[q.Wait], Due: timeUntil(now, q.Due), Err: p.Part.LastError(),
	}
	out.Trouble = errorText(out.Err)
	if q.Batches > 0 {
		out.WaitingAge = max(now-q.OldestWaiting, 0)
	}
	if n := p.Leader(); n != nil {
		out.Leader = n.ID
	}
	return out
}

func brokerSnapshot(now time.Duration, c *core.Core, n *core.Node) BrokerSnapshot {
	l := c.ConnStatus(n)
	out := BrokerSnapshot{
		ID: n.ID, Address: n.Address, State: "disconnected", Ready: l.Ready, Compressing: l.Encoding,
		Retry: timeUntil(now, l.RetryAt), Throttled: timeUntil(now, l.ThrottledUntil), Err: n.Status.DisconnectReason(),
	}
	out.Trouble = errorText(out.Err)
	switch {
	case l.Connected:
		out.State = "connected"
	case l.Connecting:
		out.State = "connecting"
	}
	for _, pending := range l.Requests {
		r := pending.Call.Tag.(*core.Request)
		out.Requests = append(out.Requests, RequestSnapshot{
			Batches: len(r.Batches), Records: r.Records(), Age: pending.Age, Written: pending.Written,
		})
	}
	return out
}

// partitionWaitNames returns the values of PartitionSnapshot.Wait, indexed by core.WaitReason.
func partitionWaitNames() [core.WaitReasons]string {
	return [core.WaitReasons]string{
		core.WaitHalted: "halted", core.WaitLeader: "leader", core.WaitProducerID: "producer id", core.WaitRecovery: "recovery",
		core.WaitRetry: "retry", core.WaitLinger: "linger", core.WaitConnection: "connection", core.WaitThrottle: "throttle",
		core.WaitRequest: "request", core.WaitResponse: "answer",
	}
}

// timeUntil returns the time from now until then, or 0 if then has passed or is not set.
func timeUntil(now, then time.Duration) time.Duration { return max(then-now, 0) }

func errorText(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}

// TopicWait describes a topic whose metadata callers are waiting for. Callers can be PartitionsFor, Ready, and Enqueue
// and similar methods, with the first record for the topic or with a partition that the topic does not have. The
// records that were accepted without the metadata count as one caller.
type TopicWait struct {
	// Topic is the name of the topic, or OtherTopics.
	Topic string
	// Callers is the number of blocked callers. Age is how long at least one has been blocked; a caller that gives up
	// and retries at once does not reset it.
	Callers int64
	Age     time.Duration
	// Wait is what the callers wait for: "answer" (no broker has responded yet), "login" (the brokers no longer accept
	// this client's credentials), "topic" (it does not exist), "leader" (the topic is new, or has lost its leaders) or
	// "partition" (the topic has fewer partitions than a record names).
	Wait string
	// Err explains Wait and has advice. It is nil for OtherTopics. Trouble is its text.
	Err     error `json:"-"`
	Trouble string
}

// topicWaits returns the topics that callers wait for, longest wait first. If there are more than 1,000 topics,
// OtherTopics stands for the rest, with one entry for each value of Wait.
func topicWaits(pipe *pipeline.Pipeline) []TopicWait {
	waits := pipe.Metadata.PendingWaits()
	slices.SortFunc(waits, func(a, b cluster.TopicWait) int {
		return cmp.Or(cmp.Compare(b.Age, a.Age), cmp.Compare(a.Topic, b.Topic))
	})
	named := min(len(waits), sender.CounterKeysMax)
	list := make([]TopicWait, 0, named)
	for _, w := range waits[:named] {
		list = append(list, TopicWait{Topic: w.Topic, Callers: w.Callers, Age: w.Age, Wait: waitReasonNames()[w.Reason], Err: w.Err, Trouble: w.Err.Error()})
	}
	var others [cluster.WaitReasons]TopicWait
	for _, w := range waits[named:] {
		o := &others[w.Reason]
		o.Topic, o.Wait, o.Callers, o.Age = OtherTopics, waitReasonNames()[w.Reason], o.Callers+w.Callers, max(o.Age, w.Age)
	}
	for _, o := range others {
		if o.Callers > 0 {
			list = append(list, o)
		}
	}
	return list
}

// waitReasonNames returns the values of TopicWait.Wait, indexed by cluster.WaitReason.
func waitReasonNames() [cluster.WaitReasons]string {
	return [cluster.WaitReasons]string{
		cluster.WaitResponse: "answer", cluster.WaitLogin: "login", cluster.WaitMissing: "topic", cluster.WaitLeader: "leader",
		cluster.WaitPartition: "partition",
	}
}
