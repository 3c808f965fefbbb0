package resume

import (
	"fmt"
	"slices"

	"github.com/omnibus-kafka/omnibus/internal/partitioner"
)

// IgnoresKeys reports whether keys have no influence on the partitions of records. It returns configured for marks without a
// rule.
func (s *Spread) IgnoresKeys(configured bool) bool {
	rule, err := partitioner.ParseStored(s.Rule)
	if err != nil {
		return configured
	}
	return rule.IgnoreKeys
}

// Place sets the rule for the partitions of all records from a position on. Records before it keep the rule in the marks. It is
// called before the first Recover.
func (l *Ledger) Place(rule partitioner.Stored, from uint64) { l.rule, l.ruleFrom = rule, from }

// applyRuleLocked adds the rule to marks that have none, and begins a new spread if the rule has changed.
func (t *Topic) applyRuleLocked() (err error) {
	rule, m := t.ledger.rule.String(), &t.marks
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
	if *last != rule && t.ledger.ruleFrom > 0 {
		t.growLocked(Spread{From: t.ledger.ruleFrom, Partitions: m.spreadOver(), Rule: rule})
	}
	return nil
}

// growLocked begins a new spread.
func (t *Topic) growLocked(s Spread) {
	t.marks.Grown = append(slices.Clip(t.marks.Grown), s)
	t.ledger.mu.changed = true
}

// spreadAnewLocked spreads all remaining records over the partitions that the topic now has.
func (t *Topic) spreadAnewLocked(doubt *DoubtError) {
	var refused []uint64
	for _, of := range t.refused {
		refused = append(refused, of...)
	}
	t.marks = TopicMarks{ID: doubt.ID, Partitions: doubt.Fewer, Rule: t.ledger.rule.String(), Of: make(map[int32]Mark)}
	t.refused = make(map[int32][]uint64)
	clear(t.inherited)
	for partition := range doubt.Fewer {
		t.marks.Of[partition] = Mark{ProducerID: doubted, From: t.ledger.done, Offset: -1}
		t.refused[partition] = slices.Clone(refused)
	}
	t.ledger.mu.changed = true
}

// spreadMax returns the largest number of partitions that records are spread over.
func (m *TopicMarks) spreadMax() int32 {
	most := m.Partitions
	for _, s := range m.Grown {
		most = max(most, s.Partitions)
	}
	return most
}

// spreadOver returns the number of partitions that the newest records are spread over.
func (m *TopicMarks) spreadOver() int32 {
	if n := len(m.Grown); n > 0 {
		return m.Grown[n-1].Partitions
	}
	return m.Partitions
}

// spreading is a Spread with the function that picks the partitions.
type spreading struct {
	Spread
	picker partitioner.Picker
}

func newSpreading(s Spread) spreading {
	rule, _ := partitioner.ParseStored(s.Rule) // applyRuleLocked has checked the rule
	return spreading{s, rule.Over(s.Partitions)}
}

// spreadings returns the spreads of a topic, in order of position.
func spreadings(m *TopicMarks) []spreading {
	all := []spreading{newSpreading(Spread{Partitions: m.Partitions, Rule: m.Rule})}
	for _, s := range m.Grown {
		all = append(all, newSpreading(s))
	}
	return all
}

// Partition returns the partition of the record at a position. It is the same in each process.
func (c *Cursor) Partition(key []byte, position uint64) int32 {
	return c.at(position).picker.Of(key, position)
}

func (c *Cursor) at(position uint64) *spreading {
	at := len(c.spread) - 1
	for at > 0 && position < c.spread[at].From {
		at--
	}
	return &c.spread[at]
}

// SpreadFrom returns the first position of the spread that a position belongs to.
func (c *Cursor) SpreadFrom(position uint64) uint64 { return c.at(position).From }

// Grow spreads the records from a position on over the topic's current partitions, and reports whether there are more than
// before. The change is durable once the ledger was synced.
func (c *Cursor) Grow(from uint64, partitions int32) bool {
	next := c.spread[len(c.spread)-1].Spread
	if partitions <= next.Partitions {
		return false
	}
	next.From, next.Partitions = from, partitions
	c.spread = append(c.spread, newSpreading(next))
	c.topic.ledger.mu.Lock()
	defer c.topic.ledger.mu.Unlock()
	c.topic.growLocked(next)
	return true
}
