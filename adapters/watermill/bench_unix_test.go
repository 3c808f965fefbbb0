//go:build unix

package omniwatermill

import (
	"fmt"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/ThreeDotsLabs/watermill-kafka/v3/pkg/kafka"
	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/omnibus-kafka/omnibus/internal/sim/differential"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// BenchmarkBesideWatermill compares both publishers with the same settings on real Kafka: watermill's defaults with
// sarama.WaitForAll, and messages of 100 bytes. Each caller publishes one message after the other. The publishers take
// turns, so that other load on the machine affects both.
//
//	go test -run '^$' -bench BesideWatermill -benchtime 5000x -count 5
func BenchmarkBesideWatermill(b *testing.B) {
	const turns = 100
	publishers := onKafka(b)
	for _, callers := range []int{1, 64} {
		b.Run(fmt.Sprint("callers=", callers), func(b *testing.B) {
			var used [2]time.Duration
			var took [2][]time.Duration
			for turn := range 2 * turns {
				i, before := turn%2, cpu(b)
				took[i] = append(took[i], publish(b, publishers[i], callers, b.N/turns/callers+1)...)
				used[i] += cpu(b) - before
			}
			b.ReportMetric(0, "ns/op")
			for i, name := range names {
				slices.Sort(took[i])
				b.ReportMetric(float64(used[i])/float64(len(took[i])), name+"-cpu-ns/op")
				b.ReportMetric(took[i][len(took[i])*99/100].Seconds()*1000, name+"-p99-ms")
			}
		})
	}
}

// onKafka starts real Kafka and returns both publishers, with sarama.WaitForAll.
func onKafka(t testing.TB) [2]message.Publisher {
	k := kafkatest.StartKafka(t, 1, kafkatest.FullSpeed())
	k.CreateTopic("orders", 6, nil)
	settings := kafka.DefaultSaramaSyncPublisherConfig()
	settings.Producer.RequiredAcks = sarama.WaitForAll
	publishers := both(t, k.Brokers(), settings)
	for _, p := range publishers {
		publish(t, p, 64, 300) // warms up the broker
	}
	return publishers
}

// cpu returns the CPU time of this process. The broker runs in another process.
func cpu(t testing.TB) time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		t.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// publish returns the latency of each message.
func publish(t testing.TB, p message.Publisher, callers, each int) []time.Duration {
	took := make([]time.Duration, callers*each)
	var running sync.WaitGroup
	for own := range slices.Chunk(took, each) {
		running.Go(func() {
			m := message.NewMessage("7", make([]byte, 100))
			for i := range own {
				began := time.Now()
				if err := p.Publish("orders", m); err != nil {
					t.Error(err)
					return
				}
				own[i] = time.Since(began)
			}
		})
	}
	running.Wait()
	return took
}

// BenchmarkCallers compares both publishers with each acks and distance.
//
//	go test -run '^$' -bench Callers -benchtime 1x
func BenchmarkCallers(b *testing.B) {
	payload := make([]byte, 100)
	differential.Measure(b, func(b *testing.B, adapter bool, acks int, brokers []string, link *differential.Link) func([]byte) error {
		settings := kafka.DefaultSaramaSyncPublisherConfig()
		settings.Producer.RequiredAcks, settings.Net.Proxy.Enable, settings.Net.Proxy.Dialer = sarama.RequiredAcks(acks), link != nil, link
		byUUID := kafka.NewWithPartitioningMarshaler(func(_ string, m *message.Message) (string, error) { return m.UUID, nil })
		p, err := open(adapter, kafka.PublisherConfig{Brokers: brokers, Marshaler: byUUID, OverwriteSaramaConfig: settings})
		if err != nil {
			b.Fatal(err)
		}
		b.Cleanup(func() { p.Close() })
		return func(key []byte) error { return p.Publish("t", message.NewMessage(string(key), payload)) }
	})
}
