package omnikafkago

import (
	"sync/atomic"

	"github.com/segmentio/kafka-go"

	"github.com/omnibus-kafka/omnibus"
)

// call is a call of WriteMessages. It is the Opaque of its records, and their Tag is the index of the message. Calls
// are reused, because many programs write one message at a time.
type call struct {
	messages []message
	full     bool         // a partition has reached BatchSize
	users    atomic.Int64 // WriteMessages, and the messages that wait for Completion

	// These are set only if WriteMessages waits for Completion.
	errs kafka.WriteErrors
	open atomic.Int64 // messages that wait for Completion
	done chan struct{}
}

type message struct {
	kafka.Message
	to *partition // nil unless Async or Completion is set
}

// origin is the place of a message in its call.
type origin struct {
	call  *call
	index int
}

// newCall copies the messages, because the caller may reuse its slice before Completion is called.
func (w *Writer) newCall(messages []kafka.Message) *call {
	c, ok := w.unused.Get().(*call)
	if !ok {
		c = &call{messages: make([]message, 0, len(messages))}
	}
	for i := range messages {
		c.messages = append(c.messages, message{Message: messages[i]})
	}
	c.users.Store(1)
	return c
}

// release ends one use of c.
func (w *Writer) release(c *call) {
	if c.users.Add(-1) == 0 {
		clear(c.messages)
		c.messages, c.full, c.errs, c.done = c.messages[:0], false, nil, nil
		w.unused.Put(c)
	}
}

// end notes the outcome of a message that no longer waits for Completion.
func (w *Writer) end(o origin, err error) {
	if c := o.call; c.done != nil {
		c.errs[o.index] = err
		if c.open.Add(-1) == 0 {
			close(c.done)
		}
	}
	w.release(o.call)
}

// record converts a message of a call to a Record.
func (w *Writer) record(c *call, i int) omnibus.Record {
	m := &c.messages[i]
	r := omnibus.Record{Topic: w.Topic + m.Topic, Key: m.Key, Value: m.Value, Timestamp: m.Time, Tag: uint64(i), Opaque: c}
	if len(m.Headers) > 0 {
		r.Headers = make([]omnibus.Header, len(m.Headers))
		for i, h := range m.Headers {
			r.Headers[i] = omnibus.Header(h)
		}
	}
	return r
}
