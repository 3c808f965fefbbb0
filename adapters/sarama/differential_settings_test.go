package omnisarama_test

import (
	"compress/gzip"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/IBM/sarama"

	"github.com/omnibus-kafka/omnibus/internal/sim/differential"
)

// intended is the table of docs/from-sarama.md.
var intended = differential.AllowedDifferences{
	{Case: "a lost response", Original: "may duplicate messages, unless `Producer.Idempotent` is set", Adapter: "duplicates none with `sarama.WaitForAll` and retries, because it asks the leader before a retry", Allows: differential.AllowLeaderQuery},
	{
		Case: "no leader can be reached, or the topic was deleted", Original: "fails a message after one to three rounds of `Metadata.Retry`",
		Adapter: "fails it after three rounds, or after all pauses of `Producer.Retry` if they are longer", Allows: differential.AllowWithinTimeout,
	},
	{
		Case: "an outage outlasts the retries", Original: "fails some messages, and may write later ones", Adapter: "fails all messages that have waited that long",
		Allows: differential.AllowBatchFailsTogether,
	},
	{
		Case: "brokers do not respond within `Net.ReadTimeout`", Original: "may fail a message before its last retry",
		Adapter: "uses all retries; with `sarama.WaitForLocal` each may duplicate the message", Allows: differential.AllowOtherPatience,
	},
	{Case: "an outage ends near the last retry", Original: "the message may succeed or fail", Adapter: "the same, but not always with the same result", Allows: differential.AllowLastAttempt},
	{
		Case: "the error after repeated failures", Original: "\"circuit breaker is open\", `ErrNotConnected` or `ErrOutOfOrderSequenceNumber`", Adapter: "the cause of the failures",
		Allows: func(d differential.Difference) bool {
			return d.Kind == differential.OtherErr && (d.Original.Class == breaker || d.Original.Class == "code 45" || errors.Is(d.Original.Err, sarama.ErrNotConnected))
		},
	},
	{
		Case: "with `sarama.NoResponse`, a broker rejects a message", Original: "loses it and some that follow",
		Adapter: "the same, but not always the same messages", Allows: differential.AllowClosedConnection,
	},
	{Case: "a batch is too large for the topic", Original: "fails the batch", Adapter: "splits the batch, and fails only messages that are too large", Allows: differential.AllowBatchSplit},
	{Case: "`SendMessage`", Original: "waits for `Producer.Flush.Frequency`", Adapter: "sends at once"},
	{Case: "`Flush.Messages` or `Flush.Bytes` alone", Original: "waits for enough messages", Adapter: "waits for 5 ms at most"},
	{Case: "memory", Original: "has no bound during retries", Adapter: "is limited to the largest of [the default buffer](settings.md#memory-and-sizes), `Retry.MaxBufferBytes` and twice `MaxMessageBytes`; then sending waits"},
	{Case: "`Input`, `Successes`, `Errors`", Original: "have no buffer", Adapter: "buffer `ChannelBufferSize` messages; with transactions only `Input` does"},
	{Case: "`SendMessage` after `Close`", Original: "panics", Adapter: "returns `sarama.ErrShuttingDown`"},
	{Case: "the `Config` changes after the constructor", Original: "may use the change", Adapter: "ignores the change"},
	{Case: "offsets in a transaction", Original: "are committed with their `LeaderEpoch`", Adapter: "are committed without it"},
	{Case: "a transaction has timed out", Original: "the producer is fenced", Adapter: "the transaction can be aborted, and the producer continues"},
}

const breaker = "circuit breaker is open"

// classOf returns what a program can tell about an error. sarama returns a failed connection as ErrOutOfBrokers or as the
// socket's error, depending on which goroutine sees it first, so these are one class.
func classOf(err error) string {
	code, isCode := errors.AsType[sarama.KError](err)
	text, isText := errors.AsType[sarama.ConfigurationError](err)
	switch {
	case err == nil:
		return ""
	case isCode:
		return fmt.Sprint("code ", int16(code))
	case isText:
		return string(text)
	case errors.Is(err, sarama.ErrInvalidPartition), errors.Is(err, sarama.ErrShuttingDown), err.Error() == breaker:
		return err.Error()
	}
	return "connection"
}

