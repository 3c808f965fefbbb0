package omnisarama

import (
	"context"
	"errors"
	"net"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/IBM/sarama"
	"github.com/rcrowley/go-metrics"

	"github.com/omnibus-kafka/omnibus/kafkatest"
)

func init() { metrics.UseNilMetrics = true } // their goroutine would never leave a test's simulated time

func newAsync(t *testing.T, addrs []string, c *sarama.Config) sarama.AsyncProducer {
	p, err := NewAsyncProducer(addrs, c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { p.Close() })
	return p
}

func text(topic, value string) *sarama.ProducerMessage {
	return &sarama.ProducerMessage{Topic: topic, Value: sarama.StringEncoder(value)}
}

func TestMessagesComeBackInOrderWithTheirPlaces(t *testing.T) {
	const messages = 1000
	c := kafkatest.Start(t, kafkatest.Topic("orders", 1))
	p := newAsync(t, c.Brokers(), settings())
	go func() {
		for i := range messages {
			m := text("orders", strconv.Itoa(i))
			m.Metadata = i
			p.Input() <- m
		}
	}()
	for i := range messages {
		if m := <-p.Successes(); m.Metadata != i || m.Offset != int64(i) || !m.Timestamp.IsZero() {
			t.Fatalf("message %d: %+v", i, m)
		}
	}
	for i, r := range c.Records("orders")[0] {
		if string(r.Value) != strconv.Itoa(i) {
			t.Fatalf("offset %d has %q", i, r.Value)
		}
	}
}

func TestChannelsCloseInSaramasOrder(t *testing.T) {
	c := kafkatest.Start(t, kafkatest.Topic("orders", 1))
	config := settings()
	config.Producer.Flush.Frequency = time.Hour // Close does not wait for this
	p := newAsync(t, c.Brokers(), config)
	p.Input() <- text("orders", "last")
	p.AsyncClose()
	if m, open := <-p.Successes(); !open || m.Offset != 0 {
		t.Errorf("%+v, open: %v", m, open)
	}
	if _, open := <-p.Successes(); open {
		t.Fatal("a second message was written")
	}
	select {
	case err, open := <-p.Errors():
		if open {
			t.Error(err)
		}
	default:
		t.Error("Errors is open when Successes is closed")
	}
	defer func() {
		if recover() == nil {
			t.Error("Input is open")
		}
	}()
	p.Input() <- text("orders", "late")
}

func TestCloseReturnsTheErrorsThatNobodyRead(t *testing.T) {
	c := kafkatest.Start(t, kafkatest.Topic("orders", 1))
	config := settings()
	config.Producer.MaxMessageBytes = 100
	p := newAsync(t, c.Brokers(), config)
	large := text("orders", string(make([]byte, 200)))
	p.Input() <- large
	p.Input() <- text("orders", "small")
	errs, ok := p.Close().(sarama.ProducerErrors)
	if !ok || len(errs) != 1 || errs[0].Msg != large {
		t.Fatalf("%v", errs)
	}
	if _, ok := errors.AsType[sarama.ConfigurationError](errs[0]); !ok {
		t.Errorf("%#v", errs[0].Err)
	}
}

func TestEnoughMessagesLingerNoLonger(t *testing.T) {
	for _, flush := range []struct{ messages, most, sent int }{{10, 0, 10}, {0, 10, 10}, {10, 50, 10}, {1, 0, 1}} {
		synctest.Test(t, func(t *testing.T) {
			c, config := inMemory(t, kafkatest.Topic("orders", 3))
			config.Producer.Flush.Frequency, config.Producer.Flush.Messages, config.Producer.Flush.MaxMessages = time.Hour, flush.messages, flush.most
			p, began := newAsync(t, c.Brokers(), config), time.Now()
			for range 2 {
				for range flush.sent {
					p.Input() <- text("orders", "v")
				}
				for range flush.sent {
					<-p.Successes()
				}
			}
			if took := time.Since(began); took > time.Minute {
				t.Errorf("%+v: it took %v", flush, took)
			}
		})
	}
}

// inMemory starts a cluster for a test in simulated time, and returns the settings that connect to it.
func inMemory(t *testing.T, options ...kafkatest.Option) (*kafkatest.Cluster, *sarama.Config) {
	c, config := kafkatest.Start(t, append(options, kafkatest.InMemory())...), settings()
	config.Net.Proxy.Enable, config.Net.Proxy.Dialer = true, dialer{c}
	return c, config
}

// dialer connects to an in-memory cluster.
type dialer struct{ *kafkatest.Cluster }

func (d dialer) Dial(network, address string) (net.Conn, error) {
	return d.Cluster.Dial(context.Background(), network, address)
}

func (d dialer) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	return d.Cluster.Dial(ctx, network, address)
}

func TestAMissingTopicHoldsUpNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, config := inMemory(t, kafkatest.Topic("orders", 1))
		p := newAsync(t, c.Brokers(), config)
		began := time.Now()
		p.Input() <- text("missing", "a")
		p.Input() <- text("orders", "b")
		<-p.Successes()
		if took := time.Since(began); took > time.Second {
			t.Errorf("it took %v", took)
		}
		if err := <-p.Errors(); err.Err != sarama.ErrUnknownTopicOrPartition || err.Msg.Topic != "missing" {
			t.Errorf("%v", err)
		}
		p.Close()
	})
}
