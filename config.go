package omnibus

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"log/slog"
	"math"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/sasl"

	"github.com/omnibus-kafka/omnibus/internal/inhouse"
	"github.com/omnibus-kafka/omnibus/internal/javaconfig"
)

// None is an explicit zero for Config fields whose zero value means "the default": Linger: None means no lingering,
// Retries: None means no retries. For a few fields it is Java's -1. The comment of a field says whether it accepts
// None; other fields reject it.
const None = -1

// Exactly converts a number from a program's own configuration, where 0 means 0 and not "the default", for a field that
// accepts None:
//
//	omnibus.Config{Retries: omnibus.Exactly(own.MaxRetry), Linger: omnibus.Exactly(own.Linger)}
//
// Without Exactly, a max_retry of 0 would mean unlimited retries. Fields for which 0 is not valid reject the result,
// and every field rejects negative numbers.
func Exactly[T int | int64 | time.Duration](n T) T {
	switch n {
	case 0:
		return None
	case None:
		return exactlyMinusOne
	}
	return n
}

// exactlyMinusOne is the result of Exactly for -1, because -1 itself is None.
const exactlyMinusOne = math.MinInt32

// Config configures a Producer. Only Brokers is required. The defaults are sound for production: all in-sync replicas
// acknowledge, retries create no duplicates, memory and time are bounded.
//
// The zero value of a field means its default. The defaults are those of Kafka's Java producer 4.4 wherever it has the
// setting, except for ClientID, SendBufferBytes, ZstdLevel and, in a small container, BufferBytes. The comment of each
// field ends with the name of the Java setting. ParseProperties and Set use the same names. The few settings that Java
// does not have are called "omnibus.…" there. docs/settings.md lists the range of each setting.
//
// A duration below a millisecond is an error, because it is a number without its unit, as in MaxBlock: 60000. Only Linger
// may be as short as a microsecond.
//
// Open validates a Config as Validate does, and copies it: later changes have no effect.
type Config struct {
	// Brokers are the addresses for the first connection to the cluster. Each has the form "host:port", or "[::1]:9092"
	// for IPv6. A prefix such as "PLAINTEXT://" is accepted. Two or three addresses are enough, because the cluster
	// reports its other brokers. There is no default. Java: bootstrap.servers.
	Brokers []string
	// Discover returns broker addresses in addition to Brokers, for example from a service registry. With Discover,
	// Brokers may be empty. The producer calls the function whenever it bootstraps. The function must not block, and must
	// be safe for concurrent calls. Default nil. Java: none.
	Discover func() []string
	// ClientID identifies this program in the brokers' logs, metrics and quotas. Programs with the same ClientID share its
	// quota. The id may have up to 32767 bytes. Default "omnibus". Java: client.id.
	ClientID string

	// Acks selects which replicas must have a record before it is acknowledged. Default AcksAll, which waits for every
	// in-sync replica. AcksLeader waits only for the leader, so acknowledged records can be lost if the leader fails.
	// AcksNone waits for no response, so a record gets no offset. With AcksNone, a closed connection is the only sign that
	// a broker rejected records (Stats.ConnectionsLost). AcksLeader and AcksNone turn idempotence off. Java: acks.
	Acks Acks
	// DisableIdempotence turns idempotence off, for brokers that reject idempotent producers. Retries may then duplicate
	// or reorder records. The producer does not become noticeably faster. Default false. If you set
	// enable.idempotence=true explicitly, a value of Acks or Retries that rules out idempotence is an error. Java:
	// enable.idempotence=false.
	DisableIdempotence bool

	// Compression is the codec for batches. For most text, LZ4 and zstd cost less than the network traffic that they save.
	// A batch that does not shrink is sent uncompressed. Default CompressionNone. Java: compression.type.
	Compression Compression
	// CompressionLevel is the level for whichever codec is in use. It must be in the range of that codec. Snappy has no
	// levels, and ignores it. GzipLevel, LZ4Level and ZstdLevel take precedence. Default 0, which means the codec's own
	// default. Java: none; it sets compression.gzip.level or its counterpart.
	CompressionLevel int
	// GzipLevel is the level for gzip, from 1 (fast) to 9 (small). Default -1, which selects level 6. Java:
	// compression.gzip.level.
	GzipLevel int
	// LZ4Level is the level for LZ4, from 1 to 17. Default 9, which selects the fast compressor, as in Java. All other
	// levels, even 1, are slower and save few bytes. Java: compression.lz4.level.
	LZ4Level int
	// ZstdLevel is the level for zstd, from -131072 (fast) to 22 (small). Default 1, which is the fastest level of the
	// built-in compressor. Java's default of 3 takes about 50 % more time, and saves up to 6 % of the bytes. The value 0
	// selects the default, and -1 is an ordinary level. Java: compression.zstd.level.
	ZstdLevel int
	// NewCompressor replaces the implementation of a codec, for example with a C library. Each goroutine that compresses
	// batches calls the function to get a compressor of its own. These calls may be concurrent. The level argument is 0
	// for snappy and for LZ4's fast compressor. If the function returns nil, the built-in implementation is used. A
	// compressor is dropped after 10 to 20 seconds without use. Default nil. Java: none.
	NewCompressor func(codec Compression, level int) Compressor

	// BatchBytes is the size at which a batch counts as full, before compression. A full batch is sent without waiting for
	// Linger, if its partition has no request in flight. Larger batches save CPU time at high rates, and add latency at
	// low rates. Default 16384 (16 KiB). None puts each record into a batch of its own. Java: batch.size.
	BatchBytes int
	// BatchBytesMax is the size up to which a batch may grow beyond BatchBytes, before compression. A batch grows only
	// while earlier batches of its partition are in flight. Set it to BatchBytes if batches must not grow, as in Java. It
	// must be at least BatchBytes, and at most BufferBytes. Unless it equals BatchBytes, it must be at most MaxRequestBytes.
	// The default is MaxRequestBytes or half of BufferBytes, whichever is less, but at least BatchBytes. Java: none;
	// omnibus.batch.size.max.
	BatchBytesMax int
	// BatchRecordsMax is the number of records at which a batch is full. Default 0, which means no limit. Java: none;
	// omnibus.batch.records.max.
	BatchRecordsMax int
	// Linger is the longest time that a batch waits for more records. The batch stops waiting as soon as a call of Send,
	// Wait or Flush needs one of its records. At low rates, a longer Linger makes fewer and larger batches. Default 5ms.
	// With None, batches do not wait. Java: linger.ms.
	Linger time.Duration
	// BufferBytes limits the memory for records that are not acknowledged yet. So it also limits how many records can wait
	// during an outage, and how many a crash can lose. When the buffer is full, Enqueue blocks for up to MaxBlock. It must
	// be at least BatchBytes. Default 33554432 (32 MiB). In a container with less than 256 MiB, the default is an eighth
	// of its memory, but has room for two records of the largest size. Java: buffer.memory.
	BufferBytes int64
	// MaxRequestBytes is the size limit for a batch, and for a record before compression. Brokers have their own limit,
	// message.max.bytes, so raise both together. Batches for the same broker share a request of up to this size. Requests
	// to a distant broker may be larger: see BrokerRequestBytesMax. Default 1048576 (1 MiB). Java: max.request.size.
	MaxRequestBytes int
	// BrokerRequestBytesMax tells the producer the size of the largest request that the brokers accept (their
	// socket.request.max.bytes). If slow responses limit throughput, the producer puts more batches into each request, up
	// to this size. Set it to MaxRequestBytes if requests must not grow, as in Java. Default 104857600 (100 MiB), as on
	// the brokers. Java: none; omnibus.broker.request.size.max.
	BrokerRequestBytesMax int
	// MaxInFlight is how many Produce requests may wait for their responses on one connection. Default 5. With idempotence
	// it must be at most 5, because a broker remembers only a producer's last five batches. Without idempotence, only 1
	// keeps records in order. Fewer requests reduce the throughput to a distant broker. It is an upper limit: a request
	// that would only queue at the broker waits in the producer, where more records can join it. Java:
	// max.in.flight.requests.per.connection.
	MaxInFlight int
	// MaxInFlightPerPartition is how many batches of one partition may wait for their responses. Without idempotence, 1
	// keeps records in order. Unlike a MaxInFlight of 1, it lets other partitions send meanwhile. Default 0, which means
	// the value of MaxInFlight. Java: none; omnibus.max.in.flight.per.partition.
	MaxInFlightPerPartition int
	// MaxConnections limits the number of connections that carry records to one broker. The producer begins with one. It
	// opens more only if socket buffers or lost packets limit the throughput to a distant broker. It opens none while the
	// broker throttles it. Metadata and metrics use up to two further connections. Range 1 to 1024. Default 16, or 1 if
	// MaxInFlight is below 5. Java: none, it has one; omnibus.connections.max.
	MaxConnections int

	// MaxBlock limits how long Send and Enqueue wait before they accept a record. They may wait for the topic's metadata,
	// and for room in the buffer. The wait ends sooner if the call's context ends, or if the topic turns out not to exist.
	// Default 1m. With None, calls do not wait, like TryEnqueue. The first Send to a topic then fails with
	// ErrMetadataPending. To avoid that, list the topic in Topics and call Ready first. Java: max.block.ms.
	MaxBlock time.Duration
	// DeliveryTimeout limits how long the producer tries to deliver a record that it has accepted. This time includes
	// Linger and all retries. The records of a batch time out together, so its newest ones may fail up to an eighth of
	// this time early. It must be at least RequestTimeout, and at most 24 days. If Linger is more than an eighth of it, it
	// must be at least RequestTimeout plus Linger. Default 2m, or RequestTimeout plus Linger if that is more. Java:
	// delivery.timeout.ms.
	DeliveryTimeout time.Duration
	// RequestTimeout is how long a broker may take to respond to a request. After that, the producer closes the connection
	// and retries the request's batches. Time for which a quota delays the response does not count. Default 30s. If you
	// set a DeliveryTimeout that is too short for 30s, the default is half of DeliveryTimeout. Java: request.timeout.ms.
	RequestTimeout time.Duration
	// ReplicationTimeout is how long a broker waits for its replicas with AcksAll. The producer sends this value in each
	// Produce request. By default it is 5s shorter than RequestTimeout, but at least half as long. So the broker can
	// report a timeout before the producer closes the connection. Java: none; omnibus.replication.timeout.ms.
	ReplicationTimeout time.Duration
	// OutageTimeout is how long records wait for a leader that is missing or unreachable, in a program that limits
	// Retries. After this time they fail, provided that more than Retries attempts to reach the leader have failed. These
	// attempts do not use up the retries of a batch. Default 0, which turns this rule off. Records without a leader then
	// wait until DeliveryTimeout. Java: none; omnibus.outage.timeout.ms.
	OutageTimeout time.Duration
	// CloseTimeout limits how long Close waits for the records that are still being sent. It does not apply to Shutdown,
	// which takes a context. Default 30s. With None, Close fails all unsent records at once. Java: none, its close() waits
	// for ever; omnibus.close.timeout.ms.
	CloseTimeout time.Duration

	// Retries is how many times a batch is retried after a transient error. To give up sooner, prefer a shorter
	// DeliveryTimeout: one leader election can use up many retries. An unreachable broker uses up about two retries per
	// second. Default 2147483647, so that only DeliveryTimeout matters. None means no retries, which turns idempotence
	// off. Java: retries.
	Retries int
	// ShareRetries makes the waiting batches of a partition fail together. A failed attempt to send the oldest batch then
	// counts as an attempt for all of them. Default false, so each batch gets its own Retries and OutageTimeout when its
	// turn comes. Java: none; omnibus.share.retries.
	ShareRetries bool
	// RetryBackoff is the pause before the first retry of a batch. The pause doubles with each further retry, and varies
	// at random by 20 %. Default 100ms. None means no pause. Java: retry.backoff.ms.
	RetryBackoff time.Duration
	// RetryBackoffMax is the longest pause between retries. It also limits a larger RetryBackoff. Default 1s. None means
	// no pause. Java: retry.backoff.max.ms.
	RetryBackoffMax time.Duration
	// ReconnectBackoff is the pause after a failed attempt to connect to a broker. The pause doubles with each further
	// failure, and varies at random by 20 %. If you set this field but not ReconnectBackoffMax, the pause does not grow.
	// Default 50ms. None means no pause. Java: reconnect.backoff.ms.
	ReconnectBackoff time.Duration
	// ReconnectBackoffMax is the longest pause between attempts to connect. Default 1s. None means no pause. Java:
	// reconnect.backoff.max.ms.
	ReconnectBackoffMax time.Duration
	// ConnectTimeout limits the first attempt to connect to a broker. The limit doubles after each failed attempt. Default
	// 10s. Java: socket.connection.setup.timeout.ms.
	ConnectTimeout time.Duration
	// ConnectTimeoutMax is the longest timeout for an attempt to connect. It also limits a larger ConnectTimeout. Default
	// 30s. Java: socket.connection.setup.timeout.max.ms.
	ConnectTimeoutMax time.Duration
	// ConnectionIdle is how long an unused connection stays open. Keep it below the idle timeout of any load balancer
	// before the brokers. Default 9m, so that the producer closes a connection before the broker does at 10m. None keeps
	// idle connections open, like Java's -1. Java: connections.max.idle.ms.
	ConnectionIdle time.Duration
	// SendBufferBytes is the size of a socket's send buffer. By default the size depends on the round-trip time to the
	// broker. Below 2 ms it is 512 KiB, which costs the least CPU time. For other brokers, the operating system chooses
	// the size. None always lets the operating system choose, like Java's -1. Java: send.buffer.bytes.
	SendBufferBytes int
	// ReceiveBufferBytes is the size of a socket's receive buffer. Default 32768 (32 KiB). None lets the operating system
	// choose, like Java's -1. Java: receive.buffer.bytes.
	ReceiveBufferBytes int

	// MetadataMaxAge is how often the producer refreshes its metadata when no error occurs. New partitions are noticed
	// within this time. Default 5m. With None, the producer pauses only for RetryBackoff between refreshes. Java:
	// metadata.max.age.ms.
	MetadataMaxAge time.Duration
	// MetadataMaxIdle is how long the producer keeps the metadata of a topic to which it sends nothing. It must be at
	// least 5s. Default 5m. Java: metadata.max.idle.ms.
	MetadataMaxIdle time.Duration
	// MetadataRecovery says what the producer does if it can reach none of the brokers that it knows. Default
	// RecoveryRebootstrap, which connects to the addresses in Brokers again. Java: metadata.recovery.strategy.
	MetadataRecovery MetadataRecovery
	// RebootstrapTrigger is how long metadata requests may fail before the producer connects to the addresses in Brokers
	// again (KIP-1102). Default 5m. With None, it does so at once. Java: metadata.recovery.rebootstrap.trigger.ms.
	RebootstrapTrigger time.Duration
	// DisableTopicCreation rejects records for topics that do not exist. Default false, so the first record for a missing
	// topic creates it, if the brokers have auto.create.topics.enable. That topic gets the brokers' default number of
	// partitions. Java: none for producers; omnibus.allow.auto.create.topics, which has the opposite meaning.
	DisableTopicCreation bool
	// DNSLookup selects how broker names are resolved. Default DNSAllAddresses, which tries each IP address of a name.
	// DNSCanonicalBootstrap also replaces the names in Brokers with their canonical host names, as Kerberos may require.
	// Java: client.dns.lookup.
	DNSLookup DNSLookup

	// Partitioner chooses the partition for records that do not name one. Default nil, which places a key like Java's
	// client, by its murmur2 hash. Records without a key go to one partition until it has got about BatchBytes. The
	// producer then switches to one of the partitions with the fewest waiting batches (KIP-794). Goroutines that send at
	// the same time may fill different partitions. Java: partitioner.class; it accepts the names of Java's, librdkafka's
	// and sarama's partitioners.
	Partitioner Partitioner
	// IgnoreKeys makes the default partitioner treat every record as if it had no key. Records with the same key then lose
	// their order. Default false. Java: partitioner.ignore.keys.
	IgnoreKeys bool
	// DisableAdaptive makes the default partitioner spread records without a key evenly, even if a broker is slow. Default
	// false. Java: partitioner.adaptive.partitioning.enable=false.
	DisableAdaptive bool
	// AvailabilityTimeout makes the default partitioner avoid a broker that has accepted nothing for this long. It applies
	// only to records without a key. Default 0, which turns it off. Java: partitioner.availability.timeout.ms.
	AvailabilityTimeout time.Duration
	// RackAware makes the default partitioner prefer partitions whose leader is in Rack (KIP-1123). It applies only to
	// records without a key. This saves traffic between zones, but may load the brokers unevenly. Default false. Java:
	// partitioner.rack.aware.
	RackAware bool
	// Rack is the rack or zone that this program runs in, spelled as in the brokers' broker.rack. RackAware requires it.
	// The default is empty. Java: client.rack.
	Rack string

	// TransactionalID makes the producer transactional, so that it sends records only within Producer.Transact. Consumers
	// with isolation.level=read_committed see all records of a transaction or none. Give each instance of a program its
	// own id, and keep that id over restarts. A new producer fences the previous one with the same id, and aborts its open
	// transaction. Transactions require AcksAll and idempotence. The default is empty, which means no transactions. Java:
	// transactional.id.
	TransactionalID string
	// TransactionTimeout is how long a transaction may last before the brokers abort it. Consumers with
	// isolation.level=read_committed cannot read past an open transaction. The timeout must not exceed the brokers'
	// transaction.max.timeout.ms. Default 1m. Java: transaction.timeout.ms.
	TransactionTimeout time.Duration
	// HaltOnFailure stops a partition when one of its records fails permanently. All further records for that partition
	// fail too, so that none overtakes the failed one. Records without a key go to other partitions instead. Default
	// false, so later records are still sent. Java: none; omnibus.halt.on.failure.
	HaltOnFailure bool
	// Journal keeps records on disk until Kafka has them. Use journal.Dir to name its folder. Each stored record reaches
	// its topic exactly once, even after kill -9 or an outage. Enqueue returns when the journal has accepted the record.
	// Delivery.Stored waits until the disk has the record, and Delivery.Wait until Kafka has it. A new producer first
	// sends the records that earlier runs left. DeliveryTimeout and Retries do not apply. A record fails only if Kafka
	// rejects it permanently, and the journal then keeps it for you to export. Default nil, so records are only in memory.
	// Java: none.
	Journal Journal
	// Interceptors see each record before it is serialized, and later see its outcome. They run in the order of this list.
	// By default there are none. Java: interceptor.classes, whose classes cannot run here.
	Interceptors []Interceptor
	// OnFailure is called for every accepted record that fails, after the record's own callback. It is not called if Send
	// or Enqueue did not accept the record, because that call returns the error. It runs on the same goroutines as
	// callbacks, and may call the producer. Default nil, so failures are only logged and counted. Java: none.
	OnFailure func(*RecordError)
	// Logger receives the producer's log, at a limited rate. The log never contains keys, values or secrets. The logger's
	// handler gets one line at a time, on a goroutine of its own. A handler that blocks delays sending by at most 100 ms.
	// Up to 256 lines then wait for the handler, and further lines are dropped (Stats.LogLinesDropped). Default
	// slog.Default(). For no log, use slog.New(slog.DiscardHandler). Java: none.
	Logger *slog.Logger
	// Trace holds functions that the producer calls for events of batches and requests. Default nil. Java: none.
	Trace *Trace
	// DisableMetricsPush stops the producer from sending its metrics to the cluster (KIP-714). Default false, so the
	// cluster's operators can subscribe to a few metrics about requests and connections. These metrics contain nothing
	// from the records. Java: enable.metrics.push=false.
	DisableMetricsPush bool
	// Topics overrides settings for single topics. The producer also fetches the metadata of these topics at its start, so
	// that their first records need not wait. Ready waits until that metadata has arrived. An empty TopicConfig overrides
	// nothing. By default, a topic's metadata is fetched for its first record. Java: none.
	Topics map[string]TopicConfig

	// TLS secures every connection, with TLS 1.2 or newer. If its ServerName is empty, each broker's own host name is
	// used. InsecureSkipVerify without a VerifyConnection causes a warning at each start. With PLAIN or OAUTHBEARER that
	// combination is an error, unless AllowCleartextSecrets is set. To have changed certificate files reloaded, pass the
	// ssl.* settings to Set instead. Default nil, which means no TLS unless security.protocol asks for it. Java: ssl.*.
	TLS *tls.Config
	// SASL authenticates every connection. If the brokers limit a session's lifetime, the producer logs in again in time
	// (KIP-368). The function Login makes a mechanism from a user name and a password. All mechanisms of franz-go work
	// too. Default nil, which means no login unless security.protocol asks for one. Java: sasl.mechanism and
	// sasl.jaas.config.
	SASL sasl.Mechanism
	// AllowCleartextSecrets permits PLAIN and OAUTHBEARER without TLS, or with brokers whose certificates are not
	// verified. These mechanisms send the password or token itself, so others could then read it. Default false. Java:
	// none, it is always allowed. In a properties file: omnibus.allow.cleartext.secrets.
	AllowCleartextSecrets bool
	// KeyStore decodes key stores and trust stores that are not plain PEM. Set it to keystore.Decode for PKCS#12, JKS and
	// encrypted keys. Default nil, so such files are an error. Java: none.
	KeyStore func(data []byte, password, keyPassword string) ([]tls.Certificate, []*x509.Certificate, error)
	// Kerberos creates the mechanism for sasl.mechanism=GSSAPI. Set it to kerberos.Login. The function gets the options of
	// the Krb5LoginModule in sasl.jaas.config. Its option serviceName is the value of sasl.kerberos.service.name. Default
	// nil, so GSSAPI is an error. Java: none.
	Kerberos func(options map[string]string) (sasl.Mechanism, error)
	// Dial opens every connection in place of a net.Dialer, for example through a proxy or a tunnel. It gets the broker's
	// unresolved host name, so DNSLookup has no effect. It should return when its context ends. If it has not returned a
	// second later, the producer abandons the attempt. Default nil. Java: none.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)

	// Internal has options of the command. It is not for programs, and may change in any release. Default none. Java: none.
	Internal inhouse.Options

	java *javaconfig.Settings // ssl.*, sasl.* and security.protocol, as given to Set
	// requireIdempotence is set by enable.idempotence=true. Settings that turn idempotence off are then errors, as in
	// Java.
	requireIdempotence bool
}
