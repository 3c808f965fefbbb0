package omnisarama

import (
	"context"
	"errors"
	"fmt"

	"github.com/IBM/sarama"

	"github.com/omnibus-kafka/omnibus"
)

// NewSyncProducer is like sarama.NewSyncProducer. If a field of config is not supported, the error is a
// sarama.ConfigurationError that names the field. The result also implements sarama.SyncProducerContext.
func NewSyncProducer(addrs []string, config *sarama.Config) (sarama.SyncProducer, error) {
	if config == nil {
		config = sarama.NewConfig()
		config.Producer.Return.Successes = true
	}
	for field, set := range map[string]bool{"Errors": config.Producer.Return.Errors, "Successes": config.Producer.Return.Successes} {
		if !set {
			return nil, wrong("Producer.Return."+field, false, "true for a SyncProducer")
		}
	}
	s, err := open(addrs, config)
	if err != nil {
		return nil, err
	}
	return &syncProducer{sender: s, transactional: transactional{s.txn, s.settle}}, nil
}

// NewSyncProducerFromClient is like sarama.NewSyncProducerFromClient, but the producer opens its own connections to the
// client's brokers.
func NewSyncProducerFromClient(client sarama.Client) (sarama.SyncProducer, error) {
	addrs, config, err := fromClient(client)
	if err != nil {
		return nil, err
	}
	return NewSyncProducer(addrs, config)
}

type syncProducer struct {
	*sender
	transactional
}

var _ sarama.SyncProducerContext = (*syncProducer)(nil)

func (p *syncProducer) SendMessage(m *sarama.ProducerMessage) (partition int32, offset int64, err error) {
	return p.SendMessageContext(context.Background(), m)
}

func (p *syncProducer) SendMessageContext(ctx context.Context, m *sarama.ProducerMessage) (partition int32, offset int64, err error) {
	t, err := p.prepare(ctx, m)
	if err == nil {
		err = p.send(ctx, t, m)
	}
	if err != nil {
		return -1, -1, err
	}
	return m.Partition, m.Offset, nil
}

func (p *syncProducer) SendMessages(messages []*sarama.ProducerMessage) error {
	return p.SendMessagesContext(context.Background(), messages)
}

func (p *syncProducer) SendMessagesContext(ctx context.Context, messages []*sarama.ProducerMessage) error {
	deliveries, errs := make([]omnibus.Delivery, len(messages)), make([]error, len(messages))
	for i, m := range messages {
		var t *topic
		if t, errs[i] = p.prepare(ctx, m); errs[i] == nil {
			deliveries[i], errs[i] = p.submit(ctx, t, m)
		}
	}
	p.producer.Flush(ended()) // ends their lingering
	var failed sarama.ProducerErrors
	interrupted := false
	for i, m := range messages {
		if errs[i] == nil {
			errs[i] = p.wait(ctx, m, deliveries[i])
		}
		if errs[i] != nil {
			failed = append(failed, &sarama.ProducerError{Msg: m, Err: errs[i]})
			interrupted = interrupted || ctx.Err() != nil && errors.Is(errs[i], ctx.Err())
		}
	}
	switch {
	case interrupted:
		return errors.Join(ctx.Err(), failed)
	case failed != nil:
		return failed
	}
	return nil
}

// prepare calls the interceptors, and returns the topic that the message has then.
func (p *syncProducer) prepare(ctx context.Context, m *sarama.ProducerMessage) (*topic, error) {
	if ctx.Err() != nil {
		return nil, notSubmitted(ctx)
	}
	p.intercept(m)
	return p.topic(m.Topic), nil
}

// send is submit and wait. If possible it calls Producer.Send, which saves a lone caller a third of the CPU time.
func (p *syncProducer) send(ctx context.Context, t *topic, m *sarama.ProducerMessage) error {
	if p.sender.txn != nil || !t.known.Load() {
		d, err := p.submit(ctx, t, m)
		if err != nil {
			return err
		}
		return p.wait(ctx, m, d)
	}
	r, err := p.record(m)
	if err != nil {
		return p.failed(err)
	}
	ack, err := p.producer.Send(ctx, p.unlabeled(r))
	// Not errors.As: a PendingError wraps the cause of ctx, which may be another message's error.
	if failure, ok := err.(*omnibus.RecordError); ok && failure.Where != "queue" && failure.Where != "in flight" {
		t.known.Store(false)
		return p.rejected(ctx, err)
	}
	return p.settled(ctx, m, ack, err)
}

// submit returns when the message has been accepted.
func (p *syncProducer) submit(ctx context.Context, t *topic, m *sarama.ProducerMessage) (d omnibus.Delivery, err error) {
	err = p.enqueue(ctx, t, m, func(ctx context.Context, way way, r omnibus.Record) (err error) {
		d, err = way.Enqueue(ctx, p.unlabeled(r))
		return err
	})
	if err != nil {
		return d, p.rejected(ctx, err)
	}
	return d, nil
}

// unlabeled returns the record without its message, unless the application's partitioner reads that.
func (p *syncProducer) unlabeled(r omnibus.Record) omnibus.Record {
	if !p.asks {
		r.Opaque = nil
	}
	return r
}

// rejected returns the error of a message that was not accepted.
func (p *syncProducer) rejected(ctx context.Context, err error) error {
	if ctx.Err() != nil && errors.Is(err, context.Cause(ctx)) {
		return notSubmitted(ctx)
	}
	return p.failed(err)
}

func notSubmitted(ctx context.Context) error {
	return fmt.Errorf("%w: %w", sarama.ErrMessageNotSubmitted, ctx.Err())
}

// wait waits for the outcome of a message.
func (p *syncProducer) wait(ctx context.Context, m *sarama.ProducerMessage, d omnibus.Delivery) error {
	ack, err := d.Wait(ctx)
	return p.settled(ctx, m, ack, err)
}

// settled stores the outcome of an accepted message, or returns its error.
func (p *syncProducer) settled(ctx context.Context, m *sarama.ProducerMessage, ack omnibus.Ack, err error) error {
	if _, pending := errors.AsType[*omnibus.PendingError](err); pending {
		return ctx.Err()
	}
	if err != nil {
		return p.failed(err)
	}
	written(m, ack)
	return nil
}

// Close waits for all messages. Their errors have already been returned by the calls that sent them.
func (p *syncProducer) Close() error {
	p.producer.Shutdown(context.Background())
	return nil
}
