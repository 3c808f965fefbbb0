package admin

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/connect"
	"github.com/omnibus-kafka/omnibus/internal/broker"
)

// commonFlags holds the flags that all subcommands of topic and transactions have.
type commonFlags struct {
	connect connect.Flags
	output  cli.Output
}

// addTo completes a subcommand whose own flags are registered. The command calls check with its arguments, and then work.
func (r *commonFlags) addTo(cmd *cobra.Command, f *cli.Factory, check func(args []string) error, work func(context.Context, *session) error) *cobra.Command {
	flags := cmd.Flags()
	flags.SortFlags = false
	r.output.AddTo(flags)
	r.connect.AddTo(flags)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := errors.Join(r.output.Check(), check(args)); err != nil {
			return cli.UsageError(err)
		}
		return r.runWithSession(cmd.Context(), f, work)
	}
	return cmd
}

// session is a subcommand's connection to a cluster, with its output.
type session struct {
	client    *Client
	principal broker.Principal
	cluster   string // for messages
	config    omnibus.Config
	out       *bufio.Writer // keeps the first write error, which run reports
	stderr    io.Writer
	errs      []error // of single topics and ids, after which the work continued
}

// runWithSession connects to the cluster, calls work and closes the connection. The error carries the exit code.
func (r *commonFlags) runWithSession(ctx context.Context, f *cli.Factory, work func(context.Context, *session) error) (err error) {
	target, err := r.connect.Open(ctx, f)
	if err != nil {
		return err
	}
	defer target.CloseAndJoinError(&err)
	target.LogNotes(f.Logger())
	client, err := Open(target.Config)
	if err != nil {
		return cli.Fatal(err)
	}
	defer client.Close()
	bounded, cancel := WithTimeout(ctx)
	defer cancel()
	s := &session{client: client, principal: Principal(target.Config), cluster: target.Cluster, config: target.Config, out: bufio.NewWriter(f.IO.Out), stderr: f.IO.Err}
	s.addError(work(bounded, s))
	s.addError(cli.OutputWriteError(s.out.Flush()))
	return cli.ErrorUnlessInterrupted(ctx, errors.Join(s.errs...))
}

// addError records an error after which the work continues. It ignores nil.
func (s *session) addError(err error) { s.errs = append(s.errs, err) }

// recordTopicError reports whether a broker's response about a topic has an error, and records that. message is the broker's text.
func (s *session) recordTopicError(operation, topic string, err error, message string) bool {
	if err != nil {
		s.addError(TopicError(s.principal, broker.TopicPermission(operation, topic), err, message))
	}
	return err != nil
}

// requestError returns the error of a whole request. The cluster's name follows doing.
func (s *session) requestError(ctx context.Context, doing string, err error) error {
	return fmt.Errorf("%s %s: %w", doing, s.cluster, RequestError(ctx, err))
}
