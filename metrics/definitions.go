package metrics

import (
	"slices"
	"strconv"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/metricdefs"
)

// metricDef is a metric: its name without the prefix, its description, and how to read it from Stats.
type metricDef struct {
	name, help string
	kind       prometheus.ValueType // unless it is a histogram
	labels     []string
	read       func(s *omnibus.Stats, out seriesWriter)
}

// Outcomes of records and requests, as label values.
const (
	outcomeAcked      = "acked"
	outcomeNotWritten = "not_written"
	outcomeUnknown    = "unknown"
	outcomeAborted    = "aborted"
	outcomeRefused    = "refused"

	outcomeAnswered = "answered"
	outcomeLost     = "lost"
)

// allMetrics returns all metrics of a producer.
func allMetrics() []metricDef {
	return slices.Concat(scalarMetrics(), recordMetrics(), requestMetrics(), topicMetrics(), waitMetrics(), brokerMetrics())
}

// scalarMetrics returns the metrics with a single value: those that are also exported to OpenTelemetry, and a few more.
func scalarMetrics() []metricDef {
	counters := append(metricdefs.Counters(),
		metricdefs.Metric{Name: "partitions_added", Help: "Partitions added to topics in use.",
			Value: func(s *omnibus.Stats) int64 { return s.PartitionsAdded }},
		metricdefs.Metric{Name: "rebootstraps", Help: "Fallbacks to bootstrap.servers because no known broker responded.",
			Value: func(s *omnibus.Stats) int64 { return s.Rebootstraps }},
		metricdefs.Metric{Name: "journal_notes_evicted", Help: "Notes that were dropped early. A late retry of their records is stored again.",
			Value: func(s *omnibus.Stats) int64 { return s.JournalNotesEvicted }})
	gauges := append(metricdefs.Gauges(),
		metricdefs.Metric{Name: "metadata_age", Unit: "s", Help: "Age of the cluster metadata; negative before the first response.",
			Value: func(s *omnibus.Stats) int64 { return int64(s.MetadataAge) }},
		metricdefs.Metric{Name: "metadata_waiting_callers", Help: "Calls currently waiting for a topic's metadata.",
			Value: func(s *omnibus.Stats) int64 { return s.MetadataWaiting }},
		metricdefs.Metric{Name: "journal_troubled", Help: "1 while the journal's records cannot be sent to Kafka. The log has the reason.",
			Value: func(s *omnibus.Stats) int64 { return int64(min(len(s.JournalTrouble), 1)) }},
		metricdefs.Metric{Name: "journal_missing_records", Help: "Records of the journal that were skipped because of a bug. They are kept, and the log identifies them.",
			Value: func(s *omnibus.Stats) int64 { return s.JournalMissing }},
		metricdefs.Metric{Name: "journal_max", Unit: "By", Help: "Limit of the journal's disk space.",
			Value: func(s *omnibus.Stats) int64 { return s.JournalBytesMax }},
		metricdefs.Metric{Name: "journal_notes", Help: "Notes in the journal, such as the agent's producer ids and idempotency keys.",
			Value: func(s *omnibus.Stats) int64 { return s.JournalNotes }},
		metricdefs.Metric{Name: "journal_oldest_note_age", Unit: "s", Help: "Age of the oldest note that expires.",
			Value: func(s *omnibus.Stats) int64 { return int64(s.JournalOldestNote) }})
	var all []metricDef
	for _, f := range counters {
		all = append(all, scalarMetric(f, prometheus.CounterValue, "_total"))
	}
	for _, f := range gauges {
		all = append(all, scalarMetric(f, prometheus.GaugeValue, ""))
	}
	return all
}

// scalarMetric returns a metric whose name follows Prometheus's conventions: with its unit and a suffix.
func scalarMetric(f metricdefs.Metric, kind prometheus.ValueType, suffix string) metricDef {
	unit := map[string]string{"s": "_seconds", "By": "_bytes"}[f.Unit]
	return metricDef{
		name: f.Name + unit + suffix, help: f.Help, kind: kind,
		read: func(s *omnibus.Stats, out seriesWriter) { out.add(f.Float(s)) },
	}
}

