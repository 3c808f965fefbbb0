package simgen

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
)

// Setup is the configuration of a schedule: the producer, the cluster and the workload.
type Setup struct {
	Seed    uint64
	Client  ProducerConfig
	Cluster ClusterConfig
	Topics  []TopicConfig
	Load    Workload
	// QuotasOnly is set if the producer's quota is the only fault, and every response is fast.
	QuotasOnly bool
	// RefusalsOnly is set if the only faults are records that are refused because of their content, and lost requests and
	// responses.
	RefusalsOnly bool
	// IsCrowded is set if there are many topics.
	IsCrowded bool
}

// ProducerConfig is the configuration of the producer. In JSON its durations are in nanoseconds.
type ProducerConfig struct {
	InFlightMax     int
	RequestBytesMax int
	BufferBytes     int64
	Encoders        int
	Retries         int // -1 for no limit
	Halt            bool
	DeliveryTimeout time.Duration
	RequestTimeout  time.Duration
	// EpochsLeft is how many epochs the producer id has left before the last one; -1 for all.
	EpochsLeft int16
	// Recorded is set if the producer records each epoch, so that another process can continue after this one.
	Recorded bool
}

// ClusterConfig is the configuration of the brokers.
type ClusterConfig struct {
	Nodes, MinInSync int
	// Stepwise lets followers copy within CopyMax. Otherwise they copy at once.
	Stepwise bool
	CopyMax  time.Duration
	// TravelMax is the longest time that a request or a response is on its way.
	TravelMax time.Duration
	// ServeMax is the longest time that a broker takes for a request, before it reads the next one of the connection.
	ServeMax time.Duration
	// AskMax is the longest time that a request other than Produce, or its response, is on its way.
	AskMax time.Duration
	// LagMax is replica.lag.time.max.ms. SessionMax is how long the controller waits for a broker that it does not hear from.
	LagMax, SessionMax time.Duration
	// Unclean allows brokers that are not in sync to become leaders.
	Unclean bool
	// Mute removes the producer's permission to read.
	Mute bool
	// ByName is a cluster without topic ids. Old is one that answers error 59 to a producer that it does not know.
	ByName, Old bool
	// IDsFrom is when a cluster without topic ids begins to send them, because of an upgrade; 0 for never.
	IDsFrom time.Duration
	// Late lets brokers read requests after their connection ended.
	Late bool
}

// TopicConfig is the configuration of a topic.
type TopicConfig struct {
	Name       string
	Partitions int
	Acks       int16
	Idempotent bool
	Codec      recordbatch.Codec
	Linger     time.Duration
	BatchBytes int
	OneRecord  bool
	// BytesMax is max.message.bytes.
	BytesMax int
	// KeylessOf100 is how many of 100 records have no key. A compacted topic refuses them.
	KeylessOf100 int
	Compacted    bool
	// EarlyOf100 is how many of 100 records have a timestamp so far in the future that the topic refuses them.
	EarlyOf100 int
	// Aged topics have records with timestamps of the day before, so that brokers forget their producer at every check.
	Aged          bool
	LogAppendTime bool
}

// Workload is the workload.
type Workload struct {
	Records int
	Burst   int // most records that are written at once
	// HotOf100 is how many of 100 records go to the first partition of the first topic.
	HotOf100 int
	// WaitersOf100 is how many of 100 records have a caller that waits for the outcome.
	WaitersOf100 int
	Flushes      int
	// Close is when the producer is closed, 0 for never. CloseMax is the timeout for that.
	Close, CloseMax time.Duration
}

// FaultsEnd is the time at which all faults have ended.
const FaultsEnd = 1500 * time.Millisecond

// Rand makes the random choices of a seed.
type Rand struct{ *rand.Rand }

// NewRand returns the Rand of a seed for one purpose. Each purpose has its own, so that its choices do not depend on the others.
func NewRand(seed, purpose uint64) Rand { return Rand{rand.New(rand.NewPCG(seed, purpose))} }

// Percent returns true in of100 of 100 cases.
func (d Rand) Percent(of100 int) bool { return d.IntN(100) < of100 }

// DurationUpTo returns a duration between 0 and limit.
func (d Rand) DurationUpTo(limit time.Duration) time.Duration {
	return time.Duration(d.Int64N(int64(limit) + 1))
}

// Pick returns one of the values.
func Pick[T any](d Rand, values ...T) T { return values[d.IntN(len(values))] }

