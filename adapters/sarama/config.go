package omnisarama

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"math"
	"net"
	"strings"
	"time"

	"github.com/IBM/sarama"

	"github.com/omnibus-kafka/omnibus"
)

// longest is the longest duration that both omnibus and Kafka accept.
const longest = math.MaxInt32 * time.Millisecond

// configured converts a sarama.Config to the configuration of a producer. The error is a sarama.ConfigurationError that
// names the field.
func configured(addrs []string, c *sarama.Config) (omnibus.Config, error) {
	if err := refused(c); err != nil {
		return omnibus.Config{}, err
	}
	p := &c.Producer
	config := omnibus.Config{
		Brokers: addrs, ClientID: c.ClientID, Rack: c.RackID, Logger: slog.New(slog.NewTextHandler(logger{}, &slog.HandlerOptions{ReplaceAttr: withoutTime})),
		Acks: omnibus.AcksOf(int(p.RequiredAcks)), Compression: omnibus.Compression(p.Compression), CompressionLevel: level(p.Compression, p.CompressionLevel),
		Retries: omnibus.Exactly(p.Retry.Max), MaxInFlight: inFlight(c),
		TransactionalID: p.Transaction.ID, TransactionTimeout: p.Transaction.Timeout,
		ConnectTimeout: c.Net.DialTimeout, ConnectTimeoutMax: c.Net.DialTimeout,
		MetadataMaxAge: c.Metadata.RefreshFrequency, DisableTopicCreation: !c.Metadata.AllowAutoTopicCreation,
		MetadataMaxIdle: longest, // sarama never removes a topic
		MaxBlock:        longest, // if the buffer is full, sarama's producers block and never return an error
	}
	if c.Metadata.RefreshFrequency == 0 {
		config.MetadataMaxAge = longest
	}
	sizes(&config, c)
	flushes(&config, c)
	timeouts(&config, c)
	return config, connections(&config, c)
}

// refused returns an error for settings that are not supported.
func refused(c *sarama.Config) error {
	switch p := &c.Producer; {
	case p.RequiredAcks > 1:
		return wrong("Producer.RequiredAcks", p.RequiredAcks, "sarama.WaitForAll, sarama.WaitForLocal or sarama.NoResponse")
	case p.Compression == sarama.CompressionGZIP && p.CompressionLevel != sarama.CompressionLevelDefault && p.CompressionLevel < 1:
		return wrong("Producer.CompressionLevel", p.CompressionLevel, "1 to 9 for gzip, or sarama.CompressionLevelDefault")
	}
	return nil
}

func wrong(field string, value any, want string) error {
	return sarama.ConfigurationError(fmt.Sprintf("%s is %v: want %s", field, value, want))
}

// level returns the level of a codec, or 0 for its default.
func level(codec sarama.CompressionCodec, level int) int {
	switch {
	case level == sarama.CompressionLevelDefault, codec == sarama.CompressionLZ4: // sarama's LZ4 has a single level
		return 0
	case codec == sarama.CompressionZSTD:
		return min(max(level, 1), 22) // sarama limits the level in the same way
	}
	return level
}

// inFlight returns the maximum number of requests in flight per broker. To keep the order, sarama has only one batch of
// a partition in flight. omnibus needs that only without idempotence, where brokers cannot detect the order.
func inFlight(c *sarama.Config) int {
	const most = 5 // the number of batches whose order a broker can check
	switch p := &c.Producer; {
	case p.RequiredAcks != sarama.WaitForAll || p.Retry.Max == 0:
		return 1
	case c.Net.MaxOpenRequests == 1: // sarama requires this to keep the order
		return most
	}
	return min(c.Net.MaxOpenRequests, most)
}

// flushes sets when batches are sent.
func flushes(config *omnibus.Config, c *sarama.Config) {
	flush := &c.Producer.Flush
	config.Linger = flush.Frequency
	if !lingers(c) {
		config.Linger = omnibus.None
	}
	switch {
	case flush.MaxMessages == 1:
		config.BatchBytes, config.BatchBytesMax = omnibus.None, 0
	case flush.MaxMessages > 1:
		config.Logger.Info("Producer.Flush.MaxMessages starts a flush, but only Producer.MaxMessageBytes limits a batch")
	}
}

