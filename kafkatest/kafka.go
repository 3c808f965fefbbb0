package kafkatest

import (
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest/internal/realkafka"
)

// KafkaVersion is the version of Apache Kafka that StartKafka runs unless Release
// selects another one. It is the newest whose command-line tools are all on Maven
// Central.
const KafkaVersion = realkafka.Version

// Kafka is a cluster of real Apache Kafka brokers, one Java process each. In KRaft
// mode every node is broker and controller. A Kafka belongs to one test, which fails
// if an operation fails. Its methods must be called from the test's own goroutine.
type Kafka struct {
	t        testing.TB
	ensemble *realkafka.Cluster
}

// KafkaOption configures the cluster that StartKafka starts.
type KafkaOption func(*realkafka.Settings)

// Property sets a property in every node's server.properties. It takes precedence
// over this package's own. It may be given several times.
func Property(name, value string) KafkaOption {
	return func(s *realkafka.Settings) { s.Properties = append(s.Properties, [2]string{name, value}) }
}

// JVMFlags adds flags to every broker's JVM. They come after this package's own
// (-Xms128m -Xmx512m) and override them.
func JVMFlags(flags ...string) KafkaOption {
	return func(s *realkafka.Settings) { s.JVMFlags = append(s.JVMFlags, flags...) }
}

// Release selects another version of Kafka, such as "2.8.2", if Maven Central has it.
// Versions before 3.3 use a ZooKeeper. The oldest tested version is 2.1.1.
func Release(version string) KafkaOption {
	return func(s *realkafka.Settings) { s.Version = version }
}

// FullSpeed omits the flags with which a JVM starts fast but runs slowly
// (-XX:TieredStopAtLevel=1 -XX:+UseSerialGC). Use it for measurements.
func FullSpeed() KafkaOption { return func(s *realkafka.Settings) { s.FullSpeed = true } }

// NodeDelay delays the data between the brokers by d in each direction, as if they were in different zones. A request with
// acks=all then takes at least 2d. Clients are not delayed.
func NodeDelay(d time.Duration) KafkaOption { return func(s *realkafka.Settings) { s.NodeDelay = d } }

// ExtraListener gives a cluster of one node another plaintext listener, which is bound to one
// "host:port" and advertises another. It is for clients behind NAT or a simulated link.
func ExtraListener(bound, advertised string) KafkaOption {
	return func(s *realkafka.Settings) { s.Bound, s.Advertised = bound, advertised }
}

// BehindProxies adds a Proxy in front of each node and advertises its address, so
// that all connections of clients go through it: see Kafka.Proxy. Replication between
// brokers, and this package's own requests, do not.
func BehindProxies() KafkaOption { return func(s *realkafka.Settings) { s.Proxies = true } }

// StartKafka starts a cluster with the given number of nodes (at least 1; their ids
// begin at 1), waits until it is ready, and kills it when the test ends. If the test
// fails, the last lines of each node's log are logged. If Java or Maven is missing,
// RequireKafka ends the test.
//
// With three nodes or more, topics have replication factor 3 and min.insync.replicas
// 2, and unclean leader election is off. With fewer nodes the factors are 1. To make
// tests fast, a node that does not answer for 3 seconds (Kafka's default: 9) loses
// its leaderships, and the internal topics have 3 partitions instead of 50. Property
// can change all of these.
func StartKafka(t testing.TB, nodes int, opts ...KafkaOption) *Kafka {
	t.Helper()
	e := startRealCluster(t, nodes, opts)
	t.Cleanup(e.Close)
	return kafkaForTest(e, t)
}

// kafkaForTest returns a Kafka for one test that uses the ensemble.
func kafkaForTest(e *realkafka.Cluster, t testing.TB) *Kafka {
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(e.LogTails())
		}
	})
	return &Kafka{t: t, ensemble: e}
}

