package test

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// patience is how long a call may wait in these tests.
const patience = 3 * time.Second

// refusedWith checks the error for a record that was not accepted or not written: it must contain all of want.
func refusedWith(t *testing.T, err error, want ...string) {
	t.Helper()
	if err == nil {
		t.Fatal("no error")
	}
	if !omnibus.NotWritten(err) {
		t.Errorf("the error does not prove that nothing was written")
	}
	names(t, err, want...)
}

// names checks that an error is a single line and contains all of want.
func names(t *testing.T, err error, want ...string) {
	t.Helper()
	t.Log(err)
	if strings.Contains(err.Error(), "\n") {
		t.Errorf("the error has several lines")
	}
	for _, text := range want {
		if !strings.Contains(err.Error(), text) {
			t.Errorf("the error does not say %q", text)
		}
	}
}

// waitedFor checks that a call did not return early.
func waitedFor(t *testing.T, passed, least time.Duration) {
	t.Helper()
	if passed < least {
		t.Errorf("it took %v, want at least %v", passed.Round(time.Millisecond), least)
	}
}

// atOnce checks that a call returned because of its error, and not because a time limit ended.
func atOnce(t *testing.T, err error) {
	t.Helper()
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, omnibus.ErrDeliveryTimeout) ||
		strings.Contains(fmt.Sprint(err), "max.block.ms expired") {
		t.Errorf("the call waited for a time limit: %v", err)
	}
}

// awaitCause waits until the producer has found out why it cannot accept records for the topic. After that, a call with a
// short time limit knows the cause even on a slow machine.
func awaitCause(t *testing.T, p *omnibus.Producer, topic string, want ...string) {
	t.Helper()
	testutil.Eventually(t, fmt.Sprintf("an error says %q", want), func() bool {
		_, err := p.Send(bounded(t, 200*time.Millisecond), omnibus.Record{Topic: topic})
		return !slices.ContainsFunc(want, func(text string) bool { return !strings.Contains(fmt.Sprint(err), text) })
	})
}

// silentPort returns the address of a server that accepts connections and data, and never answers.
func silentPort(t *testing.T) string {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	return listener.Addr().String()
}

// webServer starts an HTTP server, with TLS if config is set.
func webServer(t *testing.T, config *tls.Config) string {
	t.Helper()
	server := httptest.NewUnstartedServer(http.NotFoundHandler())
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	if config != nil {
		server.TLS = config
		server.StartTLS()
	} else {
		server.Start()
	}
	t.Cleanup(server.Close)
	return server.Listener.Addr().String()
}

// sent is the result of a Send that cannot succeed.
type sent struct {
	err   error
	took  time.Duration
	ready error // the result of Ready after it
}

// sendAtOnce calls send for 0 to n-1 concurrently, because each call only waits.
func sendAtOnce(n int, send func(i int) sent) []sent {
	results := make([]sent, n)
	var group sync.WaitGroup
	for i := range results {
		group.Go(func() { results[i] = send(i) })
	}
	group.Wait()
	return results
}

