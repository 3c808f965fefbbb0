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

// BrokersDefault leaves the number of partitions or replicas to the brokers.
const BrokersDefault = -1

// Spec describes a topic that is to be created.
type Spec struct {
	Partitions, Replicas int
	Settings             map[string]string
}

// Create creates the topic, and waits until it can take records. It also succeeds if the topic was created meanwhile, perhaps by an
// attempt whose response was lost.
func (t *Topic) Create(ctx context.Context, spec Spec) (m Metadata, err error) {
	_, err = t.requestCreation(ctx, t.cluster.admin.CreateTopics, spec)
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

// Preview returns the topic as Create would make it, with the defaults that the brokers tell in advance. It creates nothing.
func (t *Topic) Preview(ctx context.Context, spec Spec) (Spec, error) {
	response, err := t.requestCreation(ctx, t.cluster.admin.ValidateCreateTopics, spec)
	if err != nil {
		return Spec{}, err
	}

	preview := Spec{
		Partitions: max(spec.Partitions, int(response.NumPartitions)),
		Replicas:   max(spec.Replicas, int(response.ReplicationFactor)),
		Settings:   make(map[string]string),
	}
	for name, config := range response.Configs {
		preview.Settings[name] = config.MaybeValue()
	}
	maps.Copy(preview.Settings, spec.Settings)
	return preview, nil
}

type createFunc func(ctx context.Context, partitions int32, replicas int16, configs map[string]*string, topics ...string) (kadm.CreateTopicResponses, error)

func (t *Topic) requestCreation(ctx context.Context, create createFunc, spec Spec) (response kadm.CreateTopicResponse, err error) {
	configs := make(map[string]*string)
	for name, value := range spec.Settings {
		configs[name] = &value
	}

	err = t.retry(ctx, func() error {
		responses, err := create(ctx, int32(spec.Partitions), int16(spec.Replicas), configs, t.name)
		if err != nil {
			return err
		}
		if response = responses[t.name]; response.Err != nil {
			return admin.TopicError(t.cluster.principal, broker.TopicPermission(broker.OperationCreate, t.name), response.Err, response.ErrMessage)
		}
		return nil
	})
	return response, err
}
