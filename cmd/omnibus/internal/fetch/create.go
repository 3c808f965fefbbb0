package fetch

import (
	"context"
	"errors"
	"maps"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/admin"
	"github.com/omnibus-kafka/omnibus/internal/broker"
)

// Create creates the topic with the brokers' default replication, and waits until it can take records. It also succeeds if the topic was
// created meanwhile, perhaps by an attempt whose response was lost.
func (t *Topic) Create(ctx context.Context, partitions int, settings map[string]string) (m Metadata, err error) {
	_, err = t.requestCreation(ctx, t.admin.CreateTopics, partitions, settings)
	if err != nil && !errors.Is(err, kerr.TopicAlreadyExists) {
		return Metadata{}, err
	}

	err = t.retry(ctx, func() (err error) {
		if m, err = t.requestMetadata(ctx); errors.Is(err, ErrMissing) {
			return kerr.UnknownTopicOrPartition // not every broker knows it yet
		}
		return err
	})
	if err != nil {
		return Metadata{}, err
	}

	_, err = t.Ends(ctx, m.Partitions()) // only a leader that has opened its log responds
	return m, err
}

// SettingsIfCreated returns the settings that the topic would have after Create. It creates nothing.
func (t *Topic) SettingsIfCreated(ctx context.Context, partitions int, settings map[string]string) (map[string]string, error) {
	response, err := t.requestCreation(ctx, t.admin.ValidateCreateTopics, partitions, settings)
	if err != nil {
		return nil, err
	}

	all := maps.Clone(settings)
	for name, config := range response.Configs {
		all[name] = config.MaybeValue()
	}
	return all, nil
}

type createFunc func(ctx context.Context, partitions int32, replicas int16, configs map[string]*string, topics ...string) (kadm.CreateTopicResponses, error)

func (t *Topic) requestCreation(ctx context.Context, create createFunc, partitions int, settings map[string]string) (response kadm.CreateTopicResponse, err error) {
	const brokersDefault = -1
	configs := make(map[string]*string)
	for name, value := range settings {
		configs[name] = &value
	}

	err = t.retry(ctx, func() error {
		responses, err := create(ctx, int32(partitions), brokersDefault, configs, t.name)
		if err != nil {
			return err
		}
		if response = responses[t.name]; response.Err != nil {
			return admin.TopicError(t.principal, broker.TopicPermission(broker.OperationCreate, t.name), response.Err, response.ErrMessage)
		}
		return nil
	})
	return response, err
}
