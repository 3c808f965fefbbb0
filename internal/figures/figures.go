// Package figures lists the numbers in a producer's Stats as metrics, for package metrics (Prometheus) and package telemetry
// (OpenTelemetry). Metrics that exist in only one of them, or have special labels there, are in that package.
package figures

import (
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
)

// Figure is a number in omnibus.Stats.
type Figure struct {
	// Name is the name without prefix and unit. In Prometheus, names end with the unit, and names of counters with _total.
	Name string
	// Unit is "s", "By", or the name of the counted items, as in "{record}".
	Unit string
	// Help is the description of the metric.
	Help string
	// Value returns the number. If Unit is "s", it is in nanoseconds.
	Value func(*omnibus.Stats) int64
}

// Float returns the number in its unit.
func (f Figure) Float(s *omnibus.Stats) float64 {
	if f.Unit == "s" {
		return time.Duration(f.Value(s)).Seconds()
	}
	return float64(f.Value(s))
}

// ClientID returns the producer's client.id. Config.ClientID does not have it if it is the default.
func ClientID(p *omnibus.Producer) string {
	for _, property := range p.Config().Properties() {
		if property.Name == "client.id" {
			return property.Value
		}
	}
	return ""
}

// Reasons returns the reasons for which batches are sent: all possible keys of Stats.Batches.
func Reasons() []string {
	var names []string
	for r := recordbatch.ReasonNone + 1; r < recordbatch.Reasons; r++ {
		names = append(names, r.String())
	}
	return names
}

// Counters returns the metrics that only increase.
func Counters() []Figure {
	return []Figure{
		{"retried_records", "{record}", "Records of attempts after the first.",
			func(s *omnibus.Stats) int64 { return s.Retries }},
		{"record", "By", "Bytes of the records that left, uncompressed.",
			func(s *omnibus.Stats) int64 { return s.RecordsBytes }},
		{"acked", "By", "Bytes of the acknowledged batches as they were sent.",
			func(s *omnibus.Stats) int64 { return s.WireBytes }},
		{"throttled", "s", "Time for which brokers asked to be left alone, because of quotas.",
			func(s *omnibus.Stats) int64 { return int64(s.Throttled) }},
		{"inquiries", "{inquiry}", "Questions to leaders about what they have, after answers were lost.",
			func(s *omnibus.Stats) int64 { return s.Inquiries }},
		{"data_losses", "{loss}", "Times that a partition was found to lack records that it had acknowledged.",
			func(s *omnibus.Stats) int64 { return s.DataLosses }},
		{"sent", "By", "Bytes sent over all connections.",
			func(s *omnibus.Stats) int64 { return s.BytesOut }},
		{"received", "By", "Bytes received over all connections.",
			func(s *omnibus.Stats) int64 { return s.BytesIn }},
		{"connections_opened", "{connection}", "Connections that were opened.",
			func(s *omnibus.Stats) int64 { return s.ConnectionsOpened }},
		{"connections_lost", "{connection}", "Connections that were closed while they were needed.",
			func(s *omnibus.Stats) int64 { return s.ConnectionsLost }},
		{"blocked_calls", "{call}", "Calls that ever waited for room in the buffer.",
			func(s *omnibus.Stats) int64 { return s.Blocks }},
		{"blocked", "s", "Time that callers waited for room in the buffer, all together.",
			func(s *omnibus.Stats) int64 { return int64(s.BlockedTime) }},
		{"buffer_exhausted", "{call}", "Callers that got no room in the buffer within max.block.ms.",
			func(s *omnibus.Stats) int64 { return s.BufferExhausted }},
		{"slow_callbacks", "{batch}", "Batches whose callbacks together took over 10 ms.",
			func(s *omnibus.Stats) int64 { return s.CallbacksHeld }},
		{"panics", "{panic}", "Panics of the application's code.",
			func(s *omnibus.Stats) int64 { return s.Panics }},
		{"log_lines_dropped", "{line}", "Log lines that were dropped because the log handler blocked.",
			func(s *omnibus.Stats) int64 { return s.LogLinesDropped }},
		{"metadata_waits", "{call}", "Calls that ever waited for a topic's metadata.",
			func(s *omnibus.Stats) int64 { return s.MetadataWaits }},
		{"metadata_wait", "s", "Time that calls waited for a topic's metadata, all together.",
			func(s *omnibus.Stats) int64 { return int64(s.MetadataWaitTime) }},
		{"metadata_refreshes", "{request}", "Requests for metadata.",
			func(s *omnibus.Stats) int64 { return s.MetadataRefreshes }},
		{"metadata_failures", "{request}", "Requests for metadata that failed.",
			func(s *omnibus.Stats) int64 { return s.MetadataFailures }},
		{"leader_changes", "{change}", "Partitions that got another leader.",
			func(s *omnibus.Stats) int64 { return s.LeaderChanges }},
	}
}

// Gauges returns the metrics with a current value.
func Gauges() []Figure {
	return []Figure{
		{"pending_records", "{record}", "Accepted records without an outcome.",
			func(s *omnibus.Stats) int64 { return s.Pending }},
		{"requests_in_flight", "{request}", "Produce requests without an answer.",
			func(s *omnibus.Stats) int64 { return s.RequestsInFlight }},
		{"connections", "{connection}", "Open connections to brokers.",
			func(s *omnibus.Stats) int64 { return s.ConnectionsOpened - s.ConnectionsClosed }},
		{"buffer", "By", "Size of the buffer (buffer.memory).",
			func(s *omnibus.Stats) int64 { return s.BufferBytes }},
		{"buffer_used", "By", "What records take of the buffer.",
			func(s *omnibus.Stats) int64 { return s.BufferUsedBytes }},
		{"buffer_held", "By", "Memory that the buffer keeps.",
			func(s *omnibus.Stats) int64 { return s.BufferHeldBytes }},
		{"blocked_callers", "{call}", "Callers that wait for room in the buffer.",
			func(s *omnibus.Stats) int64 { return s.Blocked }},
		{"callbacks_pending", "{record}", "Records whose callback has yet to run.",
			func(s *omnibus.Stats) int64 { return s.CallbacksPending }},
		{"journal_records", "{record}", "Records of the journal or outbox that Kafka does not have yet.",
			func(s *omnibus.Stats) int64 { return s.JournalRecords }},
		{"journal", "By", "What the journal takes of the disk.",
			func(s *omnibus.Stats) int64 { return s.JournalBytes }},
	}
}
