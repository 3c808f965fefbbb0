package test

import (
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

func TestNothingIsLostOrWrittenTwiceOnOneBroker(t *testing.T) {
	t.Parallel()
	scenariosOnOneBroker(t, noRivals)
}

func TestNothingIsLostOrWrittenTwiceOnThreeBrokers(t *testing.T) {
	t.Parallel()
	scenariosOnThreeBrokers(t, noRivals)
}

// scenariosOnOneBroker runs the scenarios on a broker whose partitions have no other replica.
func scenariosOnOneBroker(t *testing.T, others rivals) {
	k := kafkatest.StartKafka(t, 1, kafkatest.BehindProxies(),
		kafkatest.Property("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
		kafkatest.Property("allow.everyone.if.no.acl.found", "true"))
	t.Run("the first batch is refused while the second is on its way", func(t *testing.T) {
		firstBatchRefused(t, k, others)
	})
	t.Run("answers are lost and the broker is killed", func(t *testing.T) {
		lostOnOneBroker(t, k, others, "kill", (*kafkatest.Node).Kill)
	})
	t.Run("answers are lost and the broker is terminated", func(t *testing.T) {
		lostOnOneBroker(t, k, others, "terminate", (*kafkatest.Node).Stop)
	})
	t.Run("the disk loses what was acknowledged", func(t *testing.T) {
		diskLosesRecords(t, k)
	})
}

// scenariosOnThreeBrokers runs the scenarios with three replicas, of which two must be in sync.
func scenariosOnThreeBrokers(t *testing.T, others rivals) {
	k := kafkatest.StartKafka(t, 3, kafkatest.BehindProxies(), kafkatest.Property("auto.leader.rebalance.enable", "false"))
	t.Run("one partition takes another epoch while another is in doubt", func(t *testing.T) {
		epochChangesBesideDoubt(t, k, others)
	})
	t.Run("answers are lost, the followers are restarted and the leader is killed", func(t *testing.T) {
		lostOnThreeBrokers(t, k, others)
	})
}

// lostOnOneBroker has two entrants of ours. One of them may write to its topic, but not read it.
func lostOnOneBroker(t *testing.T, k *kafkatest.Kafka, others rivals, kind string, stop func(*kafkatest.Node)) {
	s := &lostAnswersScenario{k: k, leader: 1, by: newBystander(t, k)}
	reading, one := openOurs(t, k.Brokers())
	writing, two := openOurs(t, k.Brokers())
	two.name += ", write only"
	s.entrants = []entrant{{contender: one, ours: reading}, {contender: two, ours: writing}}
	for _, c := range others(t, kind, k.Brokers()) {
		s.entrants = append(s.entrants, entrant{contender: c})
	}
	for i := range s.entrants {
		e := &s.entrants[i]
		defer e.close()
		e.topic = fmt.Sprint("lost-", kind, "-", i)
		k.CreateTopic(e.topic, 1, nil)
	}
	s.entrants[1].allow = s.by.forbidReading(s.entrants[1].topic)
	s.run(t, func() {
		stop(k.Node(1))
		k.Node(1).Start()
		k.WaitReady()
	})
}

// forbidReading removes the right to read a topic from all clients, until allow is called.
func (b *bystander) forbidReading(topic string) (allow func()) {
	b.t.Helper()
	admin := kadm.NewClient(b.client)
	rules := kadm.NewACLs().Topics(topic).ResourcePatternType(kadm.ACLPatternLiteral).
		Allow("User:ANONYMOUS").AllowHosts().Operations(kadm.OpWrite, kadm.OpDescribe)
	created, err := admin.CreateACLs(b.t.Context(), rules)
	if err != nil {
		b.t.Fatal(err)
	}
	for _, r := range created {
		if r.Err != nil {
			b.t.Fatal(r.Err)
		}
	}
	awaitApplied(b.k)
	return func() {
		b.t.Helper()
		if _, err := admin.DeleteACLs(b.t.Context(), rules); err != nil {
			b.t.Fatal(err)
		}
		awaitApplied(b.k)
	}
}

// lostOnThreeBrokers drops the leader's responses. Its followers are restarted one after the other, and each is in sync
// again before the next fault. So both know only one batch of each producer when one of them becomes the leader.
func lostOnThreeBrokers(t *testing.T, k *kafkatest.Kafka, others rivals) {
	s := &lostAnswersScenario{k: k, leader: 1, by: newBystander(t, k)}
	mine, one := openOurs(t, k.Brokers())
	s.entrants = []entrant{{contender: one, ours: mine}}
	for _, c := range others(t, "replicas", k.Brokers()) {
		s.entrants = append(s.entrants, entrant{contender: c})
	}
	for i := range s.entrants {
		e := &s.entrants[i]
		defer e.close()
		e.topic = fmt.Sprint("replicas-", i)
		s.by.createLed(e.topic, 1)
	}
	s.run(t, func() {
		for _, follower := range []int32{2, 3} {
			k.Node(follower).Restart()
			k.WaitReady()
			for _, e := range s.entrants {
				k.WaitInSync(e.topic)
			}
		}
		for _, e := range s.entrants {
			if leader := k.Leader(e.topic, 0); leader != 1 {
				t.Fatalf("the scenario is not what it should be: broker %d leads %s", leader, e.topic)
			}
		}
		k.Node(1).Kill()
	})
}

// firstBatchRefused tests KAFKA-15591: on a partition without state of a producer, a broker accepts the second batch
// although it refused the first one, which can never be written after that. So the first batch must be sent alone.
func firstBatchRefused(t *testing.T, k *kafkatest.Kafka, others rivals) {
	proxy, by := k.Proxy(1), newBystander(t, k)
	target := proxy.Target()
	gate, address := startFirstRefused(t, target)
	proxy.Retarget(address)
	defer func() {
		proxy.Retarget(target)
		gate.cut()
	}()
	_, mine := openOurs(t, k.Brokers())
	theirs := others(t, "fresh", k.Brokers(), "request.timeout.ms=1500", "delivery.timeout.ms=2500") // Java never recovers
	for i, c := range append([]*contender{mine}, theirs...) {
		topic := fmt.Sprint("fresh-", i)
		k.CreateTopic(topic, 1, nil)
		want := []string{"r1", "r2", "r3"}
		for _, value := range want {
			c.send(line{topic: topic, value: value})
			pause(50 * time.Millisecond)
		}
		failed := c.flush()
		got := by.values(topic)[0]
		t.Logf("%-19s %v; failed: %v", c.name, got, failed)
		if i == 0 && (!slices.Equal(got, want) || len(failed) > 0) {
			t.Errorf("the log has %v, want %v; failed: %v", got, want, failed)
		}
		c.close()
	}
}

// epochChangesBesideDoubt tests librdkafka's issue 4953. Batches of partition 1 are in its log, but unanswered. Then
// partition 0 refuses a record and continues in a new epoch, and partition 1 gets another leader. If the epoch belongs to
// the producer instead of the partition, partition 1 accepts its batches again, in the new epoch.
func epochChangesBesideDoubt(t *testing.T, k *kafkatest.Kafka, others rivals) {
	by := newBystander(t, k)
	mine, one := openOurs(t, k.Brokers())
	contenders := append([]*contender{one}, others(t, "epochs", k.Brokers())...)
	topic := func(i int) string { return fmt.Sprint("epochs-", i) }
	for i, c := range contenders {
		defer c.close()
		by.createLed(topic(i), 2, 1)
		for partition := range int32(2) {
			c.send(line{topic: topic(i), partition: partition, value: fmt.Sprint("w", partition)})
		}
		if failed := c.flush(); len(failed) > 0 {
			t.Fatalf("%s: %v", c.name, failed)
		}
	}
	want := [][]string{{"w0", "a1", "a2"}, {"w1", "r1", "r2", "r3"}}
	k.Proxy(1).SwallowResponses(true)
	for i, c := range contenders {
		for n, value := range want[1][1:] {
			c.send(line{topic: topic(i), partition: 1, value: value})
			by.waitEnd(topic(i), 1, int64(2+n))
		}
		c.send(line{topic: topic(i), partition: 0, value: "bad", at: time.Now().Add(200 * time.Hour)})
		for _, value := range want[0][1:] {
			c.send(line{topic: topic(i), partition: 0, value: value})
			if i == 0 { // the other clients may wait for the partition in doubt
				testutil.Eventually(t, "partition 0 goes on", func() bool { return mine.Stats().Pending == 3 })
			}
		}
	}
	if s := mine.Stats(); s.RequestsInFlight != 3 || s.NotWritten != 1 || s.Acked != 4 {
		t.Fatalf("the scenario is not what it should be: %+v", s.RecordStats)
	}
	for i := range contenders {
		preferLeader(t, by.client, topic(i), 1, 3)
	}
	k.Proxy(1).CutAll()
	k.Proxy(1).SwallowResponses(false)
	for i, c := range contenders {
		failed := c.flush()
		got := by.values(topic(i))
		t.Logf("%-19s %d records twice: %v; failed: %v", c.name, twice(got[0])+twice(got[1]), got, failed)
		if i > 0 {
			continue
		}
		if len(failed) != 1 || !slices.Equal(got[0], want[0]) || !slices.Equal(got[1], want[1]) {
			t.Errorf("the logs have %v, want %v; failed: %v", got, want, failed)
		}
		if !omnibus.NotWritten(mine.outcomes["bad"].Err) {
			t.Errorf("what the broker refused: %v", mine.outcomes["bad"].Err)
		}
		log := kafkatest.ReadTopic(t, k.DirectBrokers(), topic(i))
		if before, after, beside := log[0][0], log[0][1], log[1][3]; before.ProducerEpoch != 0 || after.ProducerEpoch != 1 || beside.ProducerEpoch != 0 {
			t.Errorf("epochs %d, then %d, and %d of the other partition; want 0, 1, 0", before.ProducerEpoch, after.ProducerEpoch, beside.ProducerEpoch)
		}
	}
}

// diskLosesRecords removes the end of a log while the broker is down. That is the effect of a disk that lied about its
// cache, or, with replicas, of an unclean election. The producer cannot restore the records, because it has released
// them. It reports exactly which ones are lost, and continues.
func diskLosesRecords(t *testing.T, k *kafkatest.Kafka) {
	const topic, kept, lost = "truncated", 3, 4
	by := newBystander(t, k)
	k.CreateTopic(topic, 1, nil)
	mine, c := openOurs(t, k.Brokers())
	defer c.close()
	var want []string
	write := func(value string) {
		t.Helper()
		c.send(line{topic: topic, value: value})
		if failed := c.flush(); len(failed) > 0 {
			t.Fatal(failed)
		}
		if got := mine.outcomes[value].Ack.Offset; got != int64(len(want)) {
			t.Errorf("%s is said to be at offset %d, want %d", value, got, len(want))
		}
		want = append(want, value)
	}
	for i := range kept + lost {
		write(fmt.Sprint("r", i))
	}
	k.Node(1).Kill()
	truncate(t, filepath.Join(k.DataDir(1), topic+"-0"), kept)
	k.Node(1).Start()
	k.WaitReady()
	want = want[:kept]
	if got := by.values(topic)[0]; !slices.Equal(got, want) {
		t.Fatalf("the scenario is not what it should be: the log has %v", got)
	}
	write("s0")
	write("s1")
	if got := by.values(topic)[0]; !slices.Equal(got, want) {
		t.Errorf("the log has %v, want %v", got, want)
	}
	mine.losses.Lock()
	defer mine.losses.Unlock()
	told := omnibus.DataLoss{Topic: topic, FromOffset: kept, ToOffset: kept + lost - 1}
	if !slices.Equal(mine.losses.all, []omnibus.DataLoss{told}) || mine.Stats().DataLosses != 1 {
		t.Errorf("told of %+v, %d counted; want %+v", mine.losses.all, mine.Stats().DataLosses, told)
	}
}

// truncate cuts a partition's log after its first batches, and removes the files that are derived from the log.
func truncate(t *testing.T, dir string, batches int) {
	t.Helper()
	file := filepath.Join(dir, "00000000000000000000.log")
	data, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	end := 0
	for range batches {
		end += 12 + int(binary.BigEndian.Uint32(data[end+8:]))
	}
	if err := os.Truncate(file, int64(end)); err != nil {
		t.Fatal(err)
	}
	for _, derived := range []string{"*.index", "*.timeindex", "*.snapshot"} {
		files, err := filepath.Glob(filepath.Join(dir, derived))
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range files {
			if err := os.Remove(f); err != nil {
				t.Fatal(err)
			}
		}
	}
}