func recordMetrics() []metricDef {
	return []metricDef{
		{
			name: "records_total", kind: prometheus.CounterValue, labels: []string{"outcome"},
			help: "Records by outcome: acked are in the log, not_written are certainly not, unknown may or may not be, " +
				"aborted were part of an aborted transaction, and refused were never accepted, so the caller got the error.",
			read: func(s *omnibus.Stats, out seriesWriter) {
				out.add(float64(s.Acked), outcomeAcked)
				out.add(float64(s.NotWritten), outcomeNotWritten)
				out.add(float64(s.Unknown), outcomeUnknown)
				out.add(float64(s.Aborted), outcomeAborted)
				out.add(float64(s.Refused), outcomeRefused)
			},
		},
		{
			name: "batches_total", kind: prometheus.CounterValue, labels: []string{"reason"},
			help: "Batches sent, by reason: full, linger expired, a caller is waiting (waiter, flush), the buffer is full (pressure), " +
				"sent along with other batches, close, or retry.",
			read: func(s *omnibus.Stats, out seriesWriter) {
				for _, reason := range metricdefs.SendReasons() {
					out.add(float64(s.Batches[reason]), reason)
				}
			},
		},
		{
			name: "batch_records", help: "Records in a batch.",
			read: func(s *omnibus.Stats, out seriesWriter) { out.addCounts(s.BatchRecords) },
		},
		{
			name: "compression_ratio", kind: prometheus.GaugeValue,
			help: "Size of all compressed batches divided by their uncompressed size; 1 without compression.",
			read: func(s *omnibus.Stats, out seriesWriter) { out.add(s.CompressionRatio) },
		},
		{
			name: "ack_seconds", help: "Time from a batch's first record to its acknowledgement.",
			read: func(s *omnibus.Stats, out seriesWriter) { out.addDurations(s.AckLatency) },
		},
		{
			name: "queue_seconds", help: "Time from a batch's first record until it is sent.",
			read: func(s *omnibus.Stats, out seriesWriter) { out.addDurations(s.QueueTime) },
		},
	}
}

func requestMetrics() []metricDef {
	return []metricDef{
		{
			name: "requests_total", help: "Produce requests that got a response, or whose response was lost.",
			kind: prometheus.CounterValue, labels: []string{"outcome"},
			read: func(s *omnibus.Stats, out seriesWriter) {
				out.add(float64(s.Requests), outcomeAnswered)
				out.add(float64(s.RequestsLost), outcomeLost)
			},
		},
		{
			name: "request_seconds",
			help: "Time from passing a Produce request to its connection until the response.",
			read: func(s *omnibus.Stats, out seriesWriter) { out.addDurations(s.RequestLatency) },
		},
		{
			name: "last_answer_timestamp_seconds",
			help: "Time of the last response from any broker; 0 before the first.",
			kind: prometheus.GaugeValue,
			read: func(s *omnibus.Stats, out seriesWriter) {
				if s.LastAnswer.IsZero() {
					out.add(0)
					return
				}
				out.add(float64(s.LastAnswer.UnixMilli()) / 1000)
			},
		},
	}
}

// topicMetric returns a metric with one value per topic.
func topicMetric(name, help string, value func(*omnibus.TopicStats) int64) metricDef {
	return metricDef{
		name: name, help: help, kind: prometheus.CounterValue, labels: []string{"topic"},
		read: func(s *omnibus.Stats, out seriesWriter) {
			for topic, t := range s.Topics {
				out.add(float64(value(&t)), topic)
			}
		},
	}
}

