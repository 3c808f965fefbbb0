package omnikafkago

import (
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"time"

	"github.com/segmentio/kafka-go"

	"github.com/omnibus-kafka/omnibus"
)

// WriteMessages writes messages, and waits for them unless Async is set. If a message is invalid, or its topic or the
// cluster is not found, the error is that cause, and no message is written. If single messages fail, the error is a
// kafka.WriteErrors. If ctx ends first, the error is that of ctx, and the messages may still be written.
func (w *Writer) WriteMessages(ctx context.Context, messages ...kafka.Message) error {
	if err := w.open(); err != nil {
		return err
	}
	defer w.calls.Done()
	if len(messages) == 0 {
		return nil
	}
	if err := w.checkMessages(messages); err != nil {
		return err
	}
	reached, err := w.lookupTopics(ctx, messages)
	switch {
	case err != nil:
	case reached && !w.Async && w.Completion == nil && !maySplit(ctx, messages):
		err = w.send(ctx, messages)
	default:
		err = w.enqueue(ctx, messages)
	}
	if err != nil && ctx.Err() != nil {
		return ctx.Err()
	}
	return err
}

// maySplit reports whether ctx may end between two of the messages.
func maySplit(ctx context.Context, messages []kafka.Message) bool {
	return len(messages) > 1 && ctx.Done() != nil
}

// acceptGrace is how long a call still passes messages to the producer after its context has ended. kafka-go accepts all messages
// of a call or none; with this grace, only full memory splits a call.
const acceptGrace = 100 * time.Millisecond

// withAcceptGrace returns a context that ends acceptGrace after ctx.
func withAcceptGrace(ctx context.Context) (_ context.Context, release func() bool) {
	later, cancel := context.WithCancel(context.WithoutCancel(ctx))
	return later, context.AfterFunc(ctx, func() { time.AfterFunc(acceptGrace, cancel) })
}

// checkMessages returns an error if one of the messages is invalid.
func (w *Writer) checkMessages(messages []kafka.Message) error {
	if w.RequiredAcks != w.acks { // ignoring it could lose messages that the program takes for acknowledged
		return errors.New("omnikafkago: Writer.RequiredAcks was changed after the first use: set it before, or use another Writer")
	}
	most := w.engine.limits.batchBytes
	for i := range messages {
		switch m := &messages[i]; {
		case messageSize(m) > most:
			return kafka.MessageTooLargeError{Message: *m, Remaining: slices.Concat(messages[:i], messages[i+1:])}
		case w.Topic != "" && m.Topic != "":
			return errors.New("omnikafkago: both Writer.Topic and Message.Topic are set: set only one of them")
		case w.Topic == "" && m.Topic == "":
			return errors.New("omnikafkago: neither Writer.Topic nor Message.Topic is set: set one of them")
		}
	}
	return nil
}

// messageSize returns how much of BatchBytes a message uses. It counts like kafka-go: the fields of the old message format,
// and the headers.
func messageSize(m *kafka.Message) int64 {
	const fields = 4 + 1 + 1 + 4 + 4 + 8
	if len(m.Headers) == 0 {
		return int64(fields + len(m.Key) + len(m.Value) + 1)
	}
	var scratch [binary.MaxVarintLen64]byte
	varint := func(n int) int { return binary.PutVarint(scratch[:], int64(n)) }
	bytes := fields + len(m.Key) + len(m.Value) + varint(len(m.Headers))
	for _, h := range m.Headers {
		bytes += varint(len(h.Key)) + len(h.Key) + varint(len(h.Value)) + len(h.Value)
	}
	return int64(bytes)
}

// send sends the messages and waits for them.
func (w *Writer) send(ctx context.Context, messages []kafka.Message) error {
	var errs kafka.WriteErrors
	records := make([]omnibus.Record, 0, len(messages))
	for i := range messages {
		t := w.topic(w.Topic + messages[i].Topic)
		n, err := w.choosePartition(t, &messages[i])
		if errs = setWriteError(errs, len(messages), i, err); err == nil {
			records = append(records, toRecord(t, n, &messages[i]))
		}
	}
	results := w.engine.producer.SendAll(ctx, records)
	for i := range messages {
		if errs == nil || errs[i] == nil {
			errs, results = setWriteError(errs, len(messages), i, results[0].Err), results[1:]
		}
	}
	return writeMessagesError(errs)
}

// enqueue sends the messages. Unless Async is set, it waits for their outcomes and for Completion.
func (w *Writer) enqueue(ctx context.Context, messages []kafka.Message) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	var c *writeCall
	if !w.Async {
		c = &writeCall{errs: make(kafka.WriteErrors, len(messages)), done: make(chan struct{})}
		c.remaining.Store(int64(len(messages)))
	}
	accepting := ctx
	if maySplit(ctx, messages) {
		var release func() bool
		accepting, release = withAcceptGrace(ctx)
		defer release()
	}
	own := w.allocMessages(len(messages))
	for i := range own {
		m := &own[i]
		m.call, m.index = c, int32(i)
		if err := w.routeMessage(accepting, &messages[i], m); err != nil && accepting.Err() != nil {
			return ctx.Err()
		} else if err != nil {
			w.reject([]*messageState{m}, err)
		}
	}
	if w.Async {
		return nil
	}
	w.engine.producer.Flush(w.canceledCtx) // ends the lingering, and does not wait
	select {
	case <-c.done:
		return writeMessagesError(c.errs)
	case <-ctx.Done():
		return ctx.Err()
	}
}

// routeMessage chooses the partition of a message, and passes it to the producer or to the backlog of its topic.
func (w *Writer) routeMessage(ctx context.Context, m *kafka.Message, own *messageState) error {
	t := w.topic(w.Topic + m.Topic)
	n, err := w.choosePartition(t, m)
	if err != nil {
		own.copied = []kafka.Message{*m}
		return err
	}
	if w.Completion != nil {
		own.partition = t.layout.Load().partitions[n]
		own.copied = own.partition.store.add(m)
	}
	r := toRecord(t, n, m)
	r.Opaque = own
	if !t.ready.Load() {
		if postponed, err := w.addToBacklog(ctx, t, r, messageSize(m)); postponed || err != nil {
			return err
		}
	}
	if err = w.submit(ctx, r); isRecordErrorAt(err, omnibus.WherePartitioner) {
		w.engine.refreshedFor.Store(t.name, nil)
		t.ready.Store(false) // so that the next messages wait together
	}
	return err
}

// submit passes a record to the producer. Its Opaque is its message.
func (w *Writer) submit(ctx context.Context, r omnibus.Record) error {
	if !w.Async || w.Completion != nil {
		return w.engine.producer.EnqueueFunc(ctx, r, w.callback)
	}
	r.Opaque = nil
	_, err := w.engine.producer.Enqueue(ctx, r)
	return err
}
