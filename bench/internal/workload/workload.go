// Package workload has the table of workloads, and their payloads, which are the same bytes in every run and for every client.
package workload

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/omnibus-kafka/omnibus/bench/internal/line"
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
	// Codec is none, lz4 (the fast compressor) or zstd (level 3).
	Codec string

	// Topics is the number of topics, which the records use in turn. Partitions is the number of partitions of each topic.
	Topics     int
	Partitions int

	// Drive is the way in which the records are sent.
	Drive Drive
	// Goroutines is the number of sending goroutines.
	Goroutines int
	// Rate is the number of records per second of a Paced load.
	Rate int
	// Transaction is the number of records in a transaction; 0 is for no transactions.
	Transaction int
	// Records is the default limit of records in a run. They take a second or two of CPU time.
	Records int

	// Linger is the linger of all clients.
	Linger time.Duration
	// Defaults leaves each client its own default settings.
	Defaults bool
	// Kafka is set if the load goes to a real cluster of three nodes instead of the null-ack broker.
	Kafka bool
	// TLS encrypts the connections.
	TLS bool
	// Road is what lies between the clients and the null-ack broker, nil for nothing. On a road the clients are compared by
	// speed, not by CPU time.
	Road *Road
	// BufferBytes is the memory of all clients for unacknowledged records.
	BufferBytes int
}

// Road is the way to a broker that is not nearby.
type Road struct {
	// Line carries the packets. Its zero value is the loopback interface.
	Line line.Config
	// AnswerAfter is the delay of the broker's responses.
	AnswerAfter time.Duration
	// Outage is how long the line is cut. The clients are then compared by how soon records arrive after its return.
	Outage time.Duration
	// Within is the time after which a run is ended: from its start, or from the end of the outage.
	Within time.Duration
}

// HasLine reports whether the road needs package line.
func (r *Road) HasLine() bool { return r != nil && r.Line != line.Config{} }

// Waits reports whether a run on the road takes long but hardly any CPU time.
func (r *Road) Waits() bool { return r != nil && (r.Outage > 0 || r.Line.BytesPerSecond > 0) }

// Drive is the way in which the records of a load are sent.
type Drive int

const (
	// Throughput sends the records as fast as the client accepts them.
	Throughput Drive = iota
	// Synchronous makes each goroutine wait for a record's outcome before it sends the next one.
	Synchronous
	// Paced sends the records at fixed moments, whether or not earlier ones have an outcome.
	Paced
)

// String returns the name of d in files.
func (d Drive) String() string {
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
		{ID: "B", Title: "100 B keyed", ValueBytes: 100, Keyed: true, Records: 3_000_000},
		{ID: "C", Title: "1 KiB JSON keyed, lz4", ValueBytes: 1 << 10, Keyed: true, JSON: true, Codec: "lz4", Records: 300_000},
		{ID: "D", Title: "1 KiB JSON keyed, zstd", ValueBytes: 1 << 10, Keyed: true, JSON: true, Codec: "zstd", Records: 200_000},
		{ID: "E", Title: "100 B keyed, 1,000 partitions", ValueBytes: 100, Keyed: true, Partitions: 1000, Records: 2_000_000},
		{ID: "F", Title: "100 B, 8 goroutines", ValueBytes: 100, Goroutines: 8, Records: 4_000_000},
		{ID: "G", Title: "16 B", ValueBytes: 16, Records: 5_000_000},
		{ID: "H", Title: "10 KiB", ValueBytes: 10 << 10, Records: 200_000},
		{ID: "I", Title: "100 B keyed, 10,000 partitions in 100 topics", ValueBytes: 100, Keyed: true, Topics: 100, Partitions: 100, Records: 1_000_000},
		{ID: "J", Title: "1 KiB JSON keyed, everyone's defaults", ValueBytes: 1 << 10, Keyed: true, JSON: true, Defaults: true, Records: 500_000},

		{ID: "K", Title: "1 KiB JSON keyed", ValueBytes: 1 << 10, Keyed: true, JSON: true, Kafka: true, Records: 200_000},
		{ID: "L", Title: "100 B, one record at a time", ValueBytes: 100, Drive: Synchronous, Linger: -1, Kafka: true, Records: 10_000},
		{ID: "M", Title: "100 B, 5,000 records/s", ValueBytes: 100, Drive: Paced, Rate: 5000, Kafka: true, Records: 160_000},
		{ID: "N", Title: "100 B, 256 goroutines that wait", ValueBytes: 100, Drive: Synchronous, Goroutines: 256, Linger: time.Millisecond, Kafka: true, Records: 200_000},
		{ID: "O", Title: "100 B over TLS", ValueBytes: 100, TLS: true, Records: 2_000_000},

		{ID: "U", Title: "100 B keyed, transactions of 1,000", ValueBytes: 100, Keyed: true, Transaction: 1000, Kafka: true, Records: 200_000},
		{ID: "V", Title: "100 B keyed, transactions of 10", ValueBytes: 100, Keyed: true, Transaction: 10, Kafka: true, Records: 5000},
		{ID: "W", Title: "100 B keyed, transactions of 1,000", ValueBytes: 100, Keyed: true, Transaction: 1000, Records: 1_000_000},
		{ID: "X", Title: "100 B keyed, transactions of 10", ValueBytes: 100, Keyed: true, Transaction: 10, Records: 100_000},
	}
	all = append(all, roads()...)
	for i := range all {
		all[i].fill()
	}
	return all
}

