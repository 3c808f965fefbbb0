package admin

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/internal/broker"
)

// abortOptions holds the flags of `transactions abort`.
type abortOptions struct {
	request
	hanging bool
	topics  []string
	ids     []string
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
	}
	flags := cmd.Flags()
	flags.BoolVar(&o.hanging, "hanging", false, "those that hang in the topics behind --topic")
	flags.StringArrayVar(&o.topics, "topic", nil, "end hanging ones in this `topic`, and others given alike")
	return o.bind(cmd, f, o.take, o.abort)
}

// take sets the ids, and checks them and the flags.
func (o *abortOptions) take(ids []string) error {
	o.ids = ids
	var m cli.Mistakes
	switch {
	case o.hanging && len(ids) > 0:
		m.Addf("--hanging goes with --topic, and without transactional ids")
	case o.hanging && len(o.topics) == 0:
		m.Addf("--hanging needs --topic: name the topics whose readers are held up")
	case !o.hanging && len(ids) == 0:
		m.Addf("name a transactional id, or give --hanging and --topic")
	case !o.hanging && len(o.topics) > 0:
		m.Addf("--topic goes with --hanging")
	}
	return errors.Join(m.Err(), checkTopics(o.topics))
}

// aborted is a line of the output.
type aborted struct {
	ID      string `json:"transactional_id"`
	Aborted bool   `json:"aborted"`
}

// abort begins and aborts a transaction with each id. Beginning it ends any open transaction of the id.
func (o *abortOptions) abort(ctx context.Context, s *session) error {
	if o.hanging {
		o.abortHanging(ctx, s)
		return nil
	}
	known, err := s.knownTransactions(ctx, o.ids)
	for _, t := range known {
		if err := abortID(ctx, s.config, t.TxnID); err != nil {
			s.fail(fmt.Errorf("%s: %w", t.TxnID, Failure(ctx, err)))
			continue
		}
		text := "aborted"
		if !isOpen(t.State) {
			text = "nothing was open"
		}
		o.output.Print(s.out, t.TxnID+": "+text+", and its producer is fenced", aborted{ID: t.TxnID, Aborted: isOpen(t.State)})
	}
	return err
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

func (o *abortOptions) abortHanging(ctx context.Context, s *session) {
	found := s.findHanging(ctx, o.topics)
	for i := range found {
		fmt.Fprintf(s.stderr, "to be aborted: %s\n", &found[i])
	}
	for i := range found {
		h := &found[i]
		topics := make(kadm.TopicsSet)
		topics.Add(h.Topic, h.Partition)
		answers, err := s.client.WriteTxnMarkers(ctx, kadm.TxnMarkers{
			ProducerID: h.ProducerID, ProducerEpoch: h.Epoch, CoordinatorEpoch: max(h.coordinatorEpoch, 0), Topics: topics,
		})
		if err == nil {
			answers.EachPartition(func(p kadm.TxnMarkersPartitionResponse) { err = errors.Join(err, p.Err) })
		}
		if err != nil {
			s.fail(fmt.Errorf("%s partition %d: %w; it takes Alter on the cluster: %s", h.Topic, h.Partition, Failure(ctx, err),
				s.who.Grant(broker.ClusterRight("Alter"))))
			continue
		}
		o.output.Print(s.out, h.String()+": aborted", endedHanging{hanging: *h, Aborted: true})
	}
	if len(found) == 0 && errors.Join(s.errs...) == nil && o.output == cli.OutputText {
		fmt.Fprintln(s.out, "none hangs")
	}
}
