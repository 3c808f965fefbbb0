//go:build perf

package test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// TestPerfOtherClientsWhenResponsesAreLost runs the scenarios of settling_test.go together with the Java producer and
// franz-go, and logs what these lose or write twice.
func TestPerfOtherClientsWhenResponsesAreLost(t *testing.T) {
	kafkatest.RequireKafka(t)
	java := startJavas(t)
	defer java.end()
	others := func(t *testing.T, name string, brokers []string, settings ...string) []*contender {
		return []*contender{java.open(t, name, brokers, settings...), openFranz(t, brokers)}
	}
	t.Run("one broker", func(t *testing.T) { scenariosOnOneBroker(t, others) })
	t.Run("three brokers", func(t *testing.T) { scenariosOnThreeBrokers(t, others) })
}

// openFranz opens franz-go's producer.
func openFranz(t *testing.T, brokers []string) *contender {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0),
		kgo.ProduceRequestTimeout(requestMax), kgo.RequestTimeoutOverhead(requestMax), kgo.MetadataMinAge(100*time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	var failures struct {
		sync.Mutex
		all []string
	}
	return &contender{
		name: "franz-go",
		send: func(l line) {
			r := &kgo.Record{Topic: l.topic, Partition: l.partition, Value: []byte(l.value), Timestamp: l.at}
			client.Produce(context.Background(), r, func(r *kgo.Record, err error) {
				if err != nil {
					failures.Lock()
					defer failures.Unlock()
					failures.all = append(failures.all, fmt.Sprintf("%s: %v", r.Value, err))
				}
			})
		},
		flush: func() []string {
			if err := client.Flush(bounded(t, flushMax)); err != nil {
				t.Errorf("franz-go: %v", err)
			}
			failures.Lock()
			defer failures.Unlock()
			told := failures.all
			failures.all = nil
			return told
		},
		close: client.Close,
	}
}

// javas is a process with producers of Kafka's own Java client.
type javas struct {
	orders  io.WriteCloser
	ended   chan struct{}
	dir     string
	flushes int
}

// startJavas starts the process. The test function must call end before it returns.
func startJavas(t *testing.T) *javas {
	in, orders := io.Pipe()
	j := &javas{orders: orders, ended: make(chan struct{}), dir: t.TempDir()}
	go func() {
		defer close(j.ended)
		defer in.CloseWithError(errors.New("the Java producers have ended"))
		kafkatest.RunJavaSource(t, "testdata/Producers.java", in)
	}()
	return j
}

// end ends the process.
func (j *javas) end() {
	j.orders.Close()
	<-j.ended
}

// order sends a command to the process.
func (j *javas) order(t *testing.T, format string, args ...any) {
	t.Helper()
	if _, err := fmt.Fprintf(j.orders, format+"\n", args...); err != nil {
		t.Fatalf(format+": %v", append(args, err)...)
	}
}

// open opens a Java producer. settings replace the defaults of the test.
func (j *javas) open(t *testing.T, name string, brokers []string, settings ...string) *contender {
	t.Helper()
	timeout, delivery := requestMax.Milliseconds(), flushMax.Milliseconds()
	j.order(t, "open %s bootstrap.servers=%s batch.size=0 linger.ms=0 request.timeout.ms=%d delivery.timeout.ms=%d %s",
		name, strings.Join(brokers, ","), timeout, delivery, strings.Join(settings, " "))
	return &contender{
		name: "Java",
		send: func(l line) {
			at := l.at
			if at.IsZero() {
				at = time.Now()
			}
			j.order(t, "send %s %s %d %d %s", name, l.topic, l.partition, at.UnixMilli(), l.value)
		},
		flush: func() []string { return j.flush(t, name) },
		close: func() { j.order(t, "close %s", name) },
	}
}

// flush waits until each record of a producer has an outcome.
func (j *javas) flush(t *testing.T, name string) (failed []string) {
	t.Helper()
	j.flushes++
	file := filepath.Join(j.dir, fmt.Sprint("flush-", j.flushes))
	j.order(t, "flush %s %s", name, file)
	var told []byte
	testutil.Eventually(t, "Java's producer has its outcomes", func() bool {
		var err error
		told, err = os.ReadFile(file)
		return err == nil
	})
	if len(told) == 0 {
		return nil
	}
	return strings.Split(strings.TrimSpace(string(told)), "\n")
}
