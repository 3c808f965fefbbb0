package omnikafkago

import (
	"cmp"
	"sync/atomic"

	"github.com/segmentio/kafka-go"

	"github.com/omnibus-kafka/omnibus"
)

// message is the Opaque of a record.
type message struct {
	// one has the message: a copy for the Balancer, and then one for Completion, because the caller may reuse its slice.
	one   []kafka.Message
	to    *partition // nil unless Async or Completion is set
	call  *call      // nil unless WriteMessages waits for Completion
	index int32      // in the call
	fills bool       // the partition has reached BatchSize with this message
}

// call is a call of WriteMessages that waits for Completion.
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
func (w *Writer) record(own *message) omnibus.Record {
	m := &own.one[0]
	r := omnibus.Record{Topic: cmp.Or(w.Topic, m.Topic), Key: m.Key, Value: m.Value, Timestamp: m.Time, Opaque: own}
	if len(m.Headers) > 0 {
		r.Headers = make([]omnibus.Header, len(m.Headers))
		for i, h := range m.Headers {
			r.Headers[i] = omnibus.Header(h)
		}
	}
	return r
}
