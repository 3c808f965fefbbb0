package restartsim

import (
	"math/rand/v2"
	"time"
)

// Operator is an Environment in which people change the source and the topics. Other worlds ignore the features of this file.
type Operator interface {
	// RemoveLogs lets another producer write to each partition, and then deletes all records.
	RemoveLogs()
	// Edit changes the source while no process runs, in a way that the seed chooses: it deletes waiting records, or replaces a
	// part of the source by an older one.
	Edit(seed uint64)
	// Clone copies the source after a time, adds records to the copy, and sends it beside the original.
	Clone(after time.Duration, records int)
	// ExpireProducersOften makes the brokers reject one in n requests of the current process, and forget all producers then.
	ExpireProducersOften(n int)
}

// operatorAction returns a Feature.Do for an Operator.
func operatorAction(do func(Operator, Fault)) func(Environment, Fault) {
	return func(w Environment, t Fault) {
		if o, ok := w.(Operator); ok {
			do(o, t)
		}
	}
}

// Retention is the feature that deletes the topics' records between two processes. In half of the cases the brokers also forget
// the producers. A fifth of the programs have it.
func (features) Retention() Feature {
	return Feature{
		Draw: func(rng *rand.Rand, p *Program) {
			if rng.IntN(5) > 0 {
				return
			}
			process := &p.Lives[1+rng.IntN(len(p.Lives)-1)]
			if process.Before = append(process.Before, Fault{Feature: "Retention"}); rng.IntN(2) == 0 {
				process.Before = append(process.Before, Fault{Feature: "Brokers"})
			}
		},
		Do: operatorAction(func(o Operator, _ Fault) { o.RemoveLogs() }),
	}
}

// Edits is the feature that changes the source between processes. A fifth of the programs have it.
func (features) Edits() Feature {
	return Feature{
		Draw: func(rng *rand.Rand, p *Program) {
			if rng.IntN(5) > 0 {
				return
			}
			for i := range p.Lives[1:] {
				if rng.IntN(2) == 0 {
					p.Lives[i+1].Before = append(p.Lives[i+1].Before, Fault{Feature: "Edits", N: rng.IntN(1 << 20)})
				}
			}
		},
		Do: operatorAction(func(o Operator, t Fault) { o.Edit(uint64(t.N)) }),
	}
}

// Clones is the feature that runs a copy of the source beside the original. The copy is made before a process starts, or while it
// runs. A fifth of the programs have it.
func (features) Clones() Feature {
	return Feature{
		Draw: func(rng *rand.Rand, p *Program) {
			if rng.IntN(5) > 0 {
				return
			}
			process := &p.Lives[rng.IntN(len(p.Lives))]
			after := time.Duration(rng.IntN(2)*rng.IntN(60)) * time.Millisecond
			process.During = append(process.During, Fault{Feature: "Clones", After: after, N: 1 + rng.IntN(40)})
		},
		Do: operatorAction(func(o Operator, t Fault) { o.Clone(t.After, t.N) }),
	}
}

// ShortExpiry is the feature in which brokers forget the producer between two batches of a process. A sixth of the programs have it.
func (features) ShortExpiry() Feature {
	return Feature{
		Draw: func(rng *rand.Rand, p *Program) {
			if rng.IntN(6) == 0 {
				process := &p.Lives[rng.IntN(len(p.Lives))]
				process.During = append(process.During, Fault{Feature: "ShortExpiry", N: 2 + rng.IntN(8)})
			}
		},
		Do: operatorAction(func(o Operator, t Fault) { o.ExpireProducersOften(t.N) }),
	}
}
