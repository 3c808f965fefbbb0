// Package workload has the table of workloads, and their payloads, which are the same bytes in every run and for every client.
package workload

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/omnibus-kafka/omnibus/bench/internal/netem"
)

// Workload is a kind of load.
type Workload struct {
	// ID is the letter of the workload in tables and flags.
	ID string
	// Title describes the workload in a few words.
	Title string

	// ValueBytes is the size of a value. Keyed workloads have keys of KeyBytes.
	ValueBytes int
	Keyed      bool
	// JSON makes the values JSON documents instead of random bytes, so that codecs can compress them.
	JSON bool
	// Codec is none, lz4 or zstd, at each client's default level.
	Codec string
	// Serializer is json, avro or protobuf if the values are Orders that the client serializes, otherwise "". ValueBytes is then
	// their approximate size as JSON.
	Serializer string
	// Closures gives each record of a Throughput load a callback of its own.
	Closures bool

	// Topics is the number of topics, which the records use in turn. Partitions is the number of partitions of each topic.
	Topics     int
	Partitions int

	// Drive is the way in which the records are sent.
	Drive SendMode
	// Goroutines is the number of sending goroutines.
	Goroutines int
	// Rate is the number of records per second of a Paced load.
	Rate int
	// Steady makes the moments of a Paced load random, as those of independent users are (a Poisson process). The clients are
	// compared by the CPU time that they add to the load's own.
	Steady bool
	// Transaction is the number of records in a transaction; 0 is for no transactions.
	Transaction int
	// Records is the default limit of records in a run. They take a second or two of CPU time.
	Records int

	// Linger is the linger of all clients.
	Linger time.Duration
	// Defaults leaves each client its own default settings.
	Defaults bool
	// Acks is "1" or "0" for these acks without idempotence, "" for acks=all.
	Acks string
	// BatchBytes is the batch.size of omnibus on an emulated network, 0 for its default.
	BatchBytes int
	// Kafka is set if the load goes to real Kafka instead of the null-ack broker: three nodes, or one behind a NetworkProfile.
	Kafka bool
	// TLS encrypts the connections.
	TLS bool
	// Network is what lies between the clients and the broker, nil for nothing. On an emulated network the clients are compared by
	// speed, not by CPU time.
	Network *NetworkProfile
	// Strain is what makes a nearby broker slow, nil for nothing. The clients are then compared by latency.
	Strain *Strain
	// BufferBytes is the memory of all clients for unacknowledged records.
	BufferBytes int
}

// NetworkProfile is the way to a broker that is not nearby.
type NetworkProfile struct {
	// Link carries the packets. Its zero value is the loopback interface.
	Link netem.Config
	// ResponseDelay is the delay of the broker's responses.
	ResponseDelay time.Duration
	// Outage is how long the link is cut. The clients are then compared by how soon records arrive after its return.
	Outage time.Duration
	// Within is the time after which a run is ended: from its start, or from the end of the outage.
	Within time.Duration
}

// NeedsEmulatedLink reports whether the network profile needs package netem.
func (r *NetworkProfile) NeedsEmulatedLink() bool { return r != nil && r.Link != netem.Config{} }

// IsMostlyIdle reports whether a run on the network profile takes long but hardly any CPU time.
func (r *NetworkProfile) IsMostlyIdle() bool {
	return r != nil && (r.Outage > 0 || r.Link.BytesPerSecond > 0)
}

// SendMode is the way in which the records of a load are sent.
type SendMode int

const (
	// Throughput sends the records as fast as the client accepts them.
	Throughput SendMode = iota
	// Synchronous makes each goroutine wait for a record's outcome before it sends the next one.
	Synchronous
	// Paced sends the records at fixed moments, whether or not earlier ones have an outcome.
	Paced
)

// String returns the name of d in files.
func (d SendMode) String() string {
	switch d {
	case Synchronous:
		return "synchronous"
	case Paced:
		return "paced"
	}
	return "throughput"
}

// AllTopics returns the names of the workload's topics. They begin with name.
func (w *Workload) AllTopics(name string) []string {
	if w.Topics == 1 {
		return []string{name}
	}
	names := make([]string, w.Topics)
	for i := range names {
		names[i] = fmt.Sprintf("%s-%03d", name, i)
	}
	return names
}

