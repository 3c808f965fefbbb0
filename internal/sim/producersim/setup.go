package producersim

import (
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
	"github.com/omnibus-kafka/omnibus/internal/sim/fault"
	"github.com/omnibus-kafka/omnibus/internal/sim/simgen"
)

// Setup is the configuration of a schedule: that of package simgen, and the settings that only the whole producer has.
type Setup struct {
	simgen.Setup
	Whole ProducerOptions
}

// ProducerOptions has the settings that only the whole producer has.
type ProducerOptions struct {
	Writers int
	// Records is the number of records, PayloadMax the largest size of their payload.
	Records, PayloadMax int
	// KeyedOf100 is how many of 100 bursts leave the choice of the partition to the partitioner.
	KeyedOf100 int
	// WindowBytes is how many written bytes of a connection may be on their way.
	WindowBytes int
	// TornOf100 is how many of 100 chunks arrive in pieces.
	TornOf100 int
	MaxBlock  time.Duration
	Idle      time.Duration
	// SlowEvery makes one in so many callbacks slow; 0 for none.
	SlowEvery uint32
	// PanicEvery makes one in so many calls of the application's code panic; 0 for none.
	PanicEvery uint64
	// RejectEvery adds an interceptor that rejects one in so many records; 0 for none.
	RejectEvery uint64
	// TraceTakes is how long a slow call of a function of Config.Trace takes.
	TraceTakes time.Duration
	// Pause is how long the send loop stands still once, as in a process that was stopped; 0 for no pause.
	Pause time.Duration
	// LogBlocks is set if the log handler blocks from its first line until the producer is closed.
	LogBlocks bool
	// Distant is set if the sockets report that the brokers are far away and that their socket buffers are the limit.
	Distant bool
	// MaxAge is Config.MetadataMaxAge.
	MaxAge time.Duration
	// Undescribed is set if the brokers do not support DescribeProducers.
	Undescribed bool
	// NoIdempotence disables idempotence for all topics.
	NoIdempotence bool
	// Strangers is set if Config.Topics does not list the topics, so that the first record of each looks it up.
	Strangers bool
	// DownUntil is how long after Open no broker can be reached; 0 if they can. With DownSilently, dials get no response, and
	// otherwise they are refused.
	DownUntil    time.Duration
	DownSilently bool
}

// The purposes of this package's random sources; see simgen.ForSetup.
const (
	forWhole   = 8
	forAge     = 9
	forTrace   = 10
	forHooks   = 12
	forStalls  = 13
	forOutage  = 15
	forWriters = 64
)

// GeneratePlan draws the configuration and the plan of faults of a seed.
func GeneratePlan(seed uint64) (*Setup, fault.Plan) {
	core, plan := simgen.GeneratePlan(seed)
	s := &Setup{Setup: *core}
	d := simgen.NewRand(seed, forWhole)
	s.Whole = ProducerOptions{
		Writers: simgen.Pick(d, 1, 1, 2, 4), Records: simgen.Pick(d, 50, 300, 1000, 2000, 5000, 12_000), PayloadMax: simgen.Pick(d, 10, 60, 60, 400),
		KeyedOf100: simgen.Pick(d, 0, 0, 30), WindowBytes: simgen.Pick(d, 1<<10, 8<<10, 64<<10), TornOf100: simgen.Pick(d, 0, 5, 50),
		MaxBlock: simgen.Pick[time.Duration](d, 60_000, 60_000, 60_000, 50) * time.Millisecond,
		Idle:     simgen.Pick[time.Duration](d, 540_000, 540_000, 300) * time.Millisecond, NoIdempotence: d.Percent(8), Strangers: d.Percent(20),
	}
	if s.QuotasOnly {
		s.Whole.TornOf100 = 0 // a request that arrives in many pieces may exceed its timeout without a quota
	}
	s.Whole.SlowEvery = simgen.Pick[uint32](d, 0, 0, 20, 300)
	s.adaptToProducer(d)
	d = simgen.NewRand(seed, forAge)
	s.Whole.MaxAge, s.Whole.Undescribed = simgen.Pick[time.Duration](d, 10_000, 10_000, 200)*time.Millisecond, d.Percent(10) && !s.MayExpireProducer()
	s.Whole.TraceTakes = simgen.Pick[time.Duration](simgen.NewRand(seed, forTrace), 0, 0, 0, 10, 2000) * time.Microsecond
	d = simgen.NewRand(seed, forHooks)
	s.Whole.PanicEvery, s.Whole.RejectEvery = simgen.Pick[uint64](d, 0, 0, 0, 41), simgen.Pick[uint64](d, 0, 0, 0, 13)
	d = simgen.NewRand(seed, forStalls)
	s.Whole.LogBlocks, s.Whole.Pause = d.Percent(20), simgen.Pick[time.Duration](d, 0, 0, 0, 0, 1500)*time.Millisecond
	s.Whole.Distant = d.Percent(40)
	if d = simgen.NewRand(seed, forOutage); d.Percent(35) && !s.QuotasOnly {
		s.Whole.DownUntil, s.Whole.DownSilently = d.DurationUpTo(simgen.FaultsEnd), d.Percent(50)
	}
	if s.Load.Close > 0 {
		s.Whole.Pause = 0 // Shutdown would not pause with the loop, and give up on it
	}
	return s, plan
}

