package advice

import (
	"cmp"
	"context"
	"encoding/binary"
	"math"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/accumulator"
	"github.com/omnibus-kafka/omnibus/internal/bufferpool"
	"github.com/omnibus-kafka/omnibus/internal/callbacks"
	"github.com/omnibus-kafka/omnibus/internal/partitioner"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
	"github.com/omnibus-kafka/omnibus/internal/sender/core"
)

// replay sends a workload again, with the producer's own accumulator and core, in simulated time and to fake brokers.
type replay struct {
	load    *workload
	now     time.Duration
	source  recordSource  // provides the records
	sent    []arrival     // by the tag of the record in its batch
	blocked bool          // a caller waits for memory, and so do all later ones
	wakeAt  time.Duration // time at which the send loop next checks its inbox; 0 if that is empty
	posted  []func()      // functions to call after the core has returned, because they must not be called from its effects

	pool       *bufferpool.Pool
	acc        *accumulator.Accumulator
	core       *core.Core
	partitions []replayPartition
	brokers    []*fakeBroker
	fresh      []*recordbatch.Batch
	payload    []byte
	result     outcome
}

// replayPartition is a partition in the replay's accumulator.
type replayPartition struct {
	topic     *accumulator.Topic
	partition *accumulator.Partition
}

// outcome is the result of a workload.
type outcome struct {
	batches, records, requests int
	bytes                      int64
	work                       float64   // total work of the brokers, in nanoseconds at their usual speed
	latency                    histogram // latency of records
}

const (
	// wakeDelay is the time that the send loop needs to wake up for its inbox.
	wakeDelay = 30 * time.Microsecond
	// recordOverhead is the approximate size of a record without its key and value.
	recordOverhead = 8
)

// replay sends the workload with a given configuration.
func (l *workload) replay(c *omnibus.Config) outcome {
	r := newReplay(l, c)
	defer r.acc.Clock.Stop()
	defer r.pool.Close()
	r.run()
	return r.result
}

func newReplay(l *workload, c *omnibus.Config) *replay {
	v := currentSettings(c)
	pool := bufferpool.New(v.number("buffer.memory"), bufferpool.Hooks{})
	r := &replay{
		load: l, pool: pool, acc: accumulator.New(pool, callbacks.New(callbacks.Config{})),
		partitions: make([]replayPartition, len(l.partitions)), payload: make([]byte, l.largestArrival()),
	}
	r.source = l.newSource(&r.now)
	r.core = core.New(coreConfig(v), replayEffects{r})
	r.openBrokers()
	topics := make(map[string][]int)
	var names []string
	for i := range l.partitions {
		name := l.partitions[i].topic
		if topics[name] == nil {
			names = append(names, name)
		}
		topics[name] = append(topics[name], i)
	}
	for i, name := range names {
		r.openTopic(c, i+1, name, topics[name])
	}
	r.runPendingFuncs()
	return r
}

// openBrokers adds the brokers to the core and the buffer.
func (r *replay) openBrokers() {
	accounts := []int32{bufferpool.Callbacks}
	var brokers []core.Broker
	for id, m := range r.load.models {
		r.brokers = append(r.brokers, &fakeBroker{id: id, model: m})
		accounts = append(accounts, id)
	}
	slices.SortFunc(r.brokers, func(a, b *fakeBroker) int { return cmp.Compare(a.id, b.id) })
	for _, b := range r.brokers {
		brokers = append(brokers, core.Broker{ID: b.id, Address: "replay", Account: r.pool.Account(b.id)})
	}
	r.pool.SetAccounts(append(accounts, bufferpool.Spare))
	r.core.UpdateBrokers(0, brokers)
}

