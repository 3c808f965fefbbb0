// Package clienttest tests the clients of the bench: they must send the records of a workload, with its settings, and
// report their outcomes.
package clienttest

import (
	"slices"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/bench/internal/client"
	"github.com/omnibus-kafka/omnibus/bench/internal/drive"
	"github.com/omnibus-kafka/omnibus/bench/internal/nullack"
	"github.com/omnibus-kafka/omnibus/bench/internal/workload"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

const (
	warmUp  = 10 * time.Millisecond
	records = 3000
)

// Test makes the clients send a few records of each kind of load, or only of the named ones, to a null-ack broker in this
// process. With -short it tests only a few kinds.
func Test(t *testing.T, contenders []drive.Contender, only ...string) {
	payloads := make(map[payloadShape]*workload.Payloads)
	for _, change := range []struct {
		name  string
		make  func(*workload.Workload)
		short bool
	}{
		{"plain", func(*workload.Workload) {}, true},
		{"keyed, many goroutines", func(w *workload.Workload) { w.Keyed, w.Goroutines = true, 4 }, false},
		{"many topics", func(w *workload.Workload) { w.Keyed, w.Topics = true, 5 }, false},
		{"lz4", func(w *workload.Workload) { w.JSON, w.ValueBytes, w.Codec = true, 1<<10, "lz4" }, false},
		{"zstd", func(w *workload.Workload) { w.JSON, w.ValueBytes, w.Codec = true, 1<<10, "zstd" }, false},
		{"synchronous", func(w *workload.Workload) { w.Drive, w.Goroutines, w.Linger = workload.Synchronous, 8, 0 }, true},
		{"one at a time", func(w *workload.Workload) { w.Drive, w.Linger = workload.Synchronous, 0 }, false},
		{"paced", func(w *workload.Workload) { w.Drive, w.Rate = workload.Paced, 20_000 }, true},
		{"steady", func(w *workload.Workload) { w.Drive, w.Steady, w.Keyed, w.Rate = workload.Paced, true, true, 20_000 }, true},
		{"closures", func(w *workload.Workload) { w.Closures = true }, false},
		{"json", func(w *workload.Workload) { w.Serializer = "json" }, false},
		{"avro", func(w *workload.Workload) { w.Serializer = "avro" }, true},
		{"protobuf", func(w *workload.Workload) { w.Serializer = "protobuf" }, false},
		{"TLS", func(w *workload.Workload) { w.TLS = true }, false},
		{"defaults", func(w *workload.Workload) { w.Defaults = true }, false},
	} {
		if len(only) > 0 && !slices.Contains(only, change.name) || testing.Short() && !change.short {
			continue
		}
		w, err := workload.Find("A")
		if err != nil {
			t.Fatal(err)
		}
		change.make(&w)
		shape := payloadShape{w.ValueBytes, w.Keyed, w.JSON}
		if payloads[shape] == nil {
			payloads[shape] = workload.NewPayloads(w, 1)
		}
		for _, contender := range contenders {
			t.Run(contender.Name+", "+change.name, func(t *testing.T) {
				if why := contender.UnsupportedReason(w); why != "" {
					t.Skip(why)
				}
				runAndVerify(t, contender, w, payloads[shape])
			})
		}
	}
}

// payloadShape has the properties on which the payloads depend. It is the key for reusing them, because they take a while to create.
type payloadShape struct {
	valueBytes  int
	keyed, json bool
}

// runAndVerify runs a load and compares it with the broker's counts.
func runAndVerify(t *testing.T, contender drive.Contender, w workload.Workload, data *workload.Payloads) {
	topics := w.AllTopics("clienttest")
	config := nullack.Config{TLS: w.TLS}
	for _, name := range topics {
		config.Topics = append(config.Topics, nullack.Topic{Name: name, Partitions: w.Partitions})
	}
	broker, err := nullack.Listen(config)
	if err != nil {
		t.Fatal(err)
	}
	defer broker.Close()
	driver, err := contender.Start(t.Context(), client.Target{
		Brokers: broker.Addresses(), Certificate: broker.Certificate(), Topics: topics, Load: w, Data: data,
	})
	if err != nil {
		t.Fatal(err)
	}
	defer driver.Close()
	// A client's default may be acks=0. Then the warm-up's records could arrive at any time, and be counted with the others.
	if !w.Defaults {
		if _, err := driver.WarmUp(t.Context(), warmUp); err != nil {
			t.Fatal(err)
		}
	}
	before := broker.Counts()
	figures, err := driver.Drive(t.Context(), records)
	if err != nil {
		t.Fatal(err)
	}
	testutil.Eventually(t, "the broker has counted all records", func() bool { return broker.Counts().Less(before).Records >= records })
	counts := broker.Counts().Less(before)
	if counts.Records != records {
		t.Errorf("the broker counted %d of %d records", counts.Records, records)
	}
	if timed := figures.Latency != nil; timed != (w.Drive != workload.Throughput) {
		t.Errorf("latencies: %+v", figures.Latency)
	}
	if raw := int64(records * w.ValueBytes); w.Codec != "none" && counts.Bytes > raw*2/3 {
		t.Errorf("%d bytes came, of %d before compression", counts.Bytes, raw)
	}
}
