package explain

import (
	"context"
	"net"
	"strconv"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/admin"
	"github.com/omnibus-kafka/omnibus/internal/accumulator"
	"github.com/omnibus-kafka/omnibus/internal/broker"
	"github.com/omnibus-kafka/omnibus/internal/partitioner"
)

// topic has the cluster's information about the record's topic.
type topic struct {
	name       string
	partitions []kadm.PartitionDetail
	brokers    map[int32]string // addresses
	settings   map[string]string
	// settingsErr is the reason why there are no settings. A client may be allowed to write to a topic but not to read its
	// settings.
	settingsErr error
}

// look requests the topic's metadata. It does not create the topic.
func look(ctx context.Context, config omnibus.Config, name string) (*topic, error) {
	client, err := admin.Open(config)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	who := admin.Identity(config)
	ctx, cancel := admin.Bounded(ctx)
	defer cancel()
	metadata, err := client.Metadata(ctx, name)
	if err != nil {
		return nil, admin.Failure(ctx, err)
	}
	detail := metadata.Topics[name]
	if detail.Err != nil {
		return nil, admin.TopicFailure(who, broker.TopicRight(broker.OperationDescribe, name), detail.Err, "")
	}
	t := &topic{name: name, partitions: detail.Partitions.Sorted(), brokers: make(map[int32]string)}
	for _, broker := range metadata.Brokers {
		t.brokers[broker.NodeID] = net.JoinHostPort(broker.Host, strconv.Itoa(int(broker.Port)))
	}
	t.settings, t.settingsErr = admin.TopicSettings(ctx, client, who, name)
	return t, nil
}

// rules has the producer settings that affect a record.
type rules struct {
	partitioner   string // its name; "null" for the default
	ignoreKeys    bool
	compression   string
	maxRequest    int64
	bufferMemory  int64
	batchSize     int64
	batchSizeMax  int64
	recordSizeMax int // the limit with which Enqueue compares a record's size
}

func newRules(config omnibus.Config) *rules {
	effective := admin.Effective(config)
	r := &rules{
		partitioner: effective["partitioner.class"], ignoreKeys: effective["partitioner.ignore.keys"] == "true",
		compression: effective["compression.type"], maxRequest: admin.Number(config, "max.request.size"),
		bufferMemory: admin.Number(config, "buffer.memory"), batchSize: admin.Number(config, "batch.size"), batchSizeMax: admin.Number(config, "omnibus.batch.size.max"),
	}
	r.recordSizeMax = accumulator.RecordBytesMax(int(r.maxRequest), r.bufferMemory)
	return r
}

// hashing is a partitioner that hashes the key.
type hashing struct {
	scheme partitioner.Scheme
	words  string
}

// hashings are the partitioners that hash keys, by their names in Config.Properties.
var hashings = map[string]hashing{
	"null":                  {partitioner.SchemeJava, "murmur2 of the key, as Kafka's own clients compute it"},
	"keyed-round-robin":     {partitioner.SchemeJava, "murmur2 of the key, as Kafka's own clients compute it"},
	"sarama-hash":           {partitioner.SchemeSarama, "FNV-1a of the key, as sarama's hash partitioner computes it"},
	"sarama-reference-hash": {partitioner.SchemeSaramaReference, "FNV-1a of the key, as sarama's reference hash partitioner computes it"},
	"consistent":            {partitioner.SchemeConsistent, "CRC32 of the key, as librdkafka's consistent computes it"},
	"consistent_random":     {partitioner.SchemeConsistentRandom, "CRC32 of the key, as librdkafka's consistent_random computes it"},
}
