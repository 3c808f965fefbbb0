package omnikafkago

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/segmentio/kafka-go"
	"github.com/segmentio/kafka-go/protocol"
	"github.com/segmentio/kafka-go/sasl"
	"github.com/segmentio/kafka-go/sasl/plain"
	"github.com/segmentio/kafka-go/sasl/scram"
	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/omnibus-kafka/omnibus/kafkatest"
)

func newWriter(t *testing.T, c *kafkatest.Cluster) *Writer {
	w := &Writer{Addr: kafka.TCP(c.Brokers()...), RequiredAcks: kafka.RequireAll, Transport: new(kafka.Transport)}
	t.Cleanup(func() {
		w.Close()
		if transport, ok := w.Transport.(*kafka.Transport); ok {
			transport.CloseIdleConnections()
		}
	})
	return w
}

func TestACallWaitsForItsMessagesAndForNoOthers(t *testing.T) {
	c := kafkatest.Start(t, kafkatest.Topic("orders", 1))
	w := newWriter(t, c)
	w.Topic, w.BatchTimeout = "orders", time.Hour
	at := time.UnixMilli(1_790_000_000_123)
	err := w.WriteMessages(t.Context(), kafka.Message{Key: []byte("k"), Value: []byte("v"), Time: at, Headers: []kafka.Header{{Key: "h", Value: []byte("x")}}}, kafka.Message{})
	if err != nil {
		t.Fatal(err)
	}
	records := c.Records("orders")[0]
	if len(records) != 2 || string(records[0].Key) != "k" || string(records[0].Value) != "v" || !records[0].Timestamp.Equal(at) ||
		len(records[0].Headers) != 1 || string(records[0].Headers[0].Value) != "x" || records[1].Key != nil || records[1].Value != nil {
		t.Errorf("the topic has %+v", records)
	}
	if stats := w.Stats(); stats.Messages != 2 || stats.Errors != 0 || w.Stats().Messages != 0 {
		t.Errorf("%+v", stats)
	}
}

func TestKeysGoWhereKafkaGoPutsThem(t *testing.T) {
	const partitions = 7
	for name, balancer := range map[string]kafka.Balancer{
		"Hash": &kafka.Hash{}, "ReferenceHash": &kafka.ReferenceHash{}, "CRC32": kafka.CRC32Balancer{}, "Murmur2": kafka.Murmur2Balancer{Consistent: true},
		"own": kafka.BalancerFunc(func(m kafka.Message, all ...int) int { return all[len(m.Value)%len(all)] }),
	} {
		c := kafkatest.Start(t, kafkatest.Topic("orders", partitions))
		w := newWriter(t, c)
		w.Balancer = balancer
		var messages []kafka.Message
		for i := range 100 {
			messages = append(messages, kafka.Message{Topic: "orders", Key: fmt.Append(nil, "key", i), Value: make([]byte, i)})
		}
		if err := w.WriteMessages(t.Context(), messages...); err != nil {
			t.Fatal(err)
		}
		for partition, records := range c.Records("orders") {
			for _, r := range records {
				if want := balancer.Balance(kafka.Message{Key: r.Key, Value: r.Value}, 0, 1, 2, 3, 4, 5, 6); partition != want {
					t.Errorf("%s: %s is in partition %d, want %d", name, r.Key, partition, want)
				}
			}
		}
	}
}

func TestCompletionIsToldWhereMessagesAre(t *testing.T) {
	for _, async := range []bool{false, true} {
		c := kafkatest.Start(t, kafkatest.Topic("orders", 2))
		w := newWriter(t, c)
		w.Async = async
		var mu sync.Mutex
		var told []kafka.Message
		w.Completion = func(messages []kafka.Message, err error) {
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				t.Error(err)
			}
			told = append(told, messages...)
		}
		for i := range 10 {
			if err := w.WriteMessages(t.Context(), kafka.Message{Topic: "orders", Value: []byte{byte(i)}, WriterData: i}); err != nil {
				t.Fatal(err)
			}
			mu.Lock()
			if !async && len(told) != i+1 {
				t.Errorf("%d of %d messages were told", len(told), i+1)
			}
			mu.Unlock()
		}
		if err := w.Close(); err != nil || len(told) != 10 {
			t.Fatalf("%d messages were told, %v", len(told), err)
		}
		records := c.Records("orders")
		for _, m := range told {
			if r := records[m.Partition][m.Offset]; m.Topic != "orders" || !slices.Equal(r.Value, m.Value) || int(m.Value[0]) != m.WriterData.(int) || m.Time.IsZero() {
				t.Errorf("told %+v, and there is %q", m, r.Value)
			}
		}
	}
}

