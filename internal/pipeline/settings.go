package pipeline

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// TopicSettings requests the named settings of a topic. That needs the permission DescribeConfigs.
func (p *Pipeline) TopicSettings(ctx context.Context, topic string, names []string) (map[string]string, error) {
	request := kmsg.NewPtrDescribeConfigsRequest()
	request.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic, ConfigNames: names}}
	response, err := p.control.Request(ctx, request)
	if err != nil {
		return nil, err
	}
	described, ok := response.(*kmsg.DescribeConfigsResponse)
	if !ok || len(described.Resources) != 1 {
		return nil, errors.New("the response to DescribeConfigs does not have the topic")
	}
	if err := kerr.ErrorForCode(described.Resources[0].ErrorCode); err != nil {
		return nil, err
	}
	settings := make(map[string]string)
	for _, config := range described.Resources[0].Configs {
		if config.Value != nil {
			settings[config.Name] = *config.Value
		}
	}
	return settings, nil
}
