package explain

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/admin"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/internal/accumulator"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
)

// explanation is the result, and the command's JSON output.
type explanation struct {
	Topic string `json:"topic"`
	// Envelope is the record as produce reads it.
	Envelope json.RawMessage `json:"envelope"`
	// RecordBytes is the size of the record at the beginning of a batch. BatchBytes is the size of a batch with only this
	// record. Both are before compression.
	RecordBytes int     `json:"record_bytes"`
	BatchBytes  int     `json:"batch_bytes"`
	Fields      []field `json:"fields"`
	// Partitions is the topic's number of partitions. Partition is the record's partition, or nil if it depends on other
	// records.
	Partitions int      `json:"partitions"`
	Partition  *int32   `json:"partition"`
	Rule       string   `json:"rule"`
	Steps      []string `json:"steps,omitempty"`
	Leader     *leader  `json:"leader,omitempty"`
	Limits     []limit  `json:"limits"`
	// Notes are useful remarks. Problems are reasons why the record would be refused.
	Notes    []string `json:"notes,omitempty"`
	Problems []string `json:"problems,omitempty"`
}

// leader is the broker that leads the partition.
type leader struct {
	ID       int32   `json:"id"`
	Address  string  `json:"address,omitempty"`
	Epoch    int32   `json:"epoch"`
	Replicas []int32 `json:"replicas"`
	InSync   []int32 `json:"in_sync"`
}

// limit is a size limit.
type limit struct {
	Name string `json:"name"`
	// Of is the owner of the setting: producer or topic.
	Of string `json:"of"`
	// Bytes is the value, or -1 if it is unknown.
	Bytes int64 `json:"bytes"`
	// Says explains the limit for this record.
	Says string `json:"says"`
}

func newExplanation(r *record, t *topic, rules *rules) *explanation {
	data := recordbatch.AppendRecord(nil, &r.Record)
	e := &explanation{
		Topic: t.name, Envelope: r.envelope, RecordBytes: len(data), BatchBytes: recordbatch.BatchHeaderLen + len(data), Partitions: len(t.partitions),
	}
	fields, err := dissect(data, r)
	if err != nil {
		e.problem("its encoding cannot be read back: %v", err)
	}
	e.Fields = fields
	if r.missing.Key || r.missing.Value {
		e.note("the registry does not have the schema yet. To register it, as produce does with --register, gives it the id that stands here as 7f ff ff ff")
	}
	e.choose(r, rules)
	e.lead(t)
	e.limit(r, t, rules)
	return e
}

func (e *explanation) problem(format string, args ...any) {
	e.Problems = append(e.Problems, fmt.Sprintf(format, args...))
}

func (e *explanation) note(format string, args ...any) {
	e.Notes = append(e.Notes, fmt.Sprintf(format, args...))
}

// choose determines the partition as the producer does.
func (e *explanation) choose(r *record, rules *rules) {
	count := int32(e.Partitions)
	if n, explicit := r.partition.Explicit(); explicit {
		e.Rule = "the record names it"
		e.Partition = &n
		if n >= count {
			e.problem("partition %d of topic %q does not exist: it has %d (0 to %d)", n, e.Topic, count, count-1)
		}
		return
	}
	h, hashes := hashings[rules.partitioner]
	switch {
	case !hashes:
		e.Rule = "partitioner.class=" + rules.partitioner + " takes the partitions in turn, whatever the key"
	case rules.partitioner == "null" && rules.ignoreKeys:
		e.Rule = "partitioner.ignore.keys=true: " + ruleSticky(rules)
	case !h.scheme.Hashes(r.Record.Key) && rules.partitioner == "keyed-round-robin":
		e.Rule = "the record has no key: the partitions with a leader are taken in turn"
	case !h.scheme.Hashes(r.Record.Key):
		e.Rule = "the record has no key to hash: " + ruleSticky(rules)
	case r.missing.Key:
		e.Rule = h.words + ": that has the id of its schema in it, which is not known before the schema is registered"
	default:
		e.Rule = h.words
		steps := follow(h.scheme, r.Record.Key, count)
		e.Steps, e.Partition = steps.steps, &steps.result
	}
}

// ruleSticky returns the rule of the default partitioner for records without a key (KIP-794).
func ruleSticky(rules *rules) string {
	return fmt.Sprintf("one partition after another gets about batch.size (%d bytes) of such records, and those whose broker keeps up are chosen more often", rules.batchSize)
}

