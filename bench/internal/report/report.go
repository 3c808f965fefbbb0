// Package report writes the results for readers: a page of tables, and a chart for the README. It contains all results,
// including the ratios in which another client is better, and the reasons for missing ones.
package report

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/omnibus-kafka/omnibus/bench/internal/client"
	"github.com/omnibus-kafka/omnibus/bench/internal/compare"
	"github.com/omnibus-kafka/omnibus/bench/internal/measure"
	"github.com/omnibus-kafka/omnibus/bench/internal/workload"
)

// Report has the results of all runs.
type Report struct {
	// Quick is set for a short measurement.
	Quick bool
	// Day is the date of the report, Took its duration.
	Day     time.Time
	Took    time.Duration
	Machine Machine
	// Candidates are the clients, beginning with ours.
	Candidates []compare.Candidate
	Workloads  []workload.Workload
	Results    []measure.Result
	// Kafka is the version of the real cluster, "" if there was none. NoKafka is then the reason.
	Kafka, NoKafka string
	// NoRoads is the reason why workloads on roads were not run.
	NoRoads string
	// Failures are the errors of failed runs.
	Failures []error
}

// page writes a Report.
type page struct {
	Report
	summaries []compare.Summary
	ours      string
	out       strings.Builder
}

// The lines around the report in a page. The rest of the page is written by hand.
const (
	begin = "<!-- written by make bench, from here -->\n"
	end   = "<!-- written by make bench, to here -->\n"
)

// WriteMarkdown writes the page. It replaces the report in old by this one. If old contains no report, the page consists
// of this report alone.
func (r Report) WriteMarkdown(out io.Writer, old string) error {
	p := page{Report: r, summaries: compare.Summarize(r.Results), ours: r.Candidates[0].Name}
	before, rest, _ := strings.Cut(old, begin)
	_, after, found := strings.Cut(rest, end)
	if !found {
		before, after = "", ""
	}
	p.out.WriteString(before + begin)
	p.head()
	p.ratios()
	p.roads()
	p.onKafka()
	p.method()
	p.differences()
	p.defaults()
	p.gaps()
	p.figures()
	p.out.WriteString(end + after)
	_, err := io.WriteString(out, p.out.String())
	return err
}

func (p *page) line(format string, args ...any) { fmt.Fprintf(&p.out, format+"\n", args...) }

func (p *page) row(cells ...string) { p.line("| %s |", strings.Join(cells, " | ")) }

// table writes the heading of a table. Columns that begin with ">" contain numbers.
func (p *page) table(columns ...string) {
	rules := make([]string, len(columns))
	for i, column := range columns {
		rules[i] = "---"
		if name, number := strings.CutPrefix(column, ">"); number {
			columns[i], rules[i] = name, "--:"
		}
	}
	p.row(columns...)
	p.row(rules...)
}

func (p *page) head() {
	target := "bench"
	if p.Quick {
		target = "bench-quick"
	}
	m := p.Machine
	p.line("\nMeasured by `make %s` on %s, in %s: %s, %d cores, %s of memory, %s, %s.", target, p.Day.Format("2 January 2006"),
		p.Took.Round(time.Second), m.CPU, m.Cores, m.Memory, m.System, m.Go)
	if p.Quick {
		p.line("\n**A quick measurement, with few and short runs. `make bench` is more thorough.**")
	}
	p.line("\n![CPU time a record, as a multiple of omnibus's](bench.svg)\n")
}

// ran reports whether there are results of our client for the workload.
func (p *page) ran(w workload.Workload) bool {
	_, ok := compare.Of(p.summaries, p.ours, w.ID)
	return ok
}

// ratios writes the most important table, our CPU time compared with the best rival's.
func (p *page) ratios() {
	p.line("## CPU time\n")
	p.line("CPU nanoseconds per record, the minimum over the rounds, with a broker that acknowledges at once. Below a ratio of 1.00, %s uses less.\n", p.ours)
	p.table("", "workload", ">"+p.ours, "best rival", ">its ns", ">ratio", "", ">wire bytes", ">floor", ">of the floor")
	for _, w := range p.Workloads {
		if w.ByCPU() && p.ran(w) {
			p.ratio(w)
		}
	}
	p.line("\nWire bytes are %s's divided by the rival's. The floor is a minimal program that sends the same bytes (bench/internal/floor).\n", p.ours)
}

func (p *page) ratio(w workload.Workload) {
	own, _ := compare.Of(p.summaries, p.ours, w.ID)
	cells := []string{w.ID, w.Title, nanos(own.CPUNanosMin), "-", "-", "-", "", "-", "-", "-"}
	if rival, ok := compare.BestRival(p.summaries, p.ours, w); ok {
		ratio := own.CPUNanosMin / rival.CPUNanosMin
		cells[3], cells[4], cells[5] = rival.Client, nanos(rival.CPUNanosMin), fmt.Sprintf("**%.2f**", ratio)
		if ratio > 1 {
			cells[6] = "lost"
		}
		if theirs := wireBytes(rival.Best); theirs > 0 {
			cells[7] = fmt.Sprintf("%.2f", wireBytes(own.Best)/theirs)
		}
	}
	if floor, ok := compare.Of(p.summaries, client.FloorName, w.ID); ok {
		cells[8], cells[9] = nanos(floor.CPUNanosMin), fmt.Sprintf("%.2f", own.CPUNanosMin/floor.CPUNanosMin)
	}
	p.row(cells...)
}

