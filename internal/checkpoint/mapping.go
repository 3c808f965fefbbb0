package checkpoint

import (
	"fmt"
	"slices"

	"github.com/omnibus-kafka/omnibus/internal/partitioner"
)

// PartitionMapping is the number of partitions that records from a position on are spread over, and the rule for it.
type PartitionMapping struct {
	From       uint64 `json:"from"`
	Partitions int32  `json:"partitions"`
	// Rule is the name of a partitioner.SavedPartitioner. A checkpoint of version 1 may lack it: then the configured rule applies.
	Rule string `json:"rule,omitempty"`
}

// IgnoresKeys reports whether keys have no influence on the partitions of records. It returns configured for checkpoints without a
// rule.
func (s *PartitionMapping) IgnoresKeys(configured bool) bool {
	rule, err := partitioner.ParseSavedPartitioner(s.Rule)
	if err != nil {
		return configured
	}
	return rule.IgnoreKeys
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
		t.addMappingLocked(PartitionMapping{From: t.checkpointer.ruleFrom, Partitions: m.latestMapping().Partitions, Rule: rule})
	}
	return nil
}

// addMappingLocked begins a new mapping.
func (t *Topic) addMappingLocked(s PartitionMapping) {
	t.checkpoint.Grown = append(slices.Clip(t.checkpoint.Grown), s)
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

// mappings returns all mappings of the topic, in order of position.
func (m *TopicCheckpoint) mappings() []PartitionMapping {
	return append([]PartitionMapping{{Partitions: m.Partitions, Rule: m.Rule}}, m.Grown...)
}

// latestMapping returns how the newest records are spread.
func (m *TopicCheckpoint) latestMapping() PartitionMapping { return m.mappings()[len(m.Grown)] }

// LatestRule returns the name of the rule by which the newest records are spread, or "" if it was not saved.
func (m *TopicCheckpoint) LatestRule() string { return m.latestMapping().Rule }

// mapping is a PartitionMapping with the function that picks the partitions.
type mapping struct {
	PartitionMapping
	picker partitioner.Picker
}

func newMapping(s PartitionMapping) mapping {
	rule, _ := partitioner.ParseSavedPartitioner(s.Rule) // applyPartitionerLocked has checked the rule
	return mapping{s, rule.NewPicker(s.Partitions)}
}

// mappingList has the mappings of a topic, in order of position.
type mappingList []mapping

func newMappingList(m *TopicCheckpoint) (list mappingList) {
	for _, s := range m.mappings() {
		list = append(list, newMapping(s))
	}
	return list
}

// at returns the mapping that a position belongs to.
func (list mappingList) at(position uint64) *mapping {
	i := len(list) - 1
	for i > 0 && position < list[i].From {
		i--
	}
	return &list[i]
}
