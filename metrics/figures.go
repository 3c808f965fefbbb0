package metrics

import (
	"slices"
	"strconv"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/figures"
)

// figure is a metric: its name without the prefix, its description, and how to read it from Stats.
type figure struct {
	name, help string
	kind       prometheus.ValueType // unless it is a histogram
	labels     []string
	read       func(s *omnibus.Stats, out series)
}

// Outcomes of records and requests, as label values.
const (
	acked      = "acked"
	notWritten = "not_written"
	unknown    = "unknown"
	aborted    = "aborted"
	refused    = "refused"

	answered = "answered"
	lost     = "lost"
)

// allFigures returns all metrics of a producer.
func allFigures() []figure {
	return slices.Concat(plainFigures(), recordFigures(), requestFigures(), topicFigures(), waitFigures(), brokerFigures())
}

// plainFigures returns the metrics with a single value: those that are also exported to OpenTelemetry, and a few more.
func plainFigures() []figure {
	counters := append(figures.Counters(),
		figures.Figure{Name: "partitions_added", Help: "Partitions that topics in use got.",
			Value: func(s *omnibus.Stats) int64 { return s.PartitionsAdded }},
		figures.Figure{Name: "rebootstraps", Help: "Returns to bootstrap.servers, because no known broker answered.",
			Value: func(s *omnibus.Stats) int64 { return s.Rebootstraps }},
		figures.Figure{Name: "journal_notes_evicted", Help: "Notes that were dropped early. A late retry of their records is stored again.",
			Value: func(s *omnibus.Stats) int64 { return s.JournalNotesEvicted }})
	gauges := append(figures.Gauges(),
		figures.Figure{Name: "metadata_age", Unit: "s", Help: "Age of what is known of the cluster; negative before anything is.",
			Value: func(s *omnibus.Stats) int64 { return int64(s.MetadataAge) }},
		figures.Figure{Name: "metadata_waiting_callers", Help: "Calls that wait for a topic's metadata.",
			Value: func(s *omnibus.Stats) int64 { return s.MetadataWaiting }},
		figures.Figure{Name: "journal_troubled", Help: "1 while something keeps the journal's records from Kafka. The log says what.",
			Value: func(s *omnibus.Stats) int64 { return int64(min(len(s.JournalTrouble), 1)) }},
		figures.Figure{Name: "journal_missing_records", Help: "Records of the journal that were passed over by a fault. They are kept, and the log names them.",
			Value: func(s *omnibus.Stats) int64 { return s.JournalMissing }},
		figures.Figure{Name: "journal_notes", Help: "Notes in the journal, such as the agent's producer ids and idempotency keys.",
			Value: func(s *omnibus.Stats) int64 { return s.JournalNotes }},
		figures.Figure{Name: "journal_oldest_note_age", Unit: "s", Help: "Age of the oldest note that expires.",
			Value: func(s *omnibus.Stats) int64 { return int64(s.JournalOldestNote) }})
	var all []figure
	for _, f := range counters {
		all = append(all, plain(f, prometheus.CounterValue, "_total"))
	}
	for _, f := range gauges {
		all = append(all, plain(f, prometheus.GaugeValue, ""))
	}
	return all
}

// plain returns a metric whose name follows Prometheus's conventions: with its unit and a suffix.
func plain(f figures.Figure, kind prometheus.ValueType, ending string) figure {
	unit := map[string]string{"s": "_seconds", "By": "_bytes"}[f.Unit]
	return figure{
		name: f.Name + unit + ending, help: f.Help, kind: kind,
		read: func(s *omnibus.Stats, out series) { out.add(f.Float(s)) },
	}
}

func recordFigures() []figure {
	return []figure{
		{
			name: "records_total", kind: prometheus.CounterValue, labels: []string{"outcome"},
			help: "Records by outcome: acked are in the log, not_written are proven not to be, of unknown ones nobody " +
				"can tell, aborted ones went with a transaction that the program took back, and refused ones were never " +
				"accepted, so that the caller has the error.",
			read: func(s *omnibus.Stats, out series) {
				out.add(float64(s.Acked), acked)
				out.add(float64(s.NotWritten), notWritten)
				out.add(float64(s.Unknown), unknown)
				out.add(float64(s.Aborted), aborted)
				out.add(float64(s.Refused), refused)
			},
		},
		{
			name: "batches_total", kind: prometheus.CounterValue, labels: []string{"reason"},
			help: "Batches that left, by why: full, its linger was over, somebody waits for it (waiter, flush), the " +
				"buffer is full (pressure), in the company of others, close, or retry.",
			read: func(s *omnibus.Stats, out series) {
				for _, reason := range figures.Reasons() {
					out.add(float64(s.Batches[reason]), reason)
				}
			},
		},
		{
			name: "batch_records", help: "Records in a batch.",
			read: func(s *omnibus.Stats, out series) { out.records(s.BatchRecords) },
		},
		{
			name: "compression_ratio", kind: prometheus.GaugeValue,
			help: "Size of all compressed batches divided by their size before; 1 without compression.",
			read: func(s *omnibus.Stats, out series) { out.add(s.CompressionRatio) },
		},
		{
			name: "ack_seconds", help: "Time from a batch's first record to its acknowledgement.",
			read: func(s *omnibus.Stats, out series) { out.seconds(s.AckLatency) },
		},
		{
			name: "queue_seconds", help: "Time from a batch's first record to its departure.",
			read: func(s *omnibus.Stats, out series) { out.seconds(s.QueueTime) },
		},
	}
}

