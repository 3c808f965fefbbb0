package test

import (
	"context"
	"fmt"
	"math"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/sim/check"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// movable is a cluster, kfake or real Kafka, with the operations that these tests need.
type movable struct {
	brokers       []string
	nodes         []int32
	createTopic   func(topic string, partitions int)
	addPartitions func(topic string, n int)
	moveLeader    func(t *testing.T, topic string, partition, node int32)
	read          func(t *testing.T, topic string) [][]*kgo.Record
}

func movableKfake(t *testing.T) *movable {
	c := kafkatest.Start(t)
	return &movable{
		brokers: c.Brokers(), nodes: []int32{0, 1, 2},
		createTopic:   func(topic string, partitions int) { c.CreateTopic(topic, partitions, nil) },
		addPartitions: c.AddPartitions,
		moveLeader:    func(_ *testing.T, topic string, partition, node int32) { c.MoveLeader(topic, partition, node) },
		read:          func(_ *testing.T, topic string) [][]*kgo.Record { return c.Records(topic) },
	}
}

func movableKafka(t *testing.T, k *kafkatest.Kafka) *movable {
	client, err := kgo.NewClient(kgo.SeedBrokers(k.DirectBrokers()...))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return &movable{
		brokers: k.Brokers(), nodes: []int32{1, 2, 3},
		createTopic:   func(topic string, partitions int) { k.CreateTopic(topic, partitions, nil) },
		addPartitions: k.AddPartitions,
		moveLeader: func(t *testing.T, topic string, partition, node int32) {
			preferLeader(t, client, topic, partition, node)
			testutil.Eventually(t, fmt.Sprintf("node %d leads partition %d of %s", node, partition, topic), func() bool {
				return k.Leader(topic, partition) == node
			})
		},
		read: func(t *testing.T, topic string) [][]*kgo.Record {
			return kafkatest.ReadTopic(t, k.DirectBrokers(), topic)
		},
	}
}

// preferLeader makes node the preferred leader of a partition with replicas on all three nodes, and has it elected.
func preferLeader(t *testing.T, client *kgo.Client, topic string, partition, node int32) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testutil.Timeout)
	defer cancel()
	place := kmsg.NewAlterPartitionAssignmentsRequestTopicPartition()
	place.Partition, place.Replicas = partition, []int32{node, node%3 + 1, (node+1)%3 + 1}
	topicPlace := kmsg.NewAlterPartitionAssignmentsRequestTopic()
	topicPlace.Topic, topicPlace.Partitions = topic, append(topicPlace.Partitions, place)
	alter := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	alter.Topics = append(alter.Topics, topicPlace)
	altered, err := alter.RequestWith(ctx, client)
	if err == nil {
		err = kerr.ErrorForCode(altered.ErrorCode)
	}
	if err == nil {
		err = kerr.ErrorForCode(altered.Topics[0].Partitions[0].ErrorCode)
	}
	if err != nil {
		t.Fatalf("make node %d the preferred leader of partition %d of %s: %v", node, partition, topic, err)
	}
	chosen := kmsg.NewElectLeadersRequestTopic()
	chosen.Topic, chosen.Partitions = topic, []int32{partition}
	elect := kmsg.NewPtrElectLeadersRequest()
	elect.Topics = append(elect.Topics, chosen)
	elected, err := elect.RequestWith(ctx, client)
	if err == nil {
		err = kerr.ErrorForCode(elected.ErrorCode)
	}
	if err != nil {
		t.Fatalf("elect the preferred leader of partition %d of %s: %v", partition, topic, err)
	}
}

// movesConfig is a configuration for clusters that change within seconds.
func movesConfig(m *movable) omnibus.Config {
	return omnibus.Config{Brokers: m.brokers, MetadataMaxAge: time.Second}
}

// movesWriters returns one writer of each kind.
func movesWriters(t *testing.T, topic string, target, rate int) []*writer {
	run := testutil.Seed(t)
	var writers []*writer
	for number, way := range []way{wayKeyed, waySticky, wayExplicit} {
		w := newWriter(topic, run, uint32(number), way, target)
		w.rate, w.limit = rate, math.MaxInt32
		writers = append(writers, w)
	}
	return writers
}

