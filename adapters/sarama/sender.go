package omnisarama

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/IBM/sarama"

	"github.com/omnibus-kafka/omnibus"
)

// sender is the common part of the sync and the async producer.
type sender struct {
	config   sarama.Config
	producer *omnibus.Producer
	txn      *transactions // nil without Producer.Transaction.ID

	topics sync.Map // of *topic, by name
	asks   bool     // whether the application's own partitioner is used

	intercepting sync.Mutex // because sarama calls interceptors one after the other
}

// open creates the producer. Like sarama, it fails if no broker can be reached, unless Metadata.Full is false.
func open(addrs []string, c *sarama.Config) (*sender, error) {
	if err := c.Validate(); err != nil {
		return nil, err
	}
	if len(addrs) == 0 {
		return nil, sarama.ConfigurationError("no broker is named: want one address or more, such as \"localhost:9092\"")
	}
	s := &sender{config: *c}
	config, err := configured(addrs, &s.config)
	if err != nil {
		return nil, err
	}
	s.partition(&config)
	if s.producer, err = omnibus.Open(context.Background(), config); err != nil {
		return nil, sarama.ConfigurationError(err.Error())
	}
	if err := s.begin(); err != nil {
		s.producer.Shutdown(ended())
		return nil, err
	}
	return s, nil
}

// ended returns a context that has already ended, so that calls with it do not wait.
func ended() context.Context {
	ctx, end := context.WithCancel(context.Background())
	end()
	return ctx
}

// begin waits for the cluster, and takes over the transactional id.
func (s *sender) begin() error {
	if s.config.Metadata.Full {
		if err := s.reach(context.Background()); err != nil {
			return err
		}
	}
	if s.config.Producer.Transaction.ID == "" {
		return nil
	}
	var err error
	s.txn, err = newTransactions(s.producer)
	return err
}

// reach returns when a broker has answered. If all of them fail, it retries according to Metadata.Retry.
func (s *sender) reach(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, s.patience())
	defer cancel()
	retry := &s.config.Metadata.Retry
	for tries := 1; ; tries++ {
		err := s.producer.Ping(ctx)
		switch {
		case err == nil:
			return nil
		case tries > retry.Max || ctx.Err() != nil:
			return sarama.Wrap(sarama.ErrOutOfBrokers, err)
		}
		pause := retry.Backoff
		if retry.BackoffFunc != nil {
			pause = retry.BackoffFunc(tries, retry.Max)
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
		}
	}
}

// patience returns how long a constructor, or the first message of a topic, waits for the cluster.
func (s *sender) patience() time.Duration {
	if s.config.Metadata.Timeout > 0 {
		return s.config.Metadata.Timeout
	}
	return time.Minute
}

// fromClient returns the broker addresses and the configuration of a client.
func fromClient(client sarama.Client) ([]string, *sarama.Config, error) {
	if client.Closed() {
		return nil, nil, sarama.ErrClosedClient
	}
	if len(client.Brokers()) == 0 { // it has not requested metadata yet
		if err := client.RefreshMetadata(); err != nil {
			return nil, nil, err
		}
	}
	var addrs []string
	for _, broker := range client.Brokers() {
		addrs = append(addrs, broker.Addr())
	}
	return addrs, client.Config(), nil
}

// way accepts records: it is the producer, or its open transaction.
type way interface {
	Enqueue(ctx context.Context, r omnibus.Record) (omnibus.Delivery, error)
	EnqueueFunc(ctx context.Context, r omnibus.Record, callback func(omnibus.Ack, error)) error
}

func (s *sender) way() (way, error) {
	if s.txn == nil {
		return s.producer, nil
	}
	return s.txn.current()
}

// enqueue calls submit with the record for a message. The interceptors have already run. For a topic's first message,
// it waits for the cluster and limits the time of submit.
func (s *sender) enqueue(ctx context.Context, t *topic, m *sarama.ProducerMessage, submit func(context.Context, way, omnibus.Record) error) error {
	r, err := s.record(m)
	if err != nil {
		return err
	}
	way, err := s.way()
	if err != nil {
		return err
	}
	if !t.known.Load() {
		if err := s.reach(ctx); err != nil {
			return err
		}
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, s.patience(), sarama.ErrOutOfBrokers)
		defer cancel()
	}
	err = submit(ctx, way, r)
	if known := err == nil; known != t.known.Load() {
		t.known.Store(known)
	}
	return err
}

// record converts a message to a Record.
func (s *sender) record(m *sarama.ProducerMessage) (r omnibus.Record, err error) {
	const headers = 2 // the message version that has headers, for ByteSize
	if size := m.ByteSize(headers); size > s.config.Producer.MaxMessageBytes {
		return r, sarama.ConfigurationError(fmt.Sprintf("a message takes %d bytes: want at most Producer.MaxMessageBytes, which is %d", size, s.config.Producer.MaxMessageBytes))
	}
	r = omnibus.Record{Topic: m.Topic, Timestamp: m.Timestamp, Opaque: m}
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

// intercept calls the application's interceptors, which may change the message.
func (s *sender) intercept(m *sarama.ProducerMessage) {
	if len(s.config.Producer.Interceptors) == 0 {
		return
	}
	s.intercepting.Lock()
	defer s.intercepting.Unlock()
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

// written stores the result in the message, in the same way as sarama: a timestamp of the application is not changed.
func written(m *sarama.ProducerMessage, ack omnibus.Ack) {
	m.Partition = ack.Partition
	if ack.Offset >= 0 {
		m.Offset = ack.Offset
	}
	if ack.LogAppendTime {
		m.Timestamp = ack.Timestamp
	}
}

// failed converts an error to sarama's, and marks the open transaction as failed.
func (s *sender) failed(err error) error {
	err = translated(err)
	if s.txn != nil {
		s.txn.fail(err)
	}
	return err
}

// settle sends all messages and waits until their outcomes have been reported.
func (s *sender) settle() { s.producer.Flush(context.Background()) }

// Producer returns the underlying producer, for metrics and health checks.
func (s *sender) Producer() *omnibus.Producer { return s.producer }
