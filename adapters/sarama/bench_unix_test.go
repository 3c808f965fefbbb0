//go:build unix

package omnisarama

import (
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/omnibus-kafka/omnibus/internal/sim/differential"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// BenchmarkBesideSarama compares both async producers with the same settings on real Kafka, with messages of 100 bytes.
// At full speed it measures the CPU time per message. At 5,000 messages per second it measures the latency.
//
//	go test -run '^$' -bench BesideSarama -benchtime 300000x -count 5
func BenchmarkBesideSarama(b *testing.B) {
	k := kafkatest.StartKafka(b, 1, kafkatest.FullSpeed())
	k.CreateTopic("orders", 6, nil)
	for name, set := range map[string]func(*sarama.Config){
		"acks=1": func(c *sarama.Config) { c.Producer.RequiredAcks = sarama.WaitForLocal },
		"acks=all": func(c *sarama.Config) {
			c.Producer.RequiredAcks, c.Producer.Idempotent, c.Net.MaxOpenRequests = sarama.WaitForAll, true, 1
		},
	} {
		for _, side := range []struct {
			name string
			open func([]string, *sarama.Config) (sarama.AsyncProducer, error)
		}{{"sarama", sarama.NewAsyncProducer}, {"omnisarama", NewAsyncProducer}} {
			config := settings()
			set(config)
			p, err := side.open(k.Brokers(), config)
			if err != nil {
				b.Fatal(err)
			}
			b.Run(name+"/full/"+side.name, func(b *testing.B) {
				before := cpu(b)
				send(b, p, b.N, 0)
				b.ReportMetric(float64(cpu(b)-before)/float64(b.N), "cpu-ns/op")
			})
			b.Run(name+"/paced/"+side.name, func(b *testing.B) {
				took := send(b, p, b.N/20+1, 5000)
				slices.Sort(took)
				b.ReportMetric(took[len(took)*99/100].Seconds()*1000, "p99-ms")
			})
			p.Close()
		}
	}
}

// cpu returns the CPU time of this process. The brokers run in other processes.
func cpu(b *testing.B) time.Duration {
	var r syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &r); err != nil {
		b.Fatal(err)
	}
	return time.Duration(r.Utime.Nano() + r.Stime.Nano())
}

// send returns the latency of each message. If rate is set, it sends the messages of each millisecond together.
func send(b *testing.B, p sarama.AsyncProducer, messages, rate int) []time.Duration {
	value := sarama.ByteEncoder(make([]byte, 100))
	go func() {
		began := time.Now()
		for i := range messages {
			if rate > 0 && i%(rate/1000) == 0 {
				time.Sleep(time.Until(began.Add(time.Duration(i) * time.Second / time.Duration(rate))))
			}
			p.Input() <- &sarama.ProducerMessage{Topic: "orders", Value: value, Metadata: time.Now()}
		}
	}()
	took := make([]time.Duration, messages)
	for i := range took {
		select {
		case m := <-p.Successes():
			took[i] = time.Since(m.Metadata.(time.Time))
		case err := <-p.Errors():
			b.Fatal(err)
		}
	}
	return took
}

// BenchmarkCallers compares both sync producers.
//
//	go test -run '^$' -bench Callers -benchtime 1x
func BenchmarkCallers(b *testing.B) {
	value := sarama.ByteEncoder(make([]byte, 100))
	differential.Measure(b, func(b *testing.B, adapter bool, acks int, brokers []string, link *differential.Link) func([]byte) error {
		config, open := settings(), sarama.NewSyncProducer
		config.Producer.RequiredAcks, config.Net.Proxy.Enable, config.Net.Proxy.Dialer = sarama.RequiredAcks(acks), link != nil, link
		if adapter {
			open = NewSyncProducer
		}
		p, err := open(brokers, config)
		if err != nil {
			b.Fatal(err)
		}
		b.Cleanup(func() { p.Close() })
		return func(key []byte) error {
			_, _, err := p.SendMessage(&sarama.ProducerMessage{Topic: "t", Key: sarama.ByteEncoder(key), Value: value})
			return err
		}
	})
}
