package folder

import "testing"

func TestLimitsFor_LeavesDescriptorsForTheJournal(t *testing.T) {
	const perSession, perLingering = 3, 2
	for _, descriptors := range []int{128, 256, 1024, 4096, 1 << 20} {
		l := limitsFor(descriptors)
		if used := perSession*l.sessions + perLingering*l.lingering + l.idle; l.sessions < 1 || used > descriptors-16 {
			t.Errorf("%d descriptors: %+v may use %d", descriptors, l, used)
		}
	}
}
