package omnisarama

import (
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/IBM/sarama"

	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// TestLostAnswersDoubleAndReorderNothing: leaders close connections again and again instead of answering, and restart.
// The test also logs the result of sarama's own producer with the same settings.
func TestLostAnswersDoubleAndReorderNothing(t *testing.T) {
	if twice, astray := lossy(t, NewAsyncProducer); twice+astray != 0 {
		t.Errorf("%d messages are there twice, %d out of order", twice, astray)
	}
	if testing.Short() {
		return
	}
	twice, astray := lossy(t, sarama.NewAsyncProducer)
	t.Logf("sarama: %d messages are there twice, %d out of order", twice, astray)
}

func TestRefusedBatchesKeepTheirPlaceWhereTheLeaderAloneAcknowledges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const messages = 20_000
		c, config := inMemory(t, kafkatest.Topic("orders", 1))
		config.Producer.RequiredAcks, config.Producer.Flush.Bytes = sarama.WaitForLocal, 1000 // makes many batches
		p := newAsync(t, c.Brokers(), config)
		c.Delay(time.Millisecond, kafkatest.Produce, kafkatest.Always) // so that more batches could be sent before the answer
		refused := c.Fail(kafkatest.Produce, int16(sarama.ErrNotEnoughReplicas), 1)
		go func() {
			for i := range messages {
				p.Input() <- text("orders", strconv.Itoa(i))
			}
		}()
		for range messages {
			if refused.Hits() == 1 {
				refused = c.Fail(kafkatest.Produce, int16(sarama.ErrNotEnoughReplicas), 1)
			}
			select {
			case <-p.Successes():
			case err := <-p.Errors():
				t.Fatal(err)
			}
		}
		for i, r := range c.Records("orders")[0] {
			if string(r.Value) != strconv.Itoa(i) {
				t.Fatalf("offset %d has message %s", i, r.Value)
			}
		}
	})
}

// lossy sends messages in order. It returns how many are in the topic more than once, and how many are after a later
// one.
func lossy(t *testing.T, open func([]string, *sarama.Config) (sarama.AsyncProducer, error)) (twice, astray int) {
	const messages, between = 60_000, 2_000
	c := kafkatest.Start(t, kafkatest.Topic("orders", 1))
	config := settings()
	config.Producer.Retry.Max = 1000
	p, err := open(c.Brokers(), config)
	if err != nil {
		t.Fatal(err)
	}
	restarts := 0
	lost := c.DisconnectAnswer(kafkatest.Produce, 1)
	go func() {
		for i := range messages {
			p.Input() <- text("orders", strconv.Itoa(i))
		}
	}()
	for i := range messages {
		if i%between == 0 && lost.Hits() == 1 {
			restarted := c.Leader("orders", 0)
			c.StopBroker(restarted)
			c.StartBroker(restarted)
			lost = c.DisconnectAnswer(kafkatest.Produce, 1)
			restarts++
		}
		select {
		case <-p.Successes():
		case err := <-p.Errors():
			t.Fatal(err)
		}
	}
	if err := p.Close(); err != nil {
		t.Error(err)
	}
	if restarts == 0 {
		t.Error("no answer was lost")
	}
	seen, last := make([]bool, messages), -1
	for _, r := range c.Records("orders")[0] {
		i, err := strconv.Atoi(string(r.Value))
		switch {
		case err != nil:
			t.Fatal(err)
		case seen[i]:
			twice++
		case i < last:
			astray++
		}
		seen[i], last = true, max(last, i)
	}
	for i, there := range seen {
		if !there {
			t.Fatalf("message %d is missing", i)
		}
	}
	return twice, astray
}