func topicMetrics() []metricDef {
	return []metricDef{
		{
			name: "topic_records_total", help: "Records of a topic by outcome, as in omnibus_records_total.",
			kind: prometheus.CounterValue, labels: []string{"topic", "outcome"},
			read: func(s *omnibus.Stats, out seriesWriter) {
				for topic, t := range s.Topics {
					out.add(float64(t.Acked), topic, outcomeAcked)
					out.add(float64(t.NotWritten), topic, outcomeNotWritten)
					out.add(float64(t.Unknown), topic, outcomeUnknown)
					out.add(float64(t.Aborted), topic, outcomeAborted)
				}
			},
		},
		topicMetric("topic_retried_records_total", "Records of a topic sent in retries.",
			func(t *omnibus.TopicStats) int64 { return t.Retries }),
		topicMetric("topic_batches_total", "Batches sent for a topic, including retries.",
			func(t *omnibus.TopicStats) int64 { return t.Batches }),
		topicMetric("topic_record_bytes_total", "Uncompressed bytes of the records sent for a topic.",
			func(t *omnibus.TopicStats) int64 { return t.RecordsBytes }),
		topicMetric("topic_acked_bytes_total", "Bytes of a topic's acknowledged batches as they were sent.",
			func(t *omnibus.TopicStats) int64 { return t.WireBytes }),
		{
			name:   "topic_ack_seconds",
			help:   "Time from a batch's first record to its acknowledgement, by topic: its mean is _sum divided by _count.",
			labels: []string{"topic"},
			read: func(s *omnibus.Stats, out seriesWriter) {
				for topic, t := range s.Topics {
					count, sum := uint64(t.AckedBatches), t.AckTime.Seconds()
					out.out <- prometheus.MustNewConstSummary(out.desc, count, sum, nil, topic)
				}
			},
		},
	}
}

// brokerMetric returns a metric with one value per broker.
func brokerMetric(kind prometheus.ValueType, name, help string, value func(*omnibus.BrokerStats) float64) metricDef {
	return metricDef{
		name: name, help: help, kind: kind, labels: []string{"broker"},
		read: eachBroker(func(broker string, b *omnibus.BrokerStats, out seriesWriter) { out.add(value(b), broker) }),
	}
}

func eachBroker(read func(broker string, b *omnibus.BrokerStats, out seriesWriter)) func(*omnibus.Stats, seriesWriter) {
	return func(s *omnibus.Stats, out seriesWriter) {
		for id, b := range s.Brokers {
			read(strconv.Itoa(int(id)), &b, out)
		}
	}
}

func brokerMetrics() []metricDef {
	return []metricDef{
		{
			name: "broker_requests_total",
			help: "Produce requests to a broker that got a response, or whose response was lost.",
			kind: prometheus.CounterValue, labels: []string{"broker", "outcome"},
			read: eachBroker(func(broker string, b *omnibus.BrokerStats, out seriesWriter) {
				out.add(float64(b.Requests), broker, outcomeAnswered)
				out.add(float64(b.RequestsLost), broker, outcomeLost)
			}),
		},
		{
			name:   "broker_request_seconds",
			help:   "Time from passing a Produce request to a broker's connection until the response.",
			labels: []string{"broker"},
			read: eachBroker(func(broker string, b *omnibus.BrokerStats, out seriesWriter) {
				out.addDurations(b.RequestLatency, broker)
			}),
		},
		brokerMetric(prometheus.GaugeValue, "broker_requests_in_flight", "Produce requests in flight to a broker.",
			func(b *omnibus.BrokerStats) float64 { return float64(b.RequestsInFlight) }),
		brokerMetric(prometheus.CounterValue, "broker_acked_records_total", "Records that a broker acknowledged.",
			func(b *omnibus.BrokerStats) float64 { return float64(b.Acked) }),
		brokerMetric(prometheus.CounterValue, "broker_acked_bytes_total",
			"Bytes of the batches that a broker acknowledged, as they were sent.",
			func(b *omnibus.BrokerStats) float64 { return float64(b.WireBytes) }),
		brokerMetric(prometheus.CounterValue, "broker_retried_records_total",
			"Records that were resent after an attempt at a broker.",
			func(b *omnibus.BrokerStats) float64 { return float64(b.Retries) }),
		brokerMetric(prometheus.CounterValue, "broker_throttled_seconds_total",
			"Time for which a broker throttled this client because of quotas.",
			func(b *omnibus.BrokerStats) float64 { return b.Throttled.Seconds() }),
	}
}