// lead sets the leader of the partition.
func (e *explanation) lead(t *topic) {
	if e.Partition == nil || int(*e.Partition) >= len(t.partitions) {
		return
	}
	p := t.partitions[*e.Partition]
	e.Leader = &leader{ID: p.Leader, Address: t.brokers[p.Leader], Epoch: p.LeaderEpoch, Replicas: p.Replicas, InSync: p.ISR}
	if e.Leader.Address == "" {
		e.note("partition %d has no leader at the moment: its records wait for one, up to delivery.timeout.ms", p.Partition)
	}
}

// limit adds the limits that apply, and a problem for each one that the record exceeds.
func (e *explanation) limit(r *record, t *topic, rules *rules) {
	counted := r.SizeMax()
	says := fmt.Sprintf("counted as up to %d bytes, the record fits in the %d that are left beside a batch's header", counted, rules.recordSizeMax)
	if counted > rules.recordSizeMax {
		says = fmt.Sprintf("counted as up to %d bytes, the record is refused: %d are the most", counted, rules.recordSizeMax)
		e.problem("it takes up to %d bytes, and max.request.size and buffer.memory allow %d", counted, rules.recordSizeMax)
	}
	e.Limits = append(e.Limits,
		limit{"max.request.size", "producer", rules.maxRequest, says},
		limit{"buffer.memory", "producer", rules.bufferMemory, fmt.Sprintf("about %s such records may wait for one broker's answers", cli.Count(room(r, t, rules)))},
		limit{"batch.size", "producer", rules.batchSize, fmt.Sprintf("%s such records fill a batch while the partition is idle", about(rules.batchSize, e.RecordBytes))},
		limit{"omnibus.batch.size.max", "producer", rules.batchSizeMax, fmt.Sprintf("%s while it is busy", about(rules.batchSizeMax, e.RecordBytes))},
		e.topicLimit(t, rules),
	)
	if t.settings["cleanup.policy"] == "compact" && r.Record.Key == nil {
		e.problem("topic %q is compacted (cleanup.policy=compact), and takes no records without a key", e.Topic)
	}
	switch age := time.Since(time.UnixMilli(r.Timestamp)); {
	case admin.AgeMax(t.settings) > 0 && age > admin.AgeMax(t.settings):
		e.problem("its timestamp is %s old, and the topic has %s=%s", cli.Duration(age), admin.AgeSetting, t.settings[admin.AgeSetting])
	case admin.LeadMax(t.settings) > 0 && -age > admin.LeadMax(t.settings):
		e.problem("its timestamp is %s ahead, and the topic has %s=%s", cli.Duration(-age), admin.LeadSetting, t.settings[admin.LeadSetting])
	}
	if t.settingsErr != nil {
		e.note("the topic's settings could not be read: %v", t.settingsErr)
	}
}

// room returns the number of such records that can wait while one broker of the topic does not answer. That may be the
// partition's leader or another broker.
func room(r *record, t *topic, rules *rules) uint64 {
	var brokers []int32
	for i := range t.partitions {
		if leader := t.partitions[i].Leader; leader >= 0 && !slices.Contains(brokers, leader) {
			brokers = append(brokers, leader)
		}
	}
	settings := &accumulator.Settings{BatchBytes: int(rules.batchSize), BatchBytesMax: int(rules.batchSizeMax), OneRecord: rules.batchSize <= 1}
	return uint64(accumulator.Room(rules.bufferMemory, brokers, settings, &r.Entry))
}

// topicLimit returns the broker's limit for a batch. It applies to the size after compression.
func (e *explanation) topicLimit(t *topic, rules *rules) limit {
	l := limit{Name: "max.message.bytes", Of: "topic", Bytes: -1, Says: "not known: the topic's settings could not be read"}
	bytes, err := strconv.ParseInt(t.settings[l.Name], 10, 64)
	if err != nil {
		return l
	}
	l.Bytes = bytes
	switch {
	case int64(e.BatchBytes) <= bytes:
		l.Says = fmt.Sprintf("alone in its batch the record makes %d bytes, which fit", e.BatchBytes)
	case rules.compression != "none":
		l.Says = fmt.Sprintf("alone in its batch the record makes %d bytes, and is refused unless %s makes that fit", e.BatchBytes, rules.compression)
		e.note("whether the topic takes the record (max.message.bytes=%d) depends on how well it compresses", bytes)
	default:
		l.Says = fmt.Sprintf("alone in its batch the record makes %d bytes, and is refused", e.BatchBytes)
		e.problem("alone in its batch it makes %d bytes, and the topic takes %d (max.message.bytes)", e.BatchBytes, bytes)
	}
	return l
}

// about returns, as text, how many records fit.
func about(room int64, each int) string {
	if n := (room - recordbatch.BatchHeaderLen) / int64(each); n > 1 {
		return fmt.Sprintf("about %d", n)
	}
	return "single"
}
