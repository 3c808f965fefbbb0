package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/broker"
)

// ExplainCreationFailure returns the reason why the brokers refuse to create a missing topic for any client. It returns nil if the
// topic exists, if the brokers would create it, or if they give no reason. It only asks, and creates nothing. A producer
// cannot find this reason: for a producer, such a topic just does not exist yet.
func ExplainCreationFailure(ctx context.Context, config omnibus.Config, topic string) error {
	client := openIfTopicMissing(ctx, config, topic)
	if client == nil {
		return nil
	}
	defer client.Close()
	resps, err := client.ValidateCreateTopics(ctx, -1, -1, nil, topic)
	if err != nil {
		return nil
	}
	resp := resps[topic]
	if strings.Contains(resp.ErrMessage, "larger than 0") { // brokers before 2.4 require explicit numbers for this check
		return nil
	}
	for _, refusal := range []error{kerr.InvalidTopicException, kerr.InvalidReplicationFactor, kerr.InvalidPartitions, kerr.PolicyViolation, kerr.InvalidConfig} {
		if !errors.Is(resp.Err, refusal) {
			continue
		}
		return fmt.Errorf("it does not exist, and the brokers refuse to create it: %w: %s", errorWithoutDescription(refusal), cmp.Or(resp.ErrMessage, adviceFor(refusal)))
	}
	return nil
}

// ExplainAccessDenied returns the reason why a client that may write to a topic is denied: the topic does not exist, and the client
// may not create it. The metadata has the same error for both cases. ExplainAccessDenied returns nil if the topic exists, or if that
// is unknown.
func ExplainAccessDenied(ctx context.Context, config omnibus.Config, topic string) error {
	client := openIfTopicMissing(ctx, config, topic)
	if client == nil {
		return nil
	}
	client.Close()
	return fmt.Errorf("it does not exist: create it (omnibus topic create %s), or let the first write create it: %s", topic,
		Principal(config).MissingPermission(broker.TopicPermission(broker.OperationCreate, topic)))
}

// openIfTopicMissing returns a client if the topic does not exist. It returns nil if the topic exists, or if that is unknown.
func openIfTopicMissing(ctx context.Context, config omnibus.Config, topic string) *Client {
	client, err := Open(config)
	if err != nil {
		return nil
	}
	topics, err := client.ListTopics(ctx, topic)
	if err != nil || !errors.Is(topics[topic].Err, kerr.UnknownTopicOrPartition) {
		client.Close()
		return nil
	}
	return client
}
