package pipeline

import (
	"context"
	"errors"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/accumulator"
	"github.com/omnibus-kafka/omnibus/internal/cluster"
	"github.com/omnibus-kafka/omnibus/internal/partitioner"
	"github.com/omnibus-kafka/omnibus/internal/sender/core"
)

// ErrPending is returned by a call that may not wait if the topic is not known yet.
var ErrPending = errors.New("metadata pending")

// ErrMaxBlock is the cause of a context that ended after max.block.ms.
var ErrMaxBlock = errors.New("max.block.ms expired")

// Route has everything that is needed to send records to a topic.
type Route struct {
	Topic *accumulator.Topic
	// SizeMax is the maximum size of a record in a batch, in bytes.
	SizeMax int
	// Clock is the accumulator's. Each record reads it, and from here that takes two loads less.
	Clock *accumulator.Clock

	sender *core.Topic
}

// FirstRoute returns the route of a topic if it is the first one in use, otherwise nil. It is inlined and needs no map look-up: most
// producers write to one topic, and hashing its name took a tenth of the cost of a 100-byte record.
func (p *Pipeline) FirstRoute(topic string) *Route {
	if first := p.firstRoute.Load(); first != nil && first.Topic.Name == topic {
		return first
	}
	return nil
}

// CachedRoute returns the route of a topic that was used before, or nil.
func (p *Pipeline) CachedRoute(topic string) *Route {
	if first := p.FirstRoute(topic); first != nil {
		return first
	}
	r, _ := p.routes.Load(topic)
	route, _ := r.(*Route)
	return route
}

// Route returns the route of a topic and the rest of wait. The first use of a topic waits for its metadata, until wait is over or
// ctx ends. If wait is 0, Route only starts the look-up and returns ErrPending.
func (p *Pipeline) Route(ctx context.Context, topic string, wait time.Duration) (r *Route, left time.Duration, err error) {
	if r := p.CachedRoute(topic); r != nil {
		return r, wait, nil
	}
	if wait <= 0 {
		return p.routeWithoutWait(topic)
	}
	began := time.Now()
	bounded, cancel := context.WithTimeoutCause(ctx, wait, ErrMaxBlock)
	defer cancel()
	known, err := p.Metadata.WaitForTopic(bounded, topic, -1)
	if err == nil {
		r, err = p.addRoute(known)
	}
	return r, max(wait-time.Since(began), 0), err
}

// routeWithoutWait is Route for a call that may not wait.
func (p *Pipeline) routeWithoutWait(topic string) (r *Route, left time.Duration, err error) {
	if known := p.Metadata.Snapshot().Topics.Get(topic); known != nil && known.Usable() {
		r, err = p.addRoute(known)
		return r, 0, err
	}
	p.Metadata.AddTopic(topic)
	if err := p.Metadata.FatalError(topic); err != nil {
		return nil, 0, err
	}
	return nil, 0, ErrPending
}

// AwaitPartition waits until the topic's metadata includes the partition, or until ctx ends.
func (p *Pipeline) AwaitPartition(ctx context.Context, r *Route, partition int32) error {
	for int(partition) >= len(r.Topic.CurrentPartitions()) { // again if the topic was recreated since, with fewer partitions
		known, err := p.Metadata.WaitForTopic(ctx, r.Topic.Name, partition)
		if err != nil {
			return err
		}
		if err := p.updateRoute(r, known); err != nil {
			return err
		}
	}
	return nil
}

// Refresh requests the topic's metadata, and returns when the sender has been given it.
func (p *Pipeline) Refresh(ctx context.Context, topic string) error {
	known, err := p.Metadata.LookupFresh(ctx, topic)
	if r := p.CachedRoute(topic); r != nil && err == nil {
		if err = p.updateRoute(r, known); errors.Is(err, accumulator.ErrRetired) {
			return nil // the next record makes a new route
		}
	}
	return err
}

// updateRoute updates a route with the result of a look-up by the caller.
func (p *Pipeline) updateRoute(r *Route, known *cluster.Topic) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case p.mu.closed != nil:
		return cluster.ErrClosed
	case p.CachedRoute(r.Topic.Name) != r:
		return accumulator.ErrRetired
	}
	known, cluster := p.latestMetadataLocked(known)
	p.updateRouteLocked(r, known, cluster)
	return nil
}

// latestMetadataLocked returns the latest metadata of a topic that was looked up without the lock. An older snapshot must not be used:
// onMetadataChanged was already called with the newer one and will not be called again.
func (p *Pipeline) latestMetadataLocked(known *cluster.Topic) (*cluster.Topic, *cluster.Snapshot) {
	cluster := p.Metadata.Snapshot()
	if newest := cluster.Topics.Get(known.Name); newest != nil && len(newest.Partitions) > 0 {
		known = newest
	}
	return known, cluster
}

// addRoute creates the route of a topic, or returns the one that another caller has created.
func (p *Pipeline) addRoute(known *cluster.Topic) (*Route, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.closed != nil {
		return nil, cluster.ErrClosed
	}
	if r := p.CachedRoute(known.Name); r != nil {
		return r, nil
	}
	known, cluster := p.latestMetadataLocked(known)
	own := p.config.Topic(known.Name)
	spread := partitioner.StickyOptions{Uniform: p.config.Unkeyed.Uniform, Seed: p.random.Uint64()}
	sticky := partitioner.NewSticky(spread, new(partitioner.TopicView))
	r := &Route{
		Clock:   p.Accumulator.Clock,
		Topic:   accumulator.NewTopic(known.Name, &own.Batching, sticky, p.leaderless),
		sender:  &core.Topic{Name: known.Name, Config: own.Sender},
		SizeMax: accumulator.RecordBytesMax(p.config.RequestBytesMax, p.config.BufferBytes),
	}
	p.updateRouteLocked(r, known, cluster)
	p.routes.Store(known.Name, r)
	p.addBufferSharesLocked(known)
	p.firstRoute.CompareAndSwap(nil, r)
	return r, nil
}

