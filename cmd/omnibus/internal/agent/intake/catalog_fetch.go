package intake

import (
	"cmp"
	"context"
	"errors"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/connect"
)

const fetchTimeout = 10 * time.Second

// fetchMetadata asks the cluster for the named topics, or for all allowed ones if names is nil.
func (c *TopicCatalog) fetchMetadata(ctx context.Context, names []string, create bool) (map[string]*Topic, error) {
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	request := kmsg.NewPtrMetadataRequest()
	request.AllowAutoTopicCreation = create
	for _, name := range names {
		request.Topics = append(request.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	response, err := request.RequestWith(ctx, c.Cluster)
	if err != nil {
		return nil, err
	}
	found := make(map[string]*Topic)
	for _, t := range response.Topics {
		if t.Topic != nil && !t.IsInternal && c.Allowed.allows(*t.Topic) {
			found[*t.Topic] = c.topicFromMetadata(*t.Topic, &t)
		} else if t.Topic != nil && names != nil {
			found[*t.Topic] = &Topic{Name: *t.Topic, err: Forbidden.Errorf("topic %q is internal to Kafka", *t.Topic)}
		}
	}
	if err := c.fetchLimits(ctx, found); err != nil && !c.limitsWarned && ctx.Err() == nil {
		c.limitsWarned = true
		c.Log.Warn("cannot read a topic's settings, so records that Kafka will reject are accepted and end up in the journal's subfolder "+
			"refused: check the DescribeConfigs permission", "error", err)
	}
	return found, nil
}

// topicFromMetadata converts a topic's metadata. What the cluster does not say now stays as it was known.
func (c *TopicCatalog) topicFromMetadata(name string, t *kmsg.MetadataResponseTopic) *Topic {
	switch t.ErrorCode {
	case kerr.UnknownTopicOrPartition.Code:
		return &Topic{Name: name, err: NoTopic.Errorf("the cluster has no topic %q: create it, for example with omnibus topic create", name)}
	case kerr.TopicAuthorizationFailed.Code:
		return &Topic{Name: name, err: Forbidden.Errorf("the cluster denies the agent access to topic %q: see omnibus doctor", name)}
	}
	topic := Topic{Name: name}
	if known := c.topics[name]; known != nil { // only this goroutine changes the map
		topic = *known
	}
	topic.Partitions, topic.fetched = cmp.Or(int32(len(t.Partitions)), topic.Partitions), time.Now()
	return &topic
}

// fetchLimits sets the limits of the topics that exist.
func (c *TopicCatalog) fetchLimits(ctx context.Context, topics map[string]*Topic) error {
	request := kmsg.NewPtrDescribeConfigsRequest()
	for name, topic := range topics {
		if topic.Partitions > 0 {
			request.Resources = append(request.Resources, kmsg.DescribeConfigsRequestResource{
				ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: name, ConfigNames: limitNames,
			})
		}
	}
	if len(request.Resources) == 0 {
		return nil
	}
	response, err := connect.DescribeConfigs(ctx, c.Cluster, request)
	if err != nil {
		return err
	}
	for _, resource := range response.Resources {
		if rejected := kerr.ErrorForCode(resource.ErrorCode); rejected != nil {
			err = cmp.Or(err, errors.New(resource.ResourceName+": "+rejected.Error()))
		} else if topic := topics[resource.ResourceName]; topic != nil {
			topic.Limits = limitsFromConfigs(resource.Configs)
		}
	}
	return err
}

var limitNames = []string{
	"max.message.bytes", "cleanup.policy", "message.timestamp.type", "message.timestamp.before.max.ms", "message.timestamp.after.max.ms",
	"message.timestamp.difference.max.ms",
}

func limitsFromConfigs(configs []kmsg.DescribeConfigsResponseResourceConfig) Limits {
	settings := make(map[string]string)
	for _, config := range configs {
		if config.Value != nil {
			settings[config.Name] = *config.Value
		}
	}
	limit := func(name string) int64 {
		n, err := strconv.ParseInt(settings[name], 10, 64)
		if err != nil || n == math.MaxInt64 { // Kafka's value for no limit
			return 0
		}
		return n
	}
	limits := Limits{BatchBytes: int(limit("max.message.bytes")), Compacted: strings.Contains(settings["cleanup.policy"], "compact")}
	if settings["message.timestamp.type"] != "LogAppendTime" {
		both := limit("message.timestamp.difference.max.ms") // before Kafka 4.0, it holds where a newer setting has no limit
		limits.BeforeMillis = cmp.Or(limit("message.timestamp.before.max.ms"), both)
		limits.AfterMillis = cmp.Or(limit("message.timestamp.after.max.ms"), both)
	}
	return limits
}
