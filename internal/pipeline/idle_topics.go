package pipeline

import "github.com/omnibus-kafka/omnibus/internal/accumulator"

// idlePartitionsKept is the minimum number of partitions that are kept of topics which metadata has dropped. The partitions of a
// topic are kept or dropped together.
const idlePartitionsKept = 128 // about as many KiB

// removeIdleTopics drops unused topics.
func (p *Pipeline) removeIdleTopics() {
	cluster, kept := p.Metadata.Snapshot(), 0
	p.routes.Range(func(_, route any) bool {
		r := route.(*Route)
		known := cluster.Topics.Get(r.Topic.Name)
		deleted := known != nil && len(known.Partitions) == 0
		switch {
		case deleted, known == nil && kept > idlePartitionsKept:
			p.Sender.RemoveTopic(r.sender, deleted, func() bool { return p.removeTopicIfIdle(r) })
		case known == nil:
			kept += len(r.Topic.Partitions())
		}
		return true
	})
}

// removeTopicIfIdle removes the route of a topic if the topic is unused. The sender must have no open batch of it. It runs on the send
// loop.
func (p *Pipeline) removeTopicIfIdle(r *Route) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	known := p.Metadata.Snapshot().Topics.Get(r.Topic.Name)
	return p.mu.closed == nil && (known == nil || len(known.Partitions) == 0) && p.removeRouteLocked(r)
}

// removeRouteLocked removes a topic's route, unless a record was appended to the topic.
func (p *Pipeline) removeRouteLocked(r *Route) bool {
	if !p.routes.CompareAndDelete(r.Topic.Name, r) {
		return false
	}
	first := p.firstRoute.CompareAndSwap(r, nil)
	partitions, cause := r.Topic.Partitions(), new(accumulator.ErrRetired)
	for i, partition := range partitions {
		if !partition.Retire(cause) {
			for _, retired := range partitions[:i] {
				retired.Unretire(cause)
			}
			p.routes.Store(r.Topic.Name, r) // callers that came in between wait for the lock and find the route again
			if first {
				p.firstRoute.CompareAndSwap(nil, r)
			}
			return false
		}
	}
	for _, partition := range partitions {
		p.mu.retired += partition.AcceptedRecords()
	}
	return true
}