// TestAnAddressThatIsNoBrokersIsExplained sends to all usual kinds of wrong addresses. The error of Send must name the
// cause, even if the context or max.block.ms ends long before the connect timeout.
func TestAnAddressThatIsNoBrokersIsExplained(t *testing.T) {
	t.Parallel()
	cases := []struct {
		name    string
		address string
		want    []string
	}{
		{"wrong port", testutil.FreeAddr(t), []string{"tcp: ", "connection refused", "nothing is listening there", "check that the broker is running"}},
		{"unknown host", "no-such-host..invalid:9092", []string{"dns: "}}, // the empty label fails without a name server
		{"web server", webServer(t, nil), []string{"api: ", "the port responds with HTTP; this is a web server's address"}},
		{"TLS", webServer(t, new(tls.Config)), []string{"closed it at the first request", "may expect TLS"}},
		{"silent", silentPort(t), []string{"api: ", "the port accepted the connection but did not respond within ", "may require TLS"}},
	}
	// Two producers share an address: the context ends the first one's call, max.block.ms the second one's.
	producers := make([]*omnibus.Producer, 2*len(cases))
	for i := range producers {
		producers[i] = openOn(t, []string{cases[i/2].address}, func(c *omnibus.Config) {
			if i%2 == 1 {
				c.MaxBlock = patience
			}
		})
	}
	for i, p := range producers {
		awaitCause(t, p, "orders", cases[i/2].want...)
	}
	results := sendAtOnce(len(producers), func(i int) sent {
		began := time.Now()
		ctx, cancel := t.Context(), context.CancelFunc(func() {})
		if i%2 == 0 {
			ctx, cancel = context.WithTimeout(ctx, patience)
		}
		defer cancel()
		_, err := producers[i].Send(ctx, omnibus.Record{Topic: "orders"})
		took := time.Since(began)
		ended, cancel := context.WithCancel(t.Context())
		cancel()
		return sent{err, took, producers[i].Ready(ended)}
	})
	for i, got := range results {
		c, ending := cases[i/2], [...]string{"context deadline exceeded", "max.block.ms expired"}[i%2]
		t.Run(c.name+", "+ending, func(t *testing.T) {
			refusedWith(t, got.err, append(c.want, `"orders"`, c.address, "("+ending+")")...)
			waitedFor(t, got.took, patience)
			if is := errors.Is(got.err, context.DeadlineExceeded); is != (i%2 == 0) {
				t.Errorf("the error is the context's: %v", is)
			}
			if got.ready == nil || !strings.Contains(got.ready.Error(), c.address) {
				t.Errorf("Ready says %v, not the address", got.ready)
			}
		})
	}
}

func TestAnAddressThatCannotBeOneIsRefusedByOpen(t *testing.T) {
	for address, want := range map[string]string{
		"localhost": "port", "": "host:port", "localhost:http": "port", "localhost:99999": "65535", "::1:9092": "[", "http://localhost:9092": "http",
	} {
		_, err := omnibus.Open(t.Context(), omnibus.Config{Brokers: []string{address}})
		var mistake *omnibus.ConfigError
		if !errors.As(err, &mistake) || !strings.HasPrefix(mistake.Field, "Brokers") || mistake.JavaName != "bootstrap.servers" {
			t.Errorf("%q: %v, want a mistake in Brokers", address, err)
			continue
		}
		if !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), address) {
			t.Errorf("%q: %v; it does not name the address and %q", address, err, want)
		}
	}
}

// waits is a reason for which an accepted record cannot be acknowledged, and what the error for the waiting caller must contain.
type waits struct {
	name  string
	fault func(c *kafkatest.Cluster, config *omnibus.Config)
	// want is for a PendingError, final for the error after the delivery timeout.
	want, final []string
}

func reasonsToWait() []waits {
	return []waits{
		{"silent broker", func(c *kafkatest.Cluster, _ *omnibus.Config) { c.Swallow(kafkatest.Produce, kafkatest.Always) },
			[]string{"127.0.0.1:", "has not responded to Produce", " for "}, []string{"127.0.0.1:", "lost while Produce", "request timeout"}},
		{"too few replicas", func(c *kafkatest.Cluster, _ *omnibus.Config) {
			c.Fail(kafkatest.Produce, kerr.NotEnoughReplicas.Code, kafkatest.Always)
		}, []string{"NOT_ENOUGH_REPLICAS", "min.insync.replicas"}, []string{"NOT_ENOUGH_REPLICAS", "min.insync.replicas"}},
		{"connections that break", func(c *kafkatest.Cluster, _ *omnibus.Config) {
			c.Disconnect(kafkatest.Produce, kafkatest.Always)
		}, []string{"127.0.0.1:", "lost while Produce"}, []string{"127.0.0.1:", "lost while Produce"}},
		// A common mistake: the bootstrap address is reachable, but the address that the broker advertises is not.
		{"advertised address", func(c *kafkatest.Cluster, config *omnibus.Config) {
			behind := c.Brokers()[0]
			config.Brokers = []string{"bootstrap:9092"}
			config.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
				if address == "bootstrap:9092" {
					return c.Dial(ctx, network, behind)
				}
				return nil, &net.DNSError{Err: "no such host", Name: "kafka.internal", IsNotFound: true}
			}
		}, []string{"connect to 127.0.0.1:", "dns: ", "advertised.listeners"}, []string{"cannot be reached", "dns: ", "advertised.listeners"}},
	}
}

