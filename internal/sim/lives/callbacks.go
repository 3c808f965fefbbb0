package lives

import "math/rand/v2"

// StuckCallbacks is the feature in which a callback blocks while its process has little time to close.
func (features) StuckCallbacks() Feature {
	return Feature{Draw: func(dice *rand.Rand, p *Program) {
		for _, life := range p.Lives {
			if life.End.Kind == Interrupted && dice.IntN(3) == 0 {
				life.Records[dice.IntN(len(life.Records))].Blocks = true
			}
		}
	}}
}
