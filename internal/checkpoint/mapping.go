package checkpoint

import (
	"fmt"
	"slices"

	"github.com/omnibus-kafka/omnibus/internal/partitioner"
)

// IgnoresKeys reports whether keys have no influence on the partitions of records. It returns configured for checkpoints without a
// rule.
func (s *PartitionMapping) IgnoresKeys(configured bool) bool {
	rule, err := partitioner.ParseSavedPartitioner(s.Rule)
	if err != nil {
		return configured
	}
	return rule.IgnoreKeys
}

// SetPartitioner sets the rule for the partitions of all records from a position on. Records before it keep the rule in the checkpoints. It is
// called before the first Recover.
func (l *Checkpointer) SetPartitioner(rule partitioner.SavedPartitioner, from uint64) {
	l.rule, l.ruleFrom = rule, from
}

// applyPartitionerLocked adds the rule to checkpoints that have none, and begins a new mapping if the rule has changed.
func (t *Topic) applyPartitionerLocked() (err error) {
	rule, m := t.checkpointer.rule.String(), &t.checkpoint
	spreads := slices.Clone(m.Grown)
	last := &m.Rule
	for i := -1; i < len(spreads); i++ {
		if i >= 0 {
			last = &spreads[i].Rule
		}
		if *last == "" {
			*last = rule
		}
		if _, err := partitioner.ParseSavedPartitioner(*last); err != nil {
			return fmt.Errorf("topic %s: %w", t.name, err)
		}
	}
	m.Grown = spreads
	if *last != rule && t.checkpointer.ruleFrom > 0 {
		t.addMappingLocked(PartitionMapping{From: t.checkpointer.ruleFrom, Partitions: m.latestPartitionCount(), Rule: rule})
	}
	return nil
}

// addMappingLocked begins a new mapping.
func (t *Topic) addMappingLocked(s PartitionMapping) {
	t.checkpoint.Grown = append(slices.Clip(t.checkpoint.Grown), s)
	t.checkpointer.mu.changed = true
}

// remapLocked spreads all remaining records over the partitions that the topic now has.
func (t *Topic) remapLocked(doubt *InDoubtError) {
	var refused []uint64
	for _, of := range t.rejected {
		refused = append(refused, of...)
	}
	before := t.checkpoint.maxPartitionCount() // finished records may name the partitions that are gone
	t.checkpoint = TopicCheckpoint{ID: doubt.ID, Partitions: doubt.Fewer, Rule: t.checkpointer.rule.String(), ByPartition: make(map[int32]PartitionCheckpoint)}
	t.rejected = make(map[int32][]uint64)
	clear(t.inherited)
	for partition := range before {
		t.checkpoint.ByPartition[partition] = PartitionCheckpoint{ProducerID: producerIDInDoubt, From: doubt.RemapFrom, Offset: -1}
		t.rejected[partition] = slices.Clone(refused)
	}
	t.checkpointer.mu.changed = true
}

// maxPartitionCount returns the largest number of partitions that records are spread over.
func (m *TopicCheckpoint) maxPartitionCount() int32 {
	most := m.Partitions
	for _, s := range m.Grown {
		most = max(most, s.Partitions)
	}
	return most
}

// latestPartitionCount returns the number of partitions that the newest records are spread over.
func (m *TopicCheckpoint) latestPartitionCount() int32 {
	if n := len(m.Grown); n > 0 {
		return m.Grown[n-1].Partitions
	}
	return m.Partitions
}

// mapping is a PartitionMapping with the function that picks the partitions.
type mapping struct {
	PartitionMapping
	picker partitioner.Picker
}

func newMapping(s PartitionMapping) mapping {
	rule, _ := partitioner.ParseSavedPartitioner(s.Rule) // applyPartitionerLocked has checked the rule
	return mapping{s, rule.NewPicker(s.Partitions)}
}

// mappings returns the mappings of a topic, in order of position.
func mappings(m *TopicCheckpoint) []mapping {
	all := []mapping{newMapping(PartitionMapping{Partitions: m.Partitions, Rule: m.Rule})}
	for _, s := range m.Grown {
		all = append(all, newMapping(s))
	}
	return all
}

// Partition returns the partition of the record at a position. It is the same in each process.
func (c *Cursor) Partition(key []byte, position uint64) int32 {
	return c.mappingAt(position).picker.Partition(key, position)
}

func (c *Cursor) mappingAt(position uint64) *mapping {
	at := len(c.mappings) - 1
	for at > 0 && position < c.mappings[at].From {
		at--
	}
	return &c.mappings[at]
}

// MappingStartPosition returns the first position of the mapping that a position belongs to.
func (c *Cursor) MappingStartPosition(position uint64) uint64 { return c.mappingAt(position).From }

// PartitionCount returns the number of partitions that the newest records are spread over.
func (c *Cursor) PartitionCount() int32 { return c.mappings[len(c.mappings)-1].Partitions }

// RecoveredPartitionCount returns the number of partitions that the topic had at Recover.
func (c *Cursor) RecoveredPartitionCount() int32 { return c.recoveredPartitions }

// UsePartitions spreads the records from a position on over count partitions. The change is durable once the checkpointer was synced.
func (c *Cursor) UsePartitions(from uint64, count int32) {
	next := c.mappings[len(c.mappings)-1].PartitionMapping
	next.From, next.Partitions = from, count
	c.mappings = append(c.mappings, newMapping(next))
	c.topic.checkpointer.mu.Lock()
	defer c.topic.checkpointer.mu.Unlock()
	c.topic.addMappingLocked(next)
}

// LatestRule returns the name of the rule by which the newest records are spread, or "" if it was not saved.
func (m *TopicCheckpoint) LatestRule() string {
	if len(m.Grown) > 0 {
		return m.Grown[len(m.Grown)-1].Rule
	}
	return m.Rule
}