// GenerateOutagePlan is like GeneratePlan, but the schedule always starts during an outage, and has few records so that it is quick.
func GenerateOutagePlan(seed uint64) (*Setup, fault.Plan) {
	s, plan := GeneratePlan(seed)
	d := simgen.NewRand(seed, forOutage)
	s.Whole.DownSilently, s.Whole.DownUntil, s.Whole.Records = d.Percent(50), d.DurationUpTo(simgen.FaultsEnd), simgen.Pick(d, 20, 50, 150)
	s.QuotasOnly = false
	return s, plan
}

// lingerDefault is the default of omnibus. It must fit into the delivery timeout too.
const lingerDefault = 5 * time.Millisecond

// windowsMax is how many windows the largest request may take. With more it would exceed its timeout.
const windowsMax = 4

// adaptToProducer adapts the core's configuration so that the whole producer accepts it, and makes it large if there are many records.
func (s *Setup) adaptToProducer(d simgen.Rand) {
	c := &s.Client
	if c.Retries == 0 {
		c.Retries = 1 // 0 would disable idempotence
	}
	if s.Whole.Records > 500 {
		c.RequestBytesMax, c.BufferBytes = simgen.Pick(d, 20_000, 60_000, 1<<20), simgen.Pick[int64](d, 256<<10, 1<<20, 32<<20)
		s.Cluster.ServeMax = min(s.Cluster.ServeMax, 10*time.Millisecond)
	}
	s.Whole.WindowBytes = max(s.Whole.WindowBytes, c.RequestBytesMax/windowsMax)
	for i := range s.Topics {
		t := &s.Topics[i]
		if first := &s.Topics[0]; s.Whole.Strangers { // the topics share one configuration
			t.Acks, t.Codec, t.Linger, t.OneRecord, t.BatchBytes = first.Acks, first.Codec, first.Linger, first.OneRecord, first.BatchBytes
		}
		if s.Whole.Records > 500 && (i == 0 || !s.Whole.Strangers) {
			t.BatchBytes, t.OneRecord = simgen.Pick(d, 1500, 4000, 16<<10), false
			t.BytesMax = max(t.BytesMax, 4*s.Whole.PayloadMax)
		}
		t.Idempotent = t.Acks == -1 && !s.Whole.NoIdempotence // the rule of omnibus
		c.DeliveryTimeout = max(c.DeliveryTimeout, max(t.Linger, lingerDefault)+c.RequestTimeout)
	}
}

// pauseMin and pauseMax are the limits of the producer's backoff.
const (
	pauseMin = 10 * time.Millisecond
	pauseMax = 150 * time.Millisecond
)

// config returns the producer's configuration.
func (s *Setup) config() omnibus.Config {
	c := &s.Client
	out := omnibus.Config{
		DisableIdempotence: s.Whole.NoIdempotence, MaxRequestBytes: c.RequestBytesMax, BufferBytes: c.BufferBytes, MaxInFlight: c.InFlightMax,
		BatchBytes: min(16<<10, c.RequestBytesMax), MaxBlock: s.Whole.MaxBlock, DeliveryTimeout: c.DeliveryTimeout,
		RequestTimeout: c.RequestTimeout, Retries: max(c.Retries, 0), HaltOnFailure: c.Halt,
		RetryBackoff: pauseMin, RetryBackoffMax: pauseMax, ReconnectBackoff: pauseMin, ReconnectBackoffMax: pauseMax,
		ConnectTimeout: c.RequestTimeout, ConnectTimeoutMax: 2 * c.RequestTimeout, ConnectionIdle: s.Whole.Idle,
		MaxConnections: connectionsMax, MetadataMaxAge: s.Whole.MaxAge, Topics: make(map[string]omnibus.TopicConfig),
	}
	if s.Whole.Strangers {
		own := topicConfigOf(&s.Topics[0])
		out.Acks, out.Compression, out.Linger, out.BatchBytes = *own.Acks, *own.Compression, own.Linger, own.BatchBytes
		return out
	}
	for i := range s.Topics {
		out.Topics[s.Topics[i].Name] = topicConfigOf(&s.Topics[i])
	}
	return out
}

// topicConfigOf returns the configuration of a topic.
func topicConfigOf(t *simgen.TopicConfig) omnibus.TopicConfig {
	acks := map[int16]omnibus.Acks{-1: omnibus.AcksAll, 1: omnibus.AcksLeader, 0: omnibus.AcksNone}[t.Acks]
	codec := map[recordbatch.Codec]omnibus.Compression{
		recordbatch.Gzip: omnibus.CompressionGzip, recordbatch.Snappy: omnibus.CompressionSnappy,
		recordbatch.LZ4: omnibus.CompressionLZ4, recordbatch.Zstd: omnibus.CompressionZstd,
	}[t.Codec]
	out := omnibus.TopicConfig{Acks: &acks, Compression: &codec, Linger: max(t.Linger, time.Microsecond), BatchBytes: t.BatchBytes}
	if t.OneRecord {
		out.BatchBytes = omnibus.None
	}
	return out
}
