package admin

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/internal/broker"
)

// abortOptions holds the flags of `transactions abort`.
type abortOptions struct {
	common
	hanging bool
	topics  []string
}

func newCmdAbort(f *cli.Factory) *cobra.Command {
	o := &abortOptions{}
	cmd := &cobra.Command{
		Use:   "abort TRANSACTIONAL_ID… | abort --hanging --topic TOPIC",
		Short: "Abort open transactions, or those that hang",
		Long: `Abort what is open of transactional ids, without asking back. The producers that use them are fenced: they can do nothing more, and have to be
started again.

With --hanging, end the transactions that ` + "`omnibus transactions list --hanging`" + ` finds in the topics, one by one, after naming them. That
takes the rights Alter on the cluster and Describe on all transactional ids.

` + transactionsExitHelp,
		Example: `  omnibus transactions abort billing-1 --brokers localhost:9092
  omnibus transactions abort --hanging --topic orders`,
		RunE: func(cmd *cobra.Command, ids []string) error {
			if err := o.check(ids); err != nil {
				return cli.Usage(err)
			}
			if o.hanging {
				return Do(cmd.Context(), f, &o.connect, func(ctx context.Context, s *Session) error { return o.abortHanging(ctx, s, f.IO.Err) })
			}
			return Do(cmd.Context(), f, &o.connect, func(ctx context.Context, s *Session) error { return o.abort(ctx, s, ids) })
		},
	}
	flags := cmd.Flags()
	flags.BoolVar(&o.hanging, "hanging", false, "those that hang in the topics behind --topic")
	flags.StringArrayVar(&o.topics, "topic", nil, "end hanging ones in this `topic`, and others given alike")
	o.addTo(flags)
	return cmd
}

func (o *abortOptions) check(ids []string) error {
	errs := []error{o.output.Check()}
	switch {
	case o.hanging && len(ids) > 0:
		errs = append(errs, errors.New("--hanging goes with --topic, and without transactional ids"))
	case o.hanging && len(o.topics) == 0:
		errs = append(errs, errors.New("--hanging needs --topic: name the topics whose readers are held up"))
	case !o.hanging && len(ids) == 0:
		errs = append(errs, errors.New("name a transactional id, or give --hanging and --topic"))
	case !o.hanging && len(o.topics) > 0:
		errs = append(errs, errors.New("--topic goes with --hanging"))
	}
	for _, topic := range o.topics {
		errs = append(errs, CheckTopic(topic))
	}
	return errors.Join(errs...)
}

// aborted is a line of the output.
type aborted struct {
	ID      string `json:"transactional_id"`
	Aborted bool   `json:"aborted"`
}

// abort begins and aborts a transaction with each id. Beginning it ends any open transaction of the id.
func (o *abortOptions) abort(ctx context.Context, s *Session, ids []string) error {
	known, err := s.Client.DescribeTransactions(ctx, ids...)
	if err != nil {
		return fmt.Errorf("describe transactions of %s: %w", s.Cluster, Failure(ctx, err))
	}
	var errs []error
	for _, t := range known.Sorted() {
		if t.Err != nil {
			errs = append(errs, failure(s, t.TxnID, broker.OperationDescribe, t.Err))
			continue
		}
		if err := abortID(ctx, s.Config, t.TxnID); err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", t.TxnID, Failure(ctx, err)))
			continue
		}
		text := "aborted"
		if !isOpen(t.State) {
			text = "nothing was open"
		}
		if o.output == cli.OutputJSON {
			err = cli.JSONLine(s.Out, aborted{ID: t.TxnID, Aborted: isOpen(t.State)})
		} else {
			_, err = fmt.Fprintf(s.Out, "%s: %s, and its producer is fenced\n", t.TxnID, text)
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

func abortID(ctx context.Context, config omnibus.Config, id string) error {
	config.TransactionalID = id
	p, err := omnibus.Open(ctx, config)
	if err != nil {
		return err
	}
	defer p.Close()
	tx, err := p.Begin(ctx)
	if err != nil {
		return err
	}
	return tx.Abort(ctx)
}

// endedHanging is a line of the output.
type endedHanging struct {
	hanging
	Aborted bool `json:"aborted"`
}

func (o *abortOptions) abortHanging(ctx context.Context, s *Session, announce io.Writer) error {
	found, err := findHanging(ctx, s, o.topics)
	errs := []error{err}
	for i := range found {
		fmt.Fprintf(announce, "to be aborted: %s\n", &found[i])
	}
	for i := range found {
		h := &found[i]
		topics := make(kadm.TopicsSet)
		topics.Add(h.Topic, h.Partition)
		answers, err := s.Client.WriteTxnMarkers(ctx, kadm.TxnMarkers{
			ProducerID: h.ProducerID, ProducerEpoch: h.Epoch, CoordinatorEpoch: max(h.coordinatorEpoch, 0), Topics: topics,
		})
		if err == nil {
			answers.EachPartition(func(p kadm.TxnMarkersPartitionResponse) { err = errors.Join(err, p.Err) })
		}
		switch {
		case err != nil:
			err = fmt.Errorf("%s partition %d: %w; it takes Alter on the cluster: %s", h.Topic, h.Partition, Failure(ctx, err),
				s.Who.Grant(broker.ClusterRight("Alter")))
		case o.output == cli.OutputJSON:
			err = cli.JSONLine(s.Out, endedHanging{hanging: *h, Aborted: true})
		default:
			_, err = fmt.Fprintf(s.Out, "%s: aborted\n", h)
		}
		errs = append(errs, err)
	}
	if len(found) == 0 && err == nil && o.output == cli.OutputText {
		_, err := fmt.Fprintln(s.Out, "none hangs")
		return err
	}
	return errors.Join(errs...)
}
