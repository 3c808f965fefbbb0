package metrics_test

import (
	"context"
	"io"
	"log/slog"
	"math"
	"net/http"
	"net/http/httptest"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil/promlint"
	dto "github.com/prometheus/client_model/go"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
	"github.com/omnibus-kafka/omnibus/metrics"
)

// open opens a producer on an in-process cluster that has the topic "t".
func open(t *testing.T, cluster *kafkatest.Cluster, clientID string) *omnibus.Producer {
	t.Helper()
	p, err := omnibus.Open(t.Context(), omnibus.Config{
		Brokers: cluster.Brokers(), ClientID: clientID, Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { p.Close() })
	return p
}

func send(t *testing.T, p *omnibus.Producer, records int) {
	t.Helper()
	for range records {
		if _, err := p.Send(t.Context(), omnibus.Record{Topic: "t", Value: []byte("value")}); err != nil {
			t.Fatal(err)
		}
	}
}

// gather returns the metrics of a collector, by name.
func gather(t *testing.T, c prometheus.Collector) map[string]*dto.MetricFamily {
	t.Helper()
	registry := prometheus.NewPedanticRegistry()
	if err := registry.Register(c); err != nil {
		t.Fatal(err)
	}
	all, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	problems, err := promlint.NewWithMetricFamilies(all).Lint()
	for _, problem := range problems {
		t.Errorf("%s: %s", problem.Metric, problem.Text)
	}
	if err != nil {
		t.Error(err)
	}
	found := make(map[string]*dto.MetricFamily)
	for _, family := range all {
		found[family.GetName()] = family
	}
	return found
}

// valueOf returns the value of the family's metric with these labels, given as pairs of name and value.
func valueOf(t *testing.T, family *dto.MetricFamily, labels ...string) float64 {
	t.Helper()
	for _, m := range family.GetMetric() {
		matches := 0
		for _, label := range m.GetLabel() {
			for i := 0; i < len(labels); i += 2 {
				if label.GetName() == labels[i] && label.GetValue() == labels[i+1] {
					matches++
				}
			}
		}
		if matches == len(labels)/2 {
			return m.GetCounter().GetValue() + m.GetGauge().GetValue() + m.GetHistogram().GetSampleSum()
		}
	}
	t.Errorf("%s has no metric with %q", family.GetName(), labels)
	return 0
}

func TestProducersOfAProgramAreToldApart(t *testing.T) {
	cluster := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("t", 1))
	orders, first, second := open(t, cluster, "orders\xff"), open(t, cluster, ""), open(t, cluster, "")
	send(t, orders, 3)
	send(t, first, 2)
	send(t, second, 1)
	if _, err := orders.Enqueue(t.Context(), omnibus.Record{Topic: "no topic"}); err == nil {
		t.Error("a record was accepted for a topic that cannot be")
	}
	found := gather(t, metrics.NewCollector(orders, first, second))
	for client, want := range map[string]float64{"orders\uFFFD": 3, "omnibus": 2, "omnibus#2": 1} {
		if got := valueOf(t, found["omnibus_records_total"], "client_id", client, "outcome", "acked"); got != want {
			t.Errorf("%s: %v records, want %v", client, got, want)
		}
		if got := valueOf(t, found["omnibus_topic_records_total"], "client_id", client, "outcome", "acked", "topic", "t"); got != want {
			t.Errorf("%s: %v records of t, want %v", client, got, want)
		}
	}
	if got := valueOf(t, found["omnibus_records_total"], "client_id", "orders\uFFFD", "outcome", "refused"); got != 1 {
		t.Errorf("%v refused, want 1", got)
	}
}

// A program may replace its producer, for example after a change of its configuration.
func TestACollectorCanBeReplaced(t *testing.T) {
	cluster := kafkatest.Start(t, kafkatest.Nodes(1))
	registry, registered := prometheus.NewPedanticRegistry(), make(map[prometheus.Collector]bool)
	for range 2 {
		for c := range registered {
			if !registry.Unregister(c) {
				t.Error("it was not registered")
			}
		}
		c := metrics.NewCollector(open(t, cluster, ""))
		if err := registry.Register(c); err != nil {
			t.Error(err)
		}
		clear(registered)
		registered[c] = true
	}
}

func TestAProducerMayBeNamedAsAnotherOnesLabel(t *testing.T) {
	cluster := kafkatest.Start(t, kafkatest.Nodes(1))
	found := gather(t, metrics.NewCollector(open(t, cluster, "a"), open(t, cluster, "a"), open(t, cluster, "a#2")))
	if n := len(found["omnibus_pending_records"].GetMetric()); n != 3 {
		t.Errorf("%d producers, want 3", n)
	}
}