// lingers reports whether messages wait for others.
func lingers(c *sarama.Config) bool {
	flush := &c.Producer.Flush
	return flush.Messages != 1 && flush.MaxMessages != 1 && (flush.Frequency > 0 || flush.Bytes > 0 || flush.Messages > 0)
}

// flushCount returns the number of messages that ends their lingering, or 0 for none.
func flushCount(c *sarama.Config) int {
	if !lingers(c) {
		return 0
	}
	return cmp.Or(c.Producer.Flush.Messages, c.Producer.Flush.MaxMessages) // sarama requires that Messages is the smaller
}

// sizes sets the size limits so that the same messages are accepted. sarama does not count the header of the batch.
func sizes(config *omnibus.Config, c *sarama.Config) {
	const header, usual = 61, 16 << 10
	p := &c.Producer
	config.MaxRequestBytes, config.BatchBytesMax = min(p.MaxMessageBytes, math.MaxInt32-header)+header, p.MaxMessageBytes
	config.BatchBytes = min(cmp.Or(p.Flush.Bytes, usual), p.MaxMessageBytes)
	if p.Retry.MaxBufferBytes > 0 {
		const least = 32 << 20 // the minimum in sarama
		config.BufferBytes = max(p.Retry.MaxBufferBytes, least, 2*int64(config.MaxRequestBytes))
	}
}

// timeouts chooses RequestTimeout so that brokers get Producer.Timeout: omnibus sends them half of RequestTimeout, or 5
// seconds less if that is more. A message fails after its retries, as with sarama, and not because of DeliveryTimeout.
func timeouts(config *omnibus.Config, c *sarama.Config) {
	p := &c.Producer
	config.RequestTimeout = min(2*p.Timeout, p.Timeout+5*time.Second, c.Net.ReadTimeout, longest)
	first, last := p.Retry.Backoff, p.Retry.Backoff
	if p.Retry.BackoffFunc != nil && p.Retry.Max > 0 {
		first, last = p.Retry.BackoffFunc(1, p.Retry.Max), p.Retry.BackoffFunc(p.Retry.Max, p.Retry.Max)
	}
	config.RetryBackoff, config.RetryBackoffMax = omnibus.Exactly(first), omnibus.Exactly(last)
	tries := float64(p.Retry.Max+1)*float64(config.RequestTimeout+last) + float64(p.Flush.Frequency)
	config.DeliveryTimeout = time.Duration(min(max(tries, float64(2*time.Minute)), float64(longest)))
}

// connections sets how to connect to brokers.
func connections(config *omnibus.Config, c *sarama.Config) error {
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
		return wrong("Net.Proxy.Dialer", nil, "a dialer, because Net.Proxy.Enable is set")
	case c.Net.Proxy.Enable:
		config.Dial = through(c.Net.Proxy.Dialer)
	case c.Net.LocalAddr != nil || c.Net.KeepAlive != 0:
		config.Dial = (&net.Dialer{LocalAddr: c.Net.LocalAddr, KeepAlive: c.Net.KeepAlive}).DialContext
	}
	config.AllowCleartextSecrets = true // as in sarama; the producer logs a warning
	var err error
	config.SASL, err = login(c)
	return err
}

// through returns a dial function that uses the proxy's dialer and returns when its context ends.
func through(dialer interface {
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

// logger writes to sarama.Logger.
type logger struct{}

func (logger) Write(line []byte) (int, error) {
	sarama.Logger.Println(strings.TrimSuffix(string(line), "\n"))
	return len(line), nil
}

// withoutTime removes the time, because sarama.Logger adds its own.
func withoutTime(groups []string, a slog.Attr) slog.Attr {
	if len(groups) == 0 && a.Key == slog.TimeKey {
		return slog.Attr{}
	}
	return a
}
