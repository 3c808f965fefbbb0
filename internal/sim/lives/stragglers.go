package lives

import (
	"math/rand/v2"
	"time"
)

// Stragglers is the feature that holds back some requests for so long that they arrive during a later process. Half of the
// programs have it.
func (features) Stragglers() Feature {
	return Feature{
		Draw: func(dice *rand.Rand, p *Program) {
			if dice.IntN(2) == 0 {
				return
			}
			for i := range p.mortal() {
				held := Trouble{Feature: "Stragglers", N: 2 + dice.IntN(10), Lasts: time.Duration(50+dice.IntN(400)) * time.Millisecond}
				p.Lives[i].During = append(p.Lives[i].During, held)
			}
		},
		Do: func(w World, t Trouble) { w.HoldRequests(t.N, t.Lasts) },
	}
}
