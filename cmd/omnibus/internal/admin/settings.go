package admin

import (
	"context"
	"errors"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/connect"
	"github.com/omnibus-kafka/omnibus/internal/broker"
)

// TopicSettings returns a topic's settings by name, including defaults but without secrets. who is the client's principal,
// for errors.
func TopicSettings(ctx context.Context, client *Client, who broker.Principal, topic string) (map[string]string, error) {
	settings, err := DescribeSettings(ctx, client, who, topic)
	return settings.All, err
}

// Settings are a topic's settings by name.
type Settings struct {
	// All includes the defaults. Own has only those that were set for this topic.
	All, Own map[string]string
}

// DescribeSettings is like TopicSettings, and also tells which settings are the topic's own.
func DescribeSettings(ctx context.Context, client *Client, who broker.Principal, topic string) (Settings, error) {
	described, err := describeResource(ctx, client.cluster, kmsg.ConfigResourceTypeTopic, topic)
	if err != nil {
		return Settings{}, RequestError(ctx, err)
	}
	if err := kerr.ErrorForCode(described.ErrorCode); err != nil {
		return Settings{}, TopicError(who, broker.TopicPermission(broker.OperationDescribeConfigs, topic), err, described.message())
	}

	settings := Settings{All: described.values(), Own: make(map[string]string)}
	for _, config := range described.Configs {
		if config.Source == kmsg.ConfigSourceDynamicTopicConfig && config.Value != nil {
			settings.Own[config.Name] = *config.Value
		}
	}
	return settings, nil
}

// brokerSettings returns a broker's settings by name. It returns none if they cannot be read, which most clients may not.
func (c *Client) brokerSettings(ctx context.Context, id int32) map[string]string {
	described, err := describeResource(ctx, c.cluster.Broker(int(id)), kmsg.ConfigResourceTypeBroker, strconv.Itoa(int(id)))
	if err != nil {
		return nil
	}
	return described.values()
}

// describedResource is a broker's response about the settings of one topic or broker.
type describedResource kmsg.DescribeConfigsResponseResource

func describeResource(ctx context.Context, to kmsg.Requestor, kind kmsg.ConfigResourceType, name string) (*describedResource, error) {
	request := kmsg.NewPtrDescribeConfigsRequest()
	request.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kind, ResourceName: name}}
	response, err := connect.DescribeConfigs(ctx, to, request)
	if err != nil {
		return nil, err
	}
	if len(response.Resources) != 1 {
		return nil, errors.New("the response to DescribeConfigs does not have the requested settings")
	}
	return (*describedResource)(&response.Resources[0]), nil
}

// message returns the broker's text for the error code, or "".
func (d *describedResource) message() string {
	if d.ErrorMessage == nil {
		return ""
	}
	return *d.ErrorMessage
}

func (d *describedResource) values() map[string]string {
	values := make(map[string]string)
	for _, config := range d.Configs {
		if config.Value != nil {
			values[config.Name] = *config.Value
		}
	}
	return values
}
