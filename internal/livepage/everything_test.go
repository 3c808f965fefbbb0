package livepage

import (
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/journal"
	"github.com/omnibus-kafka/omnibus/kafkatest"
	"github.com/omnibus-kafka/omnibus/metrics"
)

// grown fails the test if a counter or a bucket of a histogram has decreased since the last scrape.
func grown(t *testing.T, registry *prometheus.Registry, last map[string]float64) {
	families, err := registry.Gather()
	if err != nil {
		t.Error(err)
	}
	check := func(name string, m *dto.Metric, value float64) {
		for _, l := range m.Label {
			name += " " + l.GetName() + "=" + l.GetValue()
		}
		if value < last[name] {
			t.Errorf("%s fell from %v to %v", name, last[name], value)
		}
		last[name] = value
	}
	for _, f := range families {
		for _, m := range f.Metric {
			if f.GetType() == dto.MetricType_COUNTER {
				check(f.GetName(), m, m.Counter.GetValue())
			}
			if h := m.Histogram; h != nil {
				for _, b := range h.Bucket {
					check(f.GetName()+" le "+time.Duration(b.GetUpperBound()*1e9).String(), m, float64(b.GetCumulativeCount()))
				}
			}
		}
	}
}

// lookAt reads the producer's state in all possible ways, repeatedly, until stop is called.
func (r *rig) lookAt() (stop func()) {
	ended := make(chan struct{})
	var all sync.WaitGroup
	repeat := func(every time.Duration, look func()) {
		if testing.Short() {
			every *= 5
		}
		all.Go(func() {
			for {
				select {
				case <-ended:
					return
				case <-time.After(every):
					look()
				}
			}
		})
	}
	registry, last := prometheus.NewRegistry(), make(map[string]float64)
	registry.MustRegister(metrics.NewCollector(r.producer))
	repeat(7*time.Millisecond, func() { grown(r.T, registry, last) })
	for range 2 {
		repeat(3*time.Millisecond, func() { _, _ = r.producer.Snapshot(r.Context()) })
	}
	repeat(11*time.Millisecond, func() {
		stop := r.producer.Watch(&omnibus.Trace{BatchDone: func(omnibus.BatchOutcome) { panic("trace") }})
		time.Sleep(time.Millisecond)
		stop()
	})
	for _, path := range []string{"state", "advice", "state"} {
		repeat(50*time.Millisecond, func() { get[any](r, path) })
	}
	return func() {
		close(ended)
		all.Wait()
	}
}

// load sends records from several goroutines, or in transactions, some of which are aborted.
func (r *rig) load(transactions bool) (wait func()) {
	var senders sync.WaitGroup
	value := func(n, i int) omnibus.Record {
		return omnibus.Record{Topic: "orders", Partition: omnibus.At(int32((n + i) % 12)), Value: make([]byte, n%3000)}
	}
	if transactions {
		senders.Go(func() {
			for n := range 100 {
				_ = r.producer.Transact(r.Context(), func(tx *omnibus.Tx) error {
					for i := range 20 {
						if _, err := tx.Enqueue(r.Context(), value(n, i)); err != nil {
							return err
						}
					}
					if n%10 == 0 {
						return errors.New("not wanted any more")
					}
					return nil
				})
				time.Sleep(10 * time.Millisecond)
			}
		})
		return senders.Wait
	}
	for i := range 3 {
		senders.Go(func() {
			for n := range 400 {
				_, _ = r.producer.Enqueue(r.Context(), value(n, i))
				if n%3 == 0 {
					time.Sleep(20 * time.Millisecond)
				}
			}
		})
	}
	return senders.Wait
}

func TestAProducerCanBeLookedAtWhateverHappensToIt(t *testing.T) {
	for name, config := range map[string]omnibus.Config{
		"plain":        {Linger: time.Millisecond},
		"transactions": {TransactionalID: "x"},
		"acks=0":       {Acks: omnibus.AcksNone},
		"journal":      {Journal: journal.Dir(t.TempDir())},
	} {
		config.DeliveryTimeout, config.RequestTimeout = 5*time.Second, 2*time.Second
		t.Run(name, func(t *testing.T) {
			inBubble(t, 12, config, func(r *rig) {
				stop := r.lookAt()
				wait := r.load(name == "transactions")
				for i := range int32(3) {
					time.Sleep(300 * time.Millisecond)
					r.cluster.Fail(kafkatest.Produce, 10, 3) // MESSAGE_TOO_LARGE splits batches
					r.cluster.SwallowAnswer(kafkatest.Produce, 1)
					r.cluster.DisconnectAll(i)
					time.Sleep(300 * time.Millisecond)
					r.cluster.StopBroker(i)
					time.Sleep(300 * time.Millisecond)
					r.cluster.StartBroker(i)
				}
				wait()
				_ = r.producer.Close()
				time.Sleep(time.Second)
				stop()
				r.addsUp()
			})
		})
	}
}

// addsUp fails the test unless the sums over topics and brokers match the totals.
func (r *rig) addsUp() {
	s := r.producer.Stats()
	topic := s.Topics["orders"]
	var acked, wire int64
	for _, b := range s.Brokers {
		acked, wire = acked+b.Acked, wire+b.WireBytes
	}
	if s.Acked == 0 || s.Pending != 0 || s.RequestsInFlight != 0 || acked != s.Acked || wire != s.WireBytes ||
		topic.Acked != s.Acked || topic.WireBytes != wire || topic.NotWritten != s.NotWritten || topic.Unknown != s.Unknown ||
		topic.RecordsBytes != s.RecordsBytes {
		r.Errorf("%+v\n%+v\n%+v", s.RecordStats, topic, s.Brokers)
	}
}
