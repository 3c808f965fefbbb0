package test

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// TestLargeRecordsOnRealKafka sends records of 20 MB, with the Java settings for such records and the default buffer of 32 MiB.
func TestLargeRecordsOnRealKafka(t *testing.T) {
	t.Parallel()
	kafkatest.RequireKafka(t)
	kafka := kafkatest.StartKafka(t, 1)
	noise := make([]byte, 20_000_000) // cannot be compressed
	if _, err := io.ReadFull(rand.NewChaCha8([32]byte{7}), noise); err != nil {
		t.Fatal(err)
	}
	for _, codec := range []omnibus.Compression{omnibus.CompressionNone, omnibus.CompressionZstd} {
		topic := "large-" + codec.String()
		kafka.CreateTopic(topic, 1, map[string]string{"max.message.bytes": "30000000"})
		config, _, err := omnibus.ParseProperties(strings.NewReader("max.request.size=25000000\ncompression.type=" + codec.String()))
		if err != nil {
			t.Fatal(err)
		}
		config.Brokers = kafka.Brokers()
		p := open(t, config)
		ctx := patient(t)
		values := [][]byte{[]byte("before"), noise, bytes.Repeat([]byte("text "), 4_000_000), []byte("after")}
		for _, value := range values {
			if _, err := p.Enqueue(ctx, omnibus.Record{Topic: topic, Value: value}); err != nil {
				t.Fatal(err)
			}
		}
		if err := p.Flush(ctx); err != nil {
			t.Fatal(err)
		}
		read := kafkatest.ReadTopic(t, kafka.Brokers(), topic)[0]
		if len(read) != len(values) {
			t.Fatalf("%s: %d records, want %d", codec, len(read), len(values))
		}
		for i, record := range read {
			if !bytes.Equal(record.Value, values[i]) {
				t.Errorf("%s: record %d has %d other bytes", codec, i, len(record.Value))
			}
		}
		_, err = p.Send(ctx, omnibus.Record{Topic: topic, Value: make([]byte, 26_000_000)})
		if !errors.Is(err, omnibus.ErrRecordTooLarge) || !errors.Is(err, kerr.MessageTooLarge) || !strings.Contains(err.Error(), "max.request.size") {
			t.Errorf("26 MB: %v", err)
		}
	}
}