// linger is the default of the Java producer, and that of the workloads without a Linger. Workloads that wait for every
// record use the value that is best for most clients, because users would choose it too: none for one goroutine, and 1 ms
// (of 0, 1 and 5 ms) for 256.
const linger = 5 * time.Millisecond

// All returns all workloads.
func All() []Workload {
	all := []Workload{
		{ID: "A", Title: "100 B", ValueBytes: 100, Records: 4_000_000},
		{ID: "A1", Title: "100 B, acks=1", ValueBytes: 100, Acks: "1", Records: 4_000_000},
		{ID: "A2", Title: "100 B, acks=0", ValueBytes: 100, Acks: "0", Records: 4_000_000},
		{ID: "B", Title: "100 B keyed", ValueBytes: 100, Keyed: true, Records: 3_000_000},
		{ID: "B1", Title: "100 B keyed, a closure for each record", ValueBytes: 100, Keyed: true, Closures: true, Records: 1_000_000},
		{ID: "C", Title: "1 KiB JSON keyed, lz4", ValueBytes: 1 << 10, Keyed: true, JSON: true, Codec: "lz4", Records: 300_000},
		{ID: "D", Title: "1 KiB JSON keyed, zstd", ValueBytes: 1 << 10, Keyed: true, JSON: true, Codec: "zstd", Records: 200_000},
		{ID: "E", Title: "100 B keyed, 1,000 partitions", ValueBytes: 100, Keyed: true, Partitions: 1000, Records: 2_000_000},
		{ID: "F", Title: "100 B, 8 goroutines", ValueBytes: 100, Goroutines: 8, Records: 4_000_000},
		{ID: "G", Title: "16 B", ValueBytes: 16, Records: 5_000_000},
		{ID: "H", Title: "10 KiB", ValueBytes: 10 << 10, Records: 200_000},
		{ID: "H1", Title: "10 KiB, acks=1", ValueBytes: 10 << 10, Acks: "1", Records: 200_000},
		{ID: "H2", Title: "10 KiB, acks=0", ValueBytes: 10 << 10, Acks: "0", Records: 200_000},
		{ID: "I", Title: "100 B keyed, 10,000 partitions in 100 topics", ValueBytes: 100, Keyed: true, Topics: 100, Partitions: 100, Records: 1_000_000},
		{ID: "I1", Title: "10,000 partitions, 64 goroutines", ValueBytes: 100, Keyed: true, Topics: 100, Partitions: 100, Goroutines: 64, Records: 1_000_000},
		{ID: "J", Title: "1 KiB JSON keyed, everyone's defaults", ValueBytes: 1 << 10, Keyed: true, JSON: true, Defaults: true, Records: 500_000},
		{ID: "J1", Title: "a struct as JSON, keyed", ValueBytes: 256, Keyed: true, Serializer: "json", Records: 1_000_000},
		{ID: "J2", Title: "a struct as Avro, keyed", ValueBytes: 256, Keyed: true, Serializer: "avro", Records: 1_000_000},
		{ID: "J3", Title: "a Protobuf message, keyed", ValueBytes: 256, Keyed: true, Serializer: "protobuf", Records: 1_000_000},

		{ID: "K", Title: "1 KiB JSON keyed", ValueBytes: 1 << 10, Keyed: true, JSON: true, Kafka: true, Records: 200_000},
		{ID: "L", Title: "100 B, one record at a time", ValueBytes: 100, Drive: Synchronous, Linger: -1, Kafka: true, Records: 10_000},
		{ID: "M", Title: "100 B, 5,000 records/s", ValueBytes: 100, Drive: Paced, Rate: 5000, Kafka: true, Records: 160_000},
		{ID: "N", Title: "100 B, 256 goroutines that wait", ValueBytes: 100, Drive: Synchronous, Goroutines: 256, Linger: time.Millisecond, Kafka: true, Records: 200_000},
		{ID: "O", Title: "100 B over TLS", ValueBytes: 100, TLS: true, Records: 2_000_000},
		{ID: "O1", Title: "10 KiB over TLS", ValueBytes: 10 << 10, TLS: true, Records: 100_000},

		{ID: "U", Title: "100 B keyed, transactions of 1,000", ValueBytes: 100, Keyed: true, Transaction: 1000, Kafka: true, Records: 200_000},
		{ID: "V", Title: "100 B keyed, transactions of 10", ValueBytes: 100, Keyed: true, Transaction: 10, Kafka: true, Records: 5000},
		{ID: "W", Title: "100 B keyed, transactions of 1,000", ValueBytes: 100, Keyed: true, Transaction: 1000, Records: 1_000_000},
		{ID: "X", Title: "100 B keyed, transactions of 10", ValueBytes: 100, Keyed: true, Transaction: 10, Records: 100_000},
	}
	all = slices.Concat(all, steadyWorkloads(), strainWorkloads(), networkWorkloads())
	for i := range all {
		all[i].setDefaults()
	}
	return all
}

