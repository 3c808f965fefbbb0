// Package report writes the results for readers: two pages of tables, and a chart for the README. It contains all results,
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
	// NoNetwork is the reason why workloads with a network profile were not run.
	NoNetwork string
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

// WriteMarkdown writes the page with the comparisons and the method. It replaces the report in old by this one. If old
// contains no report, the page consists of this report alone.
func (r Report) WriteMarkdown(out io.Writer, old string) error {
	return r.write(out, old, (*page).writeIntro, (*page).writeRatios, (*page).writeNetworkResults, (*page).writeKafkaResults, (*page).writeMethod, (*page).writeMissingResults)
}

// WriteDetails is like WriteMarkdown, for the page with the clients' settings and all figures.
func (r Report) WriteDetails(out io.Writer, old string) error {
	return r.write(out, old, (*page).writeSettingDifferences, (*page).writeDefaults, (*page).writeAllResults)
}

func (r Report) write(out io.Writer, old string, sections ...func(*page)) error {
	p := page{Report: r, summaries: compare.Summarize(r.Results), ours: r.Candidates[0].Name}
	before, rest, _ := strings.Cut(old, begin)
	_, after, found := strings.Cut(rest, end)
	if !found {
		before, after = "", ""
	}
	p.out.WriteString(before + begin + "\n")
	for _, section := range sections {
		section(&p)
	}
	p.out.WriteString(end + after)
	_, err := io.WriteString(out, p.out.String())
	return err
}

func (p *page) writeLine(format string, args ...any) { fmt.Fprintf(&p.out, format+"\n", args...) }

func (p *page) writeRow(cells ...string) { p.writeLine("| %s |", strings.Join(cells, " | ")) }

// writeTableHeader writes the heading of a table. Columns that begin with ">" contain numbers.
func (p *page) writeTableHeader(columns ...string) {
	rules := make([]string, len(columns))
	for i, column := range columns {
		rules[i] = "---"
		if name, number := strings.CutPrefix(column, ">"); number {
			columns[i], rules[i] = name, "--:"
		}
	}
	p.writeRow(columns...)
	p.writeRow(rules...)
}

func (p *page) writeIntro() {
	target := "bench"
	if p.Quick {
		target = "bench-quick"
	}
	m := p.Machine
	p.writeLine("Measured by `make %s` on %s, in %s: %s, %d cores, %s of memory, %s, %s.", target, p.Day.Format("2 January 2006"),
		p.Took.Round(time.Second), m.CPU, m.Cores, m.Memory, m.System, m.Go)
	if p.Quick {
		p.writeLine("\n**A quick measurement, with few and short runs. `make bench` is more thorough.**")
	}
	p.writeLine("\n![CPU time per record, as a multiple of omnibus's](bench.svg)\n")
}

// hasResults reports whether there are results of our client for the workload.
func (p *page) hasResults(w workload.Workload) bool {
	_, ok := compare.FindSummary(p.summaries, p.ours, w.ID)
	return ok
}

// writeRatios writes the most important table, our CPU time compared with the best rival's.
func (p *page) writeRatios() {
	p.writeLine("## CPU time\n")
	p.writeLine("CPU nanoseconds per record, the minimum over the rounds, with a broker that acknowledges at once. Below a ratio of 1.00, %s uses less.\n", p.ours)
	p.writeTableHeader("", "workload", ">"+p.ours, "best rival", ">its ns", ">ratio", "", ">wire bytes", ">floor", ">of the floor")
	for _, w := range p.Workloads {
		if w.RankedByCPU() && p.hasResults(w) {
			p.writeRatioRow(w)
		}
	}
	p.writeLine("\nWire bytes are %s's divided by the rival's. The floor is a minimal program that sends the same bytes (bench/internal/floor).\n", p.ours)
}

func (p *page) writeRatioRow(w workload.Workload) {
	own, _ := compare.FindSummary(p.summaries, p.ours, w.ID)
	cells := []string{w.ID, w.Title, formatNanos(own.CPUNanosMin), "-", "-", "-", "", "-", "-", "-"}
	if rival, ok := compare.BestRival(p.summaries, p.ours, w); ok {
		ratio := own.CPUNanosMin / rival.CPUNanosMin
		cells[3], cells[4], cells[5] = rival.Client, formatNanos(rival.CPUNanosMin), fmt.Sprintf("**%.2f**", ratio)
		if ratio > 1 {
			cells[6] = "worse"
		}
		if theirs := wireBytes(rival.Best); theirs > 0 {
			cells[7] = fmt.Sprintf("%.2f", wireBytes(own.Best)/theirs)
		}
	}
	if floor, ok := compare.FindSummary(p.summaries, client.FloorName, w.ID); ok {
		cells[8], cells[9] = formatNanos(floor.CPUNanosMin), fmt.Sprintf("%.2f", own.CPUNanosMin/floor.CPUNanosMin)
	}
	p.writeRow(cells...)
}