func startRealCluster(t testing.TB, nodes int, opts []KafkaOption) *realkafka.Cluster {
	t.Helper()
	if nodes < 1 {
		t.Fatalf("kafkatest: a Kafka with %d nodes: want at least 1", nodes)
	}
	settings := realkafka.Settings{Nodes: nodes, Version: KafkaVersion}
	for _, opt := range opts {
		opt(&settings)
	}
	e, err := realkafka.Start(t.Context(), install(t, settings.Version), settings)
	if err != nil {
		t.Fatalf("kafkatest: start Kafka %s: %v", settings.Version, err)
	}
	return e
}

// Brokers returns the addresses for clients, in the order of node ids. With
// BehindProxies, these are the addresses of the proxies.
func (k *Kafka) Brokers() []string {
	var addrs []string
	for _, s := range k.ensemble.Servers() {
		addrs = append(addrs, s.Addr())
	}
	return addrs
}

// DirectBrokers returns addresses without proxies. Clients that connect to them also
// get metadata without proxies. So a test can examine the cluster while the tested
// client's network is disturbed.
func (k *Kafka) DirectBrokers() []string {
	var addrs []string
	for _, s := range k.ensemble.Servers() {
		addrs = append(addrs, s.InternalAddr())
	}
	return addrs
}

// ReadyIn returns how long the cluster took to start.
func (k *Kafka) ReadyIn() time.Duration { return k.ensemble.StartupTime() }

// Nodes returns all nodes, in the order of ids.
func (k *Kafka) Nodes() []*Node {
	var nodes []*Node
	for _, s := range k.ensemble.Servers() {
		nodes = append(nodes, &Node{t: k.t, server: s})
	}
	return nodes
}

// Node returns the node with the id. Ids begin at 1, as in the results of Leader.
func (k *Kafka) Node(id int32) *Node {
	k.t.Helper()
	nodes := k.Nodes()
	if id < 1 || int(id) > len(nodes) {
		k.t.Fatalf("kafkatest: no node %d: the cluster has 1 to %d", id, len(nodes))
	}
	return nodes[id-1]
}

// Proxy returns the proxy in front of a node. The cluster must have been started with
// BehindProxies.
func (k *Kafka) Proxy(id int32) *Proxy {
	k.t.Helper()
	core := k.Node(id).server.Proxy()
	if core == nil {
		k.t.Fatal("kafkatest: the cluster has no proxies: start it with BehindProxies")
	}
	return &Proxy{t: k.t, core: core}
}

// DataDir returns the log.dirs of a node. Partition 3 of topic t is in its
// subdirectory "t-3".
func (k *Kafka) DataDir(id int32) string {
	k.t.Helper()
	return k.Node(id).server.DataDir()
}

// RequireKafka checks that real Kafka can run on this machine: it needs Java 17 or
// newer (from JAVA_HOME or PATH) and, unless its jars are already in the cache,
// Maven. If something is missing, it skips the test, or fails it if the environment
// has CI=true. With -short it always skips the test. StartKafka and the Java tools
// call it themselves.
//
// The cache is omnibus-kafkatest in the user's cache directory, or the directory in
// OMNIBUS_KAFKA_CACHE.
func RequireKafka(t testing.TB) {
	t.Helper()
	requireKafka(t, KafkaVersion)
}

// requireKafka returns the path of java, or ends the test.
func requireKafka(t testing.TB, version string) (java string) {
	t.Helper()
	if testing.Short() {
		t.Skip("kafkatest: real Kafka is not started with -short")
	}
	java, missing := realkafka.JavaFor(t.Context(), version)
	if missing != nil {
		testutil.SkipUnlessCI(t, "kafkatest: real Kafka is needed: "+missing.Error())
	}
	return java
}

func install(t testing.TB, version string) realkafka.Installation {
	t.Helper()
	inst, err := realkafka.Install(t.Context(), requireKafka(t, version), version)
	if err != nil {
		t.Fatalf("kafkatest: fetch Kafka %s: %v", version, err)
	}
	return inst
}
