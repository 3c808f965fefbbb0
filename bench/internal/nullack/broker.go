package nullack

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"strconv"
	"sync"
	"sync/atomic"
	"time"
)

// Config is the configuration of a Broker.
type Config struct {
	// Nodes is the number of nodes, each with a port of its own. 0 counts as 1.
	Nodes int
	// Topics are the existing topics. No others are created.
	Topics []Topic
	// TLS encrypts connections, with a new certificate.
	TLS bool
	// ResponseDelay is the time from a Produce request to its response, as with a distant broker or one that writes to an
	// object store. The requests after it are read meanwhile.
	ResponseDelay time.Duration
	// RequestTime is how long a Produce request takes once it has its turn. The requests of a connection take turns, as on
	// a Kafka broker that waits for its replicas.
	RequestTime time.Duration
	// Host is the address to listen on, by default the loopback interface. AdvertisedHost is the address for clients, by
	// default Host.
	Host, AdvertisedHost string
}

// Topic is a topic with partitions 0 to Partitions-1.
type Topic struct {
	Name       string
	Partitions int
}

// Counts are the totals of the Produce requests so far.
type Counts struct {
	// Bytes is the size of the requests, including their 4-byte length.
	Bytes int64 `json:"bytes"`
	// Requests, Batches and Records are their numbers.
	Requests int64 `json:"requests"`
	Batches  int64 `json:"batches"`
	Records  int64 `json:"records"`
	// Connections is the number of accepted connections, whatever their requests.
	Connections int64 `json:"connections"`
}

// Less returns the difference to earlier counts.
func (c Counts) Less(earlier Counts) Counts {
	return Counts{
		Bytes: c.Bytes - earlier.Bytes, Requests: c.Requests - earlier.Requests, Batches: c.Batches - earlier.Batches,
		Records: c.Records - earlier.Records, Connections: c.Connections - earlier.Connections,
	}
}

// settledAfter is how long the counts must stay the same to be complete.
const settledAfter = 50 * time.Millisecond

// WaitForStableCounts calls counts until the result stays the same, for at most 5 s. With acks=0 a client does not know when its
// records have arrived.
func WaitForStableCounts(counts func() (Counts, error)) (Counts, error) {
	last, err := counts()
	for deadline := time.Now().Add(5 * time.Second); err == nil && time.Now().Before(deadline); {
		<-time.After(settledAfter)
		var now Counts
		if now, err = counts(); now == last {
			break
		}
		last = now
	}
	return last, err
}

// topic is a topic with its next offsets.
type topic struct {
	name string
	id   [16]byte
	next []atomic.Int64 // offset of the next record, by partition
}

// Broker is a running broker.
type Broker struct {
	nodes  []net.Listener
	topics []*topic
	byName map[string]*topic
	byID   map[[16]byte]*topic

	host          string // as advertised
	responseDelay time.Duration
	requestTime   time.Duration
	certificate   []byte // in PEM
	producerIDs   atomic.Int64
	counts        struct{ bytes, requests, batches, records, connections atomic.Int64 }

	running sync.WaitGroup
	mu      struct {
		sync.Mutex
		closed bool
		conns  map[net.Conn]struct{}
	}
}

// Listen starts a broker on free ports. The caller must close it.
func Listen(config Config) (*Broker, error) {
	b := &Broker{byName: make(map[string]*topic), byID: make(map[[16]byte]*topic), responseDelay: config.ResponseDelay, requestTime: config.RequestTime}
	host := cmp.Or(config.Host, "127.0.0.1")
	b.host = cmp.Or(config.AdvertisedHost, host)
	b.mu.conns = make(map[net.Conn]struct{})
	for i, t := range config.Topics {
		b.addTopic(i, t)
	}
	var secured *tls.Config
	if config.TLS {
		var err error
		if secured, b.certificate, err = newCertificate(); err != nil {
			return nil, fmt.Errorf("null-ack broker: %w", err)
		}
	}
	for range max(config.Nodes, 1) {
		listener, err := net.Listen("tcp", net.JoinHostPort(host, "0"))
		if err != nil {
			return nil, errors.Join(fmt.Errorf("null-ack broker: %w", err), b.Close())
		}
		if secured != nil {
			listener = tls.NewListener(listener, secured)
		}
		b.nodes = append(b.nodes, listener)
	}
	for _, listener := range b.nodes {
		b.running.Go(func() { b.accept(listener) })
	}
	return b, nil
}

// addTopic creates a topic. Its id is one that no real cluster would use.
func (b *Broker) addTopic(i int, t Topic) {
	made := &topic{name: t.Name, id: [16]byte{0: 'n', 1: 'u', 2: 'l', 3: 'l', 14: byte(i >> 8), 15: byte(i)}, next: make([]atomic.Int64, t.Partitions)}
	b.topics = append(b.topics, made)
	b.byName[made.name], b.byID[made.id] = made, made
}

// Addresses returns the addresses of the nodes, "host:port", in the order of their ids.
func (b *Broker) Addresses() []string {
	addresses := make([]string, len(b.nodes))
	for i := range b.nodes {
		addresses[i] = net.JoinHostPort(b.host, strconv.Itoa(b.Port(i)))
	}
	return addresses
}

// Port returns the port of a node.
func (b *Broker) Port(node int) int { return b.nodes[node].Addr().(*net.TCPAddr).Port }

// Certificate returns the certificate of the nodes in PEM encoding, nil without TLS.
func (b *Broker) Certificate() []byte { return b.certificate }

// Counts returns the counts so far. A request is counted before its response is sent.
func (b *Broker) Counts() Counts {
	c := &b.counts
	return Counts{
		Bytes: c.bytes.Load(), Requests: c.requests.Load(), Batches: c.batches.Load(),
		Records: c.records.Load(), Connections: c.connections.Load(),
	}
}

// Close closes all connections and returns when all goroutines of the broker have ended.
func (b *Broker) Close() error {
	var errs []error
	for _, listener := range b.nodes {
		errs = append(errs, listener.Close())
	}
	b.mu.Lock()
	b.mu.closed = true
	for conn := range b.mu.conns {
		conn.Close()
	}
	b.mu.Unlock()
	b.running.Wait()
	return errors.Join(errs...)
}

// accept serves the connections of one node until its listener is closed.
func (b *Broker) accept(listener net.Listener) {
	for {
		conn, err := listener.Accept()
		if err != nil {
			return
		}
		if !b.track(conn) {
			return
		}
		b.running.Go(func() {
			defer b.untrack(conn)
			newSession(b, conn).serve()
		})
	}
}

// track registers a connection for Close. If Close was called first, it closes the connection and returns false.
func (b *Broker) track(conn net.Conn) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.mu.closed {
		conn.Close()
		return false
	}
	b.counts.connections.Add(1)
	b.mu.conns[conn] = struct{}{}
	return true
}

func (b *Broker) untrack(conn net.Conn) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.mu.conns, conn)
	conn.Close()
}
