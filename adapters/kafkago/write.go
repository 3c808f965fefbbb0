package omnikafkago

import (
	"context"
	"encoding/binary"
	"errors"
	"slices"

	"github.com/segmentio/kafka-go"

	"github.com/omnibus-kafka/omnibus"
)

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
	most := w.used.batchBytes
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

// find checks, for the first message of each topic, that a broker answers and that the topic exists or may be created.
// Like kafka-go, it does not wait for brokers that refuse connections.
func (w *Writer) find(ctx context.Context, producer *omnibus.Producer, messages []kafka.Message) error {
	for i := range messages {
		if i > 0 && messages[i].Topic == messages[i-1].Topic {
			continue
		}
		topic := w.Topic + messages[i].Topic // one of them is empty
		if last := w.lastKnown.Load(); last != nil && *last == topic {
			continue
		}
		if _, ok := w.known.Load(topic); ok {
			continue
		}
		limited, cancel := context.WithTimeout(ctx, w.used.readTimeout)
		err := producer.Ping(limited)
		cancel()
		if err == nil && !w.AllowAutoTopicCreation {
			_, err = producer.PartitionsFor(ctx, topic)
		}
		if err != nil {
			return translated(err)
		}
		w.known.Store(topic, nil)
		w.lastKnown.Store(new(topic))
	}
	return nil
}

// send sends the messages and waits for them.
func (w *Writer) send(ctx context.Context, producer *omnibus.Producer, messages []kafka.Message) error {
	own, records := make([]message, len(messages)), make([]omnibus.Record, len(messages))
	copies := slices.Clone(messages)
	for i := range own {
		own[i].one = copies[i : i+1]
		records[i] = w.record(&own[i])
	}
	var errs kafka.WriteErrors
	for i, result := range producer.SendAll(ctx, records) {
		errs = noted(errs, len(messages), i, result.Err)
	}
	return failure(errs)
}

// enqueue sends the messages. Unless Async is set, it waits until Completion has been called for them.
func (w *Writer) enqueue(ctx context.Context, producer *omnibus.Producer, messages []kafka.Message) error {
	var c *call
	if !w.Async {
		c = &call{errs: make(kafka.WriteErrors, len(messages)), done: make(chan struct{})}
		c.open.Store(int64(len(messages)))
	}
	var errs kafka.WriteErrors
	var err error
	own, flush := w.reserve(len(messages)), !w.Async
	offer := w.offers.Get().(*[1]kafka.Message)
	for i := range own {
		m := &own[i]
		offer[0], m.one, m.call, m.index = messages[i], offer[:], c, int32(i)
		switch {
		case rejectedAt(err, "buffer"), rejectedAt(err, "metadata") && messages[i].Topic == messages[i-1].Topic:
			// The message fails like the previous one, instead of waiting for ReadTimeout again.
		case w.Completion != nil:
			err = producer.EnqueueFunc(ctx, w.record(m), w.callback)
		default:
			_, err = producer.Enqueue(ctx, w.record(m))
		}
		errs, flush = noted(errs, len(messages), i, err), flush || m.fills
		if err != nil || w.Completion == nil {
			m.end(err)
		}
	}
	clear(offer[:])
	w.offers.Put(offer)
	if flush {
		producer.Flush(w.ended) // ends the lingering, and does not wait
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