// roads returns the workloads on roads.
func roads() []Workload {
	const mb, within = 1_000_000 >> 10, 10 * time.Second // records of 1 KiB in a megabyte
	late := &Road{AnswerAfter: 250 * time.Millisecond, Within: within}
	far := &Road{Line: line.Config{RoundTrip: 100 * time.Millisecond}, Within: within}
	lossy := &Road{Line: line.Config{RoundTrip: 100 * time.Millisecond, Loss: 0.02}, Within: within}
	near := line.Config{RoundTrip: 20 * time.Millisecond}
	narrow := &Road{Line: line.Config{RoundTrip: near.RoundTrip, BytesPerSecond: 50_000}, Within: 150 * time.Second}
	all := []Workload{
		{ID: "P", Title: "150 MB, answers after 250 ms", ValueBytes: 1 << 10, Records: 150 * mb, Road: late},
		{ID: "Q", Title: "1 GB, answers after 250 ms", ValueBytes: 1 << 10, Records: 1000 * mb, Road: late},
		{ID: "R", Title: "1 GB, round trip of 100 ms", ValueBytes: 1 << 10, Records: 1000 * mb, Road: far},
		{ID: "S", Title: "the same to one partition", ValueBytes: 1 << 10, Records: 1000 * mb, Partitions: 1, Road: far},
		{ID: "T", Title: "100 MB, 100 ms, 2 % loss", ValueBytes: 1 << 10, Records: 100 * mb, Road: lossy},
		{ID: "Y", Title: "500 records of 10 KiB, 50 kB/s", ValueBytes: 10 << 10, Records: 500, Road: narrow},
	}
	for _, seconds := range []int{10, 40, 150} {
		const rate, after = 100, 60
		all = append(all, Workload{
			ID: fmt.Sprint("Z", seconds), Title: fmt.Sprintf("no line for %d s", seconds),
			ValueBytes: 100, Drive: Paced, Rate: rate, Records: rate * (seconds + 2*after),
			Road: &Road{Line: near, Outage: time.Duration(seconds) * time.Second, Within: after * time.Second},
		})
	}
	for i := range all {
		all[i].BufferBytes, all[i].Partitions = RoadBufferBytes, cmp.Or(all[i].Partitions, RoadPartitions)
	}
	return all
}

const (
	// BufferBytes is the default of the Java producer, and that of the workloads without a BufferBytes.
	BufferBytes = 32 << 20
	// RoadBufferBytes is the memory of the workloads on roads.
	RoadBufferBytes = 2 * BufferBytes
	// RoadPartitions is their number of partitions.
	RoadPartitions = 12
)

// fill sets the defaults of a workload.
func (w *Workload) fill() {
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

// ByCPU reports whether clients are compared by CPU time for each record: on a broker that answers at once.
func (w *Workload) ByCPU() bool { return !w.Kafka && w.Road == nil }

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
