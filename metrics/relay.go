package metrics

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/omnibus-kafka/omnibus/internal/metricdefs"
	"github.com/omnibus-kafka/omnibus/sqloutbox"
)

const (
	// pollInterval is the interval of requests to the database for the number of waiting rows. It does not depend on the number
	// of scrapes. If a request takes long, the next pause is pollIntervalFactor times as long.
	pollInterval       = 5 * time.Second
	pollIntervalFactor = 10
	// pollTimeout is the timeout of such a request.
	pollTimeout = time.Minute
)

// RelayCollector collects the metrics of a relay: those of its current producer, whether it works, and the database's last response.
type RelayCollector struct {
	relay    *sqloutbox.Relay
	producer collector

	working, answered, rows, oldest, refused *prometheus.Desc

	mu struct {
		sync.Mutex
		status sqloutbox.Status
		at     time.Time // of the status; zero before the first one
		since  time.Time // when its oldest row began to wait; zero if that is not known
		err    error     // of the last query
	}
}

// NewRelayCollector returns a collector with the metrics of `omnibus relay --metrics`. Those of the table, omnibus_outbox_*, exist also
// while the relay stands by. They have the label table, and come from a query every 5 seconds, until ctx ends. Those of the relay's
// producer exist while it is active. Give it a client.id of its own: a registry rejects a second collector with the same one.
func NewRelayCollector(ctx context.Context, r *sqloutbox.Relay) *RelayCollector {
	table := cmp.Or(r.Table, sqloutbox.DefaultTable)
	about := func(name, help string) *prometheus.Desc {
		return prometheus.NewDesc("omnibus_outbox_"+name, help, nil, prometheus.Labels{"table": toLabel(string(table))})
	}
	o := &RelayCollector{
		relay:    r,
		producer: collector{[]*exporter{newExporter(r.Producer, toLabel(metricdefs.ClientID(r.Config)))}},
		working:  about("working", "1 if this relay is active, 0 if it is on standby."),
		answered: about("up", "1 if the last status query of the outbox succeeded."),
		rows:     about("rows", "Rows that are waiting or about to be deleted, as of a few seconds ago."),
		oldest:   about("oldest_age_seconds", "Age of the oldest row in the outbox; 0 if it is empty."),
		refused:  about("refused_rows", "Rows that Kafka rejected permanently, kept in a separate table."),
	}
	go o.pollStatus(ctx, table)
	return o
}

func (o *RelayCollector) pollStatus(ctx context.Context, table sqloutbox.Table) {
	var history pollHistory
	for ctx.Err() == nil {
		began := time.Now()
		bounded, cancel := context.WithTimeout(ctx, pollTimeout)
		status, err := table.Status(bounded, o.relay.DB)
		cancel()
		pause := pollInterval
		o.mu.Lock()
		if o.mu.err = err; err == nil {
			o.mu.status, o.mu.at, o.mu.since = status, time.Now(), history.add(began, &status)
			pause = max(pause, pollIntervalFactor*time.Since(began))
		}
		o.mu.Unlock()
		select {
		case <-time.After(pause):
		case <-ctx.Done():
		}
	}
}

// Status returns the result of the last successful query, or the zero value, and the error of the last query.
func (o *RelayCollector) Status() (sqloutbox.Status, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.mu.status, o.mu.err
}

// pollHistory has earlier polls, with rising times and ids. A row has not waited since before a poll that found only smaller ids. Its
// created_at may be much older, because that is the record's timestamp.
type pollHistory []poll

type poll struct {
	at     time.Time
	lastID int64
}

// add records a poll, and returns since when its oldest row has waited, or the zero time.
func (h *pollHistory) add(at time.Time, s *sqloutbox.Status) (since time.Time) {
	*h = append(slices.DeleteFunc(*h, func(p poll) bool { return p.lastID >= s.LastID }), poll{at, s.LastID})
	if s.Oldest == nil {
		return time.Time{}
	}
	for len(*h) > 1 && (*h)[1].lastID < s.Oldest.ID {
		*h = (*h)[1:]
	}
	if s.Oldest.CommittedAt != nil {
		return *s.Oldest.CommittedAt
	}
	if s.Oldest.CreatedAt == nil {
		return time.Time{}
	}
	if before := (*h)[0]; before.lastID < s.Oldest.ID && before.at.After(*s.Oldest.CreatedAt) {
		return before.at
	}
	return *s.Oldest.CreatedAt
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
	status, at, since, failed := o.mu.status, o.mu.at, o.mu.since, o.mu.err != nil
	o.mu.Unlock()
	add(o.working, boolToFloat(o.relay.Producer() != nil))
	add(o.answered, boolToFloat(!failed && !at.IsZero()))
	if at.IsZero() {
		return
	}
	add(o.rows, float64(status.Rows))
	add(o.refused, float64(status.Refused))
	age := 0.
	if !since.IsZero() {
		age = max(time.Since(since).Seconds(), 0)
	}
	add(o.oldest, age)
}

// boolToFloat converts a bool to a metric value.
func boolToFloat(holds bool) float64 {
	if holds {
		return 1
	}
	return 0
}
