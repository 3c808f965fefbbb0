package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/internal/broker"
)

// offsetUnknown is the value for an offset that the cluster did not return.
const offsetUnknown = -1

func newCmdDescribe(f *cli.Factory) *cobra.Command {
	o := &topicFlags{}
	cmd := &cobra.Command{
		Use:   "describe TOPIC…",
		Short: "Show topics' partitions, replicas, offsets and settings",
		Long: `Show each partition's leader, replicas, in-sync replicas and offsets, and the topic's settings. The text output has
only the settings that differ from the default; -o json has all of them.

` + topicExitHelp,
		Example: `  omnibus topic describe orders --embedded
  omnibus topic describe orders users -b localhost:9092 -o json`,
		Args: cobra.MinimumNArgs(1),
	}
	return o.addTo(cmd, f, o.setTopics, o.describe)
}

// describedTopic is a line of the output.
type describedTopic struct {
	Topic             string               `json:"topic"`
	ID                string               `json:"id,omitempty"`
	Internal          bool                 `json:"internal,omitempty"`
	ReplicationFactor int                  `json:"replication_factor"`
	Partitions        []describedPartition `json:"partitions"`
	Configs           []describedConfig    `json:"configs"`
}

// describedPartition is one partition. A leader or offset of -1 means none or unknown.
type describedPartition struct {
	Partition   int32   `json:"partition"`
	Leader      int32   `json:"leader"`
	LeaderEpoch int32   `json:"leader_epoch"`
	Replicas    []int32 `json:"replicas"`
	InSync      []int32 `json:"in_sync"`
	Offline     []int32 `json:"offline,omitempty"`
	StartOffset int64   `json:"start_offset"`
	EndOffset   int64   `json:"end_offset"`
	Error       string  `json:"error,omitempty"`
}

// describedConfig is a setting of a topic. Its value is null if it is secret.
type describedConfig struct {
	Name   string  `json:"name"`
	Value  *string `json:"value"`
	Source string  `json:"source"`
}

// describe prints the topics.
func (r *topicFlags) describe(ctx context.Context, s *session) error {
	topics, err := s.client.ListTopicsWithInternal(ctx, r.topics...)
	if err != nil {
		return s.requestError(ctx, "describe topics of", err)
	}
	for _, topic := range topics.Sorted() {
		if !s.recordTopicError(broker.OperationDescribe, topic.Topic, topic.Err, "") {
			described := s.describeTopic(ctx, topic)
			r.output.Print(s.out, described.text(), described)
		}
	}
	return nil
}

// describeTopic requests everything about one topic. If offsets or settings are not available, it omits them and records the
// reason.
func (s *session) describeTopic(ctx context.Context, topic kadm.TopicDetail) *describedTopic {
	d := &describedTopic{
		Topic: topic.Topic, ID: topicID(topic.ID), Internal: topic.IsInternal, ReplicationFactor: replicationFactor(topic),
	}
	starts, startErr := s.client.ListStartOffsets(ctx, topic.Topic)
	ends, endErr := s.client.ListEndOffsets(ctx, topic.Topic)
	if err := cmp.Or(endErr, startErr); err != nil {
		s.addError(fmt.Errorf("offsets of topic %s: %w", topic.Topic, RequestError(ctx, err)))
	}
	for _, p := range topic.Partitions.Sorted() {
		described := describedPartition{
			Partition: p.Partition, Leader: p.Leader, LeaderEpoch: p.LeaderEpoch,
			Replicas: p.Replicas, InSync: p.ISR, Offline: p.OfflineReplicas,
			StartOffset: offsetOf(starts, startErr, p), EndOffset: offsetOf(ends, endErr, p),
		}
		if p.Err != nil {
			described.Error = p.Err.Error()
		}
		d.Partitions = append(d.Partitions, described)
	}
	d.Configs = s.describeConfigs(ctx, topic.Topic)
	return d
}

// offsetOf returns a partition's offset in the response to a request that ended with err.
func offsetOf(listed kadm.ListedOffsets, err error, p kadm.PartitionDetail) int64 {
	if found, ok := listed.Lookup(p.Topic, p.Partition); ok && err == nil && found.Err == nil {
		return found.Offset
	}
	return offsetUnknown
}

// describeConfigs requests a topic's settings.
func (s *session) describeConfigs(ctx context.Context, topic string) []describedConfig {
	resp, err := describeResource(ctx, s.client.cluster, kmsg.ConfigResourceTypeTopic, topic)
	if err != nil {
		s.addError(fmt.Errorf("settings of topic %s: %w", topic, RequestError(ctx, err)))
		return nil
	}
	if s.recordTopicError(broker.OperationDescribeConfigs, topic, kerr.ErrorForCode(resp.ErrorCode), resp.message()) {
		return nil
	}
	configs := make([]describedConfig, 0, len(resp.Configs))
	for _, c := range resp.Configs {
		configs = append(configs, describedConfig{Name: c.Name, Value: c.Value, Source: c.Source.String()})
	}
	slices.SortFunc(configs, func(a, b describedConfig) int { return strings.Compare(a.Name, b.Name) })
	return configs
}

// text returns the topic for people.
func (d *describedTopic) text() string {
	out := new(strings.Builder)
	fmt.Fprintf(out, "%s: %s, replication factor %d", d.Topic, cli.Plural(len(d.Partitions), "partition"), d.ReplicationFactor)
	if d.ID != "" {
		fmt.Fprintf(out, ", id %s", d.ID)
	}
	fmt.Fprintln(out)
	for _, c := range d.Configs {
		if c.Value != nil && c.Source == kmsg.ConfigSourceDynamicTopicConfig.String() {
			fmt.Fprintf(out, "  %s=%s\n", c.Name, *c.Value)
		}
	}
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "  PARTITION\tLEADER\tREPLICAS\tIN SYNC\tOFFSETS")
	for i := range d.Partitions {
		p := &d.Partitions[i]
		fmt.Fprintf(table, "  %d\t%s\t%s\t%s\t%s\n", p.Partition, p.leader(), FormatIDs(p.Replicas), FormatIDs(p.InSync), p.offsets())
	}
	table.Flush()
	return strings.TrimSuffix(out.String(), "\n")
}

// leader returns the partition's leader as text.
func (p *describedPartition) leader() string {
	if p.Leader < 0 {
		return "none"
	}
	return strconv.Itoa(int(p.Leader))
}

// offsets returns the first offset and the end offset as text.
func (p *describedPartition) offsets() string {
	if p.StartOffset < 0 || p.EndOffset < 0 {
		return "?"
	}
	return fmt.Sprintf("%d to %d", p.StartOffset, p.EndOffset)
}
