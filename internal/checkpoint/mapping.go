package checkpoint

import (
	"fmt"
	"slices"

	"github.com/omnibus-kafka/omnibus/internal/partitioner"
)

// IgnoresKeys reports whether keys have no influence on the partitions of records. It returns configured for checkpoints without a
// rule.
func (s *PartitionMapping) IgnoresKeys(configured bool) bool {
	rule, err := partitioner.ParseStored(s.Rule)
	if err != nil {
		return configured
	}
	return rule.IgnoreKeys
}

// SetPartitioner sets the rule for the partitions of all records from a position on. Records before it keep the rule in the checkpoints. It is
// called before the first Recover.
func (l *Checkpointer) SetPartitioner(rule partitioner.Stored, from uint64) {
	l.rule, l.ruleFrom = rule, from
}

// applyRuleLocked adds the rule to checkpoints that have none, and begins a new spread if the rule has changed.
func (t *Topic) applyRuleLocked() (err error) {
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
		if _, err := partitioner.ParseStored(*last); err != nil {
			return fmt.Errorf("topic %s: %w", t.name, err)
		}
	}
	m.Grown = spreads
	if *last != rule && t.checkpointer.ruleFrom > 0 {
		t.growLocked(PartitionMapping{From: t.checkpointer.ruleFrom, Partitions: m.newestPartitions(), Rule: rule})
	}
	return nil
}

// growLocked begins a new spread.
func (t *Topic) growLocked(s PartitionMapping) {
	t.checkpoint.Grown = append(slices.Clip(t.checkpoint.Grown), s)
	t.checkpointer.mu.changed = true
}

// remapLocked spreads all remaining records over the partitions that the topic now has.
func (t *Topic) remapLocked(doubt *DoubtError) {
	var refused []uint64
	for _, of := range t.refused {
		refused = append(refused, of...)
	}
	t.checkpoint = TopicCheckpoint{ID: doubt.ID, Partitions: doubt.Fewer, Rule: t.checkpointer.rule.String(), Of: make(map[int32]PartitionCheckpoint)}
	t.refused = make(map[int32][]uint64)
	clear(t.inherited)
	for partition := range doubt.Fewer {
		t.checkpoint.Of[partition] = PartitionCheckpoint{ProducerID: doubted, From: t.checkpointer.done, Offset: -1}
		t.refused[partition] = slices.Clone(refused)
	}
	t.checkpointer.mu.changed = true
}

// partitionsMax returns the largest number of partitions that records are spread over.
func (m *TopicCheckpoint) partitionsMax() int32 {
	most := m.Partitions
	for _, s := range m.Grown {
		most = max(most, s.Partitions)
	}
	return most
}

// newestPartitions returns the number of partitions that the newest records are spread over.
func (m *TopicCheckpoint) newestPartitions() int32 {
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
	rule, _ := partitioner.ParseStored(s.Rule) // applyRuleLocked has checked the rule
	return mapping{s, rule.Over(s.Partitions)}
}

// mappings returns the spreads of a topic, in order of position.
func mappings(m *TopicCheckpoint) []mapping {
	all := []mapping{newMapping(PartitionMapping{Partitions: m.Partitions, Rule: m.Rule})}
	for _, s := range m.Grown {
		all = append(all, newMapping(s))
	}
	return all
}

// Partition returns the partition of the record at a position. It is the same in each process.
func (c *Cursor) Partition(key []byte, position uint64) int32 {
	return c.at(position).picker.Of(key, position)
}

func (c *Cursor) at(position uint64) *mapping {
	at := len(c.mappings) - 1
	for at > 0 && position < c.mappings[at].From {
		at--
	}
	return &c.mappings[at]
}

// MappingFrom returns the first position of the spread that a position belongs to.
func (c *Cursor) MappingFrom(position uint64) uint64 { return c.at(position).From }

// Grow spreads the records from a position on over the topic's current partitions, and reports whether there are more than
// before. The change is durable once the checkpointer was synced.
func (c *Cursor) Grow(from uint64, partitions int32) bool {
	next := c.mappings[len(c.mappings)-1].PartitionMapping
	if partitions <= next.Partitions {
		return false
	}
	next.From, next.Partitions = from, partitions
	c.mappings = append(c.mappings, newMapping(next))
	c.topic.checkpointer.mu.Lock()
	defer c.topic.checkpointer.mu.Unlock()
	c.topic.growLocked(next)
	return true
}
