package java

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/omnibus-kafka/omnibus/bench/internal/client"
	"github.com/omnibus-kafka/omnibus/bench/internal/workload"
)

// batchBytesBest was the cheapest size in workload A, of those from 16 KiB to 1 MiB.
const batchBytesBest = 128 << 10

// batchBytesMin is below Java's default, for workloads with many partitions.
const batchBytesMin = 1 << 10

// inputFiles are the paths of the program's input files.
type inputFiles struct{ settings, values, keys, certificate string }

func inputFilesIn(dir string) inputFiles {
	in := func(name string) string { return filepath.Join(dir, name) }
	return inputFiles{settings: in("producer.properties"), values: in("values"), keys: in("keys"), certificate: in("certificate.pem")}
}

// write writes the files.
func (f inputFiles) write(t client.Target) error {
	values, keys := t.Data.Blocks()
	return errors.Join(
		os.WriteFile(f.values, values, 0o600), os.WriteFile(f.keys, keys, 0o600),
		os.WriteFile(f.certificate, t.Certificate, 0o600), os.WriteFile(f.settings, propertiesOf(t, f), 0o600))
}

// propertiesOf returns the content of the settings file.
func propertiesOf(t client.Target, f inputFiles) []byte {
	var b bytes.Buffer
	set := func(name string, value any) { fmt.Fprintf(&b, "%s=%v\n", name, value) }
	set("bench.topics", strings.Join(t.Topics, ","))
	set("bench.values", f.values)
	set("bench.value.bytes", t.Load.ValueBytes)
	set("bench.keys", f.keys)
	set("bench.key.bytes", workload.KeyBytes)
	set("bench.threads", t.Load.Goroutines)
	set("bench.rate", t.Load.Rate)
	set("bench.drive", t.Load.Drive)
	set("bench.transaction", t.Load.Transaction)
	if t.Load.Transaction > 0 {
		set("transactional.id", fmt.Sprint("bench-java-", time.Now().UnixNano()))
	}

	set("bootstrap.servers", strings.Join(t.Brokers, ","))
	set("key.serializer", "org.apache.kafka.common.serialization.ByteArraySerializer")
	set("value.serializer", "org.apache.kafka.common.serialization.ByteArraySerializer")
	if t.Certificate != nil {
		set("security.protocol", "SSL")
		set("ssl.truststore.type", "PEM")
		set("ssl.truststore.location", f.certificate)
	}
	if t.Load.Defaults {
		return b.Bytes()
	}
	set("acks", "all")
	set("enable.idempotence", true)
	set("max.in.flight.requests.per.connection", client.InFlightFor(t.Load))
	set("linger.ms", t.Load.Linger.Milliseconds())
	set("buffer.memory", t.Load.BufferBytes)
	set("max.request.size", client.RequestBytes(t.Load))
	set("batch.size", batchBytes(t.Load))
	set("compression.type", t.Load.Codec)
	set("enable.metrics.push", false)
	return b.Bytes()
}

// batchBytes returns a size that leaves room for two batches of every partition, because a batch allocates all of its
// memory with its first record.
func batchBytes(w workload.Workload) int {
	return max(batchBytesMin, min(batchBytesBest, w.BufferBytes/(2*w.Topics*w.Partitions)))
}
