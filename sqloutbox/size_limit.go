package sqloutbox

import (
	"math"
	"sort"
	"strconv"

	"github.com/omnibus-kafka/omnibus"
)

// sizeLimit says which rows are rejected by their size, without being read. A row that an earlier relay with a higher limit may have
// sent must be read, because it has a sequence. So each relay saves the limit, and the next one continues it.
type sizeLimit struct {
	Bytes int64 `json:"bytes"` // 0 for no limit
	// From is the position from which on no relay has sent a larger row.
	From uint64 `json:"from"`
	// Generation is that of the relay that has saved the limit. Nothing is known of one that has saved none.
	Generation int64 `json:"generation"`
}

// next returns the limit of a later relay. Earlier ones have handed over no row from the position unsent on.
func (s sizeLimit) next(bytes, generation int64, unsent uint64) sizeLimit {
	if s.Generation+1 == generation && 0 < s.Bytes && s.Bytes <= bytes {
		unsent = min(unsent, s.From)
	}
	return sizeLimit{bytes, unsent, generation}
}

// apply returns the first of rows that have the same limit, and that limit.
func (s sizeLimit) apply(rows []outboxRowRef) (_ []outboxRowRef, most int64) {
	switch before := sort.Search(len(rows), func(i int) bool { return rows[i].position >= s.From }); {
	case s.Bytes == 0:
		return rows, math.MaxInt64
	case before > 0:
		return rows[:before], math.MaxInt64
	}
	return rows, s.Bytes
}

// requestBytesMax returns the effective max.request.size, which no record can exceed.
func requestBytesMax(config omnibus.Config) (bytes int64) {
	for _, p := range config.Properties() {
		if p.Name == "max.request.size" {
			bytes, _ = strconv.ParseInt(p.Value, 10, 32) // Open rejects an invalid one
		}
	}
	return bytes
}