// The purposes of a seed's random sources. There are many peers and links: ForPeers and ForLinks are the first numbers of a range.
const (
	ForSetup = iota
	ForPlan
	ForLoad
	ForWorld
	ForClient
	ForMetadata
	ForUpgrade
	ForQuotas
	ForRefusals = 10 // package producersim uses 8 and 9
	ForRecorded = 11
	ForQueries  = 14 // package producersim uses 12, 13 and 15
	ForPeers    = 16
	ForLinks    = 1 << 20
	ForFlood    = ForLinks - 1
	ForCrowd    = ForLinks - 2
)

// generateSetup draws the configuration of a seed.
func generateSetup(seed uint64) *Setup {
	d := NewRand(seed, ForSetup)
	s := &Setup{Seed: seed, Client: generateProducerConfig(d), Cluster: generateClusterConfig(d), Load: generateWorkload(d)}
	for i := range 1 + d.IntN(3) {
		s.Topics = append(s.Topics, generateTopicConfig(d, i))
	}
	if d := NewRand(seed, ForCrowd); d.Percent(1) {
		s.addCrowd(d)
	}
	if d := NewRand(seed, ForUpgrade); s.Cluster.ByName && d.Percent(50) {
		s.Cluster.IDsFrom = 1 + d.DurationUpTo(FaultsEnd)
	}
	if s.Client.EpochsLeft >= 0 { // a new producer id fences no late request
		s.Cluster.Late = false
	}
	// A process without read permission cannot continue after another one.
	s.Client.Recorded = NewRand(seed, ForRecorded).Percent(20) && !s.Cluster.Mute
	s.enableRejections(NewRand(seed, ForRefusals))
	if NewRand(seed, ForQuotas).Percent(4) {
		s.restrictToQuotaFaults()
	}
	if s.MayExpireProducer() { // see invariant 2: nothing shows what was written, or that a request is late
		s.Cluster.Late, s.Cluster.Mute = false, false
	}
	return s
}

// addCrowd adds many topics, and a buffer in which each of them can hold a record after the others have taken all that they may.
func (s *Setup) addCrowd(d Rand) {
	s.IsCrowded = true
	s.Client.BufferBytes = 2 << 20
	for range 8 + d.IntN(18) {
		s.Topics = append(s.Topics, generateTopicConfig(d, len(s.Topics)))
	}
}

// enableRejections makes topics refuse some records because of their content, or batches because of their size. Even with lost
// requests and responses that must not cost any other record anything. Some schedules have only these faults, because
// some bugs need several refusals and losses in a row.
func (s *Setup) enableRejections(d Rand) {
	for i := range s.Topics {
		t := &s.Topics[i]
		if d.Percent(12) {
			t.EarlyOf100 = Pick(d, 2, 15)
		}
		if d.Percent(8) {
			t.BytesMax = Pick(d, 250, 500, 1200)
		}
	}
	if s.RefusalsOnly = d.Percent(8); !s.RefusalsOnly {
		return
	}
	s.Cluster.TravelMax, s.Cluster.ServeMax, s.Cluster.AskMax = 2*time.Millisecond, 0, 5*time.Millisecond
	s.Client.Recorded = !s.Cluster.Mute
	s.Client.DeliveryTimeout, s.Client.Retries, s.Client.Halt, s.Client.InFlightMax = 120*time.Second, -1, false, Pick(d, 1, 5)
	s.Load.Records, s.Load.Burst, s.Load.Close = 250, 5, 0
	for i := range s.Topics {
		t := &s.Topics[i]
		t.EarlyOf100, t.BatchBytes, t.OneRecord, t.LogAppendTime = 20, 1500, false, false
	}
}

// restrictToQuotaFaults makes the producer's quota the only reason for a broker to be slow or to refuse. There is no acks=0, because
// without a response a broker cannot report the throttle time. The delivery timeout is long, because a producer that
// gives up a numbered batch leaves a gap.
func (s *Setup) restrictToQuotaFaults() {
	const soon = 2 * time.Millisecond
	s.QuotasOnly, s.RefusalsOnly = true, false
	c := &s.Cluster
	c.ServeMax, c.TravelMax, c.CopyMax, c.AskMax, c.LagMax = 0, soon, soon, soon, 30*time.Second
	c.Unclean, c.Mute, c.Old, c.Late, c.IDsFrom = false, false, false, false, 0
	s.Client.EpochsLeft, s.Client.DeliveryTimeout = -1, 120*time.Second
	for i := range s.Topics {
		t := &s.Topics[i]
		t.Aged, t.BytesMax, t.KeylessOf100, t.EarlyOf100 = false, 1<<20, 0, 0
		if t.Acks == 0 {
			t.Acks = 1
		}
	}
}

