//go:build perf && linux

package copy

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// kcats copies keys and values through a pipe, with acks=all and idempotence. That loses headers and timestamps.
func (b *bench) kcats(t *testing.T, w workload) cost {
	consumer := exec.CommandContext(t.Context(), "kcat", "-C", "-b", b.source.addresses(), "-t", w.topic, "-K", "\t", "-o", "beginning", "-e", "-q",
		"-X", "fetch.wait.max.ms=10")
	producer := exec.CommandContext(t.Context(), "kcat", "-P", "-b", b.target.addresses(), "-t", w.topic, "-K", "\t",
		"-X", "enable.idempotence=true", "-X", "partitioner=murmur2_random")
	from, to, err := os.Pipe()
	must(t, err)
	consumer.Stdout = to
	producer.Stdin = from

	both := []*process{start(t, consumer), start(t, producer)}
	from.Close()
	to.Close()
	return measureToEnd(t, w, both...)
}

// mirrorMakerClasses returns the class path of the MirrorMaker that belongs to the brokers.
func mirrorMakerClasses(t *testing.T) string {
	dir := t.TempDir()
	mvn := exec.Command(testutil.RequireProgram(t, "mvn"), "-q", "-B", "-f", "testdata/pom.xml", "-Dkafka.version="+kafkatest.KafkaVersion,
		"org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy-dependencies", "-DoutputDirectory="+dir)
	if out, err := mvn.CombinedOutput(); err != nil {
		t.Fatalf("mvn: %v\n%s", err, out)
	}
	return filepath.Join(dir, "*")
}

// mirrorMakerProperties copies the given topics and nothing else, with larger batches than the defaults. The source's alias names the
// internal topics, so a new one starts from the beginning.
const mirrorMakerProperties = `clusters = %[1]s, target
%[1]s.bootstrap.servers = %[2]s
target.bootstrap.servers = %[3]s
%[1]s->target.enabled = true
%[1]s->target.topics = %[4]s
replication.policy.class = org.apache.kafka.connect.mirror.IdentityReplicationPolicy
emit.heartbeats.enabled = false
emit.checkpoints.enabled = false
emit.offset-syncs.enabled = false
sync.topic.acls.enabled = false
sync.topic.configs.enabled = false
replication.factor = 1
offset.storage.replication.factor = 1
status.storage.replication.factor = 1
config.storage.replication.factor = 1
offset.storage.partitions = 1
status.storage.partitions = 1
%[1]s.consumer.isolation.level = read_committed
%[1]s.consumer.max.poll.records = 5000
target.producer.batch.size = 262144
target.producer.linger.ms = 5
`

const exactlyOnceProperties = `target.exactly.once.source.support = enabled
dedicated.mode.enable.internal.rest = true
listeners = http://%s
`

// mirrorMaker measures after the first fifth of the records, so that its start and most of the JVM's compiling do not count.
func (b *bench) mirrorMaker(t *testing.T, w workload, classes string, isExactlyOnce bool) cost {
	alias := fmt.Sprint("source", time.Now().UnixMilli())
	properties := fmt.Sprintf(mirrorMakerProperties, alias, b.source.addresses(), b.target.addresses(), strings.Join(w.names(), ","))
	before, _ := b.target.size(t.Context(), w.names()...)
	if isExactlyOnce {
		properties += fmt.Sprintf(exactlyOnceProperties, testutil.FreeAddr(t))
	}
	file := filepath.Join(t.TempDir(), "mm2.properties")
	must(t, os.WriteFile(file, []byte(properties), 0o600))

	// The heap and the collector are those of Kafka's connect-mirror-maker.sh.
	p := start(t, exec.CommandContext(t.Context(), "java", "-Xms256M", "-Xmx2G", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20",
		"-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-cp", classes, "org.apache.kafka.connect.mirror.MirrorMaker", file, "--clusters", "target"))
	defer p.kill()

	warm := b.waitForSize(t, p, w, before+w.records/5)
	began := time.Now()
	cpuBefore := p.cpuTime(t)

	records := b.waitForSize(t, p, w, before+w.records) - warm
	if records == 0 {
		t.Fatal("MirrorMaker was done before it was warm: raise OMNIBUS_TEST_RECORDS")
	}
	return cost{
		cpu:       (p.cpuTime(t) - cpuBefore) / time.Duration(records),
		rate:      float64(records) / time.Since(began).Seconds(),
		megabytes: p.peakMegabytes(),
	}
}

// waitForSize returns the size of the target's topics, once that is at least want.
func (b *bench) waitForSize(t *testing.T, p *process, w workload, want int) int {
	for began := time.Now(); time.Since(began) < runTimeMax && !p.hasExited(); time.Sleep(pollInterval) {
		if size, _ := b.target.size(t.Context(), w.names()...); size >= want {
			return size
		}
	}

	p.kill()
	t.Fatalf("MirrorMaker has not copied %d records:\n%s", want, &p.stderr)
	return 0
}
