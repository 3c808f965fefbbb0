package report

import (
	"fmt"
	"slices"

	"github.com/omnibus-kafka/omnibus/bench/internal/client"
	"github.com/omnibus-kafka/omnibus/bench/internal/compare"
	"github.com/omnibus-kafka/omnibus/bench/internal/workload"
)

// writeNetworkResults writes the table of the workloads with a network profile, with a column for each client.
func (p *page) writeNetworkResults() {
	workloads := slices.DeleteFunc(slices.Clone(p.Workloads), func(w workload.Workload) bool { return w.Network == nil || !p.hasResults(w) })
	if len(workloads) == 0 {
		return
	}
	p.writeLine("## On slow networks\n")
	p.writeLine("The link has high latency, packet loss, low bandwidth or an outage. Figures are MB/s, 0 if no record was acknowledged; in Z, seconds from the end of the outage")
	p.writeLine("until records arrive; in K8, milliseconds for a transaction. The ratio is %s's time divided by the best rival's.\n", p.ours)
	var clients []string
	columns := []string{"", "workload"}
	for _, c := range p.Candidates {
		if !client.IsReference(c.Name) && c.Missing == "" {
			clients, columns = append(clients, c.Name), append(columns, ">"+c.Name)
		}
	}
	p.writeTableHeader(append(columns, ">ratio", "")...)
	for _, w := range workloads {
		cells := []string{w.ID, w.Title}
		for _, name := range clients {
			cells = append(cells, p.networkCell(name, w))
		}
		p.writeRow(append(cells, p.ratioCells(w)...)...)
	}
	p.writeLine("\nFigures are medians over the rounds, without a warm-up. Records have 1 KiB and go to %d partitions unless the title says otherwise; in Z,", workload.NetworkPartitions)
	p.writeLine("100 small records per second. Each client has %d MiB for records. %s keeps its other defaults, and the rivals have [the usual settings](#how-it-was-measured).", workload.NetworkBufferBytes>>20, p.ours)
	p.writeLine("K1 to K8 go to one node of Kafka with its default socket buffers of 100 KiB. The other rows go to the broker that acknowledges at once, whose")
	p.writeLine("buffers Linux tunes, as with `socket.receive.buffer.bytes=-1`. A run ends after 10 s at the latest in P to T, and after 20 s in K1 to K8.")
	p.writeLine("Z ignores records that timed out. The emulated link delays and drops IP packets of 9,000 bytes (bench/internal/netem);")
	p.writeLine("%s.\n", p.Machine.TCP)
}

// ratioCells returns the cells for the ratio and for the mark of a worse result.
func (p *page) ratioCells(w workload.Workload) []string {
	own, _ := compare.FindSummary(p.summaries, p.ours, w.ID)
	ratio, cells := compare.Ratio(p.summaries, p.ours, w), []string{"-", ""}
	if ratio > 0 {
		cells[0] = fmt.Sprintf("**%.2f**", ratio)
	}
	if ratio >= 1.005 || own.Failures > 0 {
		cells[1] = "worse"
	}
	return cells
}

// networkCell returns a client's cell.
func (p *page) networkCell(name string, w workload.Workload) string {
	s, ok := compare.FindSummary(p.summaries, name, w.ID)
	figure := fmt.Sprintf("%.3g", s.RateMedian*float64(w.ValueBytes)/1e6)
	if w.Network.Outage > 0 {
		figure = fmt.Sprintf("%.2f", s.Resumed.Seconds())
	}
	if w.Transaction > 0 {
		figure = fmt.Sprintf("%.0f", 1000*float64(w.Transaction)/s.RateMedian)
	}
	switch {
	case !ok:
		return "-"
	case s.Failures == s.Rounds:
		return "failed"
	case s.Failures > 0:
		return fmt.Sprintf("%s, failed in %d of %d", figure, s.Failures, s.Rounds)
	}
	return figure
}