func messageOf(m differential.Message) *sarama.ProducerMessage {
	sent := &sarama.ProducerMessage{Topic: m.Topic, Value: sarama.ByteEncoder(m.Value), Partition: int32(m.Partition), Offset: -1, Timestamp: m.Time}
	if m.HasKey {
		sent.Key = sarama.ByteEncoder(m.Key)
	}
	if m.Header {
		sent.Headers = []sarama.RecordHeader{{Key: []byte("route")}}
	}
	return sent
}

// routing is a partitioner that removes what served only for routing.
type routing struct{}

func (routing) RequiresConsistency() bool { return true }

func (routing) Partition(m *sarama.ProducerMessage, count int32) (int32, error) {
	m.Key, m.Headers = nil, nil
	return m.Partition % count, nil
}

// settings are drawn changes to sarama's defaults.
type settings struct {
	addrs   []string
	changes []func(*sarama.Config)
	names   []string
	placed  func(differential.Message) bool
}

// draw changes a field to one of the values, in one of n programs.
func draw[T any](s *settings, r *rand.Rand, n int, name string, field func(*sarama.Config) *T, values ...T) {
	if r.IntN(n) == 0 {
		v := differential.Pick(r, values...)
		s.add(fmt.Sprint(name, "=", v), func(c *sarama.Config) { *field(c) = v })
	}
}

func (s *settings) add(name string, change func(*sarama.Config)) {
	s.names, s.changes = append(s.names, name), append(s.changes, change)
}

func drawSettings(r *rand.Rand) *settings {
	type (
		config   = sarama.Config
		duration = time.Duration
	)
	const ms, second, at = time.Millisecond, time.Second, differential.Bootstrap
	s := &settings{addrs: differential.Pick(r, []string{at}, []string{at}, []string{at, ""}, []string{"portless", at}, []string{":9092"})}
	draw(s, r, 1, "RequiredAcks", func(c *config) *sarama.RequiredAcks { return &c.Producer.RequiredAcks }, 0, 1, 1, -1, -1)
	draw(s, r, 3, "Timeout", func(c *config) *duration { return &c.Producer.Timeout }, 10, 5000, 50*ms, second, math.MaxInt64)
	draw(s, r, 4, "ReadTimeout", func(c *config) *duration { return &c.Net.ReadTimeout }, 3*second, 10*second, time.Minute)
	draw(s, r, 4, "DialTimeout", func(c *config) *duration { return &c.Net.DialTimeout }, second, math.MaxInt64)
	draw(s, r, 4, "MaxOpenRequests", func(c *config) *int { return &c.Net.MaxOpenRequests }, 1, 2, 100)
	draw(s, r, 2, "Retry.Max", func(c *config) *int { return &c.Producer.Retry.Max }, 0, 1, 10, 50)
	draw(s, r, 3, "Retry.Backoff", func(c *config) *duration { return &c.Producer.Retry.Backoff }, 0, 10*ms, second)
	draw(s, r, 3, "Metadata.Retry.Max", func(c *config) *int { return &c.Metadata.Retry.Max }, 0, 1, 10)
	draw(s, r, 4, "Metadata.Retry.Backoff", func(c *config) *duration { return &c.Metadata.Retry.Backoff }, 10*ms, 2*second)
	draw(s, r, 3, "Metadata.Full", func(c *config) *bool { return &c.Metadata.Full }, false)
	draw(s, r, 3, "AllowAutoTopicCreation", func(c *config) *bool { return &c.Metadata.AllowAutoTopicCreation }, false)
	draw(s, r, 1, "RefreshFrequency", func(c *config) *duration { return &c.Metadata.RefreshFrequency }, 20*second, time.Minute)
	draw(s, r, 3, "MaxMessageBytes", func(c *config) *int { return &c.Producer.MaxMessageBytes }, 500, 5000, 50_000_000, int(sarama.MaxRequestSize)-1)
	draw(s, r, 3, "MaxMessages", func(c *config) *int { return &c.Producer.Flush.MaxMessages }, 1, 3, 10)
	draw(s, r, 4, "ChannelBufferSize", func(c *config) *int { return &c.ChannelBufferSize }, 0, 10)
	draw(s, r, 4, "Compression", func(c *config) *sarama.CompressionCodec { return &c.Producer.Compression }, sarama.CompressionGZIP, sarama.CompressionSnappy)
	draw(s, r, 4, "CompressionLevel", func(c *config) *int { return &c.Producer.CompressionLevel }, gzip.DefaultCompression, gzip.HuffmanOnly, 0, 9)
	if r.IntN(4) == 0 {
		frequency, bytes := differential.Pick(r, ms, 50*ms), differential.Pick(r, 0, 2000, 1<<20)
		s.add(fmt.Sprint("Flush=", frequency, bytes), func(c *config) { c.Producer.Flush.Frequency, c.Producer.Flush.Bytes = frequency, bytes })
	}
	if r.IntN(8) == 0 {
		s.add("a BackoffFunc that overflows", func(c *config) {
			c.Producer.Retry.BackoffFunc = func(retries, most int) duration {
				return either(retries == most, math.MinInt64, 50*ms*duration(retries))
			}
		})
	}
	if r.IntN(8) == 0 {
		s.add("Idempotent", func(c *config) {
			c.Producer.Idempotent, c.Producer.RequiredAcks, c.Net.MaxOpenRequests = true, sarama.WaitForAll, 1
		})
	}
	s.drawPartitioner(r)
	return s
}