func TestErrorsAreThoseThatProgramsCompareWith(t *testing.T) {
	c := kafkatest.Start(t, kafkatest.Topic("orders", 1), kafkatest.Topic("secret", 1))
	w := newWriter(t, c)
	w.BatchBytes = 1000
	large := make([]byte, 2000)
	rand.Read(large)
	small := kafka.Message{Topic: "orders", Value: []byte("small")}

	err := w.WriteMessages(t.Context(), small, kafka.Message{Topic: "orders", Value: large})
	if tooLarge, ok := errors.AsType[kafka.MessageTooLargeError](err); !ok || len(tooLarge.Remaining) != 1 {
		t.Errorf("too large: %v", err)
	}
	c.Fail(kafkatest.Produce, int16(kafka.TopicAuthorizationFailed), 1, kafkatest.OnTopic("secret"))
	err = w.WriteMessages(t.Context(), small, kafka.Message{Topic: "secret"})
	if each, ok := err.(kafka.WriteErrors); !ok || each[0] != nil || each[1] != kafka.TopicAuthorizationFailed {
		t.Errorf("one of two fails: %#v", err)
	}
	w.Topic = "orders"
	if err := w.WriteMessages(t.Context(), small); err == nil || !strings.Contains(err.Error(), "Topic") {
		t.Errorf("two topics: %v", err)
	}
	ended, end := context.WithCancel(t.Context())
	end()
	if err := w.WriteMessages(ended, kafka.Message{}); !errors.Is(err, context.Canceled) {
		t.Errorf("ended context: %v", err)
	}
	w.Close()
	if err := w.WriteMessages(t.Context(), kafka.Message{}); err != io.ErrClosedPipe {
		t.Errorf("closed: %v", err)
	}
}

func TestLoginsAreKafkaGos(t *testing.T) {
	sha256, err := scram.Mechanism(scram.SHA256, "user", "secret")
	if err != nil {
		t.Fatal(err)
	}
	for name, login := range map[string]sasl.Mechanism{"PLAIN": plain.Mechanism{Username: "user", Password: "secret"}, "SCRAM-SHA-256": sha256} {
		c := kafkatest.Start(t, kafkatest.Topic("orders", 1), kafkatest.Kfake(kfake.EnableSASL(), kfake.Superuser(name, "user", "secret")))
		w := NewWriter(kafka.WriterConfig{Brokers: c.Brokers(), Topic: "orders", Dialer: &kafka.Dialer{SASLMechanism: login, Timeout: 10 * time.Second}})
		if err := w.WriteMessages(t.Context(), kafka.Message{Value: []byte(name)}); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if stats := w.Stats(); stats.Dials == 0 || stats.DialTime.Count != stats.Dials {
			t.Errorf("%s: %+v", name, stats)
		}
		w.Close()
	}
}

// simulated runs f in invented time, with a writer for the topic "orders", which has two partitions.
func simulated(t *testing.T, f func(t *testing.T, c *kafkatest.Cluster, w *Writer)) {
	synctest.Test(t, func(t *testing.T) {
		c := kafkatest.Start(t, kafkatest.InMemory(), kafkatest.Topic("orders", 2))
		w := newWriter(t, c)
		w.Topic, w.Transport = "orders", &kafka.Transport{Dial: c.Dial}
		f(t, c, w)
		w.Close()
		time.Sleep(time.Minute) // the idle producer ends
	})
}

// write writes n empty messages in one call.
func write(t *testing.T, w *Writer, n int) {
	t.Helper()
	if err := w.WriteMessages(t.Context(), make([]kafka.Message, n)...); err != nil {
		t.Fatal(err)
	}
}

