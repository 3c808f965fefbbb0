package partitioner

import (
	"fmt"
	"testing"
)

// Existing journals, bookmarks and outboxes depend on these partitions.
func TestAStoredRecordStaysInItsPartition(t *testing.T) {
	for _, c := range []struct {
		rule       SavedPartitioner
		partitions int32
		key        string // "-" for nil
		position   uint64
		want       int32
	}{
		{SavedPartitioner{}, 3, "-", 999, 0},
		{SavedPartitioner{}, 3, "-", 1000, 1},
		{SavedPartitioner{}, 3, "-", 3000, 0},
		{SavedPartitioner{}, 3, "-", 1 << 40, 2},
		{SavedPartitioner{}, 3, "customer-17", 5, JavaPartition([]byte("customer-17"), 3)},
		{SavedPartitioner{}, 7, "", 1000, JavaPartition([]byte{}, 7)},
		{SavedPartitioner{IgnoreKeys: true}, 3, "customer-17", 2000, 2},
		{SavedPartitioner{Scheme: SchemeSarama}, 9, "customer-17", 5, SaramaPartition([]byte("customer-17"), 9)},
		{SavedPartitioner{Scheme: SchemeConsistent}, 9, "-", 5000, 0},
		{SavedPartitioner{Scheme: SchemeConsistentRandom}, 9, "", 5000, 5},
		{SavedPartitioner{}, 7, "-", 1000<<32 - 1, (1<<32 - 1) % 7},
		{SavedPartitioner{}, 7, "-", 1000 << 32, 1 << 32 % 7},
	} {
		var key []byte
		if c.key != "-" {
			key = []byte(c.key)
		}
		picker := c.rule.NewPicker(c.partitions)
		if got := picker.Partition(key, c.position); got != c.want {
			t.Errorf("%v, key %s at %d of %d partitions: got %d, want %d", c.rule, c.key, c.position, c.partitions, got, c.want)
		}
	}
}

func TestTheRuleOfStoredRecordsIsSavedByName(t *testing.T) {
	rules := []SavedPartitioner{{IgnoreKeys: true}}
	for s := SchemeJava; s <= SchemeConsistentRandom; s++ {
		rules = append(rules, SavedPartitioner{Scheme: s})
	}
	for _, rule := range rules {
		if got, err := ParseSavedPartitioner(rule.String()); err != nil || got != rule {
			t.Errorf("%v is read as %v, %v", rule, got, err)
		}
	}
	if _, err := ParseSavedPartitioner("next"); err == nil {
		t.Error("an unknown rule is taken")
	}
	if got := fmt.Sprint(SavedPartitioner{Scheme: SchemeSarama, IgnoreKeys: true}); got != keylessRuleName {
		t.Errorf("keys that are ignored have the rule %q", got)
	}
}