// MayExpireProducer reports whether brokers may forget the producer.
func (s *Setup) MayExpireProducer() bool {
	for i := range s.Topics {
		if s.Topics[i].Aged {
			return true
		}
	}
	return false
}

func generateProducerConfig(d Rand) ProducerConfig {
	c := ProducerConfig{
		InFlightMax: Pick(d, 1, 2, 5, 5, 5), RequestBytesMax: Pick(d, 2000, 6000, 20000), BufferBytes: Pick[int64](d, 128<<10, 256<<10, 1<<20),
		Encoders: Pick(d, 1, 2, 4), Retries: -1, Halt: d.Percent(15), DeliveryTimeout: 120 * time.Second,
		RequestTimeout: Pick[time.Duration](d, 150, 300, 300, 700) * time.Millisecond, EpochsLeft: -1,
	}
	if d.Percent(10) {
		c.Retries = d.IntN(4)
	}
	if d.Percent(30) {
		c.DeliveryTimeout = Pick[time.Duration](d, 100, 400, 1500) * time.Millisecond
	}
	if d.Percent(15) {
		c.EpochsLeft = int16(d.IntN(3))
	}
	return c
}

func generateClusterConfig(d Rand) ClusterConfig {
	c := ClusterConfig{
		Nodes: Pick(d, 1, 3, 3, 3), MinInSync: 1 + d.IntN(2), Stepwise: d.Percent(50), CopyMax: Pick[time.Duration](d, 2, 10, 60) * time.Millisecond,
		LagMax: Pick[time.Duration](d, 200, 1000, 30_000) * time.Millisecond, SessionMax: Pick[time.Duration](d, 50, 200, 500) * time.Millisecond,
		Unclean: d.Percent(12), Mute: d.Percent(20), ByName: d.Percent(10), Old: d.Percent(8), Late: d.Percent(60), ServeMax: Pick[time.Duration](d, 0, 3, 30, 100) * time.Millisecond,
		TravelMax: Pick[time.Duration](d, 2, 10, 40) * time.Millisecond,
	}
	c.AskMax = Pick[time.Duration](d, 5, 50, 400) * time.Millisecond
	if c.Nodes == 1 {
		c.MinInSync, c.Stepwise = 1, false
	}
	return c
}

func generateTopicConfig(d Rand, number int) TopicConfig {
	t := TopicConfig{
		Name: fmt.Sprintf("t%d", number), Partitions: 1 + d.IntN(3), Acks: -1, Idempotent: true,
		Linger: d.DurationUpTo(15 * time.Millisecond), BatchBytes: Pick(d, 150, 400, 1500), OneRecord: d.Percent(5), BytesMax: 1 << 20,
		LogAppendTime: d.Percent(15), Compacted: d.Percent(15), Aged: d.Percent(10),
	}
	if number > 0 && d.Percent(50) {
		t.Idempotent, t.Acks, t.Aged = false, Pick[int16](d, -1, 1, 1, 0), false
	}
	if d.Percent(35) {
		t.Codec = Pick(d, recordbatch.Snappy, recordbatch.Snappy, recordbatch.LZ4, recordbatch.Gzip, recordbatch.Zstd)
	}
	if d.Percent(10) {
		t.BytesMax = Pick(d, 500, 1200)
	}
	if t.Compacted {
		t.KeylessOf100 = Pick(d, 0, 2, 15)
	}
	return t
}

func generateWorkload(d Rand) Workload {
	l := Workload{
		Records: Pick(d, 15, 50, 120, 250), Burst: Pick(d, 1, 5, 30), HotOf100: Pick(d, 0, 70), WaitersOf100: Pick(d, 0, 10, 50),
		Flushes: Pick(d, 0, 0, 3),
	}
	if d.Percent(30) {
		l.Close, l.CloseMax = 1+d.DurationUpTo(FaultsEnd), Pick[time.Duration](d, 0, 200, 1000, 60_000)*time.Millisecond
	}
	return l
}
