package producertest

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/journal"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// besideStuckTopic runs a test on a broker with the topic healthy, and the topic short, which lacks replicas.
func besideStuckTopic(t *testing.T, test func(t *testing.T, c *kafkatest.Cluster, open func(omnibus.Config) *omnibus.Producer)) {
	synctest.Test(t, func(t *testing.T) {
		c := kafkatest.Start(t, kafkatest.InMemory(), kafkatest.Nodes(1), kafkatest.Topic("healthy", 2), kafkatest.Topic("short", 2))
		c.Fail(kafkatest.Produce, kerr.NotEnoughReplicas.Code, kafkatest.Always, kafkatest.OnTopic("short"))
		test(t, c, func(config omnibus.Config) *omnibus.Producer {
			config.Brokers, config.Dial, config.Logger = c.Brokers(), c.Dial, slog.New(slog.DiscardHandler)
			config.CloseTimeout = time.Second
			p, err := omnibus.Open(t.Context(), config)
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { p.Close() })
			return p
		})
	})
}

const floodRecordBytes = 10 << 10

// flood enqueues records until one is refused, and returns their bytes and the error.
func flood(p *omnibus.Producer, topic string) (bytes int, err error) {
	value := make([]byte, floodRecordBytes)
	for ; ; bytes += len(value) {
		synctest.Wait() // the disk keeps up
		if err := p.TryEnqueueFunc(context.Background(), omnibus.Record{Topic: topic, Value: value}, nil); err != nil {
			return bytes, err
		}
	}
}

// sendsBesideFlood sends several times the room that a flood leaves, while the flood goes on.
func sendsBesideFlood(t *testing.T, p *omnibus.Producer, flooded string) {
	t.Helper()
	for i := range 400 {
		flood(p, flooded)
		d, err := p.TryEnqueue(t.Context(), omnibus.Record{Topic: "healthy", Value: make([]byte, 4<<10)})
		if err != nil {
			t.Fatalf("record %d of the healthy topic: %v", i, err)
		}

		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		_, err = d.Wait(ctx)
		cancel()
		if err != nil {
			t.Fatalf("record %d of the healthy topic: %v", i, err)
		}
		time.Sleep(50 * time.Millisecond)
	}
}

func TestAStuckTopicLeavesRoomInTheBuffer(t *testing.T) {
	for topic, cause := range map[string]string{"short": "NOT_ENOUGH_REPLICAS", "missing": "missing"} {
		t.Run(topic, func(t *testing.T) {
			besideStuckTopic(t, func(t *testing.T, _ *kafkatest.Cluster, open func(omnibus.Config) *omnibus.Producer) {
				p := open(omnibus.Config{BufferBytes: 1 << 20})
				flood(p, topic)
				sendsBesideFlood(t, p, topic)

				_, err := flood(p, topic)
				if topic == "short" && (!errors.Is(err, omnibus.ErrBufferFull) || strings.Contains(err.Error(), "broker is slow")) || !strings.Contains(err.Error(), cause) {
					t.Errorf("got %v, want the topic's own trouble", err)
				}
			})
		})
	}
}

func TestAStuckTopicLeavesRoomInTheJournal(t *testing.T) {
	const bytesMax = 8 << 20
	for topic, cause := range map[string]string{"short": "NOT_ENOUGH_REPLICAS", "missing": "does not exist"} {
		t.Run(topic, func(t *testing.T) {
			dir := t.TempDir()
			besideStuckTopic(t, func(t *testing.T, _ *kafkatest.Cluster, open func(omnibus.Config) *omnibus.Producer) {
				config := omnibus.Config{BufferBytes: 1 << 20, Journal: &journal.Journal{Dir: dir, BytesMax: bytesMax}}
				p := open(config)
				if bytes, _ := flood(p, topic); bytes < bytesMax/8*7 {
					t.Errorf("one topic has filled %d bytes, want seven eighths of %d", bytes, bytesMax)
				}

				for range 4 { // a new process must not give the topic a share of what is left
					p.Close()
					p = open(config)
					flood(p, topic)
				}
				sendsBesideFlood(t, p, topic)

				_, err := flood(p, topic)
				if text := err.Error(); !errors.Is(err, omnibus.ErrBufferFull) || !strings.Contains(text, "journal refuse") || !strings.Contains(text, cause) {
					t.Errorf("got %v, want a full journal with the topic's trouble", err)
				}
			})
		})
	}
}

func TestSentRecordsBetweenStuckOnesDoNotCountAgainstTheirTopic(t *testing.T) {
	dir := t.TempDir()
	besideStuckTopic(t, func(t *testing.T, _ *kafkatest.Cluster, open func(omnibus.Config) *omnibus.Producer) {
		p := open(omnibus.Config{Journal: &journal.Journal{Dir: dir, BytesMax: 8 << 20}})
		enqueue := func(topic string, bytes int) error {
			time.Sleep(20 * time.Millisecond)
			return p.TryEnqueueFunc(t.Context(), omnibus.Record{Topic: topic, Value: make([]byte, bytes)}, nil)
		}

		for enqueue("short", 40_000) == nil {
			_ = enqueue("healthy", 9_000) // less than a quarter of each segment
		}
		time.Sleep(time.Minute)
		flood(p, "short")
		flood(p, "missing")

		time.Sleep(time.Minute)
		if err := enqueue("healthy", 100); err != nil {
			t.Error(err)
		}
	})
}