func wireBytes(r measure.Result) float64 { return float64(r.Wire.Bytes) / float64(max(r.Records, 1)) }

// nanos formats a figure without decimal places, with commas between thousands.
func nanos(n float64) string {
	digits := fmt.Sprintf("%.0f", n)
	for i := len(digits) - 3; i > 0; i -= 3 {
		digits = digits[:i] + "," + digits[i:]
	}
	return digits
}

// figures writes all figures, by workload.
func (p *page) figures() {
	p.line("## All figures\n")
	p.line("CPU and median are the minimum and the median over the rounds, in nanoseconds per record. The other figures are from the round with the")
	p.line("minimum. Heap and wire figures are per record. Memory is the process's peak minus the payloads. The column `a request` is records per request.\n")
	for _, w := range p.Workloads {
		if p.ran(w) && w.Road == nil {
			p.workload(w)
		}
	}
}

func (p *page) workload(w workload.Workload) {
	p.line("### %s: %s\n", w.ID, w.Title)
	p.table("client", ">CPU", ">median", ">user", ">system", ">records/s", ">heap objects", ">heap bytes", ">memory MiB", ">wire bytes", ">a request", ">rounds")
	for _, c := range p.Candidates {
		s, ok := compare.Of(p.summaries, c.Name, w.ID)
		if !ok {
			continue
		}
		b := s.Best
		cells := []string{c.Name, nanos(s.CPUNanosMin), nanos(s.CPUNanosMedian), nanos(b.UserNanos), nanos(b.SystemNanos), nanos(b.RecordsPerSecond),
			"-", "-", fmt.Sprintf("%.0f", float64(b.PeakRSSBytes-int64(b.PayloadBytes))/(1<<20)), "-", "-", fmt.Sprint(s.Rounds)}
		if b.Mallocs >= 0 {
			cells[6], cells[7] = fmt.Sprintf("%.4f", b.Mallocs), fmt.Sprintf("%.1f", b.HeapBytes)
		}
		if b.Wire.Requests > 0 {
			cells[9], cells[10] = fmt.Sprintf("%.1f", wireBytes(b)), nanos(float64(b.Records)/float64(b.Wire.Requests))
		}
		p.row(cells...)
	}
	p.line("")
}

// defaults writes the clients' default settings, for the workloads that use them.
func (p *page) defaults() {
	p.line("## Everyone's defaults\n")
	for _, c := range p.Candidates {
		if c.Defaults != "" {
			p.line("- %s: %s", c.Name, c.Defaults)
		}
	}
	p.line("")
}

// differences writes the settings in which the clients differ.
func (p *page) differences() {
	p.line("## Settings that a client cannot match\n")
	p.table("client", "setting", "what it has instead")
	for _, c := range p.Candidates {
		for _, d := range c.Differences {
			p.row(c.Name, d.Setting, d.Why)
		}
	}
	p.line("")
}

// gaps writes what is missing on the page, and why.
func (p *page) gaps() {
	var gaps []string
	for _, c := range p.Candidates {
		if c.Missing != "" {
			gaps = append(gaps, fmt.Sprintf("%s, in all workloads: %s", c.Name, c.Missing))
		}
		gaps = append(gaps, declined(c, p.Workloads)...)
	}
	if p.NoRoads != "" {
		gaps = append(gaps, "the workloads on roads: "+p.NoRoads)
	}
	if p.NoKafka != "" {
		gaps = append(gaps, "the workloads on real Kafka: "+p.NoKafka)
	}
	for _, err := range p.Failures {
		first, _, _ := strings.Cut(err.Error(), "\n")
		gaps = append(gaps, "failed: "+first)
	}
	if len(gaps) == 0 {
		return
	}
	p.line("## What was not measured\n")
	for _, gap := range gaps {
		p.line("- %s", gap)
	}
	p.line("")
}

// declined lists the workloads that a client does not run, grouped by reason.
func declined(c compare.Candidate, workloads []workload.Workload) []string {
	var reasons []string
	letters := make(map[string][]string)
	for _, w := range workloads {
		if why := c.Declined[w.ID]; why != "" {
			if letters[why] == nil {
				reasons = append(reasons, why)
			}
			letters[why] = append(letters[why], w.ID)
		}
	}
	for i, why := range reasons {
		reasons[i] = fmt.Sprintf("%s, in %s: %s", c.Name, strings.Join(letters[why], ", "), why)
	}
	return reasons
}
