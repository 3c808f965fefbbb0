package compare

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/bench/internal/client"
	"github.com/omnibus-kafka/omnibus/bench/internal/measure"
	"github.com/omnibus-kafka/omnibus/bench/internal/workload"
)

// Summary summarizes the rounds of one client with one workload.
type Summary struct {
	Client   string `json:"client"`
	Workload string `json:"workload"`
	// Rounds is the number of rounds.
	Rounds int `json:"rounds"`
	// CPUNanosMin and CPUNanosMedian are the CPU nanoseconds for each record.
	CPUNanosMin    float64 `json:"cpu_ns_per_record_min"`
	CPUNanosMedian float64 `json:"cpu_ns_per_record_median"`
	// RateMedian is the median of the records per second, over the rounds without a failure.
	RateMedian float64 `json:"records_per_second_median"`
	// P50 and P99 are the medians of the rounds' latencies, 0 if none was measured.
	P50 time.Duration `json:"p50_median_ns,omitempty"`
	P99 time.Duration `json:"p99_median_ns,omitempty"`
	// Resumed is the median time from the end of an outage until records arrived, over the rounds without a failure.
	Resumed time.Duration `json:"resumed_median_ns,omitempty"`
	// Failures is the number of rounds in which the client did not deliver its records on an emulated network.
	Failures int `json:"failures,omitempty"`
	// Best is the round with the least CPU time. Figures that are not in Summary are taken from it.
	Best measure.Result `json:"best"`
}

// Summarize groups results by workload and client, in the order in which they first appear.
func Summarize(results []measure.Result) []Summary {
	type key struct{ workload, client string }
	var order []key
	rounds := make(map[key][]measure.Result)
	for _, r := range results {
		k := key{r.Workload, r.Client}
		if rounds[k] == nil {
			order = append(order, k)
		}
		rounds[k] = append(rounds[k], r)
	}
	summaries := make([]Summary, 0, len(order))
	for _, k := range order {
		all := rounds[k]
		best := slices.MinFunc(all, func(a, b measure.Result) int { return cmp.Compare(a.CPUNanos, b.CPUNanos) })
		delivered := slices.DeleteFunc(slices.Clone(all), func(r measure.Result) bool { return r.Failure != "" })
		summaries = append(summaries, Summary{
			Client: k.client, Workload: k.workload, Best: best, Rounds: len(all), Failures: len(all) - len(delivered),
			Resumed:        time.Duration(medianOf(delivered, func(r measure.Result) float64 { return float64(r.Resumed) })),
			CPUNanosMin:    best.CPUNanos,
			CPUNanosMedian: medianOf(all, func(r measure.Result) float64 { return r.CPUNanos }),
			RateMedian:     medianOf(delivered, func(r measure.Result) float64 { return r.RecordsPerSecond }),
			P50:            time.Duration(medianOf(all, P50)),
			P99:            time.Duration(medianOf(all, P99)),
		})
	}
	return summaries
}

// P50 returns the median latency of a run in nanoseconds, 0 if none was measured.
func P50(r measure.Result) float64 {
	if r.Latency == nil {
		return 0
	}
	return float64(r.Latency.P50)
}

// P99 returns the 99th percentile of a run's latency in nanoseconds, 0 if none was measured.
func P99(r measure.Result) float64 {
	if r.Latency == nil {
		return 0
	}
	return float64(r.Latency.P99)
}

func medianOf(results []measure.Result, figure func(measure.Result) float64) float64 {
	var all []float64
	for _, r := range results {
		all = append(all, figure(r))
	}
	return median(all)
}

// median returns the median and sorts its argument. It returns 0 if there are no figures.
func median(all []float64) float64 {
	n := len(all)
	if n == 0 {
		return 0
	}
	slices.Sort(all)
	return (all[(n-1)/2] + all[n/2]) / 2
}

// FindSummary returns the summary of a client with a workload.
func FindSummary(summaries []Summary, client, workload string) (Summary, bool) {
	i := slices.IndexFunc(summaries, func(s Summary) bool { return s.Client == client && s.Workload == workload })
	if i < 0 {
		return Summary{}, false
	}
	return summaries[i], true
}

// BestRival returns the best client with the workload, without ours and the references. The best client is that with the least
// CPU time, or, on an emulated network or if callers wait for their records, the fastest one. A client with more rounds than
// the others wins, because it was the best one when the pairs were chosen.
func BestRival(summaries []Summary, ours string, w workload.Workload) (best Summary, ok bool) {
	for _, s := range summaries {
		if s.Workload != w.ID || s.Client == ours || client.IsReference(s.Client) {
			continue
		}
		more := s.Rounds - best.Rounds
		if w.Network.IsMostlyIdle() { // all clients run all rounds
			more = 0
		}
		if !ok || more > 0 || more == 0 && rankingScore(s, w) < rankingScore(best, w) {
			best, ok = s, true
		}
	}
	return best, ok
}

// rankingScore returns the figure by which the clients are ranked with a workload; less is better.
func rankingScore(s Summary, w workload.Workload) float64 {
	switch {
	case s.Failures > s.Rounds/2:
		return math.Inf(1)
	case w.Network != nil && w.Network.Outage > 0:
		return float64(s.Resumed)
	case w.Network != nil:
		return -s.RateMedian
	case w.Steady:
		return s.CPUNanosMedian
	case w.Drive == workload.Throughput:
		return s.CPUNanosMin
	case w.Goroutines > 1:
		return -s.RateMedian
	}
	return float64(s.P50)
}

// AbovePacer returns the median CPU nanoseconds that a client adds to each record of a steady load.
func AbovePacer(summaries []Summary, s Summary) float64 {
	pacer, _ := FindSummary(summaries, client.PacerName, s.Workload)
	return s.CPUNanosMedian - pacer.CPUNanosMedian
}

// Ratio returns our figure divided by that of the best rival: the least CPU time for each record, for a steady load AbovePacer, under
// strain the median latency or the callers' time, or on an emulated network the median time for the records or for resuming.
// It returns 0 if there is no rival, or if either mostly failed.
func Ratio(summaries []Summary, ours string, w workload.Workload) float64 {
	own, ran := FindSummary(summaries, ours, w.ID)
	rival, ok := BestRival(summaries, ours, w)
	switch {
	case !ran || !ok || math.IsInf(rankingScore(own, w), 1) || math.IsInf(rankingScore(rival, w), 1):
		return 0
	case w.Steady:
		return AbovePacer(summaries, own) / AbovePacer(summaries, rival)
	case w.Strain != nil && w.Drive == workload.Paced:
		return float64(own.P50) / float64(rival.P50)
	case w.Strain != nil:
	case w.Network == nil:
		return own.CPUNanosMin / rival.CPUNanosMin
	case w.Network.Outage > 0:
		return rankingScore(own, w) / rankingScore(rival, w)
	}
	return rival.RateMedian / own.RateMedian
}

// PairedRatios returns the ratios of our figure to the rival's, for each round in which both ran.
func PairedRatios(results []measure.Result, ours, rival, workload string, figure func(measure.Result) float64) []float64 {
	var ratios []float64
	for _, a := range results {
		for _, b := range results {
			if a.Client == ours && b.Client == rival && a.Workload == workload && b.Workload == workload && a.Round == b.Round {
				if theirs := figure(b); theirs > 0 {
					ratios = append(ratios, figure(a)/theirs)
				}
			}
		}
	}
	return ratios
}

// Median returns the median of the ratios, 0 if there are none.
func Median(ratios []float64) float64 { return median(slices.Clone(ratios)) }
