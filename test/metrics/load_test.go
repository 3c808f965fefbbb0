package metrics

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
	"github.com/omnibus-kafka/omnibus/metrics"
)

const (
	senders = 10
	// One in slowEvery requests takes slow.
	slowEvery = 20
	slow      = 150 * time.Millisecond
)

// startLoad starts a program that sends to a cluster in the same process, and returns the server of its metrics. Each of its
// senders has a partition and waits for each record, so that every record is a batch. acked gets the latency of each record.
func startLoad(t *testing.T, acked func(time.Duration)) *httptest.Server {
	t.Helper()
	cluster := kafkatest.Start(t, kafkatest.Nodes(2), kafkatest.Topic("orders", senders))
	requests := atomic.Int64{}
	cluster.Delay(slow, kafkatest.Produce, kafkatest.Always, kafkatest.When(func(kmsg.Request) bool { return requests.Add(1)%slowEvery == 0 }))
	p, err := omnibus.Open(t.Context(), omnibus.Config{Brokers: cluster.Brokers(), ClientID: "shop", Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	exporter := httptest.NewServer(metrics.Handler(p))
	var stop atomic.Bool
	var running sync.WaitGroup
	for i := range int32(senders) {
		running.Go(func() {
			for !stop.Load() {
				began := time.Now()
				if _, err := p.Send(context.Background(), omnibus.Record{Topic: "orders", Partition: omnibus.At(i), Value: []byte("tea")}); err != nil {
					t.Error(err)
					return
				}
				acked(time.Since(began))
				time.Sleep(2 * time.Millisecond)
			}
		})
	}
	t.Cleanup(func() {
		stop.Store(true)
		running.Wait()
		exporter.Close()
		p.Close()
	})
	return exporter
}

// startBoth starts a Prometheus for each kind of histogram, and returns them by its name.
func startBoth(t *testing.T, exporter *httptest.Server, interval time.Duration) map[string]*server {
	t.Helper()
	target := strings.TrimPrefix(exporter.URL, "http://")
	return map[string]*server{
		"classic histograms": startPrometheus(t, target, interval),
		"native histograms":  startPrometheus(t, target, interval, "--enable-feature=native-histograms"),
	}
}

// TestPrometheusAnswersTheDashboardAndEvaluatesTheAlerts tests both with classic and with native histograms.
func TestPrometheusAnswersTheDashboardAndEvaluatesTheAlerts(t *testing.T) {
	t.Parallel()
	testutil.RequireProgram(t, "prometheus")
	queries := append(dashboardQueries(t), latency)
	for name, s := range startBoth(t, startLoad(t, func(time.Duration) {}), time.Second) {
		for _, query := range queries {
			// The range outlasts the test, so any two scrapes give a rate.
			s.eventually(name, func() error { _, err := s.query(filled(query, "1h")); return err })
		}
		s.alertsAreEvaluated()
	}
}

// latency is the dashboard's query for the 99th percentile of the latency.
const latency = `histogram_quantile(0.99, sum by (le) (rate(omnibus_ack_seconds_bucket[$__rate_interval])))
	or histogram_quantile(0.99, sum(rate(omnibus_ack_seconds[$__rate_interval])))`

// filled returns a query as Grafana sends it if nothing is selected.
func filled(query, rateInterval string) string {
	return strings.NewReplacer("$__rate_interval", rateInterval, "$job", ".*", "$instance", ".*", "$client_id", ".*").Replace(query)
}

// dashboardQueries returns the queries that a producer's metrics answer. testdata/dashboard.yml has the series for the others.
func dashboardQueries(t *testing.T) (queries []string) {
	t.Helper()
	ofServices := regexp.MustCompile(`omnibus_(service|agent|outbox_oldest)_`)
	for _, panel := range panels(t) {
		for _, target := range panel.Targets {
			if !ofServices.MatchString(target.Expr) {
				queries = append(queries, target.Expr)
			}
		}
	}
	if len(queries) < 10 {
		t.Fatalf("the dashboard has %d queries", len(queries))
	}
	return queries
}

type panel struct {
	Title   string
	Targets []struct{ Expr string }
}

func panels(t *testing.T) []panel {
	t.Helper()
	text, err := os.ReadFile(dashboard)
	if err != nil {
		t.Fatal(err)
	}
	var board struct{ Panels []panel }
	if err := json.Unmarshal(text, &board); err != nil {
		t.Fatal(err)
	}
	return board.Panels
}

// alertsAreEvaluated waits until all alerts have been evaluated.
func (s *server) alertsAreEvaluated() {
	s.Helper()
	s.eventually("all alerts are evaluated", func() error {
		var data struct {
			Groups []struct {
				Rules []struct{ Name, Health, LastError string }
			}
		}
		if err := s.get("/api/v1/rules", nil, &data); err != nil {
			return err
		}
		rules := 0
		for _, group := range data.Groups {
			for _, rule := range group.Rules {
				if rules++; rule.Health != "ok" {
					return fmt.Errorf("%s: %s %s", rule.Name, rule.Health, rule.LastError)
				}
			}
		}
		if rules == 0 {
			return fmt.Errorf("there are no alerts")
		}
		return nil
	})
}

func TestEachAlertFiresWhereItShould(t *testing.T) {
	t.Parallel()
	rules, err := filepath.Abs(alerts)
	if err != nil {
		t.Fatal(err)
	}
	testRules(t, "testdata/alerts.yml", "[ALERTS]", fmt.Sprintf("[%q]", rules))
}

func TestTheDashboardTellsJobsAndInstancesApart(t *testing.T) {
	t.Parallel()
	var queries []string
	for _, p := range panels(t) {
		queries = append(queries, "["+p.Title+"]", filled(p.Targets[0].Expr, "5m"))
	}
	testRules(t, "testdata/dashboard.yml", queries...)
}

// testRules runs the tests in a file with promtool, after replacing some texts in it.
func testRules(t *testing.T, name string, replaced ...string) {
	t.Helper()
	promtool := testutil.RequireProgram(t, "promtool")
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "tests.yml")
	if err := os.WriteFile(file, []byte(strings.NewReplacer(replaced...).Replace(string(text))), 0o600); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.CommandContext(t.Context(), promtool, "test", "rules", file).CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

func TestNamesAndHelpTextsAreAsPrometheusWantsThem(t *testing.T) {
	t.Parallel()
	promtool := testutil.RequireProgram(t, "promtool")
	exporter := startLoad(t, func(time.Duration) {})
	response, err := http.Get(exporter.URL)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	command := exec.CommandContext(t.Context(), promtool, "check", "metrics")
	command.Stdin = bytes.NewReader(text)
	if out, err := command.CombinedOutput(); err != nil || len(out) > 0 {
		t.Errorf("%v\n%s", err, out)
	}
}