// SteadyPartitions is the number of partitions of the workloads with a Strain, and of most Steady ones.
const SteadyPartitions = 12

// steadyWorkloads returns the loads of a service.
func steadyWorkloads() []Workload {
	var all []Workload
	for _, w := range []Workload{{Title: "100 B", ValueBytes: 100}, {Title: "1 KiB JSON, lz4", ValueBytes: 1 << 10, JSON: true, Codec: "lz4"}} {
		values := w.Title
		for _, rate := range []struct {
			name      string
			perSecond int
		}{{"100", 100}, {"1,000", 1000}, {"5,000", 5000}} {
			w.ID, w.Title = fmt.Sprint("M", len(all)+1), rate.name+" records/s, "+values
			w.Drive, w.Steady, w.Rate, w.Records = Paced, true, rate.perSecond, 8*rate.perSecond
			w.Keyed, w.Partitions = true, SteadyPartitions
			all = append(all, w)
		}
	}
	for _, partitions := range []int{200, 2000} {
		const rate = 20_000
		all = append(all, Workload{
			ID: fmt.Sprint("M", len(all)+1), Title: fmt.Sprintf("20,000 records/s, 100 B, %d partitions", partitions),
			ValueBytes: 100, Keyed: true, Partitions: partitions, Drive: Paced, Steady: true, Rate: rate, Records: 8 * rate,
		})
	}
	return all
}

// RemoteLink returns the link to a distant broker.
func RemoteLink() netem.Config { return netem.Config{RoundTrip: 100 * time.Millisecond} }

