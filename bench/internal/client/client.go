// Package client makes the producers of different projects send the same load with the same settings: acks=all,
// idempotence, the linger of the workload, batches and requests of up to 1 MiB, five requests in flight, the same memory
// for records, the same codec at its default level. The remaining settings are those that each project recommends for
// throughput. A Factory lists the settings that its client cannot match.
//
// The clients are used as a careful user would use them: without avoidable allocations for a record, and with one
// callback function for all records unless the workload asks for closures.
package client

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"runtime/debug"
	"strings"

	"github.com/omnibus-kafka/omnibus/bench/internal/workload"
)

// The settings that all clients share.
const (
	BatchBytes = 1 << 20
	InFlight   = 5
)

// InFlightFor returns the rivals' limit of requests in flight.
func InFlightFor(w workload.Workload) int {
	if w.OneInFlight() {
		return 1
	}
	return InFlight
}

// RequestBytes is the limit of a request: one batch, or more on a real cluster. A Kafka broker reads a connection's next
// request only after it has answered the previous one, and with acks=all it answers when the replicas have the records.
func RequestBytes(w workload.Workload) int {
	if w.Kafka {
		return 4 * BatchBytes
	}
	return BatchBytes
}

// Client is a producer under load. Its methods except Close are safe for concurrent use.
type Client interface {
	// Produce enqueues the records of the load from index from up to, but not including, to. Their outcomes are counted.
	// Produce blocks while the buffer is full, but does not wait for outcomes.
	Produce(from, to int) error
	// Send sends one record and waits for its outcome.
	Send(ctx context.Context, i int) error
	// Offer enqueues one record. The client passes its outcome to Outcomes.Report.
	Offer(i int) error
	// Flush sends the lingering records. It may wait until the brokers have answered.
	Flush(ctx context.Context) error
	// Outcomes returns the counter of the client's callbacks.
	Outcomes() *Outcomes
	// Close closes the client.
	Close()
}

// Transactor is a Client with transactions.
type Transactor interface {
	// Transact sends the records from index from up to, but not including, to in one transaction, and commits it.
	Transact(ctx context.Context, from, to int) error
}

// Target is the load of a client, and the brokers and topics that it goes to.
type Target struct {
	Brokers []string
	// Certificate is the brokers' certificate in PEM encoding, nil without TLS.
	Certificate []byte
	Topics      []string
	Load        workload.Workload
	Data        *workload.Payloads
}

// TLS returns a configuration that trusts only the brokers' certificate, nil without TLS.
func (t *Target) TLS() *tls.Config {
	if t.Certificate == nil {
		return nil
	}
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(t.Certificate)
	return &tls.Config{RootCAs: pool, MinVersion: tls.VersionTLS13}
}

// Topic returns the topic of the i-th record.
func (t *Target) Topic(i int) string { return t.Topics[t.TopicIndex(i)] }

// TopicIndex returns the index of the i-th record's topic in Topics.
func (t *Target) TopicIndex(i int) int {
	if len(t.Topics) == 1 {
		return 0
	}
	return i % len(t.Topics)
}

// SettingDifference is a setting in which a client differs from the others.
type SettingDifference struct {
	Setting string `json:"setting"`
	Why     string `json:"why"`
}

// Factory describes and opens a client.
type Factory struct {
	Name string
	// Version is the version of the client's code.
	Version string
	// Differences are the settings that the client cannot match.
	Differences []SettingDifference
	// Defaults describes the client's default settings, as far as they affect its figures.
	Defaults string
	// Declines returns why the client cannot run a workload, "" if it can. nil means that it can run all.
	Declines func(workload.Workload) string
	// Transacts is set if its clients are Transactors.
	Transacts bool
	// VariesAcks is set if its clients obey Workload.Acks.
	VariesAcks bool
	// Serializes is set if its clients obey Workload.Serializer.
	Serializes bool
	// Open connects a client.
	Open func(Target) (Client, error)
}

// UnsupportedReason returns why the client cannot run the workload, "" if it can.
func (m *Factory) UnsupportedReason(w workload.Workload) string {
	if w.Transaction > 0 && !m.Transacts {
		return "it is not measured with transactions"
	}
	if w.Acks != "" && !m.VariesAcks {
		return "it is measured with acks=all only"
	}
	if w.Serializer != "" && !m.Serializes {
		return "it is not measured with serializers"
	}
	if m.Declines == nil {
		return ""
	}
	return m.Declines(w)
}

// Factories returns the clients that need only Go and this module, ours first.
func Factories() []Factory {
	return []Factory{omnibusFactory(), pacerFactory(), floorFactory(), franzFactory()}
}

// IsReference reports whether a client is only shown in comparisons, and does not count as a rival.
func IsReference(name string) bool { return name == FloorName || name == PacerName }

// Find returns the client with the name.
func Find(makers []Factory, name string) (Factory, error) {
	var known []string
	for _, m := range makers {
		if m.Name == name {
			return m, nil
		}
		known = append(known, m.Name)
	}
	return Factory{}, fmt.Errorf("client %q: wanted one of %s", name, strings.Join(known, ", "))
}

// ModuleVersion returns the version of a module in this program.
func ModuleVersion(path string) string {
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, m := range info.Deps {
			if m.Path == path {
				return m.Version
			}
		}
	}
	return "unknown"
}
