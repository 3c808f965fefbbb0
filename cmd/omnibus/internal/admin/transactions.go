package admin

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/connect"
	"github.com/omnibus-kafka/omnibus/internal/broker"
)

const transactionsExitHelp = "Exit codes: 0 done, 1 wrong usage or configuration, 3 not done, 130 interrupted."

// NewCmdTransactions returns the command with its subcommands.
func NewCmdTransactions(f *cli.Factory) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "transactions",
		Short: "List, describe and abort transactions",
		Long: `Consumers with isolation.level=read_committed read nothing behind the oldest open transaction of a partition. These commands tell
whose that is, and end it.`,
		Args: cobra.NoArgs,
		RunE: cli.NeedSubcommand,
	}
	cmd.AddCommand(newCmdListTransactions(f), newCmdDescribeTransactions(f), newCmdAbort(f))
	return cmd
}

// common holds the flags that all subcommands have.
type common struct {
	connect connect.Flags
	output  cli.Output
}

func (c *common) addTo(flags *pflag.FlagSet) {
	flags.SortFlags = false
	c.output.AddTo(flags)
	c.connect.AddTo(flags)
}

// listTransactionsOptions holds the flags of `transactions list`.
type listTransactionsOptions struct {
	common
	open    bool
	hanging bool
	topics  []string
}

func newCmdListTransactions(f *cli.Factory) *cobra.Command {
	o := &listTransactionsOptions{}
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List transactional ids, or the transactions that hang",
		Long: `Print the transactional ids that the cluster knows, with the state of the last transaction of each.

With --hanging, print the transactions that are open in a partition although their coordinator has ended them, or never heard of them: they hold up
consumers for ever. Only those are meant that are older than the brokers let a transaction get (transaction.max.timeout.ms).
` + "`omnibus transactions abort`" + ` ends them.

` + transactionsExitHelp,
		Example: `  omnibus transactions list --open --brokers localhost:9092
  omnibus transactions list --hanging --topic orders`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			errs := []error{o.output.Check()}
			for _, topic := range o.topics {
				errs = append(errs, CheckTopic(topic))
			}
			if len(o.topics) > 0 && !o.hanging {
				errs = append(errs, errors.New("--topic goes with --hanging"))
			}
			if err := errors.Join(errs...); err != nil {
				return cli.Usage(err)
			}
			work := o.list
			if o.hanging {
				work = o.listHanging
			}
			return Do(cmd.Context(), f, &o.connect, work)
		},
	}
	flags := cmd.Flags()
	flags.BoolVar(&o.open, "open", false, "only those whose transaction is open, or being ended, as describe shows them")
	flags.BoolVar(&o.hanging, "hanging", false, "the transactions that hang, by topic and partition")
	flags.StringArrayVar(&o.topics, "topic", nil, "look for hanging ones in this `topic`, and others given alike (default all topics)")
	o.addTo(flags)
	return cmd
}

// listedTransaction is a line of the output.
type listedTransaction struct {
	ID         string `json:"transactional_id"`
	State      string `json:"state"`
	ProducerID int64  `json:"producer_id"`
}

// isOpen reports whether a transaction in this state has not ended.
func isOpen(state string) bool { return state == "Ongoing" || strings.HasPrefix(state, "Prepare") }

