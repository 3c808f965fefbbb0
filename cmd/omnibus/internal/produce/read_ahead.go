package produce

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/omnibus-kafka/omnibus"
)

// stuckAfter is how long a group may wait for its target before that no longer holds up the others.
const stuckAfter = 2 * time.Second

// readAhead limits how far the reading is ahead of the targets. A source that keeps its records does that as well as a backlog would,
// and records that are sent soon are still in the journal's memory.
type readAhead struct {
	// groups has those that the targets may not have yet, the oldest first. Those of stuck topics are not among them.
	groups          []storedGroup
	bytes, bytesMax int64

	// setPaused stops the reading of a stuck topic, and continues it. If it is nil, all reading waits for that topic.
	setPaused func(topic string, isPaused bool)
	// awaitedAt is when the reading has last waited for a group with success. A slow target is not stuck.
	awaitedAt time.Time
	// stuck has the oldest group of each stuck topic. Other goroutines read its keys.
	stuck struct {
		sync.Mutex
		oldest map[string]omnibus.Delivery
	}
}

// storedGroup is a group of records in the journal.
type storedGroup struct {
	topic string
	last  omnibus.Delivery
	bytes int64
	at    time.Time
}

// add counts a group that was stored.
func (r *readAhead) add(topic string, last omnibus.Delivery, bytes int64) {
	r.stuck.Lock()
	defer r.stuck.Unlock()
	if _, isStuck := r.stuck.oldest[topic]; isStuck {
		return
	}

	r.groups = append(r.groups, storedGroup{topic: topic, last: last, bytes: bytes, at: time.Now()})
	r.bytes += bytes
}

// wait returns when the reading may go on, or ctx has ended.
func (r *readAhead) wait(ctx context.Context) {
	for len(r.groups) > 0 && ctx.Err() == nil {
		oldest := r.groups[0]
		switch {
		case oldest.last.Done():
			r.bytes -= oldest.bytes
			r.groups = r.groups[1:]
		case r.setPaused != nil && time.Now().After(r.stuckAt(oldest)):
			r.setAside(oldest.topic)
		case r.bytes > r.bytesMax:
			r.await(ctx, oldest)
		default:
			r.resumeUnstuck()
			return
		}
	}
	r.resumeUnstuck()
}

func (r *readAhead) await(ctx context.Context, group storedGroup) {
	if r.setPaused != nil {
		var cancel func()
		ctx, cancel = context.WithDeadline(ctx, r.stuckAt(group))
		defer cancel()
	}

	group.last.Wait(ctx) // onFailure reports an error
	if group.last.Done() {
		r.awaitedAt = time.Now()
	}
}

// stuckAt returns when the topic of the oldest group counts as stuck.
func (r *readAhead) stuckAt(oldest storedGroup) time.Time {
	if oldest.at.After(r.awaitedAt) {
		return oldest.at.Add(stuckAfter)
	}
	return r.awaitedAt.Add(stuckAfter)
}

// setAside pauses a topic, and stops counting its groups.
func (r *readAhead) setAside(topic string) {
	r.stuck.Lock()
	defer r.stuck.Unlock()
	if r.stuck.oldest == nil {
		r.stuck.oldest = make(map[string]omnibus.Delivery)
	}

	r.stuck.oldest[topic] = r.groups[0].last
	r.groups = slices.DeleteFunc(r.groups, func(group storedGroup) bool {
		if group.topic == topic {
			r.bytes -= group.bytes
		}
		return group.topic == topic
	})
	r.setPaused(topic, true)
}

func (r *readAhead) resumeUnstuck() {
	r.stuck.Lock()
	defer r.stuck.Unlock()
	for topic, last := range r.stuck.oldest {
		if last.Done() {
			delete(r.stuck.oldest, topic)
			r.setPaused(topic, false)
		}
	}
}

// stuckTopics returns the topics whose reading is paused. It may be called concurrently.
func (r *readAhead) stuckTopics() []string {
	r.stuck.Lock()
	defer r.stuck.Unlock()
	return slices.Sorted(maps.Keys(r.stuck.oldest))
}

// journalBytes estimates what records take in the journal and in its tables.
func journalBytes(records []omnibus.Record) (bytes int64) {
	const recordOverhead = 32
	for i := range records {
		bytes += int64(recordOverhead + len(records[i].Key) + len(records[i].Value))
		for _, header := range records[i].Headers {
			bytes += int64(len(header.Key) + len(header.Value))
		}
	}
	return bytes
}
