//go:build unix

package agent

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// client sends one stream of records for each codec until stop ends, and returns the length of the streams when all records are
// acknowledged. Each client only has idempotence turned on, and retries quickly and without a limit.
type client struct {
	name   string
	codecs []string
	run    func(stop context.Context, to target, codecs []string) (int, error)
}

// target is where clients send to.
type target struct {
	kafka, http string
	topics      []string
	// abandoned has the values for which a client returned a connection error. sarama does that despite retries if its only broker
	// goes away during a lookup of the leader.
	abandoned *sync.Map
}

// keys is the number of keys in a stream. It is a multiple of the number of topics.
const keys = 24

// record returns record n of a stream. The programs in testdata do the same.
func (to target) record(stream string, n int) (topic, key, value string) {
	return to.topics[n%len(to.topics)], fmt.Sprint(stream, " ", n%keys), fmt.Sprint(stream, " ", n, " ", strings.Repeat("x", 200))
}

// allClients installs only the clients that are chosen.
func allClients(t *testing.T) []client {
	var python string
	if isChosen("librdkafka") || isChosen("kafka-python") {
		python = filepath.Join(installed(t, "python-producers-1", "python3", func(dir string) {
			run(t, dir, "python3", "-m", "venv", "--copies", ".")
			run(t, dir, "bin/python", "-m", "pip", "install", "-q", "--disable-pip-version-check", "confluent-kafka==2.16.2",
				"kafka-python[lz4,snappy,zstd]==3.0.13")
		}), "bin", "python")
	}
	if isChosen("kafkajs") || isChosen("platformatic") {
		t.Setenv("NODE_PATH", filepath.Join(installed(t, "node-producers-1", "npm", func(dir string) {
			run(t, dir, "npm", "install", "--prefix", ".", "--no-audit", "--no-fund", "--ignore-scripts", "kafkajs@2.2.4", "@platformatic/kafka@1.35.0")
		}), "node_modules"))
	}
	oldSarama := filepath.Join(t.TempDir(), "sarama")
	if isChosen("sarama-1.45") {
		module := installed(t, "sarama-1.45.2", "go", func(dir string) {
			run(t, dir, "go", "mod", "init", "client")
			run(t, dir, "go", "get", "github.com/IBM/sarama@v1.45.2")
		})
		run(t, ".", "go", "build", "-modfile", filepath.Join(module, "go.mod"), "-o", oldSarama, "testdata/produce_sarama.go")
	}
	codecs := []string{"none", "gzip", "snappy", "lz4", "zstd"}
	return []client{
		{"java", codecs, java(t)},
		{"librdkafka", codecs, program(t, python, "testdata/produce.py", "librdkafka")},
		{"kafka-python", codecs, program(t, python, "testdata/produce.py", "kafka-python")},
		{"kafkajs", codecs[:2], program(t, "node", "testdata/produce.js")},
		{"platformatic", codecs[:4], program(t, "node", "testdata/produce_platformatic.js")},
		{"sarama", codecs, withSarama},
		{"sarama-1.45", codecs, program(t, oldSarama)},
		{"franz-go", codecs, withFranz},
		{"http", codecs[:1], withHTTP},
	}
}

// endsWith returns an input that ends with a context.
func endsWith(ctx context.Context) io.Reader {
	r, w := io.Pipe()
	context.AfterFunc(ctx, func() { w.Close() })
	return r
}

// program returns a client that stops at the end of its standard input, and prints the values that it has abandoned, and then
// the length of its streams.
func program(t *testing.T, line ...string) func(context.Context, target, []string) (int, error) {
	return func(stop context.Context, to target, codecs []string) (int, error) {
		cmd := exec.CommandContext(t.Context(), line[0], append(line[1:], to.kafka, strings.Join(to.topics, ","), strings.Join(codecs, ","))...)
		var messages bytes.Buffer
		cmd.Stdin, cmd.Stderr, cmd.WaitDelay = endsWith(stop), &messages, time.Second
		out, err := cmd.Output()
		if err != nil {
			return 0, fmt.Errorf("%w: %s", err, tail(messages.Bytes()))
		}
		lines := strings.Split(strings.TrimSpace(string(out)), "\n")
		for _, value := range lines[:len(lines)-1] {
			to.abandoned.Store(value, true)
		}
		return strconv.Atoi(lines[len(lines)-1])
	}
}

func java(t *testing.T) func(context.Context, target, []string) (int, error) {
	return func(stop context.Context, to target, codecs []string) (int, error) {
		out := kafkatest.RunJavaSource(t, "testdata/Produce.java", endsWith(stop), to.kafka, strings.Join(to.topics, ","), strings.Join(codecs, ","))
		return strconv.Atoi(strings.TrimSpace(string(out)))
	}
}

// each calls send with rising numbers until stop ends, and returns how often.
func each(stop context.Context, send func(n int)) (n int) {
	for ; stop.Err() == nil; n++ {
		send(n)
		time.Sleep(20 * time.Millisecond)
	}
	return n
}

