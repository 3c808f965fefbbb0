package omniwatermill

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/ThreeDotsLabs/watermill"
	"github.com/ThreeDotsLabs/watermill-kafka/v3/pkg/kafka"
	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/ThreeDotsLabs/watermill/pubsub/tests"

	"github.com/omnibus-kafka/omnibus/kafkatest"
)

func newPublisher(t testing.TB, config kafka.PublisherConfig) *Publisher {
	t.Helper()
	p, err := NewPublisher(config, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { p.Close() })
	return p
}

func TestMessagesArriveAsWatermillWritesThem(t *testing.T) {
	c := kafkatest.Start(t, kafkatest.Topic("orders", 1))
	p := newPublisher(t, kafka.PublisherConfig{Brokers: c.Brokers(), OTELEnabled: true})
	m := message.NewMessage("7", message.Payload("tea"))
	m.Metadata.Set("shop", "north")
	if err := p.Publish("orders", m, message.NewMessage("8", nil)); err != nil {
		t.Fatal(err)
	}
	records := c.Records("orders")[0]
	if len(records) != 2 || string(records[0].Value) != "tea" {
		t.Fatalf("the topic has %v", records)
	}
	headers := make(map[string]string)
	for _, h := range records[0].Headers {
		headers[h.Key] = string(h.Value)
	}
	if headers[kafka.UUIDHeaderKey] != "7" || headers["shop"] != "north" {
		t.Errorf("headers %v", headers)
	}
}

func TestALoggerThatWantsTracesGetsOneForEachMessage(t *testing.T) {
	c := kafkatest.Start(t, kafkatest.Topic("orders", 1))
	var log strings.Builder
	config := kafka.PublisherConfig{Brokers: c.Brokers()}
	p, err := NewPublisher(config, watermill.NewStdLoggerWithOut(&log, false, true))
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	if err := p.Publish("orders", message.NewMessage("7", nil), message.NewMessage("8", nil)); err != nil {
		t.Fatal(err)
	}
	if got := log.String(); strings.Count(got, "Message sent to Kafka") != 2 || !strings.Contains(got, "kafka_partition_offset=1") {
		t.Errorf("the log has %q", got)
	}
}

func TestNothingIsPublishedBehindAMessageThatFails(t *testing.T) {
	c := kafkatest.Start(t, kafkatest.Topic("orders", 1))
	settings := kafka.DefaultSaramaSyncPublisherConfig()
	settings.Producer.MaxMessageBytes = 1000
	p := newPublisher(t, kafka.PublisherConfig{Brokers: c.Brokers(), OverwriteSaramaConfig: settings})
	err := p.Publish("orders", message.NewMessage("1", nil), message.NewMessage("2", make([]byte, 2000)), message.NewMessage("3", nil))
	if _, tooLarge := errors.AsType[sarama.ConfigurationError](err); !tooLarge {
		t.Errorf("error %v", err)
	}
	if n := len(c.Records("orders")[0]); n != 1 {
		t.Errorf("%d messages were published, want 1", n)
	}
}

func TestAClosedPublisherRefusesMessages(t *testing.T) {
	c := kafkatest.Start(t, kafkatest.Topic("orders", 1))
	p := newPublisher(t, kafka.PublisherConfig{Brokers: c.Brokers()})
	if err := errors.Join(p.Close(), p.Close()); err != nil {
		t.Error(err)
	}
	if err := p.Publish("orders", message.NewMessage("1", nil)); err == nil {
		t.Error("a message was published")
	}
}

func TestWhatIsMissingOrCannotBeHonouredIsNamed(t *testing.T) {
	settings := kafka.DefaultSaramaSyncPublisherConfig()
	settings.Producer.RequiredAcks = 2
	brokers := kafkatest.Start(t).Brokers()
	for _, config := range []kafka.PublisherConfig{
		{Marshaler: kafka.DefaultMarshaler{}},
		{Brokers: brokers, Marshaler: kafka.DefaultMarshaler{}, OverwriteSaramaConfig: settings},
	} {
		if _, err := NewPublisher(config, nil); err == nil {
			t.Errorf("%+v is accepted", config)
		}
	}
}

// TestWatermillsOwnSuitePasses runs watermill's tests for Pub/Sub implementations, with watermill's subscriber and real
// Kafka.
func TestWatermillsOwnSuitePasses(t *testing.T) {
	if testing.Short() {
		t.Skip("takes minutes")
	}
	kafkatest.RequireKafka(t)
	brokers := kafkatest.StartKafka(t, 1).Brokers()
	marshaler := kafka.NewWithPartitioningMarshaler(func(_ string, m *message.Message) (string, error) { return m.Metadata.Get("partition_key"), nil })
	inGroup := func(t *testing.T, group string) (message.Publisher, message.Subscriber) {
		settings := kafka.DefaultSaramaSubscriberConfig()
		settings.Consumer.Offsets.Initial = sarama.OffsetOldest
		settings.Consumer.Group.Heartbeat.Interval = 500 * time.Millisecond
		settings.Consumer.Group.Rebalance.Timeout = 3 * time.Second
		subscriber, err := kafka.NewSubscriber(kafka.SubscriberConfig{
			Brokers: slices.Clone(brokers), Unmarshaler: marshaler, OverwriteSaramaConfig: settings, ConsumerGroup: group,
			InitializeTopicDetails: &sarama.TopicDetail{NumPartitions: 8, ReplicationFactor: 1},
		}, watermill.NopLogger{})
		if err != nil {
			t.Fatal(err)
		}
		return newPublisher(t, kafka.PublisherConfig{Brokers: brokers, Marshaler: marshaler}), subscriber
	}

	// The tests run at once. In a shared group, their rebalances could keep one without messages for longer than it waits.
	inOwnGroup := func(t *testing.T) (message.Publisher, message.Subscriber) { return inGroup(t, t.Name()) }
	tests.TestPubSub(t, tests.Features{ConsumerGroups: true, GuaranteedOrder: true, Persistent: true}, inOwnGroup, inGroup)
}
