//go:build perf

package live

import (
	"math"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

func TestPerfThePageShowsAHighRate(t *testing.T) {
	s := start(t, load{topics: 3, partitions: 6, rate: 200_000})
	tab := browser(t, "en-US")
	tab.do(chromedp.Navigate(s.url))
	tab.says("h1", `^\d{3},\d{3} records/s, p99 [\d.]+ m?s; .+\.$`)
	tab.says(".way", `(?s)Acknowledged\s+\d{3},\d{3}/s`)
	tab.says(".partitions", `(?s)Records/s\s+(clicks|orders|payments)/\d.*\s\d+,\d{3}\b`)
}

// TestPerfThePageIsThereAtOnce loads the page several times, because a busy machine may be slow once.
func TestPerfThePageIsThereAtOnce(t *testing.T) {
	s := start(t, load{topics: 1, partitions: 1, rate: 1000})
	tab := browser(t, "en-US")
	least := math.Inf(1)
	for range 5 {
		tab.do(chromedp.Navigate(s.url))
		tab.says("h1", `records/s`)
		least = min(least, tab.firstPaint())
	}
	testutil.Goal(t, least <= 1000, "first paint after %.0f ms, want at most 1000", least)
}