// networkWorkloads returns the workloads with a network profile.
func networkWorkloads() []Workload {
	const mb, within = 1_000_000 >> 10, 10 * time.Second // records of 1 KiB in a megabyte
	late := &NetworkProfile{ResponseDelay: 250 * time.Millisecond, Within: within}
	far := &NetworkProfile{Link: RemoteLink(), Within: within}
	farKafka := &NetworkProfile{Link: RemoteLink(), Within: 2 * within}
	lossy := &NetworkProfile{Link: netem.Config{RoundTrip: 100 * time.Millisecond, Loss: 0.02}, Within: within}
	near := netem.Config{RoundTrip: 20 * time.Millisecond}
	narrow := &NetworkProfile{Link: netem.Config{RoundTrip: near.RoundTrip, BytesPerSecond: 50_000}, Within: 150 * time.Second}
	all := []Workload{
		{ID: "P", Title: "150 MB, responses after 250 ms", ValueBytes: 1 << 10, Records: 150 * mb, Network: late},
		{ID: "P1", Title: "the same with a batch.size of 1 MiB", ValueBytes: 1 << 10, Records: 150 * mb, BatchBytes: 1 << 20, Network: late},
		{ID: "Q", Title: "1 GB, responses after 250 ms", ValueBytes: 1 << 10, Records: 1000 * mb, Network: late},
		{ID: "R", Title: "1 GB, round trip of 100 ms", ValueBytes: 1 << 10, Records: 1000 * mb, Network: far},
		{ID: "S", Title: "the same to one partition", ValueBytes: 1 << 10, Records: 1000 * mb, Partitions: 1, Network: far},
		{ID: "T", Title: "100 MB, 100 ms, 2 % loss", ValueBytes: 1 << 10, Records: 100 * mb, Network: lossy},
		{ID: "Y", Title: "500 records of 10 KiB, 50 kB/s", ValueBytes: 10 << 10, Records: 500, Network: narrow},
	}
	for i, w := range []Workload{
		{Title: "150 MB keyed", Records: 150 * mb, Keyed: true},
		{Title: "150 MB keyed, acks=1", Records: 150 * mb, Keyed: true, Acks: "1"},
		{Title: "150 MB keyed, acks=0", Records: 150 * mb, Keyed: true, Acks: "0"},
		{Title: "30 MB keyed", Records: 30 * mb, Keyed: true},
		{Title: "30 MB keyed, batch.size 1 MiB", Records: 30 * mb, Keyed: true, BatchBytes: 1 << 20},
		{Title: "30 MB", Records: 30 * mb},
		{Title: "30 MB, batch.size 1 MiB", Records: 30 * mb, BatchBytes: 1 << 20},
		{Title: "transactions of 10", Records: 300, Keyed: true, Transaction: 10},
	} {
		w.ID, w.Title, w.ValueBytes, w.Kafka, w.Network = fmt.Sprint("K", i+1), "Kafka, 100 ms: "+w.Title, 1<<10, true, farKafka
		all = append(all, w)
	}
	for _, seconds := range []int{10, 40, 150} {
		const rate, after = 100, 60
		all = append(all, Workload{
			ID: fmt.Sprint("Z", seconds), Title: fmt.Sprintf("an outage of %d s", seconds),
			ValueBytes: 100, Drive: Paced, Rate: rate, Records: rate * (seconds + 2*after),
			Network: &NetworkProfile{Link: near, Outage: time.Duration(seconds) * time.Second, Within: after * time.Second},
		})
	}
	for i := range all {
		all[i].BufferBytes, all[i].Partitions = NetworkBufferBytes, cmp.Or(all[i].Partitions, NetworkPartitions)
	}
	return all
}

const (
	// BufferBytes is the default of the Java producer, and that of the workloads without a BufferBytes.
	BufferBytes = 32 << 20
	// NetworkBufferBytes is the memory of the workloads with a network profile.
	NetworkBufferBytes = 2 * BufferBytes
	// NetworkPartitions is their number of partitions.
	NetworkPartitions = 12
)

// setDefaults sets the defaults of a workload.
func (w *Workload) setDefaults() {
	if w.BufferBytes == 0 {
		w.BufferBytes = BufferBytes
	}
	w.Topics, w.Goroutines = max(w.Topics, 1), max(w.Goroutines, 1)
	if w.Partitions == 0 {
		w.Partitions = 6
	}
	if w.Codec == "" {
		w.Codec = "none"
	}
	if w.Linger == 0 {
		w.Linger = linger
	}
	w.Linger = max(w.Linger, 0)
}

// RankedByCPU reports whether clients are compared by CPU time for each record at full speed, on a broker that responds at once.
func (w *Workload) RankedByCPU() bool {
	return w.UsesIdealBroker() && !w.Steady
}

// IsRankedByP99 reports whether the tail of the latency counts. A run then has all of Records, because in a short one a single
// slow moment would decide it.
func (w *Workload) IsRankedByP99() bool { return w.Strain != nil && w.Drive == Paced }

// UsesIdealBroker reports whether the load goes to a broker that is near, and responds at once.
func (w *Workload) UsesIdealBroker() bool { return !w.Kafka && w.Network == nil && w.Strain == nil }

// UsesLocalKafka reports whether the load goes to the cluster of three nodes.
func (w *Workload) UsesLocalKafka() bool { return w.Kafka && w.Network == nil }

// UsesRemoteKafka reports whether the load goes to one node of Kafka behind RemoteLink.
func (w *Workload) UsesRemoteKafka() bool { return w.Kafka && w.Network != nil }

// Find returns the workload with the letter.
func Find(id string) (Workload, error) {
	var known []string
	for _, w := range All() {
		if strings.EqualFold(w.ID, id) {
			return w, nil
		}
		known = append(known, w.ID)
	}
	return Workload{}, fmt.Errorf("workload %q: wanted one of %s", id, strings.Join(known, ", "))
}
