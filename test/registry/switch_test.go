package registry

import (
	"bytes"
	"fmt"
	"maps"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
	"github.com/omnibus-kafka/omnibus/registry"
)

// The whole job: a copy, the switch of the producers, further writes and deletions, and the cleaner.
func TestProducersAndConsumersCanSwitchToACopy(t *testing.T) {
	const users = 200
	classes, program := javaClasses(t), buildCommand(t)
	quickCleaner := kafkatest.Property("log.cleaner.backoff.ms", "200")
	source := site{t: t, classes: classes, kafka: kafkatest.StartKafka(t, 1, quickCleaner), registry: ownApicurio(t)}
	target := site{t: t, classes: classes, kafka: kafkatest.StartKafka(t, 1, quickCleaner), registry: ownApicurio(t)}
	takeFirstIDs(t, target.registry.client(t, registry.Config{}))

	// The target's cleaner can only do its work if the copy passes these on.
	source.kafka.CreateTopic("users", 6, map[string]string{
		"cleanup.policy": "compact", "segment.ms": "100", "min.cleanable.dirty.ratio": "0", "delete.retention.ms": "1000",
	})
	schemas := source.registry.client(t, registry.Config{})
	mustRegister(t, schemas, "users-key", &registry.Schema{Text: `{"type":"record","name":"UserKey","fields":[{"name":"id","type":"long"}]}`})
	mustRegister(t, schemas, "users-value", &registry.Schema{Text: `{"type":"record","name":"User","fields":[{"name":"name","type":"string"}]}`})

	want := make(map[int]string)
	source.run("write", changes(want, users, 1, "first")+changes(want, users, 2, "second")+changes(want, users, 7, ""))
	err := run(".", program, "copy", "users", "--resume="+t.TempDir(), "--register",
		"--from-brokers", source.kafka.Brokers()[0], "--from-registry", source.registry.url(),
		"--brokers", target.kafka.Brokers()[0], "--registry", target.registry.url())
	if err != nil {
		t.Fatal(err)
	}

	later := changes(want, users, 3, "third") + changes(want, users, 5, "")
	for name, s := range map[string]site{"source": source, "target": target} {
		s.run("write", later)
		s.awaitCleaner(len(want))

		var lines strings.Builder
		for _, id := range slices.Sorted(maps.Keys(want)) {
			fmt.Fprintln(&lines, id, want[id])
		}
		if got := s.run("read", ""); got != lines.String() {
			t.Errorf("the %s has the users\n%s\nwant\n%s", name, got, &lines)
		}
	}
}

// changes gives every step-th user a name, or deletes it if that is empty. It returns the lines for the program.
func changes(state map[int]string, users, step int, name string) string {
	var lines strings.Builder
	for id := 0; id < users; id += step {
		fmt.Fprintln(&lines, id, name)
		if name == "" {
			delete(state, id)
		} else {
			state[id] = name
		}
	}
	return lines.String()
}

// site is a cluster with its registry, where testdata/Users.java runs.
type site struct {
	t        *testing.T
	classes  string
	kafka    *kafkatest.Kafka
	registry *server
}

func (s site) run(action, stdin string) string {
	s.t.Helper()
	cmd := exec.CommandContext(s.t.Context(), "java", "-XX:TieredStopAtLevel=1", "-cp", s.classes, filepath.Join("testdata", "Users.java"),
		action, s.kafka.Brokers()[0], strings.TrimSuffix(s.registry.url(), confluentPath)+"/apis/registry/v2", "users")
	var stderr bytes.Buffer
	cmd.Stdin = strings.NewReader(stdin)
	cmd.Stderr = &stderr

	out, err := cmd.Output()
	if err != nil {
		s.t.Fatalf("%s: %v\n%s", action, err, &stderr)
	}
	return string(out)
}

// awaitCleaner waits until the topic has one record for each user, and no tombstone of one. Only closed segments are cleaned, so it
// keeps deleting a user who never existed.
func (s site) awaitCleaner(users int) {
	s.t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(s.kafka.Brokers()...), kgo.DefaultProduceTopic("users"), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		s.t.Fatal(err)
	}
	defer client.Close()

	const frameBytes, minusOne = 5, 1 // in Avro's encoding
	partitions := kafkatest.ReadTopic(s.t, s.kafka.Brokers(), "users")
	nobody := append(bytes.Clone(partitions[0][0].Key[:frameBytes]), minusOne)

	testutil.Eventually(s.t, "the cleaner has left one record for each user", func() bool {
		for partition := range partitions {
			if err := client.ProduceSync(s.t.Context(), &kgo.Record{Partition: int32(partition), Key: nobody}).FirstErr(); err != nil {
				s.t.Fatal(err)
			}
		}

		left := 0
		kafkatest.EachRecord(s.t, s.kafka.Brokers(), "users", func(r *kgo.Record) {
			if !bytes.Equal(r.Key, nobody) {
				left++
			}
		})
		return left == users
	})
}