// updateRouteLocked updates a route, and the sender, with the metadata of the topic.
func (p *Pipeline) updateRouteLocked(r *Route, known *cluster.Topic, cluster *cluster.Snapshot) {
	p.updateBrokersLocked(cluster)
	view := &partitioner.TopicView{
		Partitions: int32(len(known.Partitions)), Available: known.Available, SameRack: p.partitionsInRack(known, cluster),
		Queued: p.partitionLoadFunc(r),
	}
	p.Accumulator.UpdateTopic(r.Topic, view, func(added []*accumulator.Partition) {
		p.assignBufferAccounts(known, added)
		if p.mu.closed != nil { // leaders are updated until the last record has an outcome
			for _, partition := range added {
				partition.RejectAppends(p.mu.closed)
			}
		}
		p.Sender.AddPartitions(r.sender, added)
	})
	leaders := make([]core.Leader, 0, len(known.Partitions))
	for i, partition := range r.Topic.Partitions() {
		leader := core.Leader{Partition: partition, Leader: -1, Epoch: -1, TopicID: known.ID}
		if i < len(known.Partitions) {
			leader.Leader, leader.Epoch = known.Partitions[i].Leader, known.Partitions[i].LeaderEpoch
		} else {
			leader.Gone = known.ID != [16]byte{} // without an id, the response may just be outdated
		}
		leaders = append(leaders, leader)
	}
	p.Sender.UpdateLeaders(p.mu.brokers, leaders)
}

// assignBufferAccounts charges new partitions to the accounts of their leaders. The sender does the same a moment later. But until then,
// their records would have only the small share of partitions without a leader.
func (p *Pipeline) assignBufferAccounts(known *cluster.Topic, added []*accumulator.Partition) {
	leaders := make(map[int32]*accumulator.Leader)
	for _, partition := range added {
		if int(partition.Number) >= len(known.Partitions) || known.Partitions[partition.Number].Leader < 0 {
			continue
		}
		id := known.Partitions[partition.Number].Leader
		if leaders[id] == nil {
			leaders[id] = &accumulator.Leader{Account: p.pool.Account(id)}
		}
		partition.SetLeader(leaders[id])
	}
}

// partitionsInRack returns the partitions whose leader is in the client's rack (KIP-1123).
func (p *Pipeline) partitionsInRack(known *cluster.Topic, cluster *cluster.Snapshot) []int32 {
	if p.config.Unkeyed.Rack == "" {
		return nil
	}
	var near []int32
	for _, n := range known.Available {
		if cluster.Brokers[known.Partitions[n].Leader].Rack == p.config.Unkeyed.Rack {
			near = append(near, n)
		}
	}
	return near
}

// partitionLoadFunc returns a function with the load of the route's partitions, for the adaptive choice.
func (p *Pipeline) partitionLoadFunc(r *Route) func(int32) (batches int, ready bool) {
	availability, clock := p.config.Unkeyed.AvailabilityMax, p.Accumulator.Clock
	return func(n int32) (int, bool) {
		partition := r.Topic.Partitions()[n]
		since := partition.StalledSince()
		stalled := availability > 0 && since != 0 && clock.Now()-since > availability
		return partition.QueueLoad(), !stalled
	}
}

// updateBrokersLocked updates the list of the cluster's brokers and reports whether it has changed.
func (p *Pipeline) updateBrokersLocked(cluster *cluster.Snapshot) (changed bool) {
	changed = len(cluster.Brokers) != len(p.mu.brokers)
	for _, b := range p.mu.brokers {
		changed = changed || cluster.Brokers[b.ID].Address != b.Address
	}
	if !changed {
		return false
	}
	brokers := make([]core.Broker, 0, len(cluster.Brokers))
	for id, b := range cluster.Brokers {
		brokers = append(brokers, core.Broker{ID: id, Address: b.Address, Account: p.pool.Account(id)})
	}
	p.mu.brokers = brokers
	return true
}

// onMetadataChanged updates the routes of the changed topics. It runs on the metadata manager's goroutine.
func (p *Pipeline) onMetadataChanged(previous, next *cluster.Snapshot, changed []string) {
	p.stopAtOtherCluster(previous, next)
	p.mu.Lock()
	if p.updateBrokersLocked(next) {
		p.Sender.UpdateLeaders(p.mu.brokers, nil)
	}
	moved := false // a broker may have lost its last partition; only then are all topics visited
	for _, name := range changed {
		r := p.CachedRoute(name)
		if known := next.Topics.Get(name); r != nil && known != nil && len(known.Partitions) > 0 {
			p.updateRouteLocked(r, known, next)
			p.addBufferSharesLocked(known)
		}
		was := previous.Topics.Get(name)
		moved = moved || was != nil && len(was.Available) > 0
	}
	if moved {
		p.resetBufferSharesLocked(next)
	}
	p.mu.Unlock()
	p.metrics.Start()
	p.config.OnMetadata(changed)
}
