package admin

import (
	"cmp"
	"context"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/omnibus-kafka/omnibus/internal/broker"
)

// TopicSettings returns a topic's settings by name, including defaults but without secrets. who is the client's principal,
// for errors.
func TopicSettings(ctx context.Context, client *kadm.Client, who broker.Principal, topic string) (map[string]string, error) {
	answers, err := client.DescribeTopicConfigs(ctx, topic)
	if err != nil {
		return nil, Failure(ctx, err)
	}
	answer, err := answers.On(topic, nil)
	if err := cmp.Or(err, answer.Err); err != nil {
		return nil, TopicFailure(who, broker.TopicRight(broker.OperationDescribeConfigs, topic), err, answer.ErrMessage)
	}
	settings := make(map[string]string)
	for _, config := range answer.Configs {
		if config.Value != nil {
			settings[config.Key] = *config.Value
		}
	}
	return settings, nil
}
