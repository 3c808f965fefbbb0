package omnisarama

import (
	"cmp"
	"compress/gzip"
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"math"
	"net"
	"reflect"
	"strings"
	"time"

	"github.com/IBM/sarama"

	"github.com/omnibus-kafka/omnibus"
)

// convertConfig converts a sarama.Config to the configuration of a producer. The error is a sarama.ConfigurationError that
// names the field.
func convertConfig(c *sarama.Config) (omnibus.Config, error) {
	p := &c.Producer
	if p.RequiredAcks > 1 {
		return omnibus.Config{}, configError("Producer.RequiredAcks", p.RequiredAcks, "sarama.WaitForAll, sarama.WaitForLocal or sarama.NoResponse")
	}
	config := omnibus.Config{
		ClientID: c.ClientID, Rack: c.RackID, Logger: slog.New(slog.NewTextHandler(logWriter{}, &slog.HandlerOptions{ReplaceAttr: dropTimeAttr})),
		Acks: omnibus.AcksOf(int(p.RequiredAcks)), Compression: omnibus.Compression(p.Compression), CompressionLevel: compressionLevel(p.Compression, p.CompressionLevel),
		TransactionalID: p.Transaction.ID, TransactionTimeout: clampDuration(p.Transaction.Timeout),
		MetadataMaxAge: clampDuration(c.Metadata.RefreshFrequency), DisableTopicCreation: !c.Metadata.AllowAutoTopicCreation,
		MetadataMaxIdle: durationMax, // sarama never removes a topic
		MaxBlock:        durationMax, // if the buffer is full, sarama's producers block and never return an error
	}
	if c.Metadata.RefreshFrequency == 0 {
		config.MetadataMaxAge = durationMax
	}
	setInFlightLimits(&config, c)
	setBatchLimits(&config, c)
	setLinger(&config, c)
	setTimeouts(&config, c)
	return config, setConnectionOptions(&config, c)
}

func configError(field string, value any, want string) error {
	return sarama.ConfigurationError(fmt.Sprintf("%s is %v: want %s", field, value, want))
}

// compressionLevel returns the level of a codec, or 0 for its default.
func compressionLevel(codec sarama.CompressionCodec, level int) int {
	switch {
	case codec == sarama.CompressionZSTD && level != sarama.CompressionLevelDefault:
		return min(max(level, 1), 22) // sarama limits the level in the same way
	case codec == sarama.CompressionGZIP && level != sarama.CompressionLevelDefault && level != gzip.DefaultCompression:
		return max(level, gzip.BestSpeed)
	}
	return 0 // sarama's other codecs have a single level
}

// setInFlightLimits sets how much may be in flight. To keep the order, sarama has only one batch of a partition in flight. omnibus
// needs that only without idempotence, where brokers cannot detect the order.
func setInFlightLimits(config *omnibus.Config, c *sarama.Config) {
	const most = 5 // the number of batches whose order a broker can check
	switch p := &c.Producer; {
	case p.RequiredAcks != sarama.WaitForAll || p.Retry.Max == 0:
		config.MaxInFlight, config.MaxInFlightPerPartition = min(c.Net.MaxOpenRequests, math.MaxInt32), 1
	case c.Net.MaxOpenRequests == 1: // sarama requires this to keep the order
		config.MaxInFlight = most
	default:
		config.MaxInFlight = min(c.Net.MaxOpenRequests, most)
	}
}

// setLinger sets how long messages wait for others.
func setLinger(config *omnibus.Config, c *sarama.Config) {
	switch flush := &c.Producer.Flush; {
	case !hasLinger(c):
		config.Linger = omnibus.None
	case flush.Frequency > 0:
		config.Linger = min(max(flush.Frequency, time.Microsecond), durationMax/2)
	}
}

// hasLinger reports whether messages wait for others.
func hasLinger(c *sarama.Config) bool {
	flush := &c.Producer.Flush
	return flush.Messages != 1 && flush.MaxMessages != 1 && (flush.Frequency > 0 || flush.Bytes > 0 || flush.Messages > 0)
}

