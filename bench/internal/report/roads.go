package report

import (
	"fmt"
	"slices"

	"github.com/omnibus-kafka/omnibus/bench/internal/client"
	"github.com/omnibus-kafka/omnibus/bench/internal/compare"
	"github.com/omnibus-kafka/omnibus/bench/internal/workload"
)

// roads writes the table of the workloads on roads, with a column for each client.
func (p *page) roads() {
	roads := slices.DeleteFunc(slices.Clone(p.Workloads), func(w workload.Workload) bool { return w.Road == nil || !p.ran(w) })
	if len(roads) == 0 {
		return
	}
	p.line("## On roads\n")
	p.line("Roads are distant, lossy, narrow or interrupted lines. Figures are MB/s, 0 if no record was acknowledged; in Z, seconds from the line's return")
	p.line("until records arrive. The ratio is %s's time divided by the best rival's.\n", p.ours)
	var clients []string
	columns := []string{"", "workload"}
	for _, c := range p.Candidates {
		if c.Name != client.FloorName && c.Missing == "" {
			clients, columns = append(clients, c.Name), append(columns, ">"+c.Name)
		}
	}
	p.table(append(columns, ">ratio", "")...)
	for _, w := range roads {
		cells := []string{w.ID, w.Title}
		for _, name := range clients {
			cells = append(cells, p.onRoad(name, w))
		}
		p.row(append(cells, p.verdict(w)...)...)
	}
	p.line("\nFigures are medians over the rounds, without a warm-up. Records have 1 KiB and go to %d partitions unless the title says otherwise; in Z,", workload.RoadPartitions)
	p.line("100 small records a second. Each client has %d MiB for records. %s keeps its other defaults, and the rivals have the settings below.", workload.RoadBufferBytes>>20, p.ours)
	p.line("In P to T a run ends after 10 s at the latest; Z ignores records that timed out. The line delays and drops IP packets of 9,000 bytes (bench/internal/line);")
	p.line("%s.\n", p.Machine.TCP)
}

// verdict returns the cells for the ratio and for a defeat.
func (p *page) verdict(w workload.Workload) []string {
	own, _ := compare.Of(p.summaries, p.ours, w.ID)
	ratio, cells := compare.Ratio(p.summaries, p.ours, w), []string{"-", ""}
	if ratio > 0 {
		cells[0] = fmt.Sprintf("**%.2f**", ratio)
	}
	if ratio >= 1.005 || own.Failures > 0 {
		cells[1] = "lost"
	}
	return cells
}

// onRoad returns a client's cell.
func (p *page) onRoad(name string, w workload.Workload) string {
	s, ok := compare.Of(p.summaries, name, w.ID)
	figure := fmt.Sprintf("%.3g", s.RateMedian*float64(w.ValueBytes)/1e6)
	if w.Road.Outage > 0 {
		figure = fmt.Sprintf("%.2f", s.Resumed.Seconds())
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
