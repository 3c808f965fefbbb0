package fetch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/admin"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/connect"
	"github.com/omnibus-kafka/omnibus/internal/broker"
)

const (
	// requestTimeout limits one attempt of a request. A broker may hold a fetch for fetchWaitMax longer.
	requestTimeout = 30 * time.Second
	// clientRetryTime is how long franz-go tries other brokers before an attempt counts as failed.
	clientRetryTime = time.Second
)

// ErrMissing means that the topic does not exist.
var ErrMissing = errors.New("it does not exist")

// Cluster is one set of connections, for any number of topics. It is safe for concurrent use once its fields are set.
type Cluster struct {
	// Patience is how long requests may fail before they are given up. 0 means no limit.
	Patience time.Duration
	// Notify is called once for each trouble that lasts. topic is empty if the request is not about one. It may be nil.
	Notify func(topic string, err error)
	// Operation is the permission that an error asks for if a topic may not be described, which both Read and Write include.
	Operation string

	client       *kgo.Client
	admin        *admin.Client
	principal    broker.Principal
	hasLoggedIn  atomic.Bool
	troubles     troubles
	buffers      bufferPool
	decompressor kgo.Decompressor // it takes its buffers from that pool
}

// Open returns the cluster in config. It connects at the first request. The error carries its exit code.
func Open(config omnibus.Config, more ...kgo.Opt) (*Cluster, error) {
	options, err := connect.ClientOptions(config)
	if err != nil {
		return nil, err
	}

	c := &Cluster{Operation: broker.OperationRead, principal: admin.Principal(config)}
	options = append(options,
		kgo.ClientID(admin.EffectiveSettings(config)["client.id"]),
		kgo.RequestTimeoutOverhead(requestTimeout),
		kgo.RetryTimeout(clientRetryTime),
		kgo.MetadataMinAge(pauseMin),
		kgo.BrokerMaxReadBytes(1<<30), // a batch is sent whole, however large it is
		kgo.MaxDecompressBatchBytes(wholeBytesMax),
		kgo.WithDecompressor(kgo.DefaultDecompressor(&c.buffers)),
	)
	if c.client, err = kgo.NewClient(append(options, more...)...); err != nil {
		return nil, cli.UsageError(err)
	}

	c.admin = admin.NewClient(c.client)
	c.decompressor = c.client.OptValue(kgo.WithDecompressor).(kgo.Decompressor) // only a client can make one with a limit
	return c, nil
}

// Close ends all requests.
func (c *Cluster) Close() { c.client.Close() }

// Topic returns a topic of the cluster, which need not exist.
func (c *Cluster) Topic(name string) *Topic { return &Topic{cluster: c, name: name} }

// TopicNames returns the sorted names of all topics that the user may see, except Kafka's internal ones.
func (c *Cluster) TopicNames(ctx context.Context) (names []string, err error) {
	err = c.retry(ctx, "", func() error {
		topics, err := c.admin.ListTopics(ctx)
		names = topics.Names()
		return err
	})
	return names, err
}

// Identity distinguishes a topic from earlier topics of its name, and from those of other clusters.
type Identity struct {
	Name    string
	Cluster string
	// ID is zero before Kafka 2.8.
	ID [16]byte
}

// Is reports whether both are the same topic. Ids decide if both have one: clusters that were made from one image share their id.
func (a Identity) Is(b Identity) bool {
	if a.ID != [16]byte{} && b.ID != [16]byte{} {
		return a.ID == b.ID
	}
	return a.Name == b.Name && a.Cluster == b.Cluster
}

// Metadata describes a topic.
type Metadata struct {
	Identity
	// Brokers has the addresses of the cluster's brokers.
	Brokers []string
	// Replicas is the number of replicas of the first partition.
	Replicas int

	leaders []leader // by partition
}

// leader is the broker that has a partition. Its node is negative if there is none.
type leader struct{ node, epoch int32 }

// Partitions returns the number of partitions.
func (m *Metadata) Partitions() int { return len(m.leaders) }

// SharesClusterWith reports whether two topics are on one cluster. Its id alone does not prove that: see Identity.Is.
func (m *Metadata) SharesClusterWith(other *Metadata) bool {
	isShared := func(address string) bool { return slices.Contains(other.Brokers, address) }
	return m.Cluster == other.Cluster && slices.ContainsFunc(m.Brokers, isShared)
}

// description is what one request has found out about a topic. With ErrMissing, its metadata has the cluster and no partitions.
type description struct {
	Metadata
	err error
}

// requestMetadata describes topics with one request. The result has an entry for each name.
func (c *Cluster) requestMetadata(ctx context.Context, names ...string) map[string]description {
	request := kmsg.NewPtrMetadataRequest()
	for _, name := range names {
		request.Topics = append(request.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	response, err := request.RequestWith(ctx, c.client)

	described := make(map[string]description, len(names))
	for _, name := range names {
		described[name] = description{err: cmp.Or(err, errors.New("the metadata lacks the topic"))}
	}
	if err != nil {
		return described
	}

	var cluster Metadata
	if response.ClusterID != nil {
		cluster.Cluster = *response.ClusterID
	}
	for _, b := range response.Brokers {
		cluster.Brokers = append(cluster.Brokers, net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port))))
	}

	for i := range response.Topics {
		if topic := &response.Topics[i]; topic.Topic != nil {
			described[*topic.Topic] = c.Topic(*topic.Topic).describeFrom(cluster, topic)
		}
	}
	return described
}

// describeFrom completes the metadata of the cluster with a topic's part of the response.
func (t *Topic) describeFrom(m Metadata, topic *kmsg.MetadataResponseTopic) description {
	m.Name = t.name
	switch err := kerr.ErrorForCode(topic.ErrorCode); {
	case errors.Is(err, kerr.UnknownTopicOrPartition):
		return description{Metadata: m, err: ErrMissing}
	case err != nil:
		return description{err: t.explain(err, t.cluster.Operation)}
	case len(topic.Partitions) == 0:
		return description{err: kerr.LeaderNotAvailable}
	}

	m.ID = topic.TopicID
	m.Replicas = len(topic.Partitions[0].Replicas)
	m.leaders = make([]leader, len(topic.Partitions))
	for _, p := range topic.Partitions {
		if p.Partition < 0 || int(p.Partition) >= len(m.leaders) {
			return description{err: fmt.Errorf("the metadata has partition %d, but only %d partitions", p.Partition, len(m.leaders))}
		}
		m.leaders[p.Partition] = leader{node: p.Leader, epoch: p.LeaderEpoch}
	}
	return description{Metadata: m}
}
