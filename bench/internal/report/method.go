package report

import (
	"strings"

	"github.com/omnibus-kafka/omnibus/bench/internal/client"
	"github.com/omnibus-kafka/omnibus/bench/internal/workload"
)

// writeMethod writes how the report was measured, and on which machine.
func (p *page) writeMethod() {
	p.writeLine("## How it was measured\n")
	var versions []string
	for _, c := range p.Candidates {
		if c.Name != client.FloorName && c.Missing == "" {
			versions = append(versions, c.Name+" "+c.Version)
		}
	}
	p.writeLine("- **Clients**: %s.", strings.Join(versions, ", "))
	p.writeLine("- **Settings**: acks=all, idempotence, linger 5 ms, batches up to %d KiB, %d requests in flight, %d MiB of buffered records,",
		client.BatchBytes>>10, client.InFlight, workload.BufferBytes>>20)
	p.writeLine("  lz4's fast compressor, zstd's level 3, Java's murmur2; otherwise each client's advice for throughput. Requests are up to %d KiB,",
		client.BatchBytes>>10)
	p.writeLine("  on Kafka %d, since a broker handles one at a time; franz-go's are up to 100 MiB.", client.RequestBytes(workload.Workload{Kafka: true})>>10)
	p.writeLine("- **Load**: the same bytes in every run, at least %d MiB of payloads and %s keys, from one goroutine unless the title says otherwise. The broker's", workload.ValuesBytesMin>>20, formatNanos(workload.Keys))
	p.writeLine("  count must confirm the acknowledged records, except on slow networks.")
	p.writeLine("- **Broker**: a process that acknowledges batches without reading their records, so that only the client is measured.")
	p.writeLine("- **Kafka**: new topics for each run. Each partition gets two records beforehand, because its first batches wait for the replicas' disks.")
	p.writeLine("  The brokers are warmed up, and have 400 MB for young objects: with less, their garbage collection is every client's 99th percentile.")
	p.writeLine("- **Runs**: each is a new process with a warm-up (five times as long for Java). Each round reverses the clients' order. After the first rounds")
	p.writeLine("  only %s, the best rival and the floor continue. Other programs can only add CPU time, so minima are compared; latencies are compared in pairs.", p.ours)
	p.writeLine("- **Sleep**: in L, M and N, threads of the lowest priority keep the processors awake: waking one in a virtual machine can take milliseconds.")
	p.writeLine("- **CPU time** is the whole process's user and system time, as the kernel reports it, from the first record to the last outcome.\n")
}
