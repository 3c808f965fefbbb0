package lives

import (
	"math/rand/v2"
	"strconv"
)

// SmallBuffer is the feature in which a process refuses Wide records for lack of memory, not for the size of its requests.
// Such a process cannot even repeat the requests of an earlier one.
func (features) SmallBuffer() Feature {
	return Feature{Draw: func(dice *rand.Rand, p *Program) {
		for i := range p.Lives {
			if life := &p.Lives[i]; life.Settings["max.request.size"] == strconv.Itoa(NarrowBytes) && dice.IntN(2) == 0 {
				life.set("buffer.memory", NarrowBytes)
				life.set("batch.size", 100)
			}
		}
	}}
}
