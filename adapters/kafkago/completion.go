package omnikafkago

import (
	"errors"
	"log/slog"
	"runtime/debug"
	"slices"
	"sync/atomic"

	"github.com/omnibus-kafka/omnibus"
)

// partition collects the messages of a partition for Completion.
type partition struct {
	resolved atomic.Int64 // messages that have an outcome, and whose callbacks have not run yet
	room     room

	// The callbacks of a partition run one after the other. They collect messages here for one call of Completion.
	run     run
	origins []*message
	err     error
}

// completed is the callback of a message. It leaves the call of Completion to the next message's callback if that
// message has its outcome already.
func (w *Writer) completed(ack omnibus.Ack, err error) {
	failed, _ := errors.AsType[*omnibus.RecordError](err)
	if failed != nil {
		ack = omnibus.Ack{Topic: failed.Topic, Partition: failed.Partition, Offset: -1, Opaque: failed.Opaque}
	}
	own := ack.Opaque.(*message)
	if w.Completion == nil {
		own.end(err)
		return
	}
	p, m := own.to, &own.one[0]
	if len(p.origins) > 0 && !errors.Is(err, errors.Unwrap(p.err)) {
		w.complete(p)
	}
	m.Topic, m.Partition = ack.Topic, int(ack.Partition)
	if ack.Offset >= 0 {
		m.Offset = ack.Offset
	}
	if m.Time.IsZero() {
		m.Time = ack.Timestamp
	}
	p.run.add(own.one)
	p.origins, p.err = append(p.origins, own), err
	if more := p.resolved.Add(-1); more <= 0 || len(p.origins) == w.engine.limits.batchSize {
		p.room.leave(m)
		w.complete(p)
	}
}

// complete calls Completion with the collected messages, and then lets their calls return.
func (w *Writer) complete(p *partition) {
	defer func() {
		if r := recover(); r != nil { // the writer may have no logger
			slog.Error("omnikafkago: Writer.Completion panicked", "panic", r, "stack", string(debug.Stack()))
		}
		for _, m := range p.origins {
			m.end(p.err)
		}
		clear(p.origins)
		p.run, p.origins = run{}, p.origins[:0] // Completion may keep the messages
	}()
	w.Completion(slices.Clip(p.run.messages), translated(p.err))
}

// reject reports the failure of messages that the producer never had. Completion does not run on the caller's goroutine,
// because the caller may hold what Completion needs.
func (w *Writer) reject(messages []*message, err error) {
	if len(messages) == 0 {
		return
	}
	w.stats.Lock()
	w.stats.since.Errors++
	w.stats.Unlock()
	if l := w.engine.loggers.Load().errors; l != nil {
		l.Printf("omnikafkago: %d messages were not written: %v", len(messages), err)
	}
	if w.Completion == nil {
		for _, m := range messages {
			m.end(err)
		}
		return
	}
	w.calls.Go(func() {
		groups := map[*partition][]*message{}
		for _, m := range messages {
			groups[m.to] = append(groups[m.to], m)
		}
		for _, group := range groups {
			for origins := range slices.Chunk(group, w.engine.limits.batchSize) {
				p := &partition{origins: origins, err: err}
				for _, m := range origins {
					p.run.messages = append(p.run.messages, m.one[0])
				}
				w.complete(p)
			}
		}
	})
}
