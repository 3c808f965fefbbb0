package omnikafkago

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/segmentio/kafka-go"

	"github.com/omnibus-kafka/omnibus"
)

// limits has the numeric fields of a Writer, with their defaults.
type limits struct {
	attempts, batchSize                     int
	batchBytes                              int64
	backoffMin, backoffMax                  time.Duration
	batchTimeout, readTimeout, writeTimeout time.Duration
}

func (w *Writer) limits() limits {
	return limits{
		attempts: positive(w.MaxAttempts, math.MaxInt32), batchSize: positive(w.BatchSize, 100), batchBytes: positive(w.BatchBytes, 1<<20),
		backoffMin: positive(w.WriteBackoffMin, 100*time.Millisecond), backoffMax: positive(w.WriteBackoffMax, time.Second),
		batchTimeout: positive(w.BatchTimeout, 5*time.Millisecond), readTimeout: positive(w.ReadTimeout, time.Minute), writeTimeout: positive(w.WriteTimeout, 30*time.Second),
	}
}

// positive returns value, or else the default. kafka-go takes a negative value for the default too.
func positive[T int | int64 | time.Duration](value, usual T) T {
	if value > 0 {
		return value
	}
	return usual
}

// inRange limits a duration to the range of omnibus, where two of them together must fit Kafka's 24 days. Programs
// write far larger ones to mean "never".
func inRange(d time.Duration) time.Duration {
	return min(max(d, time.Millisecond), math.MaxInt32/2*time.Millisecond)
}

// config converts the writer's fields to the configuration of a producer. The error names the field that is not
// supported.
func (w *Writer) config() (omnibus.Config, error) {
	if err := w.refused(); err != nil {
		return omnibus.Config{}, err
	}
	// omnibus counts a batch's header and the longest framing of a record. BatchBytes alone decides which messages are
	// too large.
	const overhead, usualBatch = 128, 16 << 10
	l := w.limits()
	bytes := int(min(l.batchBytes, math.MaxInt32-overhead))
	c := omnibus.Config{
		Brokers: strings.Split(w.Addr.String(), ","), Acks: omnibus.AcksOf(int(w.RequiredAcks)), Compression: omnibus.Compression(w.Compression),
		Partitioner: w.partitioner(), DisableTopicCreation: !w.AllowAutoTopicCreation,
		BatchBytes: min(bytes, usualBatch), BatchBytesMax: bytes, MaxRequestBytes: bytes + overhead,
		Linger: inRange(l.batchTimeout), RequestTimeout: inRange(l.writeTimeout), MaxBlock: inRange(l.readTimeout),
		Retries: omnibus.Exactly(min(l.attempts, math.MaxInt32) - 1), RetryBackoff: inRange(l.backoffMin), RetryBackoffMax: inRange(l.backoffMax),
		Logger: w.logger(), Trace: w.trace(),
	}
	if w.RequiredAcks == kafka.RequireOne {
		c.MaxInFlight = 1 // without idempotence, a second request could overtake one that is retried
	}
	return c, w.connections(&c)
}

// refused returns an error for fields that are not supported.
func (w *Writer) refused() error {
	switch {
	case w.Addr == nil:
		return errors.New("omnikafkago: Writer.Addr is nil: want the brokers, as in kafka.TCP(\"localhost:9092\")")
	case w.RequiredAcks < kafka.RequireAll || w.RequiredAcks > kafka.RequireOne:
		return fmt.Errorf("omnikafkago: Writer.RequiredAcks is %d: want kafka.RequireAll, kafka.RequireOne or kafka.RequireNone", w.RequiredAcks)
	case w.Compression < 0 || w.Compression > kafka.Zstd:
		return fmt.Errorf("omnikafkago: Writer.Compression is %d: want 0, kafka.Gzip, kafka.Snappy, kafka.Lz4 or kafka.Zstd", w.Compression)
	}
	for network := range strings.SplitSeq(w.Addr.Network(), ",") {
		if network != "tcp" {
			return fmt.Errorf("omnikafkago: Writer.Addr has the network %q: want \"tcp\"; reach other networks in the Dial of a kafka.Transport", network)
		}
	}
	return nil
}

// connections takes over the settings of the transport, with kafka-go's defaults.
func (w *Writer) connections(c *omnibus.Config) error {
	transport := w.Transport
	if transport == nil {
		transport = kafka.DefaultTransport
	}
	t, ok := transport.(*kafka.Transport)
	switch {
	case !ok:
		return fmt.Errorf("omnikafkago: Writer.Transport is a %T: want a *kafka.Transport", transport)
	case t == nil:
		t = new(kafka.Transport)
	case t.Resolver != nil:
		return errors.New("omnikafkago: Writer.Transport has a Resolver: look addresses up in its Dial")
	}
	c.Dial, c.ClientID, c.TLS = t.Dial, t.ClientID, t.TLS
	c.ConnectTimeout = inRange(positive(t.DialTimeout, 5*time.Second))
	c.ConnectTimeoutMax = c.ConnectTimeout
	c.ConnectionIdle = inRange(positive(t.IdleTimeout, 30*time.Second))
	c.MetadataMaxAge = inRange(positive(t.MetadataTTL, 6*time.Second)) // keys move to new partitions as soon as with kafka-go
	if t.SASL != nil {
		c.SASL, c.AllowCleartextSecrets = mechanism{t.SASL}, true // as in kafka-go; the producer logs a warning
	}
	return nil
}
