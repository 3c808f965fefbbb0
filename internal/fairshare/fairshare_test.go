package fairshare

import (
	"sort"
	"testing"
)

func TestTheRoomDwindlesSlowly(t *testing.T) {
	const total = 1 << 30
	rule := Rule{Factor: 18, ReserveBytes: total / 20}
	leastFor := map[int]int{1: total / 100 * 89, 2: 40 << 20, 51: 256 << 10, 1001: 2 << 10, 1501: 2 << 10}

	free := int64(total)
	for topic := 1; topic <= 1501; topic++ {
		taken := sort.Search(total, func(n int) bool { return !rule.Allows(0, int64(n+1), free) })
		if taken < leastFor[topic] {
			t.Errorf("topic %d may hold %d bytes, want %d", topic, taken, leastFor[topic])
		}
		free -= int64(taken)
	}
}

func TestNoMoreIsAllowedThanIsFree(t *testing.T) {
	if (Rule{}).Allows(0, 2, 1) || !(Rule{}).Allows(0, 1, 1) {
		t.Error("want exactly the free byte")
	}
}
