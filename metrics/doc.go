// Package metrics exports the statistics of producers to Prometheus.
//
//	http.Handle("/metrics", metrics.Handler(producer))
//
// A program that already serves its own metrics registers a collector instead:
//
//	prometheus.MustRegister(metrics.NewCollector(producer))
//
// [NewRelayCollector] is the collector for an outbox's relay.
//
// Names begin with omnibus_. Durations are in seconds and sizes in bytes. A producer's series have the label client_id, which
// is the producer's client.id. A scrape costs one call of Producer.Stats, and sends no request to a broker.
// docs/monitoring.md describes the most important metrics, and docs/monitoring has a dashboard and alerts.
package metrics