// firstError keeps the first of many errors.
type firstError struct {
	once sync.Once
	err  error
}

func (f *firstError) add(err error) {
	if err != nil {
		f.once.Do(func() { f.err = err })
	}
}

func withFranz(stop context.Context, to target, codecs []string) (int, error) {
	compression := map[string]kgo.CompressionCodec{
		"gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(), "lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
	}
	producers := make(map[string]*kgo.Client)
	for _, codec := range codecs {
		producer, err := kgo.NewClient(kgo.SeedBrokers(to.kafka), kgo.ProducerBatchCompression(compression[codec]), kgo.UnknownTopicRetries(-1),
			kgo.AlwaysRetryEOF(), kgo.MetadataMinAge(50*time.Millisecond), kgo.RetryBackoffFn(func(int) time.Duration { return 50 * time.Millisecond }))
		if err != nil {
			return 0, err
		}
		defer producer.Close()
		producers[codec] = producer
	}
	var failed firstError
	count := each(stop, func(n int) {
		for codec, producer := range producers {
			topic, key, value := to.record("franz-go/"+codec, n)
			record := &kgo.Record{Topic: topic, Key: []byte(key), Value: []byte(value)}
			producer.Produce(context.Background(), record, func(_ *kgo.Record, err error) { failed.add(err) })
		}
	})
	for _, producer := range producers {
		failed.add(producer.Flush(context.Background()))
	}
	return count, failed.err
}

func withSarama(stop context.Context, to target, codecs []string) (int, error) {
	producers := make(map[string]sarama.AsyncProducer)
	var failed firstError
	var unanswered sync.WaitGroup
	for _, codec := range codecs {
		config := sarama.NewConfig()
		config.Producer.Idempotent, config.Producer.RequiredAcks, config.Net.MaxOpenRequests = true, sarama.WaitForAll, 1
		config.Producer.Retry.Max, config.Metadata.Retry.Max, config.Metadata.Retry.Backoff = 10_000, math.MaxInt32, 50*time.Millisecond
		config.Producer.Return.Successes = true
		err := config.Producer.Compression.UnmarshalText([]byte(codec))
		if err == nil {
			producers[codec], err = sarama.NewAsyncProducer([]string{to.kafka}, config)
		}
		if err != nil {
			return 0, err
		}
		producer := producers[codec]
		defer producer.AsyncClose()
		go func() {
			for err := range producer.Errors() {
				if _, fromAgent := errors.AsType[sarama.KError](err); fromAgent && !errors.Is(err, sarama.ErrLeaderNotAvailable) {
					failed.add(err)
				}
				to.abandoned.Store(string(err.Msg.Value.(sarama.StringEncoder)), true)
				unanswered.Done()
			}
		}()
		go func() {
			for range producer.Successes() {
				unanswered.Done()
			}
		}()
	}
	count := each(stop, func(n int) {
		for codec, producer := range producers {
			topic, key, value := to.record("sarama/"+codec, n)
			unanswered.Add(1)
			producer.Input() <- &sarama.ProducerMessage{Topic: topic, Key: sarama.StringEncoder(key), Value: sarama.StringEncoder(value)}
		}
	})
	unanswered.Wait() // closing would fail the records that are being retried
	return count, failed.err
}

// withHTTP sends each key's next record in a round of one request for each topic.
func withHTTP(stop context.Context, to target, _ []string) (int, error) {
	var failed firstError
	rounds := each(stop, func(round int) {
		records := make(map[string][]string)
		for n := round * keys; n < (round+1)*keys; n++ {
			topic, key, value := to.record("http/none", n)
			records[topic] = append(records[topic], fmt.Sprintf(`{"key":%q,"value":%q}`, key, value))
		}
		for topic, records := range records {
			failed.add(postUntilAnswered("http://"+to.http+"/topics/"+topic, fmt.Sprint(round), `{"records":[`+strings.Join(records, ",")+`]}`))
		}
	})
	return rounds * keys, failed.err
}

func postUntilAnswered(url, key, body string) error {
	for ; ; time.Sleep(20 * time.Millisecond) {
		request, err := http.NewRequest(http.MethodPost, url, strings.NewReader(body))
		if err != nil {
			return err
		}
		request.Header = http.Header{"Idempotency-Key": {key}, "Content-Type": {"application/vnd.kafka.json.v2+json"}}
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			continue
		}
		text, _ := io.ReadAll(response.Body)
		response.Body.Close()
		switch response.StatusCode {
		case http.StatusOK:
			return nil
		case http.StatusRequestTimeout, http.StatusServiceUnavailable:
		default:
			return errors.New(string(text))
		}
	}
}

// isChosen reports whether OMNIBUS_TEST_CLIENTS is empty or has the client.
func isChosen(client string) bool {
	names := os.Getenv("OMNIBUS_TEST_CLIENTS")
	return names == "" || strings.Contains(","+names+",", ","+client+",")
}
