package report

import (
	"fmt"
	"time"

	"github.com/omnibus-kafka/omnibus/bench/internal/compare"
	"github.com/omnibus-kafka/omnibus/bench/internal/measure"
	"github.com/omnibus-kafka/omnibus/bench/internal/workload"
)

// writeKafkaResults writes the results of the real cluster.
func (p *page) writeKafkaResults() {
	if p.Kafka == "" {
		return
	}
	p.writeLine("## On Kafka\n")
	p.writeLine("Three nodes of Apache Kafka %s on the same machine, replication factor 3. Figures are medians over the rounds. Latency is the time from the", p.Kafka)
	p.writeLine("call to the acknowledgement; in M it starts at the record's scheduled send time.\n")
	for _, w := range p.Workloads {
		if w.UsesLocalKafka() && p.hasResults(w) {
			p.writeKafkaWorkload(w)
		}
	}
	p.writeLine("A pair is a round in which %s and the rival ran one after the other. Each ratio is %s's figure divided by the rival's, as the", p.ours, p.ours)
	p.writeLine("median over the pairs.\n")
	p.writeTableHeader("", "rival", ">pairs", ">p50", ">p99", ">worse p99 in", ">records/s", ">CPU")
	for _, w := range p.Workloads {
		if w.UsesLocalKafka() && p.hasResults(w) {
			p.writePairedRatios(w)
		}
	}
	p.writeLine("")
}

func (p *page) writeKafkaWorkload(w workload.Workload) {
	p.writeLine("**%s: %s**, with a linger of %v\n", w.ID, w.Title, w.Linger)
	p.writeTableHeader("client", ">records/s", ">p50 ms", ">p99 ms", ">CPU ns per record", ">rounds")
	for _, c := range p.Candidates {
		if s, ok := compare.FindSummary(p.summaries, c.Name, w.ID); ok {
			p.writeRow(c.Name, formatNanos(s.RateMedian), millis(s.P50), millis(s.P99), formatNanos(s.CPUNanosMedian), fmt.Sprint(s.Rounds))
		}
	}
	p.writeLine("")
}

// writePairedRatios writes the comparison with the best rival, by the ratios of the pairs.
func (p *page) writePairedRatios(w workload.Workload) {
	rival, ok := compare.BestRival(p.summaries, p.ours, w)
	if !ok {
		return
	}
	ratios := func(figure func(measure.Result) float64) []float64 {
		return compare.PairedRatios(p.Results, p.ours, rival.Client, w.ID, figure)
	}
	rates := ratios(func(r measure.Result) float64 { return r.RecordsPerSecond })
	cells := []string{w.ID, rival.Client, fmt.Sprint(len(rates)), "-", "-", "-",
		fmt.Sprintf("%.2f", compare.Median(rates)),
		fmt.Sprintf("%.2f", compare.Median(ratios(func(r measure.Result) float64 { return r.CPUNanos })))}
	if w.Drive != workload.Throughput {
		p99 := ratios(compare.P99)
		worse := 0
		for _, ratio := range p99 {
			if ratio > 1 {
				worse++
			}
		}
		cells[3] = fmt.Sprintf("%.2f", compare.Median(ratios(compare.P50)))
		cells[4], cells[5] = fmt.Sprintf("%.2f", compare.Median(p99)), fmt.Sprintf("%d of %d", worse, len(p99))
	}
	p.writeRow(cells...)
}

func millis(d time.Duration) string {
	if d == 0 {
		return "-"
	}
	return fmt.Sprintf("%.2f", d.Seconds()*1000)
}
