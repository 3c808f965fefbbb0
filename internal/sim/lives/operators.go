package lives

import (
	"math/rand/v2"
	"time"
)

// Operator is a World in which people change the source and the topics. Other worlds ignore the features of this file.
type Operator interface {
	// RemoveLogs lets another producer write to each partition, and then deletes all records.
	RemoveLogs()
	// Edit changes the source while no process runs, in a way that the seed chooses: it deletes waiting records, or replaces a
	// part of the source by an older one.
	Edit(seed uint64)
	// Clone copies the source after a time, adds records to the copy, and sends it beside the original.
	Clone(after time.Duration, records int)
}

// operate returns a Feature.Do for an Operator.
func operate(do func(Operator, Trouble)) func(World, Trouble) {
	return func(w World, t Trouble) {
		if o, ok := w.(Operator); ok {
			do(o, t)
		}
	}
}

// Retention is the feature that deletes the topics' records between two processes. In half of the cases the brokers also forget
// the producers. A fifth of the programs have it.
func (features) Retention() Feature {
	return Feature{
		Draw: func(dice *rand.Rand, p *Program) {
			if dice.IntN(5) > 0 {
				return
			}
			life := &p.Lives[1+dice.IntN(len(p.Lives)-1)]
			if life.Before = append(life.Before, Trouble{Feature: "Retention"}); dice.IntN(2) == 0 {
				life.Before = append(life.Before, Trouble{Feature: "Brokers"})
			}
		},
		Do: operate(func(o Operator, _ Trouble) { o.RemoveLogs() }),
	}
}

// Edits is the feature that changes the source between processes. A fifth of the programs have it.
func (features) Edits() Feature {
	return Feature{
		Draw: func(dice *rand.Rand, p *Program) {
			if dice.IntN(5) > 0 {
				return
			}
			for i := range p.Lives[1:] {
				if dice.IntN(2) == 0 {
					p.Lives[i+1].Before = append(p.Lives[i+1].Before, Trouble{Feature: "Edits", N: dice.IntN(1 << 20)})
				}
			}
		},
		Do: operate(func(o Operator, t Trouble) { o.Edit(uint64(t.N)) }),
	}
}

// Clones is the feature that runs a copy of the source beside the original. The copy is made before a process starts, or while it
// runs. A fifth of the programs have it.
func (features) Clones() Feature {
	return Feature{
		Draw: func(dice *rand.Rand, p *Program) {
			if dice.IntN(5) > 0 {
				return
			}
			life := &p.Lives[dice.IntN(len(p.Lives))]
			after := time.Duration(dice.IntN(2)*dice.IntN(60)) * time.Millisecond
			life.During = append(life.During, Trouble{Feature: "Clones", After: after, N: 1 + dice.IntN(40)})
		},
		Do: operate(func(o Operator, t Trouble) { o.Clone(t.After, t.N) }),
	}
}
