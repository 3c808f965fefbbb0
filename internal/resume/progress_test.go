package resume

import (
	"errors"
	"testing"

	"github.com/omnibus-kafka/omnibus/internal/recovery"
)

// After a refused record, sequences start again in the next epoch.
func TestAnOlderMarkIsInDoubtWhereLaterEpochsFollow(t *testing.T) {
	m := Mark{ProducerID: 1, Epoch: 3, Next: 2}
	own := []recovery.Own{{Epoch: 3, Count: 2}, {Epoch: 4, Offset: 2, Count: 5}}
	for name, e := range map[string]recovery.Evidence{
		"remembered": {Remembered: true, Epoch: 4, Last: 4},
		"forgotten":  {Read: true, Own: own},
	} {
		if p, err := m.Progress(&e); err != nil || !errors.Is(p.Doubt, errOldMark) {
			t.Errorf("%s: %+v, %v; want a doubt", name, p, err)
		}
	}
	if p, err := m.Progress(&recovery.Evidence{Read: true, Own: own[:1]}); err != nil || p.Doubt != nil || p.Next != 2 || p.Skip != 0 {
		t.Errorf("%+v, %v; want to go on at number 2", p, err)
	}
}
