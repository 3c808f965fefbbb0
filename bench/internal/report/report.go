// Package report writes the results for readers: two pages of tables, and a chart for the README. It contains all results,
// including the ratios in which another client is better, and the reasons for missing ones.
package report

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/omnibus-kafka/omnibus/bench/internal/client"
	"github.com/omnibus-kafka/omnibus/bench/internal/compare"
	"github.com/omnibus-kafka/omnibus/bench/internal/measure"
	"github.com/omnibus-kafka/omnibus/bench/internal/workload"
)

// Part is a part of the benchmark that can be measured alone. It has its own place in each page.
type Part string

// The parts.
const (
	Strain  Part = "strain"
	Steady  Part = "steady"
	CPU     Part = "cpu"
	Network Part = "network"
	Kafka   Part = "kafka"
)

// Parts returns all parts.
func Parts() []Part { return []Part{Strain, Steady, CPU, Network, Kafka} }

// Workloads returns the workloads of the part.
func (p Part) Workloads() []workload.Workload {
	return slices.DeleteFunc(workload.All(), func(w workload.Workload) bool { return partOf(w) != p })
}

func partOf(w workload.Workload) Part {
	switch {
	case w.Strain != nil:
		return Strain
	case w.Steady:
		return Steady
	case w.Network != nil:
		return Network
	case w.Kafka:
		return Kafka
	}
	return CPU
}

// Report has the results of a part.
type Report struct {
	Part Part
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
	// Kafka is the version of the real cluster, "" if there was none.
	Kafka string
	// Omitted says which workloads this machine cannot run and why, "" if it can run all.
	Omitted string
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

// WriteMarkdown writes the page with the comparisons. It replaces the report's part in old, and keeps the other parts and the
// text around them. If old lacks the part, it is added at the end.
func (r Report) WriteMarkdown(out io.Writer, old string) error {
	results := map[Part]func(*page){
		Strain: (*page).writeStrainResults,
		Steady: (*page).writeSteadyResults, CPU: (*page).writeRatios, Network: (*page).writeNetworkResults, Kafka: (*page).writeKafkaResults,
	}
	_, err := io.WriteString(out, r.replace(old, string(r.Part), results[r.Part], (*page).writeMethod, (*page).writeMissingResults))
	return err
}

// WriteDetails is like WriteMarkdown, for the page with the clients' settings and all figures.
func (r Report) WriteDetails(out io.Writer, old string) error {
	text := r.replace(old, "clients", (*page).writeSettingDifferences, (*page).writeDefaults)
	if r.Part != Network && r.Part != Strain { // their tables have all clients
		text = r.replace(text, string(r.Part), (*page).writeAllResults)
	}
	_, err := io.WriteString(out, text)
	return err
}

// replace returns old with the sections between the two lines that have the name.
func (r Report) replace(old, name string, sections ...func(*page)) string {
	p := page{Report: r, summaries: compare.Summarize(r.Results), ours: r.Candidates[0].Name}
	begin, end := "<!-- written by make bench: "+name+", from here -->\n", "<!-- written by make bench: "+name+", to here -->\n"
	before, rest, _ := strings.Cut(old, begin)
	_, after, _ := strings.Cut(rest, end)
	for _, section := range sections {
		section(&p)
	}
	return before + begin + "\n" + p.out.String() + end + after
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

// writeMethod writes when and where the part was measured, and with which clients.
func (p *page) writeMethod() {
	var versions []string
	for _, c := range p.Candidates {
		if !client.IsReference(c.Name) && slices.ContainsFunc(p.Results, func(r measure.Result) bool { return r.Client == c.Name }) {
			versions = append(versions, c.Name+" "+c.Version)
		}
	}
	m, rounds := p.Machine, 0
	for _, s := range p.summaries {
		rounds = max(rounds, s.Rounds)
	}
	p.writeLine("Measured on %s, in %s and up to %d rounds: %s, %d cores, %s of memory, %s, %s.", p.Day.Format("2 January 2006"),
		p.Took.Round(time.Second), rounds, m.CPU, m.Cores, m.Memory, m.System, m.Go)
	p.writeLine("Clients: %s.\n", strings.Join(versions, ", "))
	if p.Quick {
		p.writeLine("**A quick measurement, with few and short runs. `make bench` is more thorough.**\n")
	}
}

// hasResults reports whether there are results of our client for the workload.
func (p *page) hasResults(w workload.Workload) bool {
	_, ok := compare.FindSummary(p.summaries, p.ours, w.ID)
	return ok
}

// writeRatios writes the most important table, our CPU time compared with the best rival's.
func (p *page) writeRatios() {
	p.writeLine("## CPU time at full speed\n")
	p.writeLine("![CPU time per record, as a multiple of omnibus's](bench.svg)\n")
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
	for _, w := range p.Workloads {
		if p.hasResults(w) {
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
		} else if !client.IsReference(c.Name) {
			gaps = append(gaps, unsupportedWorkloads(c, p.Workloads)...)
		}
	}
	if p.Omitted != "" {
		gaps = append(gaps, p.Omitted)
	}
	for _, err := range p.Failures {
		first, _, _ := strings.Cut(err.Error(), "\n")
		gaps = append(gaps, "failed: "+first)
	}
	if len(gaps) == 0 {
		return
	}
	p.writeLine("Not measured:\n")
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
