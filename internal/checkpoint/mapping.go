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

// isUnknown reports whether the mapping lacks its rule or its number of partitions.
func (s PartitionMapping) isUnknown() bool {
	_, err := partitioner.ParseSavedPartitioner(s.Rule)
	return err != nil || s.Partitions <= 0
}

// applyPartitionerLocked adds the rule to checkpoints that have none, and begins a new mapping if the rule has changed.
func (t *Topic) applyPartitionerLocked() error {
	rule := t.checkpointer.rule.String()

	mappings := t.checkpoint.mappings()
	for i := range mappings {
		if mappings[i].Rule == "" {
			mappings[i].Rule = rule
		}
		if _, err := partitioner.ParseSavedPartitioner(mappings[i].Rule); err != nil {
			return fmt.Errorf("topic %s: %w", t.name, err)
		}
	}

	t.checkpoint.Rule = mappings[0].Rule
	if len(mappings) > 1 {
		t.checkpoint.Grown = mappings[1:]
	}

	latest := t.checkpoint.latestMapping()
	if latest.Rule != rule && t.checkpointer.ruleFrom > 0 {
		t.addMappingLocked(PartitionMapping{From: t.checkpointer.ruleFrom, Partitions: latest.Partitions, Rule: rule})
	}
	return nil
}

// addMappingLocked begins a new mapping.
func (t *Topic) addMappingLocked(s PartitionMapping) {
	t.checkpoint.Grown = append(slices.Clip(t.checkpoint.Grown), s)
	t.checkpointer.mu.changed = true
}

// maxPartitionCount returns the largest number of partitions that records are spread over.
func (tc *TopicCheckpoint) maxPartitionCount() int32 {
	most := tc.Partitions
	for _, s := range tc.Grown {
		most = max(most, s.Partitions)
	}
	return most
}

// mappings returns all mappings of the topic, in order of position.
func (tc *TopicCheckpoint) mappings() []PartitionMapping {
	return append([]PartitionMapping{{Partitions: tc.Partitions, Rule: tc.Rule}}, tc.Grown...)
}

// latestMapping returns how the newest records are spread.
func (tc *TopicCheckpoint) latestMapping() PartitionMapping { return tc.mappings()[len(tc.Grown)] }

// LatestRule returns the name of the rule by which the newest records are spread, or "" if it was not saved.
func (tc *TopicCheckpoint) LatestRule() string { return tc.latestMapping().Rule }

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

func newMappingList(tc *TopicCheckpoint) (list mappingList) {
	for _, s := range tc.mappings() {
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
