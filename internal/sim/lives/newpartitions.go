package lives

import (
	"math/rand/v2"
	"time"
)

// NoSuchPartition is a partition that no topic ever gets.
const NoSuchPartition = 99

// NewPartitions is the feature in which records name a partition that their writer has just added, while metadata is slow,
// or one that does not exist. A quarter of the programs have it.
func (features) NewPartitions() Feature {
	return Feature{
		Draw: func(dice *rand.Rand, p *Program) {
			if dice.IntN(4) > 0 {
				return
			}
			for i := range p.Lives {
				life := &p.Lives[i]
				at, delay := 1+dice.IntN(len(life.Records)-1), time.Duration(dice.IntN(400))*time.Millisecond
				r := &life.Records[at]
				switch dice.IntN(3) {
				case 0:
					r.AddsPartition, life.Records[at-1].Pause = true, 3*delay // so that the process knows the topic from before
					life.During = append(life.During, Trouble{Feature: "NewPartitions", Lasts: delay})
				case 1:
					if !p.Copies { // as for records that are too large
						r.Partition = 1 + NoSuchPartition
					}
				}
			}
		},
		Do: func(w World, t Trouble) { w.DelayMetadata(t.Lasts) },
	}
}