func TestAMissingTopicIsTheErrorOfTheCallAndNothingIsWritten(t *testing.T) {
	for _, async := range []bool{false, true} {
		simulated(t, func(t *testing.T, c *kafkatest.Cluster, w *Writer) {
			w.Topic, w.Async = "", async
			if err := w.WriteMessages(t.Context(), kafka.Message{Topic: "orders"}, kafka.Message{Topic: "missing"}); err != kafka.UnknownTopicOrPartition {
				t.Errorf("async %v: %#v", async, err)
			}
			w.Close()
			if stats := w.Stats(); stats.Messages != 0 {
				t.Errorf("async %v: %d messages were sent", async, stats.Messages)
			}
		})
		simulated(t, func(t *testing.T, c *kafkatest.Cluster, w *Writer) {
			w.Topic, w.Async, w.AllowAutoTopicCreation = "missing", async, true // the brokers do not allow it
			if err := w.WriteMessages(t.Context(), make([]kafka.Message, 2)...); err != kafka.UnknownTopicOrPartition {
				t.Errorf("async %v, with creation: %#v", async, err)
			}
		})
	}
}

func TestBrokersThatRefuseConnectionsFailTheFirstCallAtOnce(t *testing.T) {
	simulated(t, func(t *testing.T, _ *kafkatest.Cluster, w *Writer) {
		refusal := errors.New("refused")
		w.Transport = &kafka.Transport{Dial: func(context.Context, string, string) (net.Conn, error) { return nil, refusal }}
		began := time.Now()
		if err := w.WriteMessages(t.Context(), kafka.Message{}); !errors.Is(err, refusal) || time.Since(began) > time.Second {
			t.Errorf("after %v: %v", time.Since(began), err)
		}
	})
}

func TestABalancerSeesTheWholeMessage(t *testing.T) {
	simulated(t, func(t *testing.T, _ *kafkatest.Cluster, w *Writer) {
		sent := kafka.Message{Partition: 1, Key: []byte("k"), Headers: []kafka.Header{{Key: "h"}}, WriterData: 7, Time: time.Now()}
		w.Balancer = kafka.BalancerFunc(func(m kafka.Message, _ ...int) int {
			if !reflect.DeepEqual(m, sent) {
				t.Errorf("the balancer got %+v", m)
			}
			return m.Partition
		})
		if err := w.WriteMessages(t.Context(), sent); err != nil {
			t.Error(err)
		}
		sent.Partition = 2
		if each, ok := w.WriteMessages(t.Context(), sent).(kafka.WriteErrors); !ok || !errors.Is(each[0], protocol.ErrNoPartition) {
			t.Errorf("a partition that is not there: %v", each)
		}
	})
}

func TestBatchSizeMessagesLingerNoLonger(t *testing.T) {
	simulated(t, func(t *testing.T, _ *kafkatest.Cluster, w *Writer) {
		w.Async, w.BatchSize, w.BatchTimeout = true, 3, math.MaxInt64
		for _, step := range []struct{ written, sent int }{{4, 0}, {2, 6}, {4, 0}, {2, 6}} { // in turn to two partitions
			write(t, w, step.written)
			time.Sleep(time.Second)
			if sent := w.Stats().Messages; sent != int64(step.sent) {
				t.Fatalf("%d messages were sent, want %d", sent, step.sent)
			}
		}
	})
}

// Where batches end depends on when the first full one leaves, so only that one has a known size.
func TestCompletionGetsBatchesWithOneOutcome(t *testing.T) {
	simulated(t, func(t *testing.T, c *kafkatest.Cluster, w *Writer) {
		var mu sync.Mutex
		messages, completed, largest := make([]kafka.Message, 10), map[byte][]error{}, 0
		for i := range messages {
			messages[i].Value = []byte{byte(i)}
		}
		w.BatchSize, w.BatchTimeout = 3, time.Hour
		w.Completion = func(batch []kafka.Message, err error) {
			mu.Lock()
			defer mu.Unlock()
			largest = max(largest, len(batch))
			for _, m := range batch {
				completed[m.Value[0]] = append(completed[m.Value[0]], err)
				if m.Value[0]%2 != batch[0].Value[0]%2 {
					t.Errorf("one call has messages of two partitions: %v", batch)
				}
			}
		}
		c.Fail(kafkatest.Produce, int16(kafka.TopicAuthorizationFailed), 1, kafkatest.OnPartition(1))
		began := time.Now()
		each, _ := w.WriteMessages(t.Context(), messages...).(kafka.WriteErrors)
		if n := each.Count(); n < 1 || n > 3 || each[1] != kafka.TopicAuthorizationFailed || time.Since(began) > time.Minute {
			t.Fatalf("after %v: %v", time.Since(began), each)
		}
		for i, err := range each {
			if got := completed[byte(i)]; !slices.Equal(got, []error{err}) {
				t.Errorf("message %d was completed with %v, want once with %v", i, got, err)
			}
		}
		if largest != w.BatchSize {
			t.Errorf("the largest call has %d messages, want %d", largest, w.BatchSize)
		}
	})
}

