package metrics

import (
	"context"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/omnibus-kafka/omnibus"
)

const (
	// pollInterval is the interval of requests to the database for the number of waiting rows. It does not depend on the number
	// of scrapes. If a request takes long, the next pause is pollIntervalFactor times as long.
	pollInterval       = 5 * time.Second
	pollIntervalFactor = 10
	// pollTimeout is the timeout of such a request.
	pollTimeout = time.Minute
)

// Relay is a *sqloutbox.Relay. As an interface, it keeps that package out of programs without an outbox.
type Relay interface {
	Names() (table, clientID string)
	Producer() *omnibus.Producer
	Backlog(ctx context.Context) (rows, rejected int64, since time.Time, err error)
}

// RelayCollector collects the metrics of a relay: those of its current producer, whether it works, and the database's last response.
type RelayCollector struct {
	relay    Relay
	producer collector

	working, answered, rows, oldest, refused *prometheus.Desc

	mu struct {
		sync.Mutex
		last *backlog // nil before the first response
		err  error    // of the last query
	}
}

// backlog is a result of Relay.Backlog.
type backlog struct {
	rows, rejected int64
	since          time.Time
}

// NewRelayCollector returns a collector with the metrics of `omnibus relay --metrics`. Those of the table, omnibus_outbox_*, exist also
// while the relay stands by. They have the label table, and come from a query every 5 seconds, until ctx ends. Those of the relay's
// producer exist while it is active. Give it a client.id of its own: a registry rejects a second collector with the same one.
func NewRelayCollector(ctx context.Context, r Relay) *RelayCollector {
	table, clientID := r.Names()
	about := func(name, help string) *prometheus.Desc {
		return prometheus.NewDesc("omnibus_outbox_"+name, help, nil, prometheus.Labels{"table": toLabel(table)})
	}

	o := &RelayCollector{
		relay:    r,
		producer: collector{[]*exporter{newExporter(r.Producer, toLabel(clientID))}},
		working:  about("working", "1 if this relay is active, 0 if it is on standby."),
		answered: about("up", "1 if the last status query of the outbox succeeded."),
		rows:     about("rows", "Rows that are waiting or about to be deleted, as of a few seconds ago."),
		oldest:   about("oldest_age_seconds", "Age of the oldest row in the outbox; 0 if it is empty."),
		refused:  about("refused_rows", "Rows that Kafka rejected permanently, kept in a separate table."),
	}
	go o.pollLoop(ctx)
	return o
}

func (o *RelayCollector) pollLoop(ctx context.Context) {
	for ctx.Err() == nil {
		began := time.Now()
		pause := pollInterval
		if err := o.poll(ctx); err == nil {
			pause = max(pause, pollIntervalFactor*time.Since(began))
		}

		select {
		case <-time.After(pause):
		case <-ctx.Done():
		}
	}
}

// poll queries the database once, and keeps the result.
func (o *RelayCollector) poll(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, pollTimeout)
	defer cancel()
	rows, rejected, since, err := o.relay.Backlog(ctx)

	o.mu.Lock()
	defer o.mu.Unlock()
	o.mu.err = err
	if err == nil {
		o.mu.last = &backlog{rows: rows, rejected: rejected, since: since}
	}
	return err
}

// Backlog returns the numbers of waiting and of rejected rows at the last successful query, and the error of the last query.
func (o *RelayCollector) Backlog() (rows, rejected int64, err error) {
	o.mu.Lock()
	defer o.mu.Unlock()

	if o.mu.last == nil {
		return 0, 0, o.mu.err
	}
	return o.mu.last.rows, o.mu.last.rejected, o.mu.err
}

// Describe implements prometheus.Collector.
func (o *RelayCollector) Describe(out chan<- *prometheus.Desc) {
	o.producer.Describe(out)
	for _, desc := range []*prometheus.Desc{o.working, o.answered, o.rows, o.oldest, o.refused} {
		out <- desc
	}
}

// Collect implements prometheus.Collector.
func (o *RelayCollector) Collect(out chan<- prometheus.Metric) {
	o.producer.Collect(out)
	add := func(desc *prometheus.Desc, value float64) {
		out <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, value)
	}

	o.mu.Lock()
	last := o.mu.last
	failed := o.mu.err != nil
	o.mu.Unlock()

	add(o.working, boolToFloat(o.relay.Producer() != nil))
	add(o.answered, boolToFloat(last != nil && !failed))
	if last == nil {
		return
	}

	age := 0.
	if !last.since.IsZero() {
		age = max(time.Since(last.since).Seconds(), 0)
	}
	add(o.rows, float64(last.rows))
	add(o.refused, float64(last.rejected))
	add(o.oldest, age)
}

// boolToFloat converts a bool to a metric value.
func boolToFloat(holds bool) float64 {
	if holds {
		return 1
	}
	return 0
}
