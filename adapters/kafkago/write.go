package omnikafkago

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"slices"
	"sync/atomic"

	"github.com/segmentio/kafka-go"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/omnibus-kafka/omnibus"
)

// call is a call of WriteMessages. It is the Opaque of its records, and their Tag is the index of the message.
type call struct {
	messages []kafka.Message
	full     bool // a partition has reached BatchSize

	// These are set only if the call waits for Completion.
	errs kafka.WriteErrors
	open atomic.Int64 // messages without an outcome
	done chan struct{}
}

// end notes the outcome of a message.
func (c *call) end(message uint64, err error) {
	if c.done == nil {
		return
	}
	c.errs[message] = err
	if c.open.Add(-1) == 0 {
		close(c.done)
	}
}

// WriteMessages writes messages, and waits for them unless Async is set. If a message is invalid, or its topic or the
// cluster is not found, the error is that cause, and no message is written. If single messages fail, the error is a
// kafka.WriteErrors. If ctx ends first, the error is that of ctx, and the messages may still be written.
func (w *Writer) WriteMessages(ctx context.Context, messages ...kafka.Message) error {
	producer, err := w.open()
	if err != nil {
		return err
	}
	defer w.calls.Done()
	if len(messages) == 0 {
		return nil
	}
	if err := w.check(messages); err != nil {
		return err
	}
	if err = w.find(ctx, producer, messages); err == nil {
		if w.Async || w.Completion != nil {
			err = w.enqueue(ctx, producer, messages)
		} else {
			err = w.send(ctx, producer, messages)
		}
	}
	if err != nil && ctx.Err() != nil {
		return ctx.Err()
	}
	return err
}

// check returns an error if one of the messages is invalid.
func (w *Writer) check(messages []kafka.Message) error {
	most := w.limits().batchBytes
	for i := range messages {
		switch m := &messages[i]; {
		case size(m) > most:
			return kafka.MessageTooLargeError{Message: *m, Remaining: slices.Concat(messages[:i], messages[i+1:])}
		case w.Topic != "" && m.Topic != "":
			return errors.New("omnikafkago: both Writer.Topic and Message.Topic are set: leave one out")
		case w.Topic == "" && m.Topic == "":
			return errors.New("omnikafkago: neither Writer.Topic nor Message.Topic is set: name the topic in one of them")
		}
	}
	return nil
}

// size returns how much of BatchBytes a message uses. It counts like kafka-go: the fields of the old message format,
// and the headers.
func size(m *kafka.Message) int64 {
	const fields = 4 + 1 + 1 + 4 + 4 + 8
	var scratch [binary.MaxVarintLen64]byte
	varint := func(n int) int { return binary.PutVarint(scratch[:], int64(n)) }
	bytes := fields + len(m.Key) + len(m.Value) + varint(len(m.Headers))
	for _, h := range m.Headers {
		bytes += varint(len(h.Key)) + len(h.Key) + varint(len(h.Value)) + len(h.Value)
	}
	return int64(bytes)
}

// find checks, for the first message of each topic, that a broker answers and that the topic exists or may be created.
// Like kafka-go, it does not wait for brokers that refuse connections.
func (w *Writer) find(ctx context.Context, producer *omnibus.Producer, messages []kafka.Message) error {
	for i := range messages {
		if i > 0 && messages[i].Topic == messages[i-1].Topic {
			continue
		}
		topic := w.Topic + messages[i].Topic // one of them is empty
		if _, ok := w.known.Load(topic); ok {
			continue
		}
		limited, cancel := context.WithTimeout(ctx, w.limits().readTimeout)
		err := producer.Ping(limited)
		cancel()
		if err == nil && !w.AllowAutoTopicCreation {
			_, err = producer.PartitionsFor(ctx, topic)
		}
		if err != nil {
			return translated(err)
		}
		w.known.Store(topic, nil)
	}
	return nil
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

// send sends the messages and waits for them.
func (w *Writer) send(ctx context.Context, producer *omnibus.Producer, messages []kafka.Message) error {
	c := &call{messages: messages}
	records := make([]omnibus.Record, len(messages))
	for i := range records {
		records[i] = w.record(c, i)
	}
	var errs kafka.WriteErrors
	for i, result := range producer.SendAll(ctx, records) {
		errs = noted(errs, len(messages), i, result.Err)
	}
	return failure(errs)
}

// enqueue sends the messages. Unless Async is set, it waits until Completion has been called for them.
func (w *Writer) enqueue(ctx context.Context, producer *omnibus.Producer, messages []kafka.Message) error {
	c := &call{messages: messages}
	if w.Completion != nil {
		c.messages = slices.Clone(messages) // the caller may reuse its slice before Completion is called
	}
	if !w.Async {
		c.errs, c.done = make(kafka.WriteErrors, len(messages)), make(chan struct{})
		c.open.Store(int64(len(messages)))
	}
	var errs kafka.WriteErrors
	var err error
	completed := w.completed
	for i := range messages {
		switch {
		case rejectedAt(err, "buffer"), rejectedAt(err, "metadata") && messages[i].Topic == messages[i-1].Topic:
			// The message fails like the previous one, instead of waiting for ReadTimeout again.
		case w.Completion != nil:
			err = producer.EnqueueFunc(ctx, w.record(c, i), completed)
		default:
			_, err = producer.Enqueue(ctx, w.record(c, i))
		}
		if errs = noted(errs, len(messages), i, err); err != nil {
			c.end(uint64(i), err)
		}
	}
	if w.Completion == nil {
		c.messages = nil // the producer keeps c until the outcome, and has its own copy of the bytes
	}
	if c.full || !w.Async {
		ended, end := context.WithCancel(context.Background())
		end()
		producer.Flush(ended) // ends the lingering, and does not wait
	}
	if w.Async {
		return failure(errs)
	}
	select {
	case <-c.done:
		return failure(c.errs)
	case <-ctx.Done():
		return ctx.Err()
	}
}

// noted stores the error of message i of n. errs stays nil until a message fails.
func noted(errs kafka.WriteErrors, n, i int, err error) kafka.WriteErrors {
	if err == nil {
		return errs
	}
	if errs == nil {
		errs = make(kafka.WriteErrors, n)
	}
	errs[i] = err
	return errs
}

// failure returns the error of a call for the errors of its messages.
func failure(errs kafka.WriteErrors) error {
	if errs.Count() == 0 {
		return nil
	}
	if !slices.ContainsFunc(errs, func(err error) bool { return !rejectedAt(err, "metadata") }) {
		return translated(errs[0]) // kafka-go returns the error of a topic by itself
	}
	for i, err := range errs {
		errs[i] = translated(err)
	}
	return errs
}

// rejectedAt reports whether err is a RecordError with the given Where.
func rejectedAt(err error, where string) bool {
	e, ok := errors.AsType[*omnibus.RecordError](err)
	return ok && e.Where == where
}

// translated converts an error to kafka-go's, because programs compare errors with == and check for kafka.Error.
func translated(err error) error {
	if code, ok := errors.AsType[*kerr.Error](err); ok {
		return kafka.Error(code.Code)
	}
	if code, ok := errors.AsType[kafka.Error](err); ok {
		return code
	}
	switch {
	case errors.Is(err, omnibus.ErrRecordTooLarge):
		return kafka.MessageSizeTooLarge
	case errors.Is(err, omnibus.ErrClosed):
		return io.ErrClosedPipe
	}
	return err
}