func (s *settings) drawPartitioner(r *rand.Rand) {
	keyed := func(m differential.Message) bool { return m.HasKey }
	always, never := func(differential.Message) bool { return true }, func(differential.Message) bool { return false }
	type choice struct {
		name   string
		new    sarama.PartitionerConstructor
		placed func(differential.Message) bool
	}
	hash := choice{"hash", sarama.NewHashPartitioner, keyed}
	p := differential.Pick(r, hash, hash, choice{"reference", sarama.NewReferenceHashPartitioner, keyed}, choice{"murmur2", sarama.NewMurmur2Partitioner, keyed},
		choice{"random", sarama.NewRandomPartitioner, never}, choice{"round robin", sarama.NewRoundRobinPartitioner, never},
		choice{"manual", sarama.NewManualPartitioner, always}, choice{"routing", func(string) sarama.Partitioner { return routing{} }, always})
	s.placed = p.placed
	s.add(p.name, func(c *sarama.Config) { c.Producer.Partitioner = p.new })
}

func (s *settings) config(link *differential.Link) *sarama.Config {
	c := sarama.NewConfig()
	c.Producer.Return.Successes, c.Net.Proxy.Enable, c.Net.Proxy.Dialer = true, true, link
	for _, change := range s.changes {
		change(c)
	}
	return c
}

func (s *settings) program(style string) *differential.Program {
	c := s.config(nil)
	retry, round := &c.Producer.Retry, time.Duration(c.Metadata.Retry.Max)*c.Metadata.Retry.Backoff
	pause, pauses := retry.Backoff, time.Duration(retry.Max)*retry.Backoff
	if retry.BackoffFunc != nil {
		pause = retry.BackoffFunc(retry.Max-1, retry.Max)
		pauses = time.Duration(retry.Max) * pause / 2 // they grow evenly
	}
	return &differential.Program{
		Settings: fmt.Sprintf("%s, %q, %s", style, s.addrs, strings.Join(s.names, ", ")), Placed: s.placed,
		Acks: int(c.Producer.RequiredAcks), BatchMessages: c.Producer.Flush.MaxMessages, Attempts: retry.Max + 1,
		Timeout: c.Net.ReadTimeout, Pauses: pauses, Patience: max(3*round+pause, time.Duration(retry.Max)*pause),
	}
}