func requestFigures() []figure {
	return []figure{
		{
			name: "requests_total", help: "Produce requests that were answered, or whose answer was lost.",
			kind: prometheus.CounterValue, labels: []string{"outcome"},
			read: func(s *omnibus.Stats, out series) {
				out.add(float64(s.Requests), answered)
				out.add(float64(s.RequestsLost), lost)
			},
		},
		{
			name: "request_seconds",
			help: "Time from the hand-over of a Produce request to its connection to the answer.",
			read: func(s *omnibus.Stats, out series) { out.seconds(s.RequestLatency) },
		},
		{
			name: "last_answer_timestamp_seconds",
			help: "When a broker last answered anything; 0 before the first answer.",
			kind: prometheus.GaugeValue,
			read: func(s *omnibus.Stats, out series) {
				if s.LastAnswer.IsZero() {
					out.add(0)
					return
				}
				out.add(float64(s.LastAnswer.UnixMilli()) / 1000)
			},
		},
	}
}

// ofTopic returns a metric with one value per topic.
func ofTopic(name, help string, value func(*omnibus.TopicStats) int64) figure {
	return figure{
		name: name, help: help, kind: prometheus.CounterValue, labels: []string{"topic"},
		read: func(s *omnibus.Stats, out series) {
			for topic, t := range s.Topics {
				out.add(float64(value(&t)), topic)
			}
		},
	}
}

func topicFigures() []figure {
	return []figure{
		{
			name: "topic_records_total", help: "Records of a topic by outcome, as in omnibus_records_total.",
			kind: prometheus.CounterValue, labels: []string{"topic", "outcome"},
			read: func(s *omnibus.Stats, out series) {
				for topic, t := range s.Topics {
					out.add(float64(t.Acked), topic, acked)
					out.add(float64(t.NotWritten), topic, notWritten)
					out.add(float64(t.Unknown), topic, unknown)
					out.add(float64(t.Aborted), topic, aborted)
				}
			},
		},
		ofTopic("topic_retried_records_total", "Records of a topic in attempts after the first.",
			func(t *omnibus.TopicStats) int64 { return t.Retries }),
		ofTopic("topic_batches_total", "Batches of a topic that left, retries included.",
			func(t *omnibus.TopicStats) int64 { return t.Batches }),
		ofTopic("topic_record_bytes_total", "Bytes of a topic's records that left, uncompressed.",
			func(t *omnibus.TopicStats) int64 { return t.RecordsBytes }),
		ofTopic("topic_acked_bytes_total", "Bytes of a topic's acknowledged batches as they were sent.",
			func(t *omnibus.TopicStats) int64 { return t.WireBytes }),
		{
			name:   "topic_ack_seconds",
			help:   "Time from a batch's first record to its acknowledgement, by topic: its mean is _sum by _count.",
			labels: []string{"topic"},
			read: func(s *omnibus.Stats, out series) {
				for topic, t := range s.Topics {
					count, sum := uint64(t.AckedBatches), t.AckTime.Seconds()
					out.out <- prometheus.MustNewConstSummary(out.desc, count, sum, nil, topic)
				}
			},
		},
	}
}

// ofBroker returns a metric with one value per broker.
func ofBroker(kind prometheus.ValueType, name, help string, value func(*omnibus.BrokerStats) float64) figure {
	return figure{
		name: name, help: help, kind: kind, labels: []string{"broker"},
		read: eachBroker(func(broker string, b *omnibus.BrokerStats, out series) { out.add(value(b), broker) }),
	}
}

func eachBroker(read func(broker string, b *omnibus.BrokerStats, out series)) func(*omnibus.Stats, series) {
	return func(s *omnibus.Stats, out series) {
		for id, b := range s.Brokers {
			read(strconv.Itoa(int(id)), &b, out)
		}
	}
}

func brokerFigures() []figure {
	return []figure{
		{
			name: "broker_requests_total",
			help: "Produce requests to a broker that were answered, or whose answer was lost.",
			kind: prometheus.CounterValue, labels: []string{"broker", "outcome"},
			read: eachBroker(func(broker string, b *omnibus.BrokerStats, out series) {
				out.add(float64(b.Requests), broker, answered)
				out.add(float64(b.RequestsLost), broker, lost)
			}),
		},
		{
			name:   "broker_request_seconds",
			help:   "Time from the hand-over of a Produce request to a broker's connection to the answer.",
			labels: []string{"broker"},
			read: eachBroker(func(broker string, b *omnibus.BrokerStats, out series) {
				out.seconds(b.RequestLatency, broker)
			}),
		},
		ofBroker(prometheus.GaugeValue, "broker_requests_in_flight", "Produce requests that a broker has not answered.",
			func(b *omnibus.BrokerStats) float64 { return float64(b.RequestsInFlight) }),
		ofBroker(prometheus.CounterValue, "broker_acked_records_total", "Records that a broker acknowledged.",
			func(b *omnibus.BrokerStats) float64 { return float64(b.Acked) }),
		ofBroker(prometheus.CounterValue, "broker_acked_bytes_total",
			"Bytes of the batches that a broker acknowledged, as they were sent.",
			func(b *omnibus.BrokerStats) float64 { return float64(b.WireBytes) }),
		ofBroker(prometheus.CounterValue, "broker_retried_records_total",
			"Records that were sent again after an attempt at a broker.",
			func(b *omnibus.BrokerStats) float64 { return float64(b.Retries) }),
		ofBroker(prometheus.CounterValue, "broker_throttled_seconds_total",
			"Time for which a broker asked to be left alone, because of quotas.",
			func(b *omnibus.BrokerStats) float64 { return b.Throttled.Seconds() }),
	}
}