// openTopic opens the partitions of a topic that have records.
func (r *replay) openTopic(c *omnibus.Config, id int, name string, lanes []int) {
	v, linger := topicSettings(*c, name)
	view := &partitioner.TopicView{}
	for _, n := range lanes {
		view.Partitions = max(view.Partitions, r.load.partitions[n].partition+1)
		view.Available = append(view.Available, r.load.partitions[n].partition)
	}
	leaderless := &accumulator.Leader{Account: r.pool.Account(bufferpool.NoLeader)}
	sticky := partitioner.NewSticky(partitioner.StickyOptions{Seed: 1}, view)
	topic := accumulator.NewTopic(name, accumulatorSettings(v), sticky, leaderless)
	sent := &core.Topic{Name: name, Config: coreTopicConfig(v, core.AdjustLinger(linger)+r.load.timerDelay)}
	view.Queued = func(n int32) (int, bool) { return topic.Partitions()[n].QueueLoad(), true }
	r.acc.UpdateTopic(topic, view, func(added []*accumulator.Partition) { r.core.AddPartitions(sent, added) })
	var topicID [16]byte
	binary.BigEndian.PutUint64(topicID[:], uint64(id))
	var leaders []core.Leader
	for _, n := range lanes {
		p := topic.Partitions()[r.load.partitions[n].partition]
		r.partitions[n] = replayPartition{topic, p}
		leaders = append(leaders, core.Leader{Partition: p, Leader: r.load.partitions[n].broker, TopicID: topicID})
	}
	r.core.UpdateLeaders(0, leaders)
}

// stepsMax bounds the number of events in a replay. It runs inside an application's process, so it must end.
const stepsMax = 50 * arrivalsMax

// run processes one event after another until all records have their outcome.
func (r *replay) run() {
	const never = time.Duration(math.MaxInt64)
	for range stepsMax {
		arrival, turn, tick, response := never, never, never, never
		if at, ok := r.source.next(); ok && !r.blocked {
			arrival = max(at, r.now)
		}
		if r.wakeAt > 0 {
			turn = r.wakeAt
		}
		if at := r.core.NextTick(); at != 0 {
			tick = max(at, r.now)
		}
		var from *fakeBroker
		for _, b := range r.brokers {
			if len(b.responses) > 0 && b.responses[0].at < response {
				response, from = b.responses[0].at, b
			}
		}
		r.now = min(arrival, turn, tick, response)
		switch r.now {
		case never:
			return
		case response:
			r.deliverResponse(from)
		case turn:
			r.drainInbox()
		case arrival:
			r.appendNextArrival()
		default:
			r.core.Tick(r.now)
		}
		r.runPendingFuncs()
	}
}

// runPendingFuncs calls the posted functions, including those that they post.
func (r *replay) runPendingFuncs() {
	for len(r.posted) > 0 {
		do := r.posted[0]
		r.posted = r.posted[1:]
		do()
	}
}

// appendNextArrival appends the next arrival, as one record with the total size. Its tag is its index in sent.
func (r *replay) appendNextArrival() {
	a := r.source.take()
	to := &r.partitions[a.partition]
	entry := recordbatch.Entry{Timestamp: 1, Record: recordbatch.Record{Value: r.payload[:max(int(a.bytes)-recordOverhead, 0)]}}
	how := accumulator.AppendOptions{Partition: to.partition, Tag: uint64(len(r.sent)), Waiter: a.waited}
	if a.keyless && !r.load.pinned {
		how.Sticky = to.topic.Sticky
	}
	if _, err := r.acc.Append(context.Background(), to.topic, &entry, &how); err != nil {
		r.source.putBack()
		r.blocked = true
		r.drainInbox()
		r.core.OnMemoryPressure(r.now)
		return
	}
	r.sent = append(r.sent, a)
	if r.wakeAt == 0 && !r.acc.Inbox.Empty() {
		r.wakeAt = r.now + wakeDelay
	}
}

// drainInbox does the work of the send loop when it wakes up: it reports new batches to the core.
func (r *replay) drainInbox() {
	r.wakeAt = 0
	for _, p := range r.acc.Inbox.Take(nil) {
		var waiter bool
		waiter, r.fresh = p.TakeEvents(r.fresh[:0])
		for _, b := range r.fresh {
			b.Created, b.AgedBefore, b.MayExpireProducerID = r.sent[b.Tag(0)].at, 0, false // by the replay's clock, not by the accumulator's
		}
		r.core.OnAppend(r.now, r.core.Partition(p), waiter, r.fresh)
	}
	r.core.SendAppended(r.now)
}
