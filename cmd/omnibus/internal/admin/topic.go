package admin

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/spf13/cobra"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/connect"
)

const topicExitHelp = "Exit codes: 0 done, 1 wrong usage or configuration, 3 not done, for one of the topics at least, 130 interrupted."

// NewCmdTopic returns the command with its subcommands.
func NewCmdTopic(f *cli.Factory) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "topic",
		Short: "List, describe, create, change and delete topics",
		Args:  cobra.NoArgs,
		RunE:  cli.NeedSubcommand,
	}
	cmd.AddCommand(newCmdCreate(f), newCmdList(f), newCmdDescribe(f), newCmdAlter(f), newCmdDelete(f))
	return cmd
}

// request holds the arguments and flags that all subcommands have.
type request struct {
	connect connect.Flags
	output  cli.Output
	topics  []string
}

// addTo registers the flags that all subcommands have, after the subcommand's own.
func (r *request) addTo(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.SortFlags = false
	r.output.AddTo(flags)
	r.connect.AddTo(flags)
}

// check checks the arguments and flags that all subcommands have. It removes duplicate topics.
func (r *request) check(topics []string) error {
	errs := []error{r.output.Check()}
	for _, name := range topics {
		errs = append(errs, CheckTopic(name))
	}
	r.topics = slices.Clone(topics)
	slices.Sort(r.topics)
	r.topics = slices.Compact(r.topics)
	return errors.Join(errs...)
}

// do calls work with a session. The error carries the exit code.
func (r *request) do(ctx context.Context, f *cli.Factory, work func(context.Context, *session) error) error {
	return Do(ctx, f, &r.connect, func(ctx context.Context, s *Session) error { return work(ctx, &session{s}) })
}

// session is the session of a subcommand.
type session struct{ *Session }

// sorted returns the values of m, sorted by topic name.
func sorted[T any](m map[string]T, name func(T) string) []T {
	values := make([]T, 0, len(m))
	for _, value := range m {
		values = append(values, value)
	}
	slices.SortFunc(values, func(a, b T) int { return cmp.Compare(name(a), name(b)) })
	return values
}
