package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/internal/broker"
)

// brokersDefault lets the cluster choose a number.
const brokersDefault = -1

// createOptions holds the arguments and flags of `topic create`.
type createOptions struct {
	topicConfigFlags
	replicationFactor int
	ifNotExists       bool
}

func newCmdCreate(f *cli.Factory) *cobra.Command {
	o := &createOptions{}
	cmd := &cobra.Command{
		Use:   "create TOPIC…",
		Short: "Create topics",
		Long: `Create topics. Without --partitions and --replication-factor the brokers' defaults apply (num.partitions and
default.replication.factor). Prints a line for each topic that was created.

` + topicExitHelp,
		Example: `  omnibus topic create orders --brokers localhost:9092 --partitions 12 --replication-factor 3
  omnibus topic create users --embedded --config cleanup.policy=compact --config max.message.bytes=2097152`,
		Args:              cobra.MinimumNArgs(1),
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	flags := cmd.Flags()
	flags.IntVar(&o.partitions, "partitions", 0, "`number` of partitions (default: the brokers' num.partitions)")
	flags.IntVar(&o.replicationFactor, "replication-factor", 0, "`number` of replicas per partition (default: the brokers' default.replication.factor)")
	flags.BoolVar(&o.ifNotExists, "if-not-exists", false, "do not fail if the topic already exists")
	return o.addToWithTopicConfig(cmd, f, o.check, o.create)
}

// check checks the arguments and flags.
func (o *createOptions) check(topics []string) error {
	m := o.validate(topics)
	m.AddIf(o.given("replication-factor") && (o.replicationFactor < 1 || o.replicationFactor > math.MaxInt16),
		"--replication-factor is %d, want 1 to the number of brokers", o.replicationFactor)
	return m.Err()
}

// createResult is a line of the output.
type createResult struct {
	Topic             string `json:"topic"`
	ID                string `json:"id,omitempty"`
	Created           bool   `json:"created"`
	Partitions        int32  `json:"partitions,omitempty"`
	ReplicationFactor int16  `json:"replication_factor,omitempty"`
}

// create creates the topics and prints a line for each one.
func (o *createOptions) create(ctx context.Context, s *session) error {
	o.partitions, o.replicationFactor = cmp.Or(o.partitions, brokersDefault), cmp.Or(o.replicationFactor, brokersDefault)
	configs := make(map[string]*string)
	for _, text := range o.configs {
		name, value, _ := strings.Cut(text, "=")
		configs[name] = &value
	}
	resps, err := s.client.CreateTopics(ctx, int32(o.partitions), int16(o.replicationFactor), configs, o.topics...)
	if err == nil && o.usesBrokerDefaults() && needsExplicitDefaults(resps) && s.fetchDefaults(ctx, o) {
		resps, err = s.client.CreateTopics(ctx, int32(o.partitions), int16(o.replicationFactor), configs, o.topics...)
	}
	if err != nil {
		return s.requestError(ctx, "create topics on", err)
	}
	for _, topic := range slices.Sorted(maps.Keys(resps)) { // responses.Sorted would sort by id
		resp := resps[topic]
		existed := o.ifNotExists && errors.Is(resp.Err, kerr.TopicAlreadyExists)
		if existed || !s.recordTopicError(broker.OperationCreate, resp.Topic, resp.Err, resp.ErrMessage) {
			o.print(s.out, resp)
		}
	}
	return nil
}

func (o *createOptions) usesBrokerDefaults() bool {
	return o.partitions == brokersDefault || o.replicationFactor == brokersDefault
}

// needsExplicitDefaults reports whether the brokers may be older than 2.4. Such brokers do not fill in the defaults themselves.
func needsExplicitDefaults(resps kadm.CreateTopicResponses) bool {
	for _, resp := range resps {
		if errors.Is(resp.Err, kerr.InvalidReplicationFactor) || errors.Is(resp.Err, kerr.InvalidPartitions) {
			return true
		}
	}
	return false
}

// fetchDefaults reads the brokers' defaults into o. It reports whether it found them.
func (s *session) fetchDefaults(ctx context.Context, o *createOptions) bool {
	metadata, err := s.client.BrokerMetadata(ctx)
	if err != nil {
		return false
	}
	settings := s.client.brokerSettings(ctx, metadata.Controller)
	for name, number := range map[string]*int{"num.partitions": &o.partitions, "default.replication.factor": &o.replicationFactor} {
		if value, err := strconv.Atoi(settings[name]); err == nil && *number == brokersDefault {
			*number = value
		}
	}
	return !o.usesBrokerDefaults()
}

// print prints a line about a topic that exists now. Brokers before 2.4 do not return its numbers.
func (o *createOptions) print(out io.Writer, resp kadm.CreateTopicResponse) {
	line := createResult{Topic: resp.Topic, Created: resp.Err == nil}
	text := "already exists"
	if line.Created {
		line.Partitions, line.ReplicationFactor = max(resp.NumPartitions, 0), max(resp.ReplicationFactor, 0)
		line.ID = topicID(resp.ID)
		text = "created"
	}
	if line.Partitions > 0 && line.ReplicationFactor > 0 {
		text += fmt.Sprintf(", %s, replication factor %d", cli.Plural(int(line.Partitions), "partition"), line.ReplicationFactor)
	}
	o.output.Print(out, line.Topic+": "+text, line)
}
