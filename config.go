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
// setting, except for ClientID and SendBufferBytes. The comment of each field ends with the name of the Java setting.
// ParseProperties and Set use the same names. The few settings that Java does not have are called "omnibus.…" there.
//
// A duration below a millisecond is an error, because it is a number without its unit, as in MaxBlock: 60000. Only Linger
// may be as short as a microsecond.
//
// Open validates a Config as Validate does, and copies it: later changes have no effect.
type Config struct {
	// Brokers are the addresses for the first connection to the cluster, each "host:port", with an IPv6 address in
	// brackets ("[::1]:9092"). Two or three are enough, because the cluster reports the others. A prefix such as
	// "PLAINTEXT://" is accepted. Required. No default. Java: bootstrap.servers.
	Brokers []string
	// Discover returns further addresses, for programs that know where the brokers are now. It is called whenever the
	// producer starts from Brokers, possibly concurrently, and must not block. With Discover, Brokers may be empty.
	// Default nil. Java: none.
	Discover func() []string
	// ClientID identifies this program in the brokers' logs, metrics and quotas; at most 32767 bytes. Programs with the
	// same ClientID share its quota. Default "omnibus"; Java numbers its producers instead. Java: client.id.
	ClientID string

	// Acks selects which replicas must have a record before it is acknowledged. Default AcksAll: the leader and every
	// in-sync replica. AcksLeader saves a replication round trip, but acknowledged records are lost when a leader
	// fails. With AcksNone the broker does not respond: there is no offset, and a broker can reject records only by
	// closing the connection, which is logged and counted (Stats.ConnectionsLost). AcksLeader and AcksNone turn
	// idempotence off. Java: acks.
	Acks Acks
	// DisableIdempotence turns idempotence off. Retries may then write a record twice, and a later batch may overtake
	// an earlier one. This saves next to nothing; it is meant for brokers that reject idempotent producers. Default
	// false. Setting enable.idempotence=true in a file or with Set has one more effect: Acks or Retries that would turn
	// idempotence off are then an error instead of a note. Java: enable.idempotence=false.
	DisableIdempotence bool

	// Compression is the codec for batches. Default CompressionNone. For most text, LZ4 and zstd at their default
	// levels cost less than the network traffic that they save. A batch that does not shrink is sent uncompressed.
	// Java: compression.type.
	Compression Compression
	// CompressionLevel is the level for whichever codec is used, in the range of that codec. It is meant for programs
	// whose own configuration has a single level. It has no effect without a codec, or with snappy, which has no
	// levels. GzipLevel, LZ4Level and ZstdLevel take precedence. Default 0: the codec's own default. Java: none; it
	// sets compression.gzip.level or its counterpart.
	CompressionLevel int
	// GzipLevel is the level for gzip, from 1 (fast) to 9 (small). Default -1, which is 6; None means the same.
	// Java: compression.gzip.level.
	GzipLevel int
	// LZ4Level is the level for LZ4, from 1 to 17. Default 9, which selects the fast compressor, as in Java. All other
	// levels, including 1, search harder and save little. Java: compression.lz4.level.
	LZ4Level int
	// ZstdLevel is the level for zstd, from -131072 (fast) to 22 (small). Default 1, also for 0; the built-in
	// compressor has no faster one. Java's default of 3 takes half as much time again, and saves up to 6 % of the bytes.
	// Here -1 is a level, not None. Java: compression.zstd.level.
	ZstdLevel int
	// NewCompressor lets a program replace the implementation of a codec, for example by a C library. Each compression
	// worker calls it when it first needs a codec and level, possibly concurrently. Compressors are dropped after 10 to
	// 20 idle seconds. The level is 0 for snappy and for LZ4's fast compressor.
	// If it returns nil, the built-in implementation is used. Default nil. Java: none.
	NewCompressor func(codec Compression, level int) Compressor

	// BatchBytes is the size of a full batch, before compression. A full batch is sent without lingering if its
	// partition has no request in flight. Larger batches add latency at low rates and save CPU time at high rates.
	// Range 1 to 2147483647. Default 16384 (16 KiB); None for one record per batch. Java: batch.size.
	BatchBytes int
	// BatchBytesMax is the size up to which a batch can grow beyond BatchBytes, in bytes before compression. A batch
	// grows while its partition has requests in flight, because it could not be sent any sooner. Set it to BatchBytes
	// for Java's strict limit. Range BatchBytes to the larger of MaxRequestBytes and BatchBytes, and at most
	// BufferBytes. Default: MaxRequestBytes, but no more than half of BufferBytes and no less than BatchBytes.
	// Java: none; omnibus.batch.size.max.
	BatchBytesMax int
	// BatchRecordsMax is the largest number of records in a batch. A batch with that many is full. Range 0 to
	// 2147483647. Default 0: no limit. Java: none; omnibus.batch.records.max.
	BatchRecordsMax int
	// Linger is the longest time that a batch waits for more records. A Send, Wait or Flush that waits for one of its
	// records ends the lingering at once. Longer lingering makes fewer and larger batches at low rates. Range 0 and
	// more. Default 5ms; None for no lingering. Java: linger.ms.
	Linger time.Duration
	// BufferBytes is the memory for records that are not yet acknowledged, in bytes, both compressed and uncompressed,
	// and for their callbacks and labels. If it is set, compressors may take half as much again.
	// When it is used up, Enqueue blocks for up to MaxBlock. It limits how many records accumulate during an outage,
	// and how many are lost if the program crashes. Range BatchBytes and more. Default 33554432 (32 MiB), or an eighth
	// of the container's memory limit if that is less, but always enough for two of the largest records.
	// Java: buffer.memory.
	BufferBytes int64
	// MaxRequestBytes is the size limit for a record, before compression, and for a batch, in bytes. Brokers have their
	// own limit (message.max.bytes); raise both together. Batches for one broker share requests of up to this size.
	// Requests become larger where responses take long: see BrokerRequestBytesMax. Range 1 to 2147483647. Default 1048576
	// (1 MiB). Java: max.request.size.
	MaxRequestBytes int
	// BrokerRequestBytesMax is the size of the largest request that the brokers accept (socket.request.max.bytes), in
	// bytes. Requests with the batches of many partitions grow up to this size where responses take so long that
	// MaxInFlight smaller requests would limit throughput. Set it to MaxRequestBytes for Java's strict limit. Range 1
	// to 2147483647. Default 104857600 (100 MiB), which is the brokers' default. Java: none;
	// omnibus.broker.request.size.max.
	BrokerRequestBytesMax int
	// MaxInFlight is the number of unanswered Produce requests per broker connection. Range 1 and more, but at most 5
	// with idempotence, because a broker remembers only the last five batches of a producer. Default 5. Fewer requests
	// reduce throughput over long distances. Without idempotence, 1 preserves the order of records. A request may be
	// held back for up to 4 ms so that its batches fill. That happens while
	// the broker has 256 unanswered batches, or while it has two unanswered requests and no batch that is ready is
	// full. Java: max.in.flight.requests.per.connection.
	MaxInFlight int
	// MaxInFlightPerPartition is the number of unanswered batches per partition. Without idempotence, 1 preserves the
	// order of records, and partitions do not wait for each other as they do with a MaxInFlight of 1. Range 0 to
	// 2147483647. Default 0: MaxInFlight. Java: none; omnibus.max.in.flight.per.partition.
	MaxInFlightPerPartition int
	// MaxConnections limits the connections that carry records to one broker. Extra connections are opened only while
	// socket buffers or lost packets limit throughput over a distance, and never while the broker throttles the producer.
	// Metadata and metrics use up to two more. Range 1 to 1024. Default 16, or 1 if MaxInFlight is below 5.
	// Java: none, it has one; omnibus.connections.max.
	MaxConnections int

	// MaxBlock limits how long Send and Enqueue block, for a topic's metadata and for room in the buffer together. The
	// context of the call may end the wait sooner. The wait for a topic that does not exist, and that nobody creates,
	// ends after some seconds. Range 0 and more. Default 1m; None for never blocking, as TryEnqueue does. With None,
	// the first Send to a topic fails with ErrMetadataPending, unless the topic is in Topics and the program has
	// waited for Ready. Java: max.block.ms.
	MaxBlock time.Duration
	// DeliveryTimeout limits the time from the acceptance of a record to its outcome, including lingering and retries.
	// The records of a batch share one timeout, so the last ones may fail up to an eighth of it sooner. Range 1ms to
	// 2147483647ms (24 days), and at least RequestTimeout, plus Linger if Linger is more than an eighth of
	// DeliveryTimeout. Default 2m, raised to RequestTimeout plus Linger if that is more; a note is logged then.
	// Java: delivery.timeout.ms.
	DeliveryTimeout time.Duration
	// RequestTimeout is how long a broker may take to respond to a request that it has received. After that the connection
	// is closed, and the batches of the request are retried. The timeout sent to the broker is up to 5s shorter, so
	// that the broker's own timeout error arrives first. Too short a timeout repeats work that succeeded. The timeout
	// does not run while a quota delays the broker's responses. Range 1ms to 2147483647ms. Default 30s, or half of a
	// DeliveryTimeout that is too short for that. Java: request.timeout.ms.
	RequestTimeout time.Duration
	// ReplicationTimeout is the timeout sent to the broker: how long it waits for its replicas with AcksAll. Range 0 to
	// 2147483647ms. Default 0: RequestTimeout less 5s, but at least half of it. Java: none;
	// omnibus.replication.timeout.ms.
	ReplicationTimeout time.Duration
	// OutageTimeout is for programs that limit Retries. Records whose partition has no leader, or one that cannot be
	// reached, fail when this time has passed and more than Retries attempts to find or reach the leader have failed.
	// These attempts are counted apart from requests. Range 0 and more. Default 0: see Retries; without a leader only
	// DeliveryTimeout applies. Java: none; omnibus.outage.timeout.ms.
	OutageTimeout time.Duration
	// CloseTimeout limits how long Close waits for accepted records. Shutdown(ctx) is limited by its context instead.
	// Range 0 and more. Default 30s; None for failing all unsent records at once. Java: none, its close() waits for
	// ever; omnibus.close.timeout.ms.
	CloseTimeout time.Duration

	// Retries is how often a batch is retried after a transient error. Limit the time with DeliveryTimeout rather than
	// the number of retries: the election of a leader may use up any number of them, and an unreachable broker uses up
	// one about every half second. Range 0 to 2147483647. Default 2147483647, so that only DeliveryTimeout matters;
	// None for no retries, which turns idempotence off. Java: retries.
	Retries int
	// ShareRetries counts a failed attempt of a partition's oldest batch for the batches after it too, so that they
	// fail together. Default false: each batch has its own Retries and its own OutageTimeout, one after the other.
	// Java: none; omnibus.share.retries.
	ShareRetries bool
	// RetryBackoff is the pause before the first retry of a batch. It doubles with each further retry, plus or minus a
	// fifth. Range 0 and more. Default 100ms; None for no pause. Java: retry.backoff.ms.
	RetryBackoff time.Duration
	// RetryBackoffMax is the longest pause between retries. If RetryBackoff is larger, every pause is RetryBackoffMax.
	// Range 0 and more. Default 1s; None for no pause. Java: retry.backoff.max.ms.
	RetryBackoffMax time.Duration
	// ReconnectBackoff is the pause before dialing a broker again after a failed attempt. It doubles with each further
	// failure, plus or minus a fifth. If ReconnectBackoffMax is not set, the pause is constant. Range 0 and more.
	// Default 50ms; None for no pause. Java: reconnect.backoff.ms.
	ReconnectBackoff time.Duration
	// ReconnectBackoffMax is the longest pause between attempts to connect. Range 0 and more. Default 1s; None for no
	// pause. Java: reconnect.backoff.max.ms.
	ReconnectBackoffMax time.Duration
	// ConnectTimeout limits the first attempt to connect to a broker. It doubles with each further failure. Range 1ms
	// and more. Default 10s. Java: socket.connection.setup.timeout.ms.
	ConnectTimeout time.Duration
	// ConnectTimeoutMax is the longest timeout for an attempt to connect. If ConnectTimeout is larger, every attempt
	// has ConnectTimeoutMax. Range 1ms and more. Default 30s. Java: socket.connection.setup.timeout.max.ms.
	ConnectTimeoutMax time.Duration
	// ConnectionIdle is how long an unused connection stays open. It should be shorter than the idle timeout of any
	// load balancer on the way. Range 1ms and more. Default 9m, just below the brokers' own 10m, so that the producer
	// closes first; None, Java's -1, for never closing. Java: connections.max.idle.ms.
	ConnectionIdle time.Duration
	// SendBufferBytes is the size of a socket's send buffer. Range 1 to 2147483647. Default 0: 512 KiB for a broker
	// with a round-trip time below 2 ms, which costs the least CPU time; for other brokers the operating system's
	// default, which grows as needed. None, Java's -1, always leaves it to the operating system. Java's default is 128
	// KiB. Java: send.buffer.bytes.
	SendBufferBytes int
	// ReceiveBufferBytes is the size of a socket's receive buffer. Range 1 to 2147483647. Default 32768 (32 KiB); None,
	// Java's -1, for the operating system's default. Java: receive.buffer.bytes.
	ReceiveBufferBytes int

	// MetadataMaxAge is the age at which metadata is refreshed even if no error occurred. New partitions are noticed
	// within this time. Range 0 and more. Default 5m; None for as often as RetryBackoff allows.
	// Java: metadata.max.age.ms.
	MetadataMaxAge time.Duration
	// MetadataMaxIdle is how long the metadata of an unused topic is kept. Its sequence numbers are kept longer.
	// Range 5s and more. Default 5m. Java: metadata.max.idle.ms.
	MetadataMaxIdle time.Duration
	// MetadataRecovery is the strategy when no known broker can be reached. Default RecoveryRebootstrap: start again
	// from Brokers. Java: metadata.recovery.strategy.
	MetadataRecovery MetadataRecovery
	// RebootstrapTrigger is how long metadata requests may fail before the producer starts again from Brokers
	// (KIP-1102). Range 0 and more. Default 5m; None for at once. Java: metadata.recovery.rebootstrap.trigger.ms.
	RebootstrapTrigger time.Duration
	// DisableTopicCreation rejects records for topics that do not exist, even if the brokers create topics
	// automatically (auto.create.topics.enable). Default false: the first record for a missing topic creates it, with
	// the brokers' default number of partitions. Java: none for producers; omnibus.allow.auto.create.topics, which has
	// the opposite meaning.
	DisableTopicCreation bool
	// DNSLookup selects how broker names are resolved. Default DNSAllAddresses; DNSCanonicalBootstrap is for Kerberos.
	// Java: client.dns.lookup.
	DNSLookup DNSLookup

	// Partitioner chooses the partition for records that do not name one. Default nil: Java's partitioner. It uses the
	// murmur2 hash of the key. Records without a key go to one partition for about BatchBytes at a time: one of those
	// with the fewest waiting batches, where Java only prefers these (KIP-794). While goroutines on several processors contend for that partition, each
	// processor has its own. Java: partitioner.class; it accepts the names of Java's, librdkafka's and sarama's
	// partitioners.
	Partitioner Partitioner
	// IgnoreKeys distributes records with a key like records without one, so that records with the same key lose their
	// order. Default false. IgnoreKeys and the next three fields affect only the default partitioner.
	// Java: partitioner.ignore.keys.
	IgnoreKeys bool
	// DisableAdaptive gives every partition the same share of the records without a key, even if its broker is slow.
	// Default false. Java: partitioner.adaptive.partitioning.enable=false.
	DisableAdaptive bool
	// AvailabilityTimeout excludes a partition from records without a key once its broker has accepted nothing for this
	// long. Range 0 and more. Default 0: off. Java: partitioner.availability.timeout.ms.
	AvailabilityTimeout time.Duration
	// RackAware sends records without a key only to partitions whose leader is in Rack, if there are any (KIP-1123).
	// This saves cross-zone traffic, but may load the brokers unevenly. Default false. Java: partitioner.rack.aware.
	RackAware bool
	// Rack is the rack or zone that this program runs in, as named by the brokers (broker.rack). RackAware requires it.
	// Default "": unknown. Java: client.rack.
	Rack string

	// TransactionalID makes the producer transactional: it sends records only within transactions (Producer.Transact).
	// Consumers with isolation.level=read_committed see all records of a transaction or none. Each running instance
	// needs its own id, and must use the same one after a restart: a new producer fences the previous one with the same
	// id and aborts its open transaction. It requires AcksAll and idempotence, which are the defaults. Default "": no
	// transactions. Java: transactional.id.
	TransactionalID string
	// TransactionTimeout is how long a transaction may last before the brokers abort it. Until a transaction ends,
	// consumers with isolation.level=read_committed cannot read past it. Range 1ms to 2147483647ms, and no more than
	// the brokers' transaction.max.timeout.ms. Default 1m. Java: transaction.timeout.ms.
	TransactionTimeout time.Duration
	// HaltOnFailure makes a partition reject all further records after one of its records has failed permanently, so
	// that no later record overtakes it. Records without a key then go to other partitions. Default false: later
	// records are sent. Java: none; omnibus.halt.on.failure.
	HaltOnFailure bool
	// Journal keeps records on disk until Kafka has them: journal.Dir names the directory. No record is lost if the
	// process dies or Kafka is unavailable, and each record is in the log exactly once, for every consumer, even after
	// kill -9. Enqueue returns when the journal has accepted the record, Delivery.Stored when the record is on disk,
	// and Delivery.Wait when Kafka has it. Open first sends the records left from earlier runs. DeliveryTimeout and
	// Retries do not apply: a record fails only if it is rejected permanently, and then it stays readable in the
	// journal. Default nil: records are kept in memory only. Java: none.
	Journal Journal
	// Interceptors see every record before it is serialized and again after its outcome, in this order. Default none.
	// Java: interceptor.classes, whose classes cannot run here.
	Interceptors []Interceptor
	// OnFailure is called for every accepted record that failed, after the record's own callback. It is not called for
	// rejected records, whose error the call returns. It runs on the same goroutines as callbacks and may call the
	// producer. Default nil: failures are only logged and counted. Java: none.
	OnFailure func(*RecordError)
	// Logger receives messages for operators, at a limited rate. They never contain keys, values or secrets. The
	// handler gets one line at a time, on a goroutine of its own. If it blocks, sending continues after 100 ms; 256 lines
	// wait for it, and later ones are dropped (Stats.LogLinesDropped).
	// Default slog.Default(); use slog.New(slog.DiscardHandler) for no log. Java: none.
	Logger *slog.Logger
	// Trace has callbacks for events of batches and requests. Default nil. Java: none.
	Trace *Trace
	// DisableMetricsPush keeps the producer's metrics from the cluster. Default false: if the cluster's operators subscribe
	// to client metrics (KIP-714), they get a few metrics about requests and connections, and nothing of the records.
	// Java: enable.metrics.push=false.
	DisableMetricsPush bool
	// Topics names topics whose metadata is fetched at start, so that their first record does not wait for it, and has
	// settings for single topics. Ready waits for the metadata. The zero TopicConfig changes no setting. Default none:
	// metadata is fetched when the first record of a topic arrives. Java: none.
	Topics map[string]TopicConfig

	// TLS secures every connection, with version 1.2 or newer. If its ServerName is empty, the broker's host name from
	// the cluster's metadata is used. InsecureSkipVerify without a VerifyConnection is logged as a warning at each
	// start. It is rejected for mechanisms that send the secret itself (PLAIN, OAUTHBEARER), unless
	// AllowCleartextSecrets is set. To reload certificate files when they change, name them with ssl.* and Set instead.
	// Default nil: no TLS, unless security.protocol says otherwise. Java: ssl.*.
	TLS *tls.Config
	// SASL authenticates every connection, and reauthenticates in time if the brokers require it (KIP-368). Login
	// returns a mechanism for a user name and password. The interface is franz-go's, so all of its mechanisms can be
	// used, with fixed secrets or with a function that returns them. Default nil: no authentication, unless
	// security.protocol says otherwise. Java: sasl.mechanism and sasl.jaas.config.
	SASL sasl.Mechanism
	// AllowCleartextSecrets permits PLAIN and OAUTHBEARER, which send the password or token itself, without TLS or
	// without verification of the brokers' certificates. Default false. Java: none, it is always allowed. In a
	// properties file: omnibus.allow.cleartext.secrets.
	AllowCleartextSecrets bool
	// KeyStore decodes the files named by ssl.* that are not plain PEM. Use keystore.Decode for PKCS#12, JKS and
	// encrypted keys. Default nil: such files are an error. Java: none.
	KeyStore func(data []byte, password, keyPassword string) ([]tls.Certificate, []*x509.Certificate, error)
	// Kerberos returns the mechanism for sasl.mechanism=GSSAPI: use kerberos.Login. It gets the options of a
	// Krb5LoginModule, and sasl.kerberos.service.name as serviceName. Default nil: GSSAPI is an error. Java: none.
	Kerberos func(options map[string]string) (sasl.Mechanism, error)
	// Dial opens every connection, in place of a net.Dialer: for proxies, tunnels and tests. It gets the unresolved
	// host name from the cluster's metadata, so DNSLookup has no effect. It should return when its context ends; a
	// second later the attempt is abandoned. Default nil. Java: none.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)

	java *javaconfig.Settings // ssl.*, sasl.* and security.protocol, as given to Set
	// requireIdempotence is set by enable.idempotence=true. Settings that turn idempotence off are then errors, as in
	// Java.
	requireIdempotence bool
}