// sendInVain sends a record for each of the reasons in simulated time, with a context that ends after wait.
func sendInVain(t *testing.T, reasons []waits, wait time.Duration, configure func(*omnibus.Config)) []sent {
	t.Helper()
	results := make([]sent, len(reasons))
	for i, w := range reasons {
		synctest.Test(t, func(t *testing.T) {
			c := kafkatest.Start(t, kafkatest.InMemory(), kafkatest.Nodes(1), kafkatest.Topic("t", 1))
			config := omnibus.Config{Brokers: c.Brokers(), Dial: c.Dial, Logger: quiet(), CloseTimeout: omnibus.None}
			configure(&config)
			w.fault(c, &config)
			p, err := omnibus.Open(t.Context(), config)
			if err != nil {
				t.Fatal(err)
			}
			defer p.Close()
			began := time.Now()
			_, err = p.Send(bounded(t, wait), omnibus.Record{Topic: "t"})
			results[i] = sent{err: err, took: time.Since(began)}
		})
	}
	return results
}

// TestARecordThatWaitsTellsWhy checks records that were accepted. The end of the context is not their outcome, but the
// error must contain the known reason of the delay.
func TestARecordThatWaitsTellsWhy(t *testing.T) {
	reasons := reasonsToWait()
	for i, got := range sendInVain(t, reasons, patience, func(*omnibus.Config) {}) {
		t.Run(reasons[i].name, func(t *testing.T) {
			var pending *omnibus.PendingError
			if !errors.As(got.err, &pending) || !errors.Is(got.err, context.DeadlineExceeded) || omnibus.Unknown(got.err) || omnibus.NotWritten(got.err) {
				t.Fatalf("%v, want a PendingError", got.err)
			}
			names(t, got.err, append(reasons[i].want, "the record is still being sent", "context deadline exceeded")...)
		})
	}
}

// TestADeliveryTimeoutTellsWhy checks the same for callers that wait for the outcome.
func TestADeliveryTimeoutTellsWhy(t *testing.T) {
	reasons := reasonsToWait()
	results := sendInVain(t, reasons, time.Minute, func(c *omnibus.Config) {
		c.RequestTimeout, c.DeliveryTimeout, c.Linger = 2*time.Second, patience, omnibus.None
	})
	for i, got := range results {
		t.Run(reasons[i].name, func(t *testing.T) {
			if !errors.Is(got.err, omnibus.ErrDeliveryTimeout) {
				t.Fatalf("%v, want ErrDeliveryTimeout", got.err)
			}
			if got.took < patience || got.took > patience+time.Second {
				t.Errorf("it took %v of simulated time, want %v", got.took, patience)
			}
			names(t, got.err, append(reasons[i].final, "delivery.timeout.ms", `topic "t" partition 0`)...)
		})
	}
}

// eachCluster runs a test on kfake and on real Kafka.
func eachCluster(t *testing.T, test func(t *testing.T, brokers []string, create func(topic string, partitions int, configs map[string]string))) {
	t.Helper()
	t.Run("kfake", func(t *testing.T) {
		t.Parallel()
		c := kafkatest.Start(t)
		test(t, c.Brokers(), c.CreateTopic)
	})
	t.Run("Kafka", func(t *testing.T) {
		t.Parallel()
		k := realKafka(t)
		test(t, k.Brokers(), k.CreateTopic)
	})
}

func TestAnUnknownTopicIsNamedWithWhatToDo(t *testing.T) {
	t.Parallel()
	eachCluster(t, func(t *testing.T, brokers []string, _ func(string, int, map[string]string)) {
		want := []string{`"no-such-topic"`, "UNKNOWN_TOPIC_OR_PARTITION", "auto.create.topics.enable", "kafka-topics.sh --create --topic no-such-topic"}
		p := openOn(t, brokers, func(c *omnibus.Config) { c.MaxBlock = patience })
		awaitCause(t, p, "no-such-topic", want...)
		began := time.Now()
		_, err := p.Send(t.Context(), omnibus.Record{Topic: "no-such-topic"})
		refusedWith(t, err, append(want, "max.block.ms")...)
		waitedFor(t, time.Since(began), patience)
		if !errors.Is(err, kerr.UnknownTopicOrPartition) {
			t.Error("errors.Is does not find Kafka's error")
		}
		_, err = p.Send(bounded(t, time.Second), omnibus.Record{Topic: "no-such-topic"})
		refusedWith(t, err, append(want, "context deadline exceeded")...)
	})
}

