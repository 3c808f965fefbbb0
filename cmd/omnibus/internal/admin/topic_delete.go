package admin

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/internal/broker"
)

// deleteOptions holds the arguments and flags of `topic delete`.
type deleteOptions struct {
	topicRequest
	ifExists bool
}

func newCmdDelete(f *cli.Factory) *cobra.Command {
	o := &deleteOptions{}
	cmd := &cobra.Command{
		Use:     "delete TOPIC…",
		Aliases: []string{"rm"},
		Short:   "Delete topics and all of their records",
		Long: `Delete topics and all of their records, without asking back. Prints a line for each topic that was deleted.

` + topicExitHelp,
		Example: `  omnibus topic delete orders --brokers localhost:9092`,
		Args:    cobra.MinimumNArgs(1),
	}
	cmd.Flags().BoolVar(&o.ifExists, "if-exists", false, "a topic that does not exist is no failure")
	return o.bind(cmd, f, o.take, o.delete)
}

// deletedTopic is a line of the output.
type deletedTopic struct {
	Topic   string `json:"topic"`
	ID      string `json:"id,omitempty"`
	Deleted bool   `json:"deleted"`
}

// delete deletes the topics and prints a line for each one.
func (o *deleteOptions) delete(ctx context.Context, s *session) error {
	answers, err := s.client.DeleteTopics(ctx, o.topics...)
	if err != nil {
		return s.failure(ctx, "delete topics on", err)
	}
	for _, topic := range slices.Sorted(maps.Keys(answers)) { // answers.Sorted would sort by id
		answer := answers[topic]
		missing := o.ifExists && errors.Is(answer.Err, kerr.UnknownTopicOrPartition)
		if !missing && s.topicFailed(broker.OperationDelete, answer.Topic, answer.Err, answer.ErrMessage) {
			continue
		}
		line := deletedTopic{Topic: answer.Topic, ID: topicID(answer.ID), Deleted: answer.Err == nil}
		text := ": deleted"
		if missing {
			text = ": did not exist"
		}
		o.output.Print(s.out, line.Topic+text, line)
	}
	return nil
}
