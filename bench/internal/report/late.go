package report

import (
	"fmt"

	"github.com/omnibus-kafka/omnibus/bench/internal/compare"
	"github.com/omnibus-kafka/omnibus/bench/internal/workload"
)

// late writes the table of the workloads with late answers. They are compared by records per second; CPU time is also shown.
func (p *page) late() {
	var late []workload.Workload
	for _, w := range p.Workloads {
		if w.AnswerAfter > 0 && p.ran(w) {
			late = append(late, w)
		}
	}
	if len(late) == 0 {
		return
	}
	p.line("## Where answers take long\n")
	p.line("Records per second while the broker delays each answer, like a broker in another region or on an object store. Above a ratio of")
	p.line("1.00, %s is faster.\n", p.ours)
	p.table("", "workload", ">"+p.ours, "best rival", ">its records/s", ">ratio", "", ">CPU ns a record", ">its CPU ns")
	for _, w := range late {
		p.lateOne(w)
	}
	p.line("\nWith [everyone's defaults](#everyones-defaults) some clients do not wait for answers, so the delay does not slow them.\n")
}

func (p *page) lateOne(w workload.Workload) {
	own, _ := compare.Of(p.summaries, p.ours, w.ID)
	cells := []string{w.ID, w.Title, nanos(own.RateMedian), "-", "-", "-", "", nanos(own.CPUNanosMedian), "-"}
	if rival, ok := compare.BestRival(p.summaries, p.ours, w); ok {
		ratio := own.RateMedian / rival.RateMedian
		cells[3], cells[4], cells[5] = rival.Client, nanos(rival.RateMedian), fmt.Sprintf("**%.2f**", ratio)
		if ratio < 1 {
			cells[6] = "lost"
		}
		cells[8] = nanos(rival.CPUNanosMedian)
	}
	p.row(cells...)
}
