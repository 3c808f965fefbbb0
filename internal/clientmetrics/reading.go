package clientmetrics

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/broker"
	"github.com/omnibus-kafka/omnibus/internal/sender"
)

// The metrics that KIP-714 requires of a producer, by the names that Java's have.
const (
	prefix            = "org.apache.kafka.producer."
	connectionsTotal  = prefix + "connection.creation.total"
	connectionsRate   = prefix + "connection.creation.rate"
	queueTime         = prefix + "record.queue.time"
	throttleTime      = prefix + "produce.throttle.time"
	nodeLatency       = prefix + "node.request.latency"
	averageOf, mostOf = ".avg", ".max"
)

func names() []string {
	return []string{
		connectionsTotal, connectionsRate, queueTime + averageOf, queueTime + mostOf,
		throttleTime + averageOf, throttleTime + mostOf, nodeLatency + averageOf, nodeLatency + mostOf,
	}
}

// reading is what the producer had counted at one moment.
type reading struct {
	at                   time.Time
	connections, answers int64
	queue, throttles     sender.HistogramSnapshot
	nodes                map[int32]sender.HistogramSnapshot // how long requests took
}

func read(from *sender.Stats, network *broker.Counters) *reading {
	r := &reading{
		at: time.Now(), connections: network.Opened.Load(), answers: from.Requests.Load(),
		queue: from.Queue.Snapshot(), throttles: from.Throttles.Snapshot(), nodes: make(map[int32]sender.HistogramSnapshot),
	}
	for id, node := range from.Brokers.All() {
		r.nodes[id] = node.Request.Snapshot()
	}
	return r
}

// metrics are in the order of names. Gauges are of the time since the last reading, and so is the total if delta is set.
func (r *reading) metrics(last *reading, delta bool) []metric {
	opened := r.connections - last.connections
	total := r.connections
	if delta {
		total = opened
	}
	seconds := max(r.at.Sub(last.at), time.Second).Seconds() // over less, a rate says nothing
	all := []metric{
		{name: connectionsTotal, total: true, points: []point{{value: float64(total)}}},
		{name: connectionsRate, points: []point{{value: float64(opened) / seconds}}},
	}
	all = append(all, times(queueTime, map[string]sender.HistogramSnapshot{"": r.queue.Since(last.queue)})...)
	throttles := r.throttles.Since(last.throttles)
	throttles.Count = uint64(r.answers - last.answers) // those without a throttle time count as 0
	all = append(all, times(throttleTime, map[string]sender.HistogramSnapshot{"": throttles})...)
	nodes := make(map[string]sender.HistogramSnapshot, len(r.nodes))
	for id, took := range r.nodes {
		nodes[fmt.Sprintf("node-%d", id)] = took.Since(last.nodes[id])
	}
	return append(all, times(nodeLatency, nodes)...)
}

// times are the average and the maximum, in milliseconds, by node; none of a node where nothing was measured.
func times(name string, took map[string]sender.HistogramSnapshot) []metric {
	average, most := metric{name: name + averageOf}, metric{name: name + mostOf}
	for _, node := range slices.Sorted(maps.Keys(took)) {
		if of := took[node]; of.Count > 0 {
			mean := millis(of.Sum) / float64(of.Count)
			average.points = append(average.points, point{mean, node})
			most.points = append(most.points, point{max(millis(of.Max), mean), node}) // a Histogram's Max may be 3 % too low
		}
	}
	if len(average.points) == 0 {
		return nil
	}
	return []metric{average, most}
}

func millis(nanoseconds int64) float64 { return float64(nanoseconds) / float64(time.Millisecond) }
