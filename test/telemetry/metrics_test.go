package telemetry

import (
	"context"
	"maps"
	"slices"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"go.opentelemetry.io/otel/sdk/metric"
	"go.opentelemetry.io/otel/sdk/metric/metricdata"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
	"github.com/omnibus-kafka/omnibus/telemetry"
)

// collect reads all metrics, by name.
func collect(t *testing.T, reader *metric.ManualReader) map[string]metricdata.Metrics {
	t.Helper()
	var read metricdata.ResourceMetrics
	if err := reader.Collect(t.Context(), &read); err != nil {
		t.Fatal(err)
	}
	all := make(map[string]metricdata.Metrics)
	for _, s := range read.ScopeMetrics {
		for _, m := range s.Metrics {
			all[m.Name] = m
		}
	}
	return all
}

// values returns the values of a counter, by the value of an attribute.
func values(t *testing.T, m metricdata.Metrics, by string) map[string]int64 {
	t.Helper()
	sum, ok := m.Data.(metricdata.Sum[int64])
	if !ok {
		t.Fatalf("%q is no counter: %+v", m.Name, m)
	}
	all := make(map[string]int64)
	for _, point := range sum.DataPoints {
		all[attributes(point.Attributes.ToSlice())[by]] += point.Value
	}
	return all
}

// observed starts a cluster over TCP, so that the broker has an address, and returns a reader for the metrics of the option.
func observed(t *testing.T) (*kafkatest.Cluster, *metric.ManualReader, telemetry.Option) {
	t.Helper()
	reader := metric.NewManualReader()
	provider := telemetry.WithMeterProvider(metric.NewMeterProvider(metric.WithReader(reader)))
	return kafkatest.Start(t, kafkatest.Topic("t", 1), kafkatest.Nodes(1)), reader, provider
}

func TestOperationsAreMeasuredAsTheConventionsSay(t *testing.T) {
	c, reader, provider := observed(t)
	p := open(t, c, omnibus.Config{})
	telemetry.Observe(p, provider)
	p.SendAll(t.Context(), []omnibus.Record{{Topic: "t"}, {Topic: "t"}, {Topic: "t"}})
	c.Fail(kmsg.Produce, kerr.InvalidRecord.Code, 1)
	if _, err := p.Send(t.Context(), omnibus.Record{Topic: "t"}); err == nil {
		t.Fatal("sent")
	}
	if err := p.Close(); err != nil {
		t.Fatal(err)
	}
	all := collect(t, reader)

	duration := all["messaging.client.operation.duration"]
	points := duration.Data.(metricdata.Histogram[float64]).DataPoints
	if duration.Unit != "s" || len(points) != 2 {
		t.Fatalf("%+v", duration)
	}
	bounds := []float64{.005, .01, .025, .05, .075, .1, .25, .5, .75, 1, 2.5, 5, 7.5, 10}
	if !slices.Equal(points[0].Bounds, bounds) || points[0].Sum <= 0 {
		t.Errorf("%+v", points[0])
	}
	sent := make(map[string]int64)
	for _, point := range all["messaging.client.sent.messages"].Data.(metricdata.Sum[int64]).DataPoints {
		got := attributes(point.Attributes.ToSlice())
		failure := got["error.type"]
		sent[failure] = point.Value
		delete(got, "error.type")
		want := map[string]string{
			"messaging.system": "kafka", "messaging.operation.name": "send", "messaging.operation.type": "send",
			"messaging.destination.name": "t", "messaging.destination.partition.id": "0", "server.address": "127.0.0.1",
		}
		if port := got["server.port"]; "127.0.0.1:"+port != c.Brokers()[0] {
			t.Errorf("port %q of %s", port, c.Brokers()[0])
		}
		delete(got, "server.port")
		if !maps.Equal(got, want) {
			t.Errorf("got  %v\nwant %v", got, want)
		}
	}
	if !maps.Equal(sent, map[string]int64{"": 3, "INVALID_RECORD": 1}) {
		t.Errorf("records by error.type: %v", sent)
	}
}

func TestABatchThatIsSentAgainCountsOnce(t *testing.T) {
	c, reader, provider := observed(t)
	p := open(t, c, omnibus.Config{})
	telemetry.Observe(p, provider)
	c.Fail(kmsg.Produce, kerr.NotEnoughReplicas.Code, 2)
	if _, err := p.Send(t.Context(), omnibus.Record{Topic: "t"}); err != nil {
		t.Fatal(err)
	}
	all := collect(t, reader)
	if points := all["omnibus.batch_records"].Data.(metricdata.Histogram[int64]).DataPoints; points[0].Count != 1 {
		t.Errorf("%d batches", points[0].Count)
	}
	if points := all["omnibus.queue"].Data.(metricdata.Histogram[float64]).DataPoints; points[0].Count != 1 {
		t.Errorf("%d times until a batch left", points[0].Count)
	}
}

func TestCallsThatWaitForATopicAreObservedWithTheReason(t *testing.T) {
	c, reader, provider := observed(t)
	p := open(t, c, omnibus.Config{})
	telemetry.Observe(p, provider)
	ctx, cancel := context.WithCancel(t.Context())
	var caller sync.WaitGroup
	defer caller.Wait()
	defer cancel()
	caller.Go(func() {
		for ctx.Err() == nil { // a call waits for a missing topic only for some seconds
			_, _ = p.Send(ctx, omnibus.Record{Topic: "ghost"})
		}
	})
	testutil.Eventually(t, "one caller waits, with the reason topic", func() bool {
		metric := collect(t, reader)["omnibus.metadata_waiting_callers"]
		return metric.Data != nil && maps.Equal(values(t, metric, "omnibus.reason"), map[string]int64{"topic": 1})
	})
}

func TestStatsAreObserved(t *testing.T) {
	c, reader, provider := observed(t)
	var stops []func()
	for _, client := range []string{"", "", "own"} {
		p := open(t, c, omnibus.Config{ClientID: client})
		stops = append(stops, telemetry.Observe(p, provider))
		if _, err := p.Send(t.Context(), omnibus.Record{Topic: "t", Value: make([]byte, 100)}); err != nil {
			t.Fatal(err)
		}
	}
	all := collect(t, reader)
	outcomes := map[string]int64{"acked": 3, "not_written": 0, "unknown": 0, "aborted": 0, "refused": 0}
	if got := values(t, all["omnibus.records"], "omnibus.outcome"); !maps.Equal(got, outcomes) {
		t.Errorf("outcomes: %v", got)
	}
	// The values of producers with the same client id are added.
	if got := values(t, all["omnibus.buffer"], "messaging.client.id"); !maps.Equal(got,
		map[string]int64{"omnibus": 64 << 20, "own": 32 << 20}) {
		t.Errorf("buffers: %v", got)
	}
	if unit := all["omnibus.buffer"].Unit; unit != "By" {
		t.Error(unit)
	}
	if points := all["omnibus.batch_records"].Data.(metricdata.Histogram[int64]).DataPoints; len(points) != 2 ||
		points[0].Count+points[1].Count != 3 {
		t.Errorf("%+v", points)
	}
	for _, stop := range stops {
		stop()
	}
	if all := collect(t, reader); all["omnibus.records"].Data != nil {
		t.Errorf("still observed: %+v", all["omnibus.records"])
	}
}
