package admin

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/internal/broker"
)

// alterOptions holds the arguments and flags of `topic alter`.
type alterOptions struct {
	request
	partitions int
	configs    []string
	defaults   []string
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
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			changes, err := o.checkAlter(args, cmd.Flags().Changed("partitions"))
			if err != nil {
				return cli.Usage(err)
			}
			return o.do(cmd.Context(), f, func(ctx context.Context, s *session) error { return s.alter(ctx, o, changes) })
		},
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	flags := cmd.Flags()
	flags.IntVar(&o.partitions, "partitions", 0, "`number` of partitions, more than there are")
	flags.StringArrayVar(&o.defaults, "default", nil, "`name` of a setting that gets the brokers' default again (repeatable)")
	o.addTo(cmd)
	config := flags.Lookup("config")
	config.Value = &configFlag{file: &o.connect.ConfigFile, topic: &o.configs}
	config.Usage = "`name=value` for a setting of the topic (repeatable), else a file to read: Java's .properties, kcat.conf, rpk.yaml"
	return cmd
}

// checkAlter checks the arguments and flags, and returns the changes of settings.
func (o *alterOptions) checkAlter(topics []string, partitionsGiven bool) ([]kadm.AlterConfig, error) {
	errs := []error{o.check(topics)}
	if partitionsGiven && (o.partitions < 1 || o.partitions > math.MaxInt32) {
		errs = append(errs, fmt.Errorf("--partitions is %d, want 1 to %d", o.partitions, math.MaxInt32))
	}
	var changes []kadm.AlterConfig
	for _, text := range o.configs {
		name, value, _ := strings.Cut(text, "=")
		changes = append(changes, kadm.AlterConfig{Op: kadm.SetConfig, Name: name, Value: &value})
	}
	for _, name := range o.defaults {
		changes = append(changes, kadm.AlterConfig{Op: kadm.DeleteConfig, Name: name})
	}
	if len(changes) == 0 && !partitionsGiven {
		errs = append(errs, errors.New("nothing to change: want --config name=value, --default name or --partitions"))
	}
	return changes, errors.Join(errs...)
}

// alteredTopic is a line of the output.
type alteredTopic struct {
	Topic   string `json:"topic"`
	Altered bool   `json:"altered"`
}

// alter changes the settings, then the numbers of partitions, and prints a line for each topic that has all of it.
func (s *session) alter(ctx context.Context, o *alterOptions, changes []kadm.AlterConfig) error {
	failed := make(map[string]error)
	fail := func(operation, topic string, err error, message string) {
		if err != nil && failed[topic] == nil {
			failed[topic] = TopicFailure(s.Who, broker.TopicRight(operation, topic), err, message)
		}
	}
	if len(changes) > 0 {
		answers, err := s.Client.AlterTopicConfigs(ctx, changes, o.topics...)
		if err != nil {
			return fmt.Errorf("alter topics on %s: %w", s.Cluster, Failure(ctx, err))
		}
		for _, answer := range answers {
			fail(broker.OperationAlterConfigs, answer.Name, answer.Err, answer.ErrMessage)
		}
	}
	rest := slices.DeleteFunc(slices.Clone(o.topics), func(topic string) bool { return failed[topic] != nil })
	if o.partitions > 0 && len(rest) > 0 {
		answers, err := s.Client.UpdatePartitions(ctx, o.partitions, rest...)
		if err != nil {
			return fmt.Errorf("add partitions on %s: %w", s.Cluster, Failure(ctx, err))
		}
		for _, answer := range answers {
			fail(broker.OperationAlter, answer.Topic, answer.Err, answer.ErrMessage)
		}
	}
	var errs []error
	for _, topic := range o.topics {
		err := failed[topic]
		switch {
		case err != nil:
		case o.output == cli.OutputJSON:
			err = cli.JSONLine(s.Out, alteredTopic{Topic: topic, Altered: true})
		default:
			_, err = fmt.Fprintf(s.Out, "%s: changed\n", topic)
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}
