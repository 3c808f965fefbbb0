package omnisarama

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/IBM/sarama"

	"github.com/omnibus-kafka/omnibus"
)

// sender is the common part of the sync and the async producer. sarama's client decides which topics and partitions
// exist, and omnibus sends the messages.
type sender struct {
	config   sarama.Config
	producer *omnibus.Producer
	txn      *txnManager // nil without Producer.Transaction.ID
	topics   sync.Map    // of *topic, by name

	topicLimits map[string]int // see topicMaxMessageBytes

	client                  sarama.Client
	ownsClient              bool
	closingClient           sync.Once
	discovered, discovering atomic.Bool // see discoverBrokers

	interceptMu sync.Mutex // because sarama calls interceptors one after the other
}

// canceledContext returns a context that has already ended, so that calls with it do not wait.
func canceledContext() context.Context {
	ctx, end := context.WithCancel(context.Background())
	end()
	return ctx
}

// enqueuer accepts records: it is the producer, or its open transaction.
type enqueuer interface {
	Enqueue(ctx context.Context, r omnibus.Record) (omnibus.Delivery, error)
	EnqueueFunc(ctx context.Context, r omnibus.Record, callback func(omnibus.Ack, error)) error
}

func (s *sender) currentEnqueuer() (enqueuer, error) {
	if s.txn == nil {
		return s.producer, nil
	}
	return s.txn.current()
}

// enqueue calls submit with the record for a message. The interceptors have already run. The steps have sarama's order,
// so the partitioner may still change the message.
func (s *sender) enqueue(ctx context.Context, t *topicState, m *sarama.ProducerMessage, submit func(enqueuer, omnibus.Record) error) error {
	way, err := s.currentEnqueuer()
	if err == nil {
		err = s.checkSize(m)
	}
	if err != nil {
		return err
	}
	if err = s.awaitTopic(ctx, t); err == nil {
		err = s.choosePartition(t, m)
	} else if listed := t.partitions.Load(); listed != nil && len(*listed) > 0 && ctx.Err() == nil {
		if invalid := t.callPartitioner(m, *listed); errors.Is(err, sarama.ErrOutOfBrokers) { // a failed message has its partition too
			err = cmp.Or(invalid, err)
		}
	}
	if err != nil {
		return err
	}
	r, err := toRecord(t.name, m)
	if err != nil {
		return err
	}
	return submit(way, r)
}

// messageSize returns the size of a message as sarama counts it.
func (s *sender) messageSize(m *sarama.ProducerMessage) int {
	if s.config.Version.IsAtLeast(sarama.V0_11_0_0) || len(m.Headers) > 0 {
		return m.ByteSize(2)
	}
	return m.ByteSize(1)
}

// checkSize rejects a message that is too large. The text is sarama's, because programs have nothing else to recognize it by.
func (s *sender) checkSize(m *sarama.ProducerMessage) error {
	const prefix = "Attempt to produce message larger than configured Producer."
	size := s.messageSize(m)
	switch limit, ofTopic := s.topicLimits[m.Topic]; {
	case ofTopic && size > limit:
		return sarama.ConfigurationError(fmt.Sprintf(prefix+"TopicMaxMessageBytes for topic %q: %d > %d", m.Topic, size, limit))
	case !ofTopic && size > s.config.Producer.MaxMessageBytes:
		return sarama.ConfigurationError(fmt.Sprintf(prefix+"MaxMessageBytes: %d > %d", size, s.config.Producer.MaxMessageBytes))
	}
	return nil
}

// toRecord converts a message that has its partition to a Record.
func toRecord(topic string, m *sarama.ProducerMessage) (r omnibus.Record, err error) {
	r = omnibus.Record{Topic: topic, Partition: omnibus.At(m.Partition), Timestamp: m.Timestamp}
	if m.Key != nil {
		if r.Key, err = m.Key.Encode(); err != nil {
			return r, err
		}
	}
	if m.Value != nil {
		if r.Value, err = m.Value.Encode(); err != nil {
			return r, err
		}
	}
	if len(m.Headers) > 0 {
		r.Headers = make([]omnibus.Header, len(m.Headers))
		for i, h := range m.Headers {
			r.Headers[i] = omnibus.Header{Key: string(h.Key), Value: h.Value}
		}
	}
	return r, nil
}

// runInterceptors calls the application's interceptors, which may change the message.
func (s *sender) runInterceptors(m *sarama.ProducerMessage) {
	if len(s.config.Producer.Interceptors) == 0 {
		return
	}
	s.interceptMu.Lock()
	defer s.interceptMu.Unlock()
	for _, interceptor := range s.config.Producer.Interceptors {
		func() {
			defer func() {
				if r := recover(); r != nil {
					sarama.Logger.Printf("omnisarama: interceptor %T panicked: %v", interceptor, r)
				}
			}()
			interceptor.OnSend(m)
		}()
	}
}

// applyAck stores the result in the message, in the same way as sarama: a timestamp of the application is not changed.
func applyAck(m *sarama.ProducerMessage, ack omnibus.Ack) {
	if ack.Offset >= 0 {
		m.Offset = ack.Offset
	}
	if ack.LogAppendTime {
		m.Timestamp = ack.Timestamp
	}
}

// handleError converts an error to sarama's, and marks the open transaction as failed.
func (s *sender) handleError(err error) error {
	record, sent := err.(*omnibus.RecordError)
	if sent {
		err = toSaramaError(err)
	} else if err == sarama.ErrClosedClient && s.ownsClient {
		err = sarama.ErrShuttingDown
	}
	if sent && (err == sarama.ErrUnknownTopicOrPartition || errors.Is(err, sarama.ErrOutOfBrokers)) {
		s.topic(record.Topic).invalidate()
	}
	if s.txn != nil {
		s.txn.fail(err)
	}
	return err
}

// flush sends all messages and waits until their outcomes have been reported.
func (s *sender) flush() { s.producer.Flush(context.Background()) }

// Producer returns the underlying producer, for metrics and health checks.
func (s *sender) Producer() *omnibus.Producer { return s.producer }
