package partitioner

import "fmt"

// SavedPartitioner is the rule for the partition of a record in a file, a journal or a table. Every process that sends the record must get
// the same partition, so the rule is saved with the state of the source.
type SavedPartitioner struct {
	Scheme     Scheme
	IgnoreKeys bool
}

// keylessRun is the number of consecutive positions whose records without a key go to the same partition. It is large enough for
// whole batches. It must not change, because stored data depends on it.
const keylessRun = 1000

// keylessRuleName is the name of all rules that ignore keys.
const keylessRuleName = "keyless"

// String returns the name under which the rule is saved.
func (r SavedPartitioner) String() string {
	if r.IgnoreKeys {
		return keylessRuleName
	}
	return r.Scheme.String()
}

// ParseSavedPartitioner returns the rule for a name that String has returned.
func ParseSavedPartitioner(name string) (SavedPartitioner, error) {
	if name == keylessRuleName {
		return SavedPartitioner{IgnoreKeys: true}, nil
	}
	for s := SchemeJava; s <= SchemeConsistentRandom; s++ {
		if s.String() == name {
			return SavedPartitioner{Scheme: s}, nil
		}
	}
	return SavedPartitioner{}, fmt.Errorf("the partitioner %q is unknown: a newer omnibus may have saved it", name)
}

// NewPicker returns the Picker for a topic with the given number of partitions, at least 1.
func (r SavedPartitioner) NewPicker(partitions int32) Picker {
	return Picker{rule: r, partitions: partitions, divisor: NewFastModulo(int(partitions))}
}

// Picker picks the partition of each stored record.
type Picker struct {
	rule       SavedPartitioner
	partitions int32
	divisor    FastModulo // of partitions
}

// Partition returns the partition of the record at a position.
func (p *Picker) Partition(key []byte, position uint64) int32 {
	if !p.rule.IgnoreKeys {
		if p.rule.Scheme == SchemeJava && key != nil { // the case of nearly all records
			return p.divisor.Remainder(JavaHash(key))
		}
		if n, keyed := p.rule.Scheme.Partition(key, p.partitions); keyed {
			return n
		}
	}
	run := position / keylessRun
	if run>>32 != 0 { // too large for the divisor
		run %= uint64(p.partitions)
	}
	return p.divisor.Remainder(uint32(run))
}
