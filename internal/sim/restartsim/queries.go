package restartsim

import (
	"math/rand/v2"
	"time"
)

// Queries is the feature that makes DescribeProducers fail from some process on, or report old states for a while.
func (features) Queries() Feature {
	return Feature{
		Draw: func(rng *rand.Rand, p *Program) {
			if rng.IntN(4) > 0 {
				return
			}
			t, life := Fault{Feature: "Queries", N: rng.IntN(2)}, &p.Lives[rng.IntN(len(p.Lives))]
			if rng.IntN(2) == 0 {
				t.Lasts = time.Duration(1+rng.IntN(10_000)) * time.Millisecond
			}
			life.Before = append(life.Before, t)
		},
		Do: func(w Environment, t Fault) {
			if t.Lasts > 0 {
				w.LagProducerStates(t.Lasts)
			} else {
				w.FailDescribeProducers(t.N == 1)
			}
		},
	}
}

// Undescribed is the feature of brokers that lack DescribeProducers.
func (features) Undescribed() Feature {
	return Feature{Draw: func(rng *rand.Rand, p *Program) { p.Undescribed = rng.IntN(8) == 0 }}
}