func TestARecordAboveMaxRequestSizeIsRefusedAtOnce(t *testing.T) {
	c := kafkatest.Start(t, kafkatest.Topic("t", 1))
	p := openOn(t, c.Brokers())
	err := p.EnqueueFunc(t.Context(), omnibus.Record{Topic: "t", Value: make([]byte, 2*megabyte)}, nil)
	refusedWith(t, err, "record is too large", "2097", "1048", "max.request.size", "Config.MaxRequestBytes", "max.message.bytes")
	if !errors.Is(err, omnibus.ErrRecordTooLarge) {
		t.Error("the error is not ErrRecordTooLarge")
	}
}

// TestARecordTheBrokerFindsTooLargeIsRefusedAlone sends a record that is too large in a batch with others.
func TestARecordTheBrokerFindsTooLargeIsRefusedAlone(t *testing.T) {
	t.Parallel()
	eachCluster(t, func(t *testing.T, brokers []string, create func(string, int, map[string]string)) {
		create("small", 1, map[string]string{"max.message.bytes": "10000"})
		p := openOn(t, brokers, func(c *omnibus.Config) { c.Linger = time.Second })
		records := []omnibus.Record{
			{Topic: "small", Value: make([]byte, 100)}, {Topic: "small", Value: make([]byte, 20_000)}, {Topic: "small", Value: make([]byte, 200)},
		}
		results := p.SendAll(patient(t), records)
		refusedWith(t, results[1].Err, `topic "small" partition 0`, "record is too large", "MESSAGE_TOO_LARGE", "max.message.bytes", "20")
		if !errors.Is(results[1].Err, omnibus.ErrRecordTooLarge) || !errors.Is(results[1].Err, kerr.MessageTooLarge) {
			t.Error("the error is not ErrRecordTooLarge and Kafka's MESSAGE_TOO_LARGE")
		}
		if results[0].Err != nil || results[2].Err != nil {
			t.Errorf("the records beside it: %v, %v", results[0].Err, results[2].Err)
		}
		log := kafkatest.ReadTopic(t, brokers, "small")[0]
		if len(log) != 2 || len(log[0].Value) != 100 || len(log[1].Value) != 200 {
			t.Errorf("%d records in the log, want the two others in order", len(log))
		}
	})
}

func TestAPartitionOutOfRangeIsNamedWithTheRange(t *testing.T) {
	t.Parallel()
	eachCluster(t, func(t *testing.T, brokers []string, create func(string, int, map[string]string)) {
		create("six", 6, nil)
		p := openOn(t, brokers)
		sendAll(t, p, []omnibus.Record{{Topic: "six"}}) // so that the wait for more partitions begins with metadata
		_, err := p.Send(t.Context(), omnibus.Record{Topic: "six", Partition: omnibus.At(6)})
		refusedWith(t, err, "invalid record", `partition 6 of topic "six" does not exist`, "it has 6 (0 to 5)", "use one of these, or add partitions")
		if strings.Contains(err.Error(), "within 1m") {
			t.Error("the call waited for max.block.ms")
		}
		_, err = p.Send(t.Context(), omnibus.Record{Topic: "six", Partition: omnibus.At(-1)})
		refusedWith(t, err, "invalid record", "partition -1 is negative", "leave Record.Partition zero")
		atOnce(t, err)
		for _, refused := range []omnibus.Partition{omnibus.At(6), omnibus.At(-1)} {
			if _, err := p.TryEnqueue(t.Context(), omnibus.Record{Topic: "six", Partition: refused}); !errors.Is(err, omnibus.ErrInvalidRecord) {
				t.Errorf("TryEnqueue: %v, want ErrInvalidRecord", err)
			}
		}
	})
}

