package idempotence

import "testing"

func TestAGapBeforeACompactedBatchMayHaveHadOurRecords(t *testing.T) {
	acked, between, compacted := logged{us, 3, 0, 0, 10}, logged{others, 0, 0, 10, 25}, logged{others, 0, 25, 35, 5}
	for name, c := range map[string]struct {
		log          []logged
		start, since int64
		removed      bool
	}{
		"after the acked batch":  {[]logged{acked, compacted}, 0, 1012, true},
		"after the log's start":  {[]logged{compacted}, 12, 1012, true},
		"before the log's start": {[]logged{compacted}, 35, 1012, true},
		"no gap":                 {[]logged{acked, between, compacted}, 0, 1035, false},
		"too old":                {[]logged{acked, compacted}, 0, 1040, false},
	} {
		for limit := 1; limit <= 3; limit++ {
			l := newLeader(t)
			l.log, l.start, l.fetchLimit, l.compacted = c.log, c.start, limit, map[int64]int64{35: 3}
			if e := l.ask(func(q *StateQuery) { q.SinceMillis = c.since }); !e.Scanned || e.RemovedLast != c.removed || len(e.Own) > 1 {
				t.Errorf("%s, %d batches per fetch: %+v", name, limit, e)
			}
		}
	}
}