// finishAndCheck ends a load and compares it with the log, which it returns.
func finishAndCheck(t *testing.T, m *movable, l *load) [][]*kgo.Record {
	t.Helper()
	mustFinish(t, l)
	log := m.read(t, l.topic)
	mustBeInnocent(t, checked(log, check.Rules{}, l.histories()))
	return log
}

// onBothClusters runs a test on kfake and on real Kafka.
func onBothClusters(t *testing.T, k *kafkatest.Kafka, name string, test func(t *testing.T, m *movable)) {
	t.Run(name+"/kfake", func(t *testing.T) { test(t, movableKfake(t)) })
	t.Run(name+"/kafka", func(t *testing.T) { test(t, movableKafka(t, k)) })
}

// TestEachRecordOnceAndInOrderWhileTheClusterChanges tests changes that do not stop a broker.
func TestEachRecordOnceAndInOrderWhileTheClusterChanges(t *testing.T) {
	t.Parallel()
	k := realKafka(t)
	onBothClusters(t, k, "leaders move", leadersMove)
	onBothClusters(t, k, "the topic appears late", topicAppearsLate)
	onBothClusters(t, k, "partitions are added", partitionsAreAdded)
}

// leadersMove moves the leadership of every partition twice, under load.
func leadersMove(t *testing.T, m *movable) {
	const topic = "moving"
	m.createTopic(topic, loadPartitions)
	l := startLoad(t, movesConfig(m), topic, movesWriters(t, topic, 10_000, 4000)...)
	for i := range int32(2 * loadPartitions) {
		pause(100 * time.Millisecond)
		m.moveLeader(t, topic, i%loadPartitions, m.nodes[(i%loadPartitions+i/loadPartitions)%3])
	}
	testutil.Eventually(t, "the producer has noticed as many changes of leaders as there are partitions", func() bool {
		return l.producer.Stats().LeaderChanges >= loadPartitions
	})
	finishAndCheck(t, m, l)
}

// topicAppearsLate starts the writers before their topic exists.
func topicAppearsLate(t *testing.T, m *movable) {
	const topic = "late"
	l := startLoad(t, movesConfig(m), topic, movesWriters(t, topic, 10_000, 4000)...)
	testutil.Eventually(t, "the cluster has said that the topic does not exist", func() bool {
		waits := l.producer.Stats().TopicWaits
		return len(waits) == 1 && waits[0].Wait == "topic"
	})
	m.createTopic(topic, loadPartitions)
	testutil.Eventually(t, "records of the new topic are acked", func() bool { return l.producer.Stats().Acked > 0 })
	finishAndCheck(t, m, l)
}

// partitionsAreAdded adds partitions under load. Both the keyed and the keyless writers must start to use them.
func partitionsAreAdded(t *testing.T, m *movable) {
	const topic, few, many = "growing", 3, 9
	m.createTopic(topic, few)
	writers := movesWriters(t, topic, 10_000, 4000)
	writers[2].partitions = few
	l := startLoad(t, movesConfig(m), topic, writers...)
	testutil.Eventually(t, "records are acked", func() bool { return l.producer.Stats().Acked > 0 })
	m.addPartitions(topic, many-few)
	testutil.Eventually(t, "the producer knows the new partitions", func() bool {
		return l.producer.Stats().PartitionsAdded == many-few
	})
	enough := l.producer.Stats().Accepted + 12_000
	testutil.Eventually(t, "there are records for all partitions", func() bool { return l.producer.Stats().Accepted >= enough })
	log := finishAndCheck(t, m, l)
	if len(log) != many {
		t.Fatalf("the topic has %d partitions, want %d", len(log), many)
	}
	for partition := few; partition < many; partition++ {
		if len(log[partition]) == 0 {
			t.Errorf("partition %d, which was added, was not used", partition)
		}
	}
}