func TestAnInvalidTopicNameIsRefusedAtOnce(t *testing.T) {
	p := openOn(t, []string{silentPort(t)})
	for _, name := range []string{"", ".", "..", "two words", "größe", "a/b", "a\nb", strings.Repeat("x", 250), strings.Repeat("y", 100_000)} {
		_, err := p.Send(t.Context(), omnibus.Record{Topic: name})
		refusedWith(t, err, "invalid record", "invalid topic name", "1 to 249 characters from a-z, A-Z, 0-9")
		atOnce(t, err)
		if !errors.Is(err, omnibus.ErrInvalidRecord) {
			t.Errorf("%v is not ErrInvalidRecord", err)
		}
		if len(err.Error()) > 2000 {
			t.Errorf("the error has %d characters", len(err.Error()))
		}
		if _, err := p.PartitionsFor(t.Context(), name); !errors.Is(err, omnibus.ErrInvalidRecord) {
			t.Errorf("PartitionsFor: %v", err)
		}
	}
}

func TestATimestampBefore1970IsRefused(t *testing.T) {
	c := kafkatest.Start(t, kafkatest.Topic("t", 1))
	p := openOn(t, c.Brokers())
	_, err := p.Send(t.Context(), omnibus.Record{Topic: "t", Timestamp: time.UnixMilli(-1)})
	refusedWith(t, err, "invalid record", "timestamp 1969-12-31", "leave Record.Timestamp zero to use the current time")
}

func TestAnUnauthorizedTopicIsNamedWithWhatToGrant(t *testing.T) {
	c := kafkatest.Start(t, kafkatest.Topic("unseen", 1), kafkatest.Topic("read-only", 1))
	c.Fail(kafkatest.Metadata, kerr.TopicAuthorizationFailed.Code, kafkatest.Always, kafkatest.OnTopic("unseen"))
	c.Fail(kafkatest.Produce, kerr.TopicAuthorizationFailed.Code, kafkatest.Always, kafkatest.OnTopic("read-only"))
	p := openOn(t, c.Brokers())
	_, err := p.Send(t.Context(), omnibus.Record{Topic: "unseen"})
	refusedWith(t, err, `"unseen"`, "TOPIC_AUTHORIZATION_FAILED", `User:ANONYMOUS lacks Write on topic "unseen"`, "--allow-principal User:ANONYMOUS --operation Write --topic unseen", "--operation Create")
	atOnce(t, err)
	_, err = p.Send(t.Context(), omnibus.Record{Topic: "read-only"})
	refusedWith(t, err, `"read-only" partition 0`, "TOPIC_AUTHORIZATION_FAILED", `User:ANONYMOUS lacks Write`, "--operation Write --topic read-only")
	atOnce(t, err)
	if !errors.Is(err, kerr.TopicAuthorizationFailed) {
		t.Error("errors.Is does not find Kafka's error")
	}
}

func TestEveryMistakeInAPropertiesFileIsNamed(t *testing.T) {
	const file = `# a producer's
bootstrap.servers=localhost:9092
acks=most
linger.ms=5 seconds
compression.tpye=zstd
batch.size=1000
`
	config, _, err := omnibus.ParseProperties(strings.NewReader(file))
	if err == nil {
		t.Fatal("no error")
	}
	t.Log(err)
	lines := strings.Split(err.Error(), "\n")
	want := [][]string{
		{"line 3: ", "acks", `"most"`, "all", "1", "0"},
		{"line 4: ", "linger.ms", `"5 seconds"`, "milliseconds"},
		{"line 5: ", "compression.tpye", "compression.type"},
	}
	if len(lines) != len(want) {
		t.Fatalf("%d mistakes, want %d", len(lines), len(want))
	}
	for i, texts := range want {
		for _, text := range texts {
			if !strings.Contains(lines[i], text) {
				t.Errorf("%q does not say %q", lines[i], text)
			}
		}
	}
	if config.BatchBytes != 1000 || len(config.Brokers) != 1 {
		t.Error("what was right is not in the Config")
	}
}
