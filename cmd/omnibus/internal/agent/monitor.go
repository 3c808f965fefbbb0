package agent

import (
	"context"
	"log/slog"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/omnibus-kafka/omnibus"
)

var (
	keysDesc    = prometheus.NewDesc("omnibus_agent_keys", "Remembered idempotency keys and sequences of producers.", nil, nil)
	oldestDesc  = prometheus.NewDesc("omnibus_agent_oldest_key_age_seconds", "Age of the oldest of them; 0 without one.", nil, nil)
	evictedDesc = prometheus.NewDesc("omnibus_agent_evicted_keys_total", "Those that were dropped early, because there were a million.", nil, nil)
)

// noteMetrics collects how far back the agent recognizes a repeated request.
type noteMetrics struct{ producer *omnibus.Producer }

// Describe implements prometheus.Collector.
func (m noteMetrics) Describe(out chan<- *prometheus.Desc) { prometheus.DescribeByCollect(m, out) }

// Collect implements prometheus.Collector.
func (m noteMetrics) Collect(out chan<- prometheus.Metric) {
	stats := m.producer.Stats()
	out <- prometheus.MustNewConstMetric(keysDesc, prometheus.GaugeValue, float64(stats.JournalNotes))
	out <- prometheus.MustNewConstMetric(oldestDesc, prometheus.GaugeValue, stats.JournalOldestNote.Seconds())
	out <- prometheus.MustNewConstMetric(evictedDesc, prometheus.CounterValue, float64(stats.JournalNotesEvicted))
}

const evictionCheckInterval = time.Minute

// warnOfEvictions logs when keys are dropped before their time, until ctx ends.
func warnOfEvictions(ctx context.Context, producer *omnibus.Producer, log *slog.Logger) {
	for reported := int64(0); ; {
		select {
		case <-ctx.Done():
			return
		case <-time.After(evictionCheckInterval):
		}
		if stats := producer.Stats(); stats.JournalNotesEvicted > reported {
			reported = stats.JournalNotesEvicted
			log.Warn("the agent has dropped its oldest idempotency keys, because there were a million: a retry that is older "+
				"than the oldest key is stored again", "oldest", stats.JournalOldestNote.Round(time.Second))
		}
	}
}
