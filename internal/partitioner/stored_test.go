package partitioner

import (
	"fmt"
	"testing"
)

// Existing journals, bookmarks and outboxes depend on these partitions.
func TestAStoredRecordStaysInItsPartition(t *testing.T) {
	for _, c := range []struct {
		rule       Stored
		partitions int32
		key        string // "-" for nil
		position   uint64
		want       int32
	}{
		{Stored{}, 3, "-", 999, 0},
		{Stored{}, 3, "-", 1000, 1},
		{Stored{}, 3, "-", 3000, 0},
		{Stored{}, 3, "-", 1 << 40, 2},
		{Stored{}, 3, "customer-17", 5, Java([]byte("customer-17"), 3)},
		{Stored{}, 7, "", 1000, Java([]byte{}, 7)},
		{Stored{IgnoreKeys: true}, 3, "customer-17", 2000, 2},
		{Stored{Scheme: SchemeSarama}, 9, "customer-17", 5, SaramaHash([]byte("customer-17"), 9)},
		{Stored{Scheme: SchemeConsistent}, 9, "-", 5000, 0},
		{Stored{Scheme: SchemeConsistentRandom}, 9, "", 5000, 5},
	} {
		var key []byte
		if c.key != "-" {
			key = []byte(c.key)
		}
		picker := c.rule.Over(c.partitions)
		if got := picker.Of(key, c.position); got != c.want {
			t.Errorf("%v, key %s at %d of %d partitions: got %d, want %d", c.rule, c.key, c.position, c.partitions, got, c.want)
		}
	}
}

func TestTheRuleOfStoredRecordsIsSavedByName(t *testing.T) {
	rules := []Stored{{IgnoreKeys: true}}
	for s := SchemeJava; s <= SchemeConsistentRandom; s++ {
		rules = append(rules, Stored{Scheme: s})
	}
	for _, rule := range rules {
		if got, err := ParseStored(rule.String()); err != nil || got != rule {
			t.Errorf("%v is read as %v, %v", rule, got, err)
		}
	}
	if _, err := ParseStored("next"); err == nil {
		t.Error("an unknown rule is taken")
	}
	if got := fmt.Sprint(Stored{Scheme: SchemeSarama, IgnoreKeys: true}); got != keyless {
		t.Errorf("keys that are ignored have the rule %q", got)
	}
}
