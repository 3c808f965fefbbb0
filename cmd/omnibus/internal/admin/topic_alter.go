package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/internal/broker"
)

// alterOptions holds the arguments and flags of `topic alter`.
type alterOptions struct {
	settingsRequest
	defaults []string
}

func newCmdAlter(f *cli.Factory) *cobra.Command {
	o := &alterOptions{}
	cmd := &cobra.Command{
		Use:   "alter TOPIC…",
		Short: "Change settings of topics, or add partitions",
		Long: `Change settings of topics, or add partitions. Other settings stay as they are. Prints a line for each topic that was
changed. With more partitions, most keys get another one: records with the same key are then in two partitions.

` + topicExitHelp,
		Example: `  omnibus topic alter orders --brokers localhost:9092 --config max.message.bytes=2097152
  omnibus topic alter orders --brokers localhost:9092 --default retention.ms --partitions 24`,
		Args:              cobra.MinimumNArgs(1),
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	flags := cmd.Flags()
	flags.IntVar(&o.partitions, "partitions", 0, "`number` of partitions, more than there are")
	flags.StringArrayVar(&o.defaults, "default", nil, "`name` of a setting that gets the brokers' default again (repeatable)")
	return o.bindSettings(cmd, f, o.check, o.alter)
}

// check checks the arguments and flags.
func (o *alterOptions) check(topics []string) error {
	m := o.mistakes(topics)
	m.If(len(o.configs)+len(o.defaults) == 0 && !o.given("partitions"), "nothing to change: want --config name=value, --default name or --partitions")
	return m.Err()
}

// alteredTopic is a line of the output.
type alteredTopic struct {
	Topic   string `json:"topic"`
	Altered bool   `json:"altered"`
}

// alter changes the settings, then the numbers of partitions, and prints a line for each topic that has all of it.
func (o *alterOptions) alter(ctx context.Context, s *session) error {
	var changes []kadm.AlterConfig
	for _, text := range o.configs {
		name, value, _ := strings.Cut(text, "=")
		changes = append(changes, kadm.AlterConfig{Op: kadm.SetConfig, Name: name, Value: &value})
	}
	for _, name := range o.defaults {
		changes = append(changes, kadm.AlterConfig{Op: kadm.DeleteConfig, Name: name})
	}
	failed := make(map[string]error)
	fail := func(operation, topic string, err error, message string) {
		if err != nil && failed[topic] == nil {
			failed[topic] = TopicFailure(s.who, broker.TopicRight(operation, topic), err, message)
		}
	}
	if len(changes) > 0 {
		answers, err := s.client.AlterTopicConfigs(ctx, changes, o.topics...)
		if err != nil {
			return s.failure(ctx, "alter topics on", err)
		}
		for _, answer := range answers {
			fail(broker.OperationAlterConfigs, answer.Name, answer.Err, answer.ErrMessage)
		}
	}
	rest := slices.DeleteFunc(slices.Clone(o.topics), func(topic string) bool { return failed[topic] != nil })
	if o.partitions > 0 && len(rest) > 0 {
		answers, err := s.client.UpdatePartitions(ctx, o.partitions, rest...)
		if err != nil {
			return s.failure(ctx, "add partitions on", err)
		}
		for _, answer := range answers {
			if errors.Is(answer.Err, kerr.InvalidPartitions) {
				failed[answer.Topic] = notMore(ctx, s, answer.Topic)
			}
			fail(broker.OperationAlter, answer.Topic, answer.Err, answer.ErrMessage)
		}
	}
	for _, topic := range o.topics {
		if s.fail(failed[topic]); failed[topic] == nil {
			o.output.Print(s.out, topic+": changed", alteredTopic{Topic: topic, Altered: true})
		}
	}
	return nil
}

// notMore returns the error for a number of partitions that is not above the topic's, or nil if that is unknown.
func notMore(ctx context.Context, s *session, topic string) error {
	topics, err := s.client.ListTopics(ctx, topic)
	if err != nil || topics[topic].Err != nil {
		return nil
	}
	return fmt.Errorf("topic %s: %w: it has %d, and partitions can only be added", topic, named(kerr.InvalidPartitions), len(topics[topic].Partitions))
}