func TestASlowCompletionGetsNoFailureTogetherWithASuccess(t *testing.T) {
	simulated(t, func(t *testing.T, c *kafkatest.Cluster, w *Writer) {
		var calls []string
		w.Async, w.Balancer = true, first
		w.Completion = func(messages []kafka.Message, err error) {
			calls = append(calls, fmt.Sprint(len(messages), err == nil))
			time.Sleep(time.Minute)
		}
		for i, fails := range []bool{false, false, true, false} {
			if fails {
				c.Fail(kafkatest.Produce, int16(kafka.TopicAuthorizationFailed), 1)
			}
			write(t, w, i+1)
			time.Sleep(time.Second)
		}
		w.Close()
		if want := []string{"1 true", "2 true", "3 false", "4 true"}; !slices.Equal(calls, want) {
			t.Errorf("calls %q, want %q", calls, want)
		}
	})
}

func TestACallReturnsAfterItsCompletionHasPanicked(t *testing.T) {
	simulated(t, func(t *testing.T, _ *kafkatest.Cluster, w *Writer) {
		w.Completion = func([]kafka.Message, error) { panic("on purpose") }
		write(t, w, 1)
	})
}

func TestCloseWaitsForRunningCalls(t *testing.T) {
	simulated(t, func(t *testing.T, c *kafkatest.Cluster, w *Writer) {
		c.Delay(time.Second, kafkatest.Metadata, kafkatest.Always)
		errs := make(chan error)
		go func() { errs <- w.WriteMessages(t.Context(), kafka.Message{}) }()
		synctest.Wait()
		w.Close()
		if err := <-errs; err != nil {
			t.Error(err)
		}
	})
}

func TestStatsCountAttemptsLikeKafkaGo(t *testing.T) {
	simulated(t, func(t *testing.T, c *kafkatest.Cluster, w *Writer) {
		c.Fail(kafkatest.Produce, int16(kafka.NotEnoughReplicas), 1, kafkatest.OnPartition(1))
		c.Delay(time.Second, kafkatest.Produce, kafkatest.Always)
		write(t, w, 5)
		s := w.Stats()
		// An idle connection may take a partition's first message before the call has enqueued the next.
		batches, retried := s.BatchSize.Count, s.Messages-5
		if s.Writes != batches+1 || retried < 1 || retried > 2 || s.Errors != 1 || s.Retries != 1 || s.BatchSize.Sum != 5 || batches < 2 ||
			s.BatchBytes.Count != batches || s.Bytes <= s.BatchBytes.Sum || s.BatchTime.Count != batches || s.WriteTime.Min < time.Second {
			t.Errorf("%+v", s)
		}
	})
}

func TestBatchBytesAcceptsTheMessagesThatKafkaGoAccepts(t *testing.T) {
	simulated(t, func(t *testing.T, c *kafkatest.Cluster, w *Writer) {
		w.BatchBytes = 200
		theirs := &kafka.Writer{Addr: w.Addr, Transport: w.Transport, BatchBytes: w.BatchBytes} // without a topic, it stops after the size check
		for n := range 200 {
			m := kafka.Message{Headers: []kafka.Header{{Key: "h", Value: make([]byte, n)}}}
			_, want := errors.AsType[kafka.MessageTooLargeError](theirs.WriteMessages(t.Context(), m))
			if err := w.WriteMessages(t.Context(), m); want != (err != nil) {
				t.Errorf("%d bytes: %v; too large for kafka-go: %v", n, err, want)
			}
		}
	})
}

func TestFieldsThatCannotBeHonouredAreNamed(t *testing.T) {
	for field, set := range map[string]func(*Writer){
		"Writer.Addr is nil":  func(w *Writer) { w.Addr = nil },
		"Writer.Addr has":     func(w *Writer) { w.Addr = &net.UnixAddr{Net: "unix"} },
		"Writer.RequiredAcks": func(w *Writer) { w.RequiredAcks = 2 },
		"Writer.Compression":  func(w *Writer) { w.Compression = 5 },
		"Writer.Transport is": func(w *Writer) { w.Transport = struct{ kafka.RoundTripper }{} },
	} {
		simulated(t, func(t *testing.T, _ *kafkatest.Cluster, w *Writer) {
			set(w)
			if err := w.WriteMessages(t.Context(), kafka.Message{}); err == nil || !strings.Contains(err.Error(), field) {
				t.Errorf("%s: %v", field, err)
			}
		})
	}
}