func (o *listTransactionsOptions) list(ctx context.Context, s *Session) error {
	all, err := s.Client.ListTransactions(ctx, nil, nil)
	if err != nil {
		return fmt.Errorf("list the transactions of %s: %w", s.Cluster, Failure(ctx, err))
	}
	if o.open {
		maps.DeleteFunc(all, func(_ string, t kadm.ListedTransaction) bool { return !isOpen(t.State) })
		if len(all) == 0 {
			return nil
		}
		return o.describe(ctx, s, all.TransactionalIDs())
	}
	for _, t := range all.Sorted() {
		line := listedTransaction{ID: t.TxnID, State: t.State, ProducerID: t.ProducerID}
		if o.output == cli.OutputJSON {
			err = cli.JSONLine(s.Out, line)
		} else {
			_, err = fmt.Fprintf(s.Out, "%s: %s, producer %d\n", line.ID, line.State, line.ProducerID)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func newCmdDescribeTransactions(f *cli.Factory) *cobra.Command {
	o := &common{}
	cmd := &cobra.Command{
		Use:   "describe TRANSACTIONAL_ID…",
		Short: "Show the last transaction of each id, and where it wrote",
		Long: `Show the state of the last transaction of each id, for how long it has been open, and the partitions that it wrote to.

` + transactionsExitHelp,
		Example: `  omnibus transactions describe billing-1 --brokers localhost:9092`,
		Args:    cobra.MinimumNArgs(1),
		PreRunE: func(*cobra.Command, []string) error { return o.output.Check() },
		RunE: func(cmd *cobra.Command, ids []string) error {
			return Do(cmd.Context(), f, &o.connect, func(ctx context.Context, s *Session) error { return o.describe(ctx, s, ids) })
		},
	}
	o.addTo(cmd.Flags())
	return cmd
}

// describedTransaction is the output of `transactions describe` for one id.
type describedTransaction struct {
	listedTransaction
	Epoch         int16              `json:"producer_epoch"`
	TimeoutMillis int32              `json:"timeout_ms"`
	StartedAt     *time.Time         `json:"started_at,omitempty"` // only for an open transaction
	Partitions    map[string][]int32 `json:"partitions,omitempty"`
}

func (c *common) describe(ctx context.Context, s *Session, ids []string) error {
	found, err := s.Client.DescribeTransactions(ctx, ids...)
	if err != nil {
		return fmt.Errorf("describe transactions of %s: %w", s.Cluster, Failure(ctx, err))
	}
	var errs []error
	for _, t := range found.Sorted() {
		if t.Err != nil {
			errs = append(errs, failure(s, t.TxnID, broker.OperationDescribe, t.Err))
			continue
		}
		d := describedTransaction{listedTransaction: listedTransaction{t.TxnID, t.State, t.ProducerID}, Epoch: t.ProducerEpoch, TimeoutMillis: t.TimeoutMillis}
		if isOpen(t.State) && t.StartTimestamp > 0 {
			started := time.UnixMilli(t.StartTimestamp).UTC()
			d.StartedAt = &started
		}
		for _, topic := range t.Topics.Sorted() {
			if d.Partitions == nil {
				d.Partitions = make(map[string][]int32)
			}
			d.Partitions[topic.Topic] = topic.Partitions
		}
		if c.output == cli.OutputJSON {
			errs = append(errs, cli.JSONLine(s.Out, d))
		} else {
			errs = append(errs, d.print(s))
		}
	}
	return errors.Join(errs...)
}

func (d *describedTransaction) print(s *Session) error {
	text := fmt.Sprintf("%s: %s, producer %d epoch %d", d.ID, d.State, d.ProducerID, d.Epoch)
	if d.StartedAt != nil {
		text += fmt.Sprintf(", open for %v of at most %v", time.Since(*d.StartedAt).Round(time.Second), time.Duration(d.TimeoutMillis)*time.Millisecond)
	}
	_, err := fmt.Fprintln(s.Out, text)
	topics := make([]string, 0, len(d.Partitions))
	for topic := range d.Partitions {
		topics = append(topics, topic)
	}
	slices.Sort(topics)
	for _, topic := range topics {
		if err == nil {
			_, err = fmt.Fprintf(s.Out, "  %s %s\n", topic, IDs(d.Partitions[topic]))
		}
	}
	return err
}

// failure returns the error of a request about a transactional id.
func failure(s *Session, id, operation string, err error) error {
	return IDFailure(s.Who, broker.Right{Operation: operation, Resource: "transactional-id", Name: id}, err)
}

// topicsOf returns the given topics, or all topics, with their partitions.
func topicsOf(ctx context.Context, s *Session, names []string) (kadm.TopicsSet, error) {
	topics, err := s.Client.ListTopics(ctx, names...)
	if err != nil {
		return nil, fmt.Errorf("list the topics of %s: %w", s.Cluster, Failure(ctx, err))
	}
	set := make(kadm.TopicsSet)
	var errs []error
	for _, t := range topics {
		if t.Err != nil {
			errs = append(errs, TopicFailure(s.Who, broker.TopicRight(broker.OperationDescribe, t.Topic), t.Err, ""))
			continue
		}
		set.Add(t.Topic, t.Partitions.Numbers()...)
	}
	return set, errors.Join(errs...)
}
