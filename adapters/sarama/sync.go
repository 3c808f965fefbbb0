package omnisarama

import (
	"context"
	"errors"
	"fmt"

	"github.com/IBM/sarama"

	"github.com/omnibus-kafka/omnibus"
)

// NewSyncProducer is like sarama.NewSyncProducer. If a field of config is not supported, the error is a
// sarama.ConfigurationError that names the field. The result also implements sarama.SyncProducerContext, which sarama has
// since 1.62.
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

func (p *syncProducer) SendMessage(m *sarama.ProducerMessage) (partition int32, offset int64, err error) {
	return p.SendMessageContext(context.Background(), m)
}

func (p *syncProducer) SendMessageContext(ctx context.Context, m *sarama.ProducerMessage) (partition int32, offset int64, err error) {
	d, err := p.submit(ctx, m)
	if err == nil {
		err = p.wait(ctx, m, d)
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
		deliveries[i], errs[i] = p.submit(ctx, m)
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

// submit returns when the message has been accepted.
func (p *syncProducer) submit(ctx context.Context, m *sarama.ProducerMessage) (d omnibus.Delivery, err error) {
	if ctx.Err() != nil {
		return d, notSubmitted(ctx)
	}
	p.intercept(m)
	err = p.enqueue(ctx, p.topic(m.Topic), m, func(ctx context.Context, way way, r omnibus.Record) error {
		if !p.asks {
			r.Opaque = nil // only the partitioner would read it
		}
		var err error
		d, err = way.Enqueue(ctx, r)
		return err
	})
	switch {
	case err == nil:
		return d, nil
	case ctx.Err() != nil && errors.Is(err, context.Cause(ctx)):
		return d, notSubmitted(ctx)
	}
	return d, p.failed(err)
}

func notSubmitted(ctx context.Context) error {
	return fmt.Errorf("%w: %w", errNotSubmitted, ctx.Err())
}

// wait waits for the outcome of a message.
func (p *syncProducer) wait(ctx context.Context, m *sarama.ProducerMessage, d omnibus.Delivery) error {
	ack, err := d.Wait(ctx)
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
