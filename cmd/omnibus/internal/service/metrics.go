package service

import (
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/omnibus-kafka/omnibus/internal/health"
)

var (
	troubleMetric = prometheus.NewDesc("omnibus_service_trouble_seconds",
		"Age of each trouble that keeps records from Kafka.", []string{"kind", "topic", "file", "broker"}, nil)
	behindMetrics = map[health.Unit]*prometheus.Desc{
		health.Records: prometheus.NewDesc("omnibus_service_behind_records", "Records of its source that a copy has yet to read.", nil, nil),
		health.Bytes:   prometheus.NewDesc("omnibus_service_behind_bytes", "Bytes of followed files that are yet to be read.", nil, nil),
	}
	rejectedMetric = prometheus.NewDesc("omnibus_service_rejected_records",
		"Records that Kafka rejected after the service had accepted them.", nil, nil)
	rejectedInputMetric = prometheus.NewDesc("omnibus_service_rejected_input_total",
		"Lines, records, requests or batches that the service did not accept for a fault of their own.", nil, nil)
	lossesMetric = prometheus.NewDesc("omnibus_service_losses_total",
		"Ranges of acknowledged records that Kafka lost, and parts of files that were gone before they were sent.", nil, nil)
	linesMetric = prometheus.NewDesc("omnibus_service_log_lines_total",
		"Warnings and errors in the log.", []string{"level"}, nil)
)

// collector has the metrics that all services share.
type collector struct{ *Service }

// Describe implements prometheus.Collector.
func (collector) Describe(out chan<- *prometheus.Desc) {
	for _, desc := range []*prometheus.Desc{troubleMetric, rejectedMetric, rejectedInputMetric, lossesMetric, linesMetric} {
		out <- desc
	}
	for _, desc := range behindMetrics {
		out <- desc
	}
}

// Collect implements prometheus.Collector.
func (c collector) Collect(out chan<- prometheus.Metric) {
	report := c.monitor.Report()
	for _, t := range report.Troubles {
		age := time.Since(t.Since).Seconds()
		out <- prometheus.MustNewConstMetric(troubleMetric, prometheus.GaugeValue, age, string(t.Kind), toLabel(t.Topic), toLabel(t.File), t.Broker)
	}
	if report.Behind != nil {
		out <- prometheus.MustNewConstMetric(behindMetrics[report.BehindUnit], prometheus.GaugeValue, float64(*report.Behind))
	}

	out <- prometheus.MustNewConstMetric(rejectedMetric, prometheus.GaugeValue, float64(report.Rejected))
	out <- prometheus.MustNewConstMetric(rejectedInputMetric, prometheus.CounterValue, float64(report.RejectedInput))
	out <- prometheus.MustNewConstMetric(lossesMetric, prometheus.CounterValue, float64(report.Lost))

	if c.HasLog() {
		out <- prometheus.MustNewConstMetric(linesMetric, prometheus.CounterValue, float64(c.log.counts.warnings.Load()), "warn")
		out <- prometheus.MustNewConstMetric(linesMetric, prometheus.CounterValue, float64(c.log.counts.errors.Load()), "error")
	}
}

// toLabel quotes a name that is no valid label. A file's name and a row's topic may be any bytes.
func toLabel(name string) string {
	if utf8.ValidString(name) {
		return name
	}
	return strconv.Quote(name)
}
