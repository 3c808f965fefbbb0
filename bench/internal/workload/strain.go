package workload

import (
	"fmt"
	"time"
)

// Strain makes a nearby broker take time for each request.
type Strain struct {
	// RequestTime is that time on the null-ack broker. Real Kafka has NodeDelay instead.
	RequestTime time.Duration
	// AtOnce makes the broker work on a connection's requests at the same time, as some proxies do. Kafka takes them in turn.
	AtOnce bool
	// OneInFlight gives the rivals the shared settings with one request in flight. Otherwise they have their defaults, but with
	// acks=all. omnibus always has its defaults.
	OneInFlight bool
}

// NodeDelay is the delay between the nodes of real Kafka under strain, each way.
const NodeDelay = 4 * time.Millisecond

// strainWorkloads returns the loads of a service whose brokers are slow.
func strainWorkloads() []Workload {
	const rate, seconds, callers = 1500, 30, 64
	paced := Workload{Title: "1,500 records/s", Drive: Paced, Rate: rate, Records: seconds * rate}
	waiting := Workload{Title: "64 callers that wait", Drive: Synchronous, Goroutines: callers, Records: 8000}

	var all []Workload
	for i, row := range []struct {
		broker string
		load   Workload
		strain Strain
	}{
		{"Kafka", paced, Strain{}},
		{"Kafka", waiting, Strain{}},
		{"10 ms in turn", paced, Strain{RequestTime: 10 * time.Millisecond}},
		{"40 ms in turn", paced, Strain{RequestTime: 40 * time.Millisecond}},
		{"10 ms in turn", waiting, Strain{RequestTime: 10 * time.Millisecond}},
		{"40 ms at once", paced, Strain{RequestTime: 40 * time.Millisecond, AtOnce: true}},
		{"10 ms at once", waiting, Strain{RequestTime: 10 * time.Millisecond, AtOnce: true}},
	} {
		w := row.load
		w.ID = fmt.Sprint("L", i+1)
		w.Title = row.broker + ": " + w.Title
		w.ValueBytes = 200
		w.Keyed = true
		w.Partitions = SteadyPartitions
		w.Kafka = row.strain.RequestTime == 0
		w.Defaults = true
		w.Strain = &row.strain
		all = append(all, w)

		if !row.strain.AtOnce {
			all = append(all, withOneInFlight(w))
		}
	}
	return all
}

// withOneInFlight returns the workload for rivals that are set to one request in flight.
func withOneInFlight(w Workload) Workload {
	w.ID += "a"
	w.Title += ", rivals with one request in flight"
	w.Defaults = false
	w.Strain = &Strain{RequestTime: w.Strain.RequestTime, OneInFlight: true}
	return w
}

// OneInFlight reports whether the rivals have one request in flight.
func (w *Workload) OneInFlight() bool { return w.Strain != nil && w.Strain.OneInFlight }
