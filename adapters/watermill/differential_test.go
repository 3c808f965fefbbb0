package omniwatermill

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/ThreeDotsLabs/watermill-kafka/v3/pkg/kafka"
	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/rcrowley/go-metrics"

	"github.com/omnibus-kafka/omnibus/internal/sim/differential"
)

// intended is the table of docs/from-watermill.md.
var intended = differential.AllowedDifferences{
	{Case: "a lost response", Original: "duplicates the message", Adapter: "does not with `sarama.WaitForAll`, because it asks the leader before a retry", Allows: differential.AllowLeaderQuery},
	{
		Case: "no leader can be reached, or the topic was deleted", Original: "fails after one to three rounds of `Metadata.Retry`", Adapter: "fails after three rounds: 18 s by default",
		Allows: differential.AllowWithinTimeout,
	},
	{Case: "an outage outlasts the retries", Original: "fails some messages", Adapter: "fails all messages that have waited that long", Allows: differential.AllowBatchFailsTogether},
	{
		Case: "brokers do not respond within `Net.ReadTimeout`", Original: "may fail a message before its last retry",
		Adapter: "uses all retries; with `sarama.WaitForLocal` each may duplicate the message", Allows: differential.AllowOtherPatience,
	},
	{Case: "an outage ends near the last retry", Original: "the message may succeed or fail", Adapter: "the same, but not always with the same result", Allows: differential.AllowLastAttempt},
	{
		Case: "the error after repeated failures", Original: "\"circuit breaker is open\", or `ErrNotConnected`", Adapter: "the cause of the failures",
		Allows: func(d differential.Difference) bool {
			return d.Kind == differential.OtherErr && (d.Original.Class == breaker || errors.Is(d.Original.Err, sarama.ErrNotConnected))
		},
	},
	{
		Case: "with `sarama.NoResponse`, a broker rejects a message", Original: "loses it and some that follow",
		Adapter: "the same, but not always the same messages", Allows: differential.AllowClosedConnection,
	},
	{Case: "a batch is too large for the topic", Original: "fails the batch", Adapter: "splits the batch, and fails only messages that are too large", Allows: differential.AllowBatchSplit},
}

var suite = differential.Suite{Draw: drawProgram, Intended: intended}

func TestDifferential_Simulated(t *testing.T) {
	metrics.UseNilMetrics = true // their goroutine would run for the whole simulated time
	suite.SimulateWithSarama(t, 50)
}
func TestDifferential_OnKafka(t *testing.T) { suite.RunOnKafka(t) }
func TestDifferential_Page(t *testing.T)    { intended.CheckDocumented(t, "../../docs/from-watermill.md") }

const breaker = "circuit breaker is open"

// classOf returns what a program can tell about an error.
func classOf(err error) string {
	if code, ok := errors.AsType[sarama.KError](err); ok {
		return fmt.Sprint("code ", int16(code))
	}
	if text, ok := errors.AsType[sarama.ConfigurationError](err); ok {
		return string(text)
	}
	for ; err != nil; err = errors.Unwrap(err) {
		if err.Error() == breaker {
			return breaker
		}
	}
	return "connection"
}

func open(adapter bool, config kafka.PublisherConfig) (message.Publisher, error) {
	if adapter {
		return NewPublisher(config, nil)
	}
	return kafka.NewPublisher(config, nil)
}

// drawProgram draws few of sarama's settings, because the test of its adapter draws them all.
func drawProgram(r *rand.Rand) *differential.Program {
	acks, retries := differential.Pick[sarama.RequiredAcks](r, 1, 1, -1, 0), differential.Pick(r, 10, 10, 0, 3)
	timeout, limit := differential.Pick(r, 10*time.Second, time.Second, 5000), differential.Pick(r, 1<<20, 1<<20, 500, 50_000_000)
	keyed, traced := r.IntN(2) == 0, r.IntN(4) == 0
	return &differential.Program{
		Settings: fmt.Sprintf("acks %d, %d retries, Timeout %v, MaxMessageBytes %d, keys: %v, traced: %v", acks, retries, timeout, limit, keyed, traced),
		Acks:     int(acks), Attempts: retries + 1, NoTimes: true, Timeout: 30 * time.Second,
		Patience: 18 * time.Second, Pauses: time.Duration(retries) * 100 * time.Millisecond,
		Placed: func(differential.Message) bool { return keyed },
		Open: func(adapter bool, link *differential.Link) (differential.Client, error) {
			c := kafka.DefaultSaramaSyncPublisherConfig()
			c.Net.Proxy.Enable, c.Net.Proxy.Dialer, c.Metadata.RefreshFrequency = true, link, refreshFrequency
			c.Producer.RequiredAcks, c.Producer.Retry.Max, c.Producer.Timeout, c.Producer.MaxMessageBytes = acks, retries, timeout, limit
			config := kafka.PublisherConfig{Brokers: []string{differential.Bootstrap}, Marshaler: kafka.DefaultMarshaler{}, OverwriteSaramaConfig: c, OTELEnabled: traced}
			if keyed {
				config.Marshaler = kafka.NewWithPartitioningMarshaler(func(_ string, m *message.Message) (string, error) { return m.Metadata.Get("key"), nil })
			}
			p, err := open(adapter, config)
			return program{p}, err
		},
	}
}

const refreshFrequency = 30 * time.Second

type program struct{ publisher message.Publisher }

func (p program) Send(messages []differential.Message, report func(int, differential.Outcome)) {
	for _, m := range messages {
		sent, began := message.NewMessage(strconv.Itoa(m.ID), m.Value), time.Now()
		sent.Metadata.Set("key", string(m.Key))
		err := p.publisher.Publish(m.Topic, sent)
		report(m.ID, differential.Outcome{Err: err, Class: classOf(err), Partition: -1, Offset: -1, Took: time.Since(began)})
	}
}

func (p program) Refresh(string) { time.Sleep(refreshFrequency + 2*time.Second) }

func (p program) Close() { p.publisher.Close() }