// setBatchLimits sets the limits of batches. Which messages are too large is decided by sender.checkSize.
func setBatchLimits(config *omnibus.Config, c *sarama.Config) {
	const overhead, usualBatch, largeBatch, usualBuffer = 128, 16 << 10, 1 << 20, 32 << 20
	p := &c.Producer
	limit, largestMessage := p.MaxMessageBytes, p.MaxMessageBytes
	for _, bytes := range topicMaxMessageBytes(c) { // all topics have the same limit of batches
		limit, largestMessage = min(limit, bytes), max(largestMessage, bytes)
	}
	largestMessage = min(largestMessage, int(sarama.MaxRequestSize), 1<<30)
	limit = min(limit, largestMessage)
	config.MaxRequestBytes, config.BatchRecordsMax = largestMessage+overhead, min(p.Flush.MaxMessages, math.MaxInt32)
	config.BatchBytes = min(cmp.Or(p.Flush.Bytes, usualBatch), limit)
	config.BatchBytesMax = min(max(config.BatchBytes, largeBatch), limit) // a higher limit only means that the broker decides
	if p.RequiredAcks == sarama.NoResponse {
		config.BatchBytesMax = config.BatchBytes // nobody would learn that a grown batch is too large for the topic
	}
	if largest := 2 * int64(config.MaxRequestBytes); p.Retry.MaxBufferBytes > 0 || largest > usualBuffer {
		config.BufferBytes = max(p.Retry.MaxBufferBytes, usualBuffer, largest) // sarama has the same minimum
	}
}

// topicMaxMessageBytes returns Producer.TopicMaxMessageBytes, which exists from sarama 1.63 on.
func topicMaxMessageBytes(c *sarama.Config) (limits map[string]int) {
	if field := reflect.ValueOf(&c.Producer).Elem().FieldByName("TopicMaxMessageBytes"); field.IsValid() {
		limits, _ = reflect.TypeAssert[map[string]int](field)
	}
	return limits
}

// setConnectionOptions sets how to connect to brokers.
func setConnectionOptions(config *omnibus.Config, c *sarama.Config) error {
	if c.Net.ResolveCanonicalBootstrapServers {
		config.DNSLookup = omnibus.DNSCanonicalBootstrap
	}
	if c.Net.TLS.Enable {
		if config.TLS = c.Net.TLS.Config; config.TLS == nil {
			config.TLS = new(tls.Config)
		}
	}
	switch {
	case c.Net.Proxy.Enable && c.Net.Proxy.Dialer == nil:
		return configError("Net.Proxy.Dialer", nil, "a dialer, because Net.Proxy.Enable is set")
	case c.Net.Proxy.Enable:
		config.Dial = proxyDialer(c.Net.Proxy.Dialer)
	case c.Net.LocalAddr != nil || c.Net.KeepAlive != 0 || c.Net.DialTimeout < config.ConnectTimeout/2:
		config.Dial = (&net.Dialer{Timeout: c.Net.DialTimeout, LocalAddr: c.Net.LocalAddr, KeepAlive: c.Net.KeepAlive}).DialContext
	}
	config.AllowCleartextSecrets = true // as in sarama; the producer logs a warning
	var err error
	config.SASL, err = saslMechanism(c)
	return err
}

// proxyDialer returns a dial function that uses the proxy's dialer and returns when its context ends.
func proxyDialer(dialer interface {
	Dial(network, address string) (net.Conn, error)
}) func(ctx context.Context, network, address string) (net.Conn, error) {
	if d, ok := dialer.(interface {
		DialContext(ctx context.Context, network, address string) (net.Conn, error)
	}); ok {
		return d.DialContext
	}
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		type result struct {
			conn net.Conn
			err  error
		}
		results := make(chan result)
		go func() {
			conn, err := dialer.Dial(network, address)
			select {
			case results <- result{conn, err}:
			case <-ctx.Done():
				if err == nil {
					conn.Close()
				}
			}
		}()
		select {
		case r := <-results:
			return r.conn, r.err
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

// logWriter writes to sarama.Logger.
type logWriter struct{}

func (logWriter) Write(line []byte) (int, error) {
	sarama.Logger.Println(strings.TrimSuffix(string(line), "\n"))
	return len(line), nil
}

// dropTimeAttr removes the time, because sarama.Logger adds its own.
func dropTimeAttr(groups []string, a slog.Attr) slog.Attr {
	if len(groups) == 0 && a.Key == slog.TimeKey {
		return slog.Attr{}
	}
	return a
}
