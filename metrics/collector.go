package metrics

import (
	"fmt"
	"net/http"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/metricdefs"
)

// Handler serves the statistics of the producers and the standard metrics of a Go process, in all formats that
// Prometheus supports.
func Handler(producers ...*omnibus.Producer) http.Handler {
	registry := prometheus.NewRegistry()
	registry.MustRegister(NewCollector(producers...), collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	// Compressing a few kilobytes would be a third of the CPU time of a scrape.
	return promhttp.HandlerFor(registry, promhttp.HandlerOpts{DisableCompression: true})
}

// NewCollector returns a collector for the statistics of the producers. The label client_id distinguishes them. If two
// have the same client.id, the label of the second one ends in "#2". Producers with the same client.id must share one
// collector, because a registry rejects a second collector with the same client_id.
//
// Closed producers keep their last values until the collector is unregistered.
func NewCollector(producers ...*omnibus.Producer) prometheus.Collector {
	all := new(collector)
	taken := make(map[string]bool)
	for _, p := range producers {
		own := toLabel(metricdefs.ClientID(p.Config()))
		id := own
		for n := 2; taken[id]; n++ {
			id = fmt.Sprintf("%s#%d", own, n)
		}
		taken[id] = true
		all.exporters = append(all.exporters, newExporter(func() *omnibus.Producer { return p }, id))
	}
	return all
}

// toLabel returns text as valid UTF-8, which labels must be.
func toLabel(text string) string { return strings.ToValidUTF8(text, "\uFFFD") }

// collector has the exporters of several producers. NewCollector returns a pointer to it, so that programs can use
// collectors as map keys.
type collector struct{ exporters []*exporter }

// Describe implements prometheus.Collector.
func (c *collector) Describe(out chan<- *prometheus.Desc) {
	for _, e := range c.exporters {
		for _, desc := range e.descs {
			out <- desc
		}
	}
}

// Collect implements prometheus.Collector.
func (c *collector) Collect(out chan<- prometheus.Metric) {
	for _, e := range c.exporters {
		p := e.producer()
		if p == nil {
			continue
		}
		stats := p.Stats()
		stats.TopicWaits = e.waitTopics.limit(stats.TopicWaits)
		for i, f := range e.defs {
			f.read(&stats, seriesWriter{e.descs[i], f.kind, out})
		}
	}
}

// exporter has the constant parts of one producer's metrics.
type exporter struct {
	producer   func() *omnibus.Producer // returns nil while there is none
	defs       []metricDef
	descs      []*prometheus.Desc // of defs, in the same order
	waitTopics topicCardinalityLimiter
}

func newExporter(p func() *omnibus.Producer, clientID string) *exporter {
	e := &exporter{producer: p, defs: allMetrics(), waitTopics: topicCardinalityLimiter{known: make(map[string]bool)}}
	same := prometheus.Labels{"client_id": clientID}
	for _, f := range e.defs {
		e.descs = append(e.descs, prometheus.NewDesc("omnibus_"+f.name, f.help, f.labels, same))
	}
	return e
}

// seriesWriter collects the values of one metric.
type seriesWriter struct {
	desc *prometheus.Desc
	kind prometheus.ValueType
	out  chan<- prometheus.Metric
}

// add adds the value for these labels.
func (s seriesWriter) add(value float64, labels ...string) {
	s.out <- prometheus.MustNewConstMetric(s.desc, s.kind, value, labels...)
}
