// Package released is where released_test.go has sarama's own tests run. This file is the cluster that they expect, and what they call for it.
package released

import (
	"context"
	"errors"
	"maps"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/IBM/sarama"

	omnisarama "github.com/omnibus-kafka/omnibus/adapters/sarama"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

var (
	shared kafkatest.SharedKafka
	kafka  *kafkatest.Kafka // that of the running test

	FunctionalTestEnv struct {
		KafkaBrokerAddrs []string
		Proxies          map[string]*proxy
	}
)

func TestMain(m *testing.M) { os.Exit(shared.Run(m)) }

func NewFunctionalTestConfig() *sarama.Config {
	c := sarama.NewConfig()
	c.Version = sarama.MaxVersion
	return c
}

func setupFunctionalTest(t testing.TB) {
	first := kafka == nil
	kafka = shared.Get(t, 3, kafkatest.BehindProxies())
	partitions := map[string]int{"test.1": 1, "test.4": 4, "test.64": 64}
	if first {
		FunctionalTestEnv.KafkaBrokerAddrs, FunctionalTestEnv.Proxies = kafka.Brokers(), map[string]*proxy{}
		for topic, count := range partitions {
			kafka.CreateTopic(topic, count, nil)
		}
	}
	for i, name := range []string{"kafka1", "kafka2", "kafka3"} {
		FunctionalTestEnv.Proxies[name] = &proxy{kafka.Proxy(int32(i + 1))}
	}
	for topic := range maps.Keys(partitions) {
		kafka.WaitInSync(topic)
	}
}

func teardownFunctionalTest(testing.TB) {
	for _, p := range FunctionalTestEnv.Proxies {
		p.Enable()
		p.Delay(0)
	}
}

func checkKafkaVersion(testing.TB, string) {} // it is the newest

// proxy has what the tests call of toxiproxy's.
type proxy struct{ *kafkatest.Proxy }

type toxics map[string]int

func (p *proxy) AddToxic(_, _, _ string, _ float32, about toxics) (*proxy, error) {
	p.Delay(time.Duration(about["latency"]) * time.Millisecond / 2) // each way
	return p, nil
}

func (p *proxy) Disable() error {
	p.Refuse(true)
	p.CutAll()
	return nil
}

func (p *proxy) Enable() error {
	p.Refuse(false)
	return nil
}

func startDockerTestBroker(_ context.Context, id int32) error {
	kafka.Node(id).Start()
	kafka.WaitReady()
	return nil
}

func stopDockerTestBroker(_ context.Context, id int32) error {
	kafka.Node(id).Stop()
	return nil
}

// coordinator is the broker that a transactional id belongs to.
func coordinator(t testing.TB, config *sarama.Config) *sarama.Broker {
	client, err := sarama.NewClient(slices.Clone(FunctionalTestEnv.KafkaBrokerAddrs), config)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	broker, err := client.TransactionCoordinator(config.Producer.Transaction.ID)
	if err != nil {
		t.Fatal(err)
	}
	return broker
}

func TestTheErrorOfAnEndedContextIsSaramas(t *testing.T) {
	config := sarama.NewConfig()
	config.Producer.Return.Successes = true
	p, err := omnisarama.NewSyncProducer(kafkatest.Start(t).Brokers(), config)
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, _, err := p.(sarama.SyncProducerContext).SendMessageContext(ctx, &sarama.ProducerMessage{Topic: "t"}); !errors.Is(err, sarama.ErrMessageNotSubmitted) {
		t.Error(err)
	}
}