// Each stuck topic takes its part before the next one begins, which leaves the least.
func TestFiftyStuckTopicsLeaveRoomForAThousandRecordsASecond(t *testing.T) {
	for name, store := range map[string]omnibus.Journal{"memory": nil, "journal": &journal.Journal{Dir: t.TempDir(), BytesMax: 64 << 20}} {
		t.Run(name, func(t *testing.T) {
			if store != nil && testing.Short() {
				t.Skip("it fills 64 MiB")
			}
			besideStuckTopic(t, func(t *testing.T, c *kafkatest.Cluster, open func(omnibus.Config) *omnibus.Producer) {
				p := open(omnibus.Config{Journal: store})
				if _, err := p.Send(t.Context(), omnibus.Record{Topic: "healthy"}); err != nil {
					t.Fatal(err)
				}

				for n := range 50 {
					topic := fmt.Sprint("short-", n)
					c.CreateTopic(topic, 1, nil)
					if _, err := p.Send(t.Context(), omnibus.Record{Topic: topic}); err != nil {
						t.Fatal(err)
					}
					c.Fail(kafkatest.Produce, kerr.NotEnoughReplicas.Code, kafkatest.Always, kafkatest.OnTopic(topic))

					for _, size := range []int{500_000, 10_000, 200} {
						for p.TryEnqueueFunc(t.Context(), omnibus.Record{Topic: topic, Value: make([]byte, size)}, nil) == nil {
							synctest.Wait()
						}
						time.Sleep(100 * time.Millisecond)
					}
				}

				for i := range 6000 {
					if err := p.TryEnqueueFunc(t.Context(), omnibus.Record{Topic: "healthy", Value: make([]byte, 200)}, nil); err != nil {
						t.Fatalf("record %d: %v", i, err)
					}
					time.Sleep(time.Millisecond)
				}
				time.Sleep(100 * time.Millisecond)
				if acked := p.Stats().Topics["healthy"].Acked; acked != 6001 {
					t.Errorf("%d records were acknowledged", acked)
				}
			})
		})
	}
}

// gauges are the numbers of Stats that describe the present.
var gauges = strings.Fields(`Pending RequestsInFlight BufferBytes BufferUsedBytes BufferHeldBytes Blocked BlockedLongest CallbacksPending MetadataAge
	MetadataWaiting JournalRecords JournalBytes JournalBytesMax JournalMissing JournalNotes JournalOldestNote ReceiveWindowBytes`)

// counters returns all other numbers of a part of Stats by their paths.
func counters(path string, v reflect.Value, into map[string]int64) map[string]int64 {
	if distribution, ok := v.Interface().(interface{ Count() int64 }); ok {
		into[path] = distribution.Count()
		return into
	}

	switch v.Kind() {
	case reflect.Int64:
		into[path] = v.Int()
	case reflect.Map:
		for key, value := range v.Seq2() {
			counters(path+"."+fmt.Sprint(key), value, into)
		}
	case reflect.Struct:
		for field, value := range v.Fields() {
			if field.IsExported() && !slices.Contains(gauges, field.Name) {
				counters(path+"."+field.Name, value, into)
			}
		}
	}
	return into
}

func TestStats_OnlyGrowWhenAJournalReplacesItsPipeline(t *testing.T) {
	dir := t.TempDir()
	besideStuckTopic(t, func(t *testing.T, c *kafkatest.Cluster, open func(omnibus.Config) *omnibus.Producer) {
		p := open(omnibus.Config{Journal: journal.Dir(dir)})
		for range 3 {
			if _, err := p.Send(t.Context(), omnibus.Record{Topic: "healthy"}); err != nil {
				t.Fatal(err)
			}
		}
		before := counters("", reflect.ValueOf(p.Stats()), map[string]int64{})

		c.DisconnectAll(0)
		c.Fail(kafkatest.Produce, kerr.TopicAuthorizationFailed.Code, 1, kafkatest.OnTopic("healthy")) // it ends the session
		if _, err := p.Send(t.Context(), omnibus.Record{Topic: "healthy"}); err != nil {
			t.Fatal(err)
		}

		stats := p.Stats()
		if stats.Accepted != 5 || stats.Acked != 4 {
			t.Errorf("%d accepted and %d acked, want 4 records of which one was accepted twice", stats.Accepted, stats.Acked)
		}
		for name, now := range counters("", reflect.ValueOf(stats), map[string]int64{}) {
			if now < before[name] {
				t.Errorf("%s has fallen from %d to %d", name, before[name], now)
			}
		}
	})
}

func TestStats_TheBacklogOfAJournalNeverRisesWhileItDrains(t *testing.T) {
	const records = 5000
	dir := t.TempDir()
	besideStuckTopic(t, func(t *testing.T, c *kafkatest.Cluster, open func(omnibus.Config) *omnibus.Producer) {
		c.StopBroker(0)
		p := open(omnibus.Config{Journal: journal.Dir(dir), BufferBytes: 128 << 10})
		for range records {
			if err := p.EnqueueFunc(t.Context(), omnibus.Record{Topic: "healthy", Value: make([]byte, 1000)}, nil); err != nil {
				t.Fatal(err)
			}
		}
		p.Close()

		c.StartBroker(0)
		c.Delay(10*time.Millisecond, kafkatest.Produce, kafkatest.Always)
		p = open(omnibus.Config{Journal: journal.Dir(dir), BufferBytes: 128 << 10})
		for last := int64(records); last > 0; time.Sleep(time.Millisecond) {
			synctest.Wait()
			now := p.Stats().JournalRecords
			if now > last {
				t.Fatalf("the backlog has risen from %d to %d", last, now)
			}
			last = now
		}
	})
}