func wireBytes(r measure.Result) float64 { return float64(r.Wire.Bytes) / float64(max(r.Records, 1)) }

// formatNanos formats a figure without decimal places, with commas between thousands.
func formatNanos(n float64) string {
	digits := fmt.Sprintf("%.0f", n)
	for i := len(digits) - 3; i > 0; i -= 3 {
		digits = digits[:i] + "," + digits[i:]
	}
	return digits
}

// writeAllResults writes all figures, by workload.
func (p *page) writeAllResults() {
	p.writeLine("## All figures\n")
	p.writeLine("CPU and median are the minimum and the median over the rounds, in nanoseconds per record. The other figures are from the round with the")
	p.writeLine("minimum. Heap and wire figures are per record. Memory is the process's peak minus the payloads. The column `per request` is records per request.\n")
	for _, w := range p.Workloads {
		if p.hasResults(w) && w.Network == nil {
			p.writeWorkload(w)
		}
	}
}

func (p *page) writeWorkload(w workload.Workload) {
	p.writeLine("### %s: %s\n", w.ID, w.Title)
	p.writeTableHeader("client", ">CPU", ">median", ">user", ">system", ">records/s", ">heap objects", ">heap bytes", ">memory MiB", ">wire bytes", ">per request", ">rounds")
	for _, c := range p.Candidates {
		s, ok := compare.FindSummary(p.summaries, c.Name, w.ID)
		if !ok {
			continue
		}
		b := s.Best
		cells := []string{c.Name, formatNanos(s.CPUNanosMin), formatNanos(s.CPUNanosMedian), formatNanos(b.UserNanos), formatNanos(b.SystemNanos), formatNanos(b.RecordsPerSecond),
			"-", "-", fmt.Sprintf("%.0f", float64(b.PeakRSSBytes-int64(b.PayloadBytes))/(1<<20)), "-", "-", fmt.Sprint(s.Rounds)}
		if b.Mallocs >= 0 {
			cells[6], cells[7] = fmt.Sprintf("%.4f", b.Mallocs), fmt.Sprintf("%.1f", b.HeapBytes)
		}
		if b.Wire.Requests > 0 {
			cells[9], cells[10] = fmt.Sprintf("%.1f", wireBytes(b)), formatNanos(float64(b.Records)/float64(b.Wire.Requests))
		}
		p.writeRow(cells...)
	}
	p.writeLine("")
}

// writeDefaults writes the clients' default settings, for the workloads that use them.
func (p *page) writeDefaults() {
	p.writeLine("## Everyone's defaults\n")
	for _, c := range p.Candidates {
		if c.Defaults != "" {
			p.writeLine("- %s: %s", c.Name, c.Defaults)
		}
	}
	p.writeLine("")
}

// writeSettingDifferences writes the settings in which the clients differ.
func (p *page) writeSettingDifferences() {
	p.writeLine("## Settings that a client cannot match\n")
	p.writeTableHeader("client", "setting", "what it has instead")
	for _, c := range p.Candidates {
		for _, d := range c.Differences {
			p.writeRow(c.Name, d.Setting, d.Why)
		}
	}
	p.writeLine("")
}

// writeMissingResults writes what is missing on the page, and why.
func (p *page) writeMissingResults() {
	var gaps []string
	for _, c := range p.Candidates {
		if c.Missing != "" {
			gaps = append(gaps, fmt.Sprintf("%s, in all workloads: %s", c.Name, c.Missing))
		}
		gaps = append(gaps, unsupportedWorkloads(c, p.Workloads)...)
	}
	if p.NoNetwork != "" {
		gaps = append(gaps, "the workloads on slow networks: "+p.NoNetwork)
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
	p.writeLine("## What was not measured\n")
	for _, gap := range gaps {
		p.writeLine("- %s", gap)
	}
	p.writeLine("")
}

// unsupportedWorkloads lists the workloads that a client does not run, grouped by reason.
func unsupportedWorkloads(c compare.Candidate, workloads []workload.Workload) []string {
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
