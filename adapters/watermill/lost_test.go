package omniwatermill

import (
	"strconv"
	"testing"

	"github.com/IBM/sarama"
	"github.com/ThreeDotsLabs/watermill-kafka/v3/pkg/kafka"
	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// names has the names of the publishers that both returns.
var names = [2]string{"watermill", "omniwatermill"}

// both returns watermill's publisher and the adapter's, with the same settings.
func both(t testing.TB, brokers []string, settings *sarama.Config) [2]message.Publisher {
	config := kafka.PublisherConfig{Brokers: brokers, Marshaler: kafka.DefaultMarshaler{}, OverwriteSaramaConfig: settings}
	theirs, err := kafka.NewPublisher(config, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { theirs.Close() })
	return [2]message.Publisher{theirs, newPublisher(t, config)}
}

// TestLostAnswersDoubleAndReorderNothing: a leader closes the connection instead of answering, and restarts, ten times.
// The test also logs the result of watermill's own publisher with the same settings.
func TestLostAnswersDoubleAndReorderNothing(t *testing.T) {
	const rounds, each = 10, 10
	c := kafkatest.Start(t, kafkatest.Topic(names[0], 1), kafkatest.Topic(names[1], 1))
	settings := kafka.DefaultSaramaSyncPublisherConfig()
	settings.Producer.RequiredAcks, settings.Producer.Retry.Max = sarama.WaitForAll, 1000
	for side, p := range both(t, c.Brokers(), settings) {
		topic := names[side]
		if testing.Short() && side == 0 {
			continue
		}
		for round := range rounds {
			var messages []*message.Message
			for i := range each {
				messages = append(messages, message.NewMessage("7", []byte(strconv.Itoa(round*each+i))))
			}
			lost, errs := c.DisconnectAnswer(kafkatest.Produce, 1), make(chan error, 1)
			go func() { errs <- p.Publish(topic, messages...) }()
			lost.Wait(t.Context(), 1)
			leader := c.Leader(topic, 0)
			c.StopBroker(leader)
			c.StartBroker(leader)
			if err := <-errs; err != nil {
				t.Logf("%s: %v", topic, err) // the adapter then fails below
			}
		}
		next, twice := 0, 0
		for _, r := range c.Records(topic)[0] {
			if string(r.Value) == strconv.Itoa(next) {
				next++
			} else {
				twice++
			}
		}
		t.Logf("%s: of %d messages, %d are there twice or out of order", topic, next, twice)
		if side == 1 && (twice > 0 || next != rounds*each) {
			t.Fail()
		}
	}
}
