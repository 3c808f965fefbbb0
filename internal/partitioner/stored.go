package partitioner

import "fmt"

// Stored is the rule for the partition of a record in a file, a journal or a table. Every process that sends the record must get
// the same partition, so the rule is saved with the state of the source.
type Stored struct {
	Scheme     Scheme
	IgnoreKeys bool
}

// keylessRun is the number of consecutive positions whose records without a key go to the same partition. It is large enough for
// whole batches. It must not change, because stored data depends on it.
const keylessRun = 1000

// keyless is the name of all rules that ignore keys.
const keyless = "keyless"

// String returns the name under which the rule is saved.
func (r Stored) String() string {
	if r.IgnoreKeys {
		return keyless
	}
	return r.Scheme.String()
}

// ParseStored returns the rule for a name that String has returned.
func ParseStored(name string) (Stored, error) {
	if name == keyless {
		return Stored{IgnoreKeys: true}, nil
	}
	for s := SchemeJava; s <= SchemeConsistentRandom; s++ {
		if s.String() == name {
			return Stored{Scheme: s}, nil
		}
	}
	return Stored{}, fmt.Errorf("the partitioner %q is unknown: a newer omnibus may have saved it", name)
}

// Over returns the Picker for a topic with the given number of partitions, at least 1.
func (r Stored) Over(partitions int32) Picker {
	return Picker{rule: r, partitions: partitions, divisor: NewDivisor(int(partitions))}
}

// Picker picks the partition of each stored record.
type Picker struct {
	rule       Stored
	partitions int32
	divisor    Divisor // of partitions
}

// Of returns the partition of the record at a position.
func (p *Picker) Of(key []byte, position uint64) int32 {
	if !p.rule.IgnoreKeys {
		if p.rule.Scheme == SchemeJava && key != nil { // the case of nearly all records
			return p.divisor.Remainder(JavaHash(key))
		}
		if n, keyed := p.rule.Scheme.Partition(key, p.partitions); keyed {
			return n
		}
	}
	return int32(position / keylessRun % uint64(p.partitions))
}
