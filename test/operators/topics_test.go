//go:build unix

package operators

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// topicPrefix is that of an outbox with Debezium's layout.
	topicPrefix = "outbox.event."
	// recordBytesMax is the max.message.bytes of all topics.
	recordBytesMax = 20_000
	// foreign is the value of another program's records.
	foreign = "foreign"
)

// topics are the topics of a run.
type topics struct {
	topic   string // has most records
	quiet   string // has only rejected records
	missing string // is created late
	client  *kgo.Client
	admin   *kadm.Client
	// next has the topics that exist, with the offset to read next in each partition.
	next       map[string][]int64
	partitions int
}

func newTopics(r *run) *topics {
	client, err := kgo.NewClient(kgo.SeedBrokers(r.brokers...), kgo.MetadataMinAge(50*time.Millisecond), kgo.FetchMaxWait(time.Second),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.DisableIdempotentWrite())
	r.must(err)
	name := topicPrefix + r.name
	t := &topics{
		topic: name, quiet: name + "-quiet", missing: name + "-missing", client: client, admin: kadm.NewClient(client),
		next: make(map[string][]int64), partitions: pick(r, 1, 3),
	}
	r.t.Cleanup(func() {
		defer client.Close()
		t.admin.DeleteTopics(context.Background(), slices.Collect(maps.Keys(t.next))...)
	})
	return t
}

// retry repeats a request until it succeeds: brokers learn of a change one after another.
func (r *run) retry(what string, request func(context.Context) error) {
	r.t.Helper()
	var err error
	if !r.within(r.patience, func() bool { err = request(r.t.Context()); return err == nil }) {
		r.t.Fatalf("%s: %v", what, err)
	}
}

func (r *run) createTopic(topic string) {
	if r.next[topic] != nil {
		return
	}
	r.step("create %s, partitions: %d", topic, r.partitions)
	r.retry("create a topic", func(ctx context.Context) error {
		_, err := r.admin.CreateTopic(ctx, int32(r.partitions), -1, map[string]*string{"max.message.bytes": new(strconv.Itoa(recordBytesMax))}, topic)
		if errors.Is(err, kerr.TopicAlreadyExists) {
			return nil
		}
		return err
	})
	r.awaitSetting(topic, "max.message.bytes", strconv.Itoa(recordBytesMax))
	r.next[topic] = make([]int64, r.partitions)
	from := make(map[int32]kgo.Offset)
	for partition := range int32(r.partitions) {
		from[partition] = kgo.NewOffset().At(0)
	}
	r.client.AddConsumePartitions(map[string]map[int32]kgo.Offset{topic: from})
}

// readToEnd judges all records that the topics have now.
func (r *run) readToEnd() {
	for topic, next := range r.next {
		var ends kadm.ListedOffsets
		r.retry("list the end offsets", func(ctx context.Context) (err error) {
			ends, err = r.admin.ListEndOffsets(ctx, topic)
			return cmp.Or(err, ends.Error())
		})
		ends.Each(func(end kadm.ListedOffset) {
			r.await("the topic is read to its end", func() bool { return next[end.Partition] >= end.Offset })
		})
	}
}

// configure changes a setting of the run's topic, and waits until every broker has it.
func (r *run) configure(name, value string) {
	r.step("set %s=%s", name, value)
	r.retry("set "+name, func(ctx context.Context) error {
		altered, err := r.admin.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: name, Value: &value}}, r.topic)
		if err != nil {
			return err
		}
		return altered[0].Err
	})
	r.awaitSetting(r.topic, name, value)
}

func (r *run) awaitSetting(topic, name, value string) {
	request := kmsg.NewPtrDescribeConfigsRequest()
	request.Resources = []kmsg.DescribeConfigsRequestResource{
		{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic, ConfigNames: []string{name}},
	}
	for _, broker := range r.client.SeedBrokers() {
		r.await("every broker has "+name, func() bool {
			response, err := request.RequestWith(r.t.Context(), broker)
			return err == nil && slices.ContainsFunc(response.Resources[0].Configs, func(c kmsg.DescribeConfigsResponseResourceConfig) bool {
				return c.Name == name && *c.Value == value
			})
		})
	}
}

// writeForeign writes a record with a key to each partition, as another program.
func (r *run) writeForeign(keys ...string) {
	var records []*kgo.Record
	for partition := range int32(r.partitions) {
		for _, key := range keys {
			records = append(records, &kgo.Record{Topic: r.topic, Partition: partition, Key: []byte(key), Value: []byte(foreign)})
		}
	}
	r.must(r.client.ProduceSync(r.t.Context(), records...).FirstErr())
}

// expireProducers waits until the leaders have forgotten all producers of the run's topic, if the cluster ever does.
func (r *run) expireProducers() {
	if !r.real {
		return
	}
	r.step("the producer ids expire")
	set := make(kadm.TopicsSet)
	for partition := range int32(r.partitions) {
		set.Add(r.topic, partition)
	}
	r.await("the producer ids expire", func() bool {
		described, err := r.admin.DescribeProducers(r.t.Context(), set)
		return err == nil && len(described.SortedProducers()) == 0
	})
}
