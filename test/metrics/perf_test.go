//go:build perf

package metrics

import (
	"math"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

// TestPerfPrometheusKnowsWhatTheProgramKnows compares the dashboard's 99th percentile with that of the program's own clock.
func TestPerfPrometheusKnowsWhatTheProgramKnows(t *testing.T) {
	const scrapeEvery, rateOver = 200 * time.Millisecond, 3 * time.Second
	testutil.RequireProgram(t, "prometheus")
	var own latencies
	servers, query := startBoth(t, startLoad(t, own.add), scrapeEvery), filled(latency, rateOver.String())
	for name, s := range servers {
		s.eventually(name, func() error { _, err := s.query(query); return err })
	}
	time.Sleep(rateOver)
	for name, s := range servers {
		values, err := s.query(query)
		if err != nil {
			t.Fatal(err)
		}
		want := own.p99(rateOver)
		t.Logf("%s: 99 of 100 records took at most %.4f s, by the program's own clock %.4f s", name, values[0], want)
		if name == "native histograms" && math.Abs(values[0]/want-1) > .25 {
			t.Errorf("%s: more than two buckets of 9 %% apart", name)
		}
		if math.Abs(float64(bucketOf(values[0])-bucketOf(want))) > 1 {
			t.Errorf("%s: more than a bucket apart", name)
		}
	}
}

// measured is the duration of a record, and the time of its acknowledgement.
type measured struct {
	took  time.Duration
	ended time.Time
}

// latencies has the latency of each record, by the program's own clock.
type latencies struct {
	mu  sync.Mutex
	all []measured
}

func (l *latencies) add(took time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.all = append(l.all, measured{took, time.Now()})
}

// p99 returns the 99th percentile of the latest records, in seconds.
func (l *latencies) p99(lately time.Duration) float64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	var latest []time.Duration
	for _, record := range l.all {
		if time.Since(record.ended) < lately {
			latest = append(latest, record.took)
		}
	}
	slices.Sort(latest)
	return latest[len(latest)*99/100].Seconds()
}

// bucketOf returns the index of the classic bucket of a time.
func bucketOf(seconds float64) int {
	bounds := []float64{.001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10, 30, 60}
	n, _ := slices.BinarySearch(bounds, seconds)
	return n
}
