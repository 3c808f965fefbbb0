package report

import (
	"fmt"

	"github.com/omnibus-kafka/omnibus/bench/internal/client"
	"github.com/omnibus-kafka/omnibus/bench/internal/compare"
	"github.com/omnibus-kafka/omnibus/bench/internal/workload"
)

// writeSteadyResults writes the table of the steady loads.
func (p *page) writeSteadyResults() {
	p.writeLine("## At a service's rate\n")
	p.writeLine("Keyed records arrive at random moments, for %d partitions unless the title says otherwise. The broker acknowledges at once.\nThe pacer is that load with a client that", workload.SteadyPartitions)
	p.writeLine("does nothing. CPU times are microseconds per record above the pacer's, and medians over the rounds. Below a ratio of 1.00, %s uses less.", p.ours)
	p.writeLine("Latency is the median time from a record's moment to its acknowledgement.\n")
	p.writeTableHeader("", "workload", ">pacer", ">"+p.ours, "best rival", ">its µs", ">ratio", "", ">floor", ">latency ms", ">the rival's", ">requests/s", ">the rival's")
	for _, w := range p.Workloads {
		if rival, ok := compare.BestRival(p.summaries, p.ours, w); ok && p.hasResults(w) {
			p.writeSteadyRow(w, rival)
		}
	}
	p.writeLine("")
}

func (p *page) writeSteadyRow(w workload.Workload, rival compare.Summary) {
	micros := func(nanos float64) string { return fmt.Sprintf("%.1f", nanos/1000) }
	added := func(s compare.Summary) string { return micros(compare.AbovePacer(p.summaries, s)) }
	requests := func(s compare.Summary) string {
		return formatNanos(float64(s.Best.Wire.Requests) / float64(s.Best.Records) * float64(w.Rate))
	}
	own, _ := compare.FindSummary(p.summaries, p.ours, w.ID)
	pacer, _ := compare.FindSummary(p.summaries, client.PacerName, w.ID)
	floor := "-"
	if s, ok := compare.FindSummary(p.summaries, client.FloorName, w.ID); ok {
		floor = added(s)
	}
	ratio := p.ratioCells(w)
	p.writeRow(w.ID, w.Title, micros(pacer.CPUNanosMedian), added(own), rival.Client, added(rival), ratio[0], ratio[1], floor,
		millis(own.P50), millis(rival.P50), requests(own), requests(rival))
}
