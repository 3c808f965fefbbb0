//go:build cgo

package libzstd_test

import (
	"bytes"
	"os"
	"testing"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/examples/libzstd"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

func TestAnotherClientReadsTheBatches(t *testing.T) {
	orders, err := os.ReadFile("../orders.ndjson")
	if err != nil {
		t.Fatal(err)
	}
	cluster := kafkatest.Start(t, kafkatest.Topic("orders", 1))
	producer, err := omnibus.Open(t.Context(), omnibus.Config{
		Brokers: cluster.Brokers(), Compression: omnibus.CompressionZstd, NewCompressor: libzstd.New,
	})
	if err != nil {
		t.Fatal(err)
	}
	for line := range bytes.Lines(orders) {
		if err := producer.EnqueueFunc(t.Context(), omnibus.Record{Topic: "orders", Value: line}, nil); err != nil {
			t.Fatal(err)
		}
	}
	if err := producer.Close(); err != nil {
		t.Fatal(err)
	}
	var read []byte
	records := cluster.Records("orders")[0]
	for _, record := range records {
		read = append(read, record.Value...)
	}
	const zstd = 4
	if codec := records[0].Attrs.CompressionType(); codec != zstd || !bytes.Equal(read, orders) {
		t.Errorf("%d of %d bytes were read back, with codec %d", len(read), len(orders), codec)
	}
}