// Both kinds of histograms must have each value once, in the right bucket.
func TestHistogramsAreExactToTheirBuckets(t *testing.T) {
	cluster := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("t", 1))
	p := open(t, cluster, "")
	send(t, p, 20)
	s := p.Stats()
	found := gather(t, metrics.NewCollector(p))
	for name, want := range map[string]struct{ median, sum float64 }{
		"omnibus_ack_seconds":            {s.AckLatency.Quantile(.5).Seconds(), s.AckLatency.Sum().Seconds()},
		"omnibus_broker_request_seconds": {s.RequestLatency.Quantile(.5).Seconds(), s.RequestLatency.Sum().Seconds()},
		"omnibus_batch_records":          {1, 20},
	} {
		h := found[name].GetMetric()[0].GetHistogram()
		if h.GetSampleCount() != 20 || h.GetSampleSum() != want.sum {
			t.Errorf("%s: %d values, sum %v; want 20, %v", name, h.GetSampleCount(), h.GetSampleSum(), want.sum)
		}
		below, upTo := uint64(0), uint64(0) // values certainly below the median, and values not certainly above it
		for _, b := range h.GetBucket() {
			if b.GetUpperBound() < want.median*.97 {
				below = b.GetCumulativeCount()
			}
			if upTo == 0 && b.GetUpperBound() > want.median*1.03 {
				upTo = b.GetCumulativeCount()
			}
		}
		if below > 10 || upTo < 10 {
			t.Errorf("%s: classic buckets have %d and %d values around a median of %v", name, below, upTo, want.median)
		}
		if got := nativeMedian(h); got < want.median*.87 || got > want.median*1.13 {
			t.Errorf("%s: the median of the native histogram is %v, want %v", name, got, want.median)
		}
	}
}

// nativeMedian returns the upper bound of the native bucket with the 10th of 20 values.
func nativeMedian(h *dto.Histogram) float64 {
	index, count, seen, delta := int32(0), int64(0), int64(0), 0
	for _, span := range h.GetPositiveSpan() {
		index += span.GetOffset()
		for range span.GetLength() {
			count += h.GetPositiveDelta()[delta]
			delta++
			if seen += count; seen >= 10 {
				return math.Exp2(float64(index) / float64(int(1)<<h.GetSchema()))
			}
			index++
		}
	}
	return 0
}

func TestTheHandlerIsCompleteAndEndsWithItsScrape(t *testing.T) {
	cluster := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("t", 1))
	p := open(t, cluster, "orders")
	send(t, p, 1)
	server := httptest.NewServer(metrics.Handler(p))
	defer server.Close()
	p.Close() // a scrape after Close has the last values
	ctx, cancel := context.WithTimeout(t.Context(), testutil.Timeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, server.URL, nil)
	if err != nil {
		t.Fatal(err)
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	for _, want := range []string{
		`omnibus_records_total{client_id="orders",outcome="acked"} 1`, `omnibus_ack_seconds_bucket{client_id="orders",le="60"} 1`,
		`omnibus_topic_ack_seconds_count{client_id="orders",topic="t"} 1`, "go_goroutines ",
	} {
		if err != nil || !strings.Contains(string(body), want) {
			t.Errorf("no %s (%v)", want, err)
		}
	}
}

// Every number in Stats must have a metric, unless it is in this list because other metrics contain it.
func TestAllThatIsCountedHasAMetric(t *testing.T) {
	told := []string{
		"Accepted",          // the sum of the outcomes and pending
		"RetriedBatches",    // batches_total
		"ConnectionsClosed", // connections, connections_opened_total
		"RefusalTrouble",    // the caller gets the error
		"BlockedLongest",    // how long blocked_callers has been above 0
	}
	var missing []string
	before := metrics.Read(&omnibus.Stats{})
	for _, field := range reflect.VisibleFields(reflect.TypeFor[omnibus.Stats]()) {
		var s omnibus.Stats
		v := reflect.ValueOf(&s).Elem().FieldByIndex(field.Index)
		switch {
		case field.Anonymous:
			continue
		case v.CanInt():
			v.SetInt(int64(time.Hour))
		case v.CanFloat():
			v.SetFloat(7)
		case v.Kind() == reflect.String:
			v.SetString("trouble")
		default: // maps and distributions, which have their own tests
			continue
		}
		if slices.Equal(metrics.Read(&s), before) && !slices.Contains(told, field.Name) {
			missing = append(missing, field.Name)
		}
	}
	if len(missing) > 0 {
		t.Errorf("no metric for %q", missing)
	}
}

// The metrics named in the documents, the dashboard and the alerts must exist. Those of the commands
// have their own tests.
func TestWhatTheDocumentsNameExists(t *testing.T) {
	cluster := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("t", 1))
	p := open(t, cluster, "")
	send(t, p, 1)
	release := block(t, p, "missing")
	found := gather(t, metrics.NewCollector(p))
	release()
	for _, name := range []string{"monitoring.md", "metrics.md", "monitoring/omnibus-dashboard.json", "monitoring/omnibus-alerts.yml"} {
		text, err := os.ReadFile("../docs/" + name)
		if err != nil {
			t.Fatal(err)
		}
		named := regexp.MustCompile(`\bomnibus_\w+`).FindAllString(string(text), -1)
		if len(named) < 10 {
			t.Errorf("%s names %q only", name, named)
		}
		for _, metric := range named {
			base := regexp.MustCompile(`_(sum|count|bucket)$`).ReplaceAllString(metric, "")
			if found[base] == nil && !regexp.MustCompile(`^omnibus_(outbox|service|agent)_`).MatchString(base) {
				t.Errorf("%s names %s, which there is not", name, metric)
			}
		}
	}
}