func TestTheWriterHasEveryFieldOfKafkaGos(t *testing.T) {
	for theirs := range reflect.TypeFor[kafka.Writer]().Fields() {
		if ours, ok := reflect.TypeFor[Writer]().FieldByName(theirs.Name); theirs.IsExported() && (!ok || ours.Type != theirs.Type) {
			t.Errorf("%s %v is missing", theirs.Name, theirs.Type)
		}
	}
}

func TestKeysReachNewPartitionsAsSoonAsWithKafkaGo(t *testing.T) {
	simulated(t, func(t *testing.T, c *kafkatest.Cluster, w *Writer) {
		count := 0
		w.Balancer = kafka.BalancerFunc(func(_ kafka.Message, all ...int) int { count = len(all); return 0 })
		write(t, w, 1)
		c.AddPartitions("orders", 1)
		time.Sleep(7 * time.Second)
		if write(t, w, 1); count != 3 {
			t.Errorf("the balancer got %d partitions", count)
		}
	})
}

func TestAContextThatEndsDuringACallDoesNotSplitIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kafkatest.Start(t, kafkatest.InMemory(), kafkatest.Topic("orders", 1))
		for _, async := range []bool{false, true} {
			w := newWriter(t, c)
			w.Topic, w.Async, w.Transport = "orders", async, &kafka.Transport{Dial: c.Dial}
			if err := w.WriteMessages(t.Context(), kafka.Message{}); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
			ctx, cancel := context.WithCancel(t.Context())
			w.Balancer = kafka.BalancerFunc(func(m kafka.Message, _ ...int) int {
				if m.Key != nil {
					cancel()
				}
				return 0
			})
			before := len(c.Records("orders")[0])
			w.WriteMessages(ctx, kafka.Message{}, kafka.Message{Key: []byte("ends the context")}, kafka.Message{})
			if w.Close(); ctx.Err() == nil || len(c.Records("orders")[0]) != before+3 {
				t.Errorf("Async %t: %d of 3 messages were written; the context: %v", async, len(c.Records("orders")[0])-before, ctx.Err())
			}
			cancel()
		}
		time.Sleep(time.Hour) // the idle producers end
	})
}

func TestTheFirstMillisecondOf1970IsNoTime(t *testing.T) {
	c := kafkatest.Start(t, kafkatest.Topic("orders", 1))
	if err := newWriter(t, c).WriteMessages(t.Context(), kafka.Message{Topic: "orders", Time: time.Unix(0, 0)}); err != nil {
		t.Fatal(err)
	}
	if at := c.Records("orders")[0][0].Timestamp; at.Year() == 1970 {
		t.Errorf("the record has the time %v", at)
	}
}

func TestAChangeOfRequiredAcksIsAnError(t *testing.T) {
	c := kafkatest.Start(t, kafkatest.Topic("orders", 1))
	w := newWriter(t, c)
	w.Topic, w.RequiredAcks = "orders", kafka.RequireNone
	first := w.WriteMessages(t.Context(), kafka.Message{})
	w.RequiredAcks = kafka.RequireAll
	if err := w.WriteMessages(t.Context(), kafka.Message{}); first != nil || err == nil || !strings.Contains(err.Error(), "Writer.RequiredAcks") {
		t.Errorf("%v, then %v", first, err)
	}
}

func TestARejectedMessageHasNoOffset(t *testing.T) {
	c := kafkatest.Start(t, kafkatest.Topic("orders", 1))
	c.Fail(kafkatest.Produce, int16(kafka.TopicAuthorizationFailed), kafkatest.Always)
	w, offset := newWriter(t, c), int64(0)
	w.Completion = func(messages []kafka.Message, _ error) { offset = messages[0].Offset }
	if err := w.WriteMessages(t.Context(), kafka.Message{Topic: "orders"}); err == nil || offset != -1 {
		t.Errorf("offset %d, %v", offset, err)
	}
}
