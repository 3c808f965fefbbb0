// Package metricdefs lists the numbers in a producer's Stats as metrics, for package metrics (Prometheus) and package telemetry
// (OpenTelemetry). Metrics that exist in only one of them, or have special labels there, are in that package.
package metricdefs

import (
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
)

// Metric is a number in omnibus.Stats.
type Metric struct {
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
func (f Metric) Float(s *omnibus.Stats) float64 {
	if f.Unit == "s" {
		return time.Duration(f.Value(s)).Seconds()
	}
	return float64(f.Value(s))
}

// ClientID returns the effective client.id. Config.ClientID does not have it if it is the default.
func ClientID(c omnibus.Config) string {
	for _, property := range c.Properties() {
		if property.Name == "client.id" {
			return property.Value
		}
	}
	return ""
}

// SendReasons returns the reasons for which batches are sent: all possible keys of Stats.Batches.
func SendReasons() []string {
	var names []string
	for r := recordbatch.ReasonNone + 1; r < recordbatch.ReasonCount; r++ {
		names = append(names, r.String())
	}
	return names
}

// Counters returns the metrics that only increase.
func Counters() []Metric {
	return []Metric{
		{"retried_records", "{record}", "Records sent in retries.",
			func(s *omnibus.Stats) int64 { return s.Retries }},
		{"record", "By", "Uncompressed bytes of the records sent.",
			func(s *omnibus.Stats) int64 { return s.RecordsBytes }},
		{"acked", "By", "Bytes of the acknowledged batches as they were sent.",
			func(s *omnibus.Stats) int64 { return s.WireBytes }},
		{"throttled", "s", "Time for which brokers throttled this client because of quotas.",
			func(s *omnibus.Stats) int64 { return int64(s.Throttled) }},
		{"inquiries", "{inquiry}", "Queries of a leader's producer state after lost responses.",
			func(s *omnibus.Stats) int64 { return s.Inquiries }},
		{"data_losses", "{loss}", "Times that a partition was found to have lost acknowledged records.",
			func(s *omnibus.Stats) int64 { return s.DataLosses }},
		{"sent", "By", "Bytes sent over all connections.",
			func(s *omnibus.Stats) int64 { return s.BytesOut }},
		{"received", "By", "Bytes received over all connections.",
			func(s *omnibus.Stats) int64 { return s.BytesIn }},
		{"connections_opened", "{connection}", "Connections that were opened.",
			func(s *omnibus.Stats) int64 { return s.ConnectionsOpened }},
		{"connections_lost", "{connection}", "Connections that were closed while they were needed.",
			func(s *omnibus.Stats) int64 { return s.ConnectionsLost }},
		{"blocked_calls", "{call}", "Calls that waited for buffer space.",
			func(s *omnibus.Stats) int64 { return s.Blocks }},
		{"blocked", "s", "Total time that callers waited for buffer space.",
			func(s *omnibus.Stats) int64 { return int64(s.BlockedTime) }},
		{"buffer_exhausted", "{call}", "Callers that got no buffer space within max.block.ms.",
			func(s *omnibus.Stats) int64 { return s.BufferExhausted }},
		{"slow_callbacks", "{batch}", "Batches whose callbacks together took over 10 ms.",
			func(s *omnibus.Stats) int64 { return s.CallbacksHeld }},
		{"panics", "{panic}", "Panics in application code.",
			func(s *omnibus.Stats) int64 { return s.Panics }},
		{"log_lines_dropped", "{line}", "Log lines that were dropped because the log handler blocked.",
			func(s *omnibus.Stats) int64 { return s.LogLinesDropped }},
		{"metadata_waits", "{call}", "Calls that waited for a topic's metadata.",
			func(s *omnibus.Stats) int64 { return s.MetadataWaits }},
		{"metadata_wait", "s", "Total time that calls waited for a topic's metadata.",
			func(s *omnibus.Stats) int64 { return int64(s.MetadataWaitTime) }},
		{"metadata_refreshes", "{request}", "Metadata requests.",
			func(s *omnibus.Stats) int64 { return s.MetadataRefreshes }},
		{"metadata_failures", "{request}", "Metadata requests that failed.",
			func(s *omnibus.Stats) int64 { return s.MetadataFailures }},
		{"leader_changes", "{change}", "Partition leader changes.",
			func(s *omnibus.Stats) int64 { return s.LeaderChanges }},
	}
}

// Gauges returns the metrics with a current value.
func Gauges() []Metric {
	return []Metric{
		{"pending_records", "{record}", "Accepted records without an outcome.",
			func(s *omnibus.Stats) int64 { return s.Pending }},
		{"requests_in_flight", "{request}", "Produce requests in flight.",
			func(s *omnibus.Stats) int64 { return s.RequestsInFlight }},
		{"connections", "{connection}", "Open connections to brokers.",
			func(s *omnibus.Stats) int64 { return s.ConnectionsOpened - s.ConnectionsClosed }},
		{"buffer", "By", "Size of the buffer (buffer.memory).",
			func(s *omnibus.Stats) int64 { return s.BufferBytes }},
		{"buffer_used", "By", "Buffer memory used by records.",
			func(s *omnibus.Stats) int64 { return s.BufferUsedBytes }},
		{"buffer_held", "By", "Memory retained by the buffer.",
			func(s *omnibus.Stats) int64 { return s.BufferHeldBytes }},
		{"blocked_callers", "{call}", "Callers currently waiting for buffer space.",
			func(s *omnibus.Stats) int64 { return s.Blocked }},
		{"callbacks_pending", "{record}", "Records whose callback has yet to run.",
			func(s *omnibus.Stats) int64 { return s.CallbacksPending }},
		{"journal_records", "{record}", "Records of the journal or outbox that Kafka does not have yet.",
			func(s *omnibus.Stats) int64 { return s.JournalRecords }},
		{"journal", "By", "Disk space used by the journal.",
			func(s *omnibus.Stats) int64 { return s.JournalBytes }},
	}
}
