package test

import (
	"archive/zip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// pushedPoint is a line of testdata/ClientMetrics.java.
type pushedPoint struct {
	client, name, kind, labels string
	last                       bool
	value                      float64
}

// TestOperatorsSeeOmnibusBesideJava has a broker's reporter write down what a producer of omnibus and one of Java push.
func TestOperatorsSeeOmnibusBesideJava(t *testing.T) {
	t.Parallel()
	kafkatest.RequireKafka(t)
	file := filepath.Join(t.TempDir(), "pushed.tsv")
	kafka := kafkatest.StartKafka(t, 1, kafkatest.Property("metric.reporters", "ClientMetrics"),
		kafkatest.JVMFlags("-javaagent:"+reporterJar(t), "-Dclientmetrics.file="+file))
	kafka.CreateTopic("measured", 1, nil)
	subscribe(t, kafka.Brokers()[0])
	pushed := func(client string) []pushedPoint { return pushedBy(t, file, client) }

	p := openOn(t, kafka.Brokers(), func(c *omnibus.Config) { c.ClientID, c.Rack = "ours", "r1" })
	records := make([]omnibus.Record, 10)
	for i := range records {
		records[i] = omnibus.Record{Topic: "measured", Value: []byte("v")}
	}
	sendAll(t, p, records)
	testutil.Eventually(t, "a push", func() bool { return len(pushed("ours")) > 0 })
	sendAll(t, p, records)
	if err := p.Close(); err != nil {
		t.Fatal(err)
	}
	testutil.Eventually(t, "a push of Java", func() bool { // on a busy machine its records may be sent before it has a subscription
		kafkatest.Java(t, "org.apache.kafka.tools.ProducerPerformance", "--topic", "measured", "--num-records", "50", "--record-size", "10",
			"--throughput", "10", "--producer-props", "bootstrap.servers="+kafka.Brokers()[0], "client.id=java", "client.rack=r1")
		return len(pushed("java")) > 0
	})

	ours, theirs := pushed("ours"), pushed("java")
	if last := ours[len(ours)-1]; !last.last {
		t.Errorf("no last push on closing: %+v", last)
	}
	var connections float64
	for _, got := range ours {
		if got.name == "org.apache.kafka.producer.connection.creation.total" {
			connections += got.value
		}
		if got.value < 0 || got.value > 60_000 {
			t.Errorf("%+v", got)
		}
		alike := func(p pushedPoint) bool { return p.name == got.name && p.kind == got.kind && p.labels == got.labels }
		if !slices.ContainsFunc(theirs, alike) {
			t.Errorf("Java has no %q %s %s", got.name, got.kind, got.labels)
		}
	}
	if connections < 2 || connections > 4 { // metadata, records, the pushes
		t.Errorf("%v connections", connections)
	}
	for _, name := range []string{
		"connection.creation.rate", "connection.creation.total", "node.request.latency.avg", "node.request.latency.max",
		"produce.throttle.time.avg", "produce.throttle.time.max", "record.queue.time.avg", "record.queue.time.max",
	} {
		if !slices.ContainsFunc(ours, func(p pushedPoint) bool { return p.name == "org.apache.kafka.producer."+name }) {
			t.Errorf("%s was not pushed", name)
		}
	}
	if t.Failed() {
		for _, p := range append(ours, theirs...) {
			t.Logf("%+v", p)
		}
	}
}

// reporterJar compiles the broker's reporter.
func reporterJar(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	kafkatest.Java(t, "com.sun.tools.javac.Main", "-d", dir, filepath.Join("testdata", "ClientMetrics.java"))
	path := filepath.Join(dir, "reporter.jar")
	file, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	jar := zip.NewWriter(file)
	add := func(name string, data []byte) {
		w, err := jar.Create(name)
		if err == nil {
			_, err = w.Write(data)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	add("META-INF/MANIFEST.MF", []byte("Manifest-Version: 1.0\r\nPremain-Class: ClientMetrics\r\n\r\n"))
	class, err := os.ReadFile(filepath.Join(dir, "ClientMetrics.class"))
	if err != nil {
		t.Fatal(err)
	}
	add("ClientMetrics.class", class)
	if err := jar.Close(); err != nil {
		t.Fatal(err)
	}
	return path
}

// subscribe asks for the metrics of both clients, as docs/monitoring.md says it, every half second.
func subscribe(t *testing.T, address string) {
	t.Helper()
	kafkatest.Java(t, "org.apache.kafka.tools.ClientMetricsCommand", "--bootstrap-server", address, "--alter", "--name", "producers",
		"--metrics", "org.apache.kafka.producer.", "--interval", "500", "--match", "client_software_name=omnibus|apache-kafka-java")
	client, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.DisableClientMetrics(), kgo.SoftwareNameAndVersion("omnibus", "test"))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	testutil.Eventually(t, "the subscription", func() bool { // brokers take it over after the answer, and clients ask again after minutes
		response, err := kmsg.NewPtrGetTelemetrySubscriptionsRequest().RequestWith(t.Context(), client)
		return err == nil && len(response.RequestedMetrics) > 0
	})
}

// pushedBy reads what the reporter wrote of a client.
func pushedBy(t *testing.T, file, client string) (points []pushedPoint) {
	t.Helper()
	data, err := os.ReadFile(file)
	if err != nil && !os.IsNotExist(err) {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(data)) {
		f := strings.Split(strings.TrimSuffix(line, "\n"), "\t")
		if len(f) != 6 || f[0] != client {
			continue
		}
		value, err := strconv.ParseFloat(f[4], 64)
		if err != nil {
			t.Fatalf("%q: %v", line, err)
		}
		points = append(points, pushedPoint{client: f[0], last: f[1] == "true", name: f[2], kind: f[3], value: value, labels: f[5]})
	}
	return points
}
