package omnikafkago

import (
	"sync/atomic"

	"github.com/segmentio/kafka-go"

	"github.com/omnibus-kafka/omnibus"
)

// message is the Opaque of a record.
type message struct {
	one   []kafka.Message // a copy for Completion, because the caller may reuse its slice
	to    *partition      // nil unless Completion is set
	call  *call           // nil with Async
	index int32           // in the call
}

// call is a call of WriteMessages that waits for callbacks.
type call struct {
	errs kafka.WriteErrors
	open atomic.Int64 // messages without an outcome
	done chan struct{}
}

// reserve returns memory for n messages. It is allocated in blocks, because many programs write one message at a time.
func (w *Writer) reserve(n int) []message {
	const block = 96
	if n > block/4 {
		return make([]message, n)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.mu.unused) < n {
		w.mu.unused = make([]message, block)
	}
	reserved := w.mu.unused[:n]
	w.mu.unused = w.mu.unused[n:]
	return reserved
}

// end notes the outcome of a message that the writer no longer needs.
func (m *message) end(err error) {
	m.one = nil // its block may live much longer
	if c := m.call; c != nil {
		c.errs[m.index] = err
		if c.open.Add(-1) == 0 {
			close(c.done)
		}
	}
}

// record converts a message to a Record.
func record(t *topic, partition int32, m *kafka.Message) omnibus.Record {
	r := omnibus.Record{Topic: t.name, Partition: omnibus.At(partition), Key: m.Key, Value: m.Value, Timestamp: m.Time}
	if len(m.Headers) > 0 {
		r.Headers = make([]omnibus.Header, len(m.Headers))
		for i, h := range m.Headers {
			r.Headers[i] = omnibus.Header(h)
		}
	}
	return r
}
