package service

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

var (
	troubleMetric = prometheus.NewDesc("omnibus_service_trouble_seconds",
		"Age of each trouble that makes records wait. Its kind is cluster, topic, doubt, sending, journal, database or source.", []string{"kind", "topic"}, nil)
	rejectedMetric = prometheus.NewDesc("omnibus_service_rejected_records",
		"Records that Kafka rejected after the service had accepted them.", nil, nil)
	lossesMetric = prometheus.NewDesc("omnibus_service_losses_total",
		"Ranges of acknowledged records that Kafka lost, and parts of files that were gone before they were sent.", nil, nil)
	linesMetric = prometheus.NewDesc("omnibus_service_log_lines_total",
		"Warnings and errors in the log.", []string{"level"}, nil)
)

// collector has the metrics that all services share.
type collector struct{ *Service }

// Describe implements prometheus.Collector.
func (collector) Describe(out chan<- *prometheus.Desc) {
	for _, desc := range []*prometheus.Desc{troubleMetric, rejectedMetric, lossesMetric, linesMetric} {
		out <- desc
	}
}

// Collect implements prometheus.Collector.
func (c collector) Collect(out chan<- prometheus.Metric) {
	health := c.health()
	for _, t := range health.Troubles {
		// A row's topic may be any bytes, which is not a valid label.
		if m, err := prometheus.NewConstMetric(troubleMetric, prometheus.GaugeValue, time.Since(t.Since).Seconds(), t.Kind, t.Topic); err == nil {
			out <- m
		}
	}
	out <- prometheus.MustNewConstMetric(rejectedMetric, prometheus.GaugeValue, float64(health.Rejected))
	out <- prometheus.MustNewConstMetric(lossesMetric, prometheus.CounterValue, float64(health.Lost))
	out <- prometheus.MustNewConstMetric(linesMetric, prometheus.CounterValue, float64(c.log.counts.warnings.Load()), "warn")
	out <- prometheus.MustNewConstMetric(linesMetric, prometheus.CounterValue, float64(c.log.counts.errors.Load()), "error")
}
