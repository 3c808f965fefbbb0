package report

import (
	"fmt"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/bench/internal/client"
	"github.com/omnibus-kafka/omnibus/bench/internal/compare"
	"github.com/omnibus-kafka/omnibus/bench/internal/workload"
)

// writeStrainResults writes the table of the slow brokers.
func (p *page) writeStrainResults() {
	p.writeLine("## Latency under strain\n")
	p.writeLine("Keyed records of 200 B go to %d partitions of brokers that take time for each request.", workload.SteadyPartitions)
	if p.Kafka != "" {
		p.writeLine("Kafka is three nodes of version %s on the same machine, with replication factor 3 and %v between them, each way.", p.Kafka, workload.NodeDelay)
	}
	p.writeLine("The other rows go to a mock. It takes a connection's requests in turn, as Kafka does, or at once, as some proxies do.")
	p.writeLine("Every client has its defaults, but acks=all. With one request in flight, the rivals have [the usual settings](#how-it-was-measured) instead,")
	p.writeLine("and franz-go has no idempotence. kafka-go then has a connection for each request.\n")
	p.writeLine("Runs at a fixed rate last 30 s. Figures are medians over the rounds. The ratio is %s's time divided by that of the best rival in the row.\n", p.ours)

	clients := slices.DeleteFunc(slices.Clone(p.Candidates), func(c compare.Candidate) bool {
		return client.IsReference(c.Name) || c.Missing != ""
	})
	columns := []string{"", "workload", "figure"}
	for _, c := range clients {
		columns = append(columns, ">"+c.Name)
	}
	p.writeTableHeader(append(columns, ">ratio", "")...)

	for _, w := range p.Workloads {
		if !p.hasResults(w) {
			continue
		}
		if w.Drive == workload.Synchronous {
			p.writeStrainRow(w, clients, "records/s", func(s compare.Summary) (float64, string) { return 1 / s.RateMedian, formatNanos(s.RateMedian) })
			continue
		}
		p.writeStrainRow(w, clients, "median, ms", func(s compare.Summary) (float64, string) { return latencyFigure(s.P50) })
		p.writeStrainRow(w, clients, "p99, ms", func(s compare.Summary) (float64, string) { return latencyFigure(s.P99) })
	}
	p.writeLine("")
}

// strainFigure returns a client's time, which is compared, and the text of its cell.
type strainFigure func(compare.Summary) (seconds float64, text string)

func latencyFigure(d time.Duration) (seconds float64, text string) {
	return d.Seconds(), fmt.Sprintf("%.1f", d.Seconds()*1000)
}

func (p *page) writeStrainRow(w workload.Workload, clients []compare.Candidate, name string, figure strainFigure) {
	cells := []string{w.ID, w.Title, name}
	var own float64
	var rivals []float64
	for _, c := range clients {
		s, ok := compare.FindSummary(p.summaries, c.Name, w.ID)
		if !ok {
			cells = append(cells, "-")
			continue
		}
		seconds, text := figure(s)
		cells = append(cells, text)
		if c.Name == p.ours {
			own = seconds
		} else {
			rivals = append(rivals, seconds)
		}
	}

	if len(rivals) == 0 {
		p.writeRow(append(cells, "-", "")...)
		return
	}
	ratio := own / slices.Min(rivals)
	verdict := ""
	if ratio >= 1.005 {
		verdict = "worse"
	}
	p.writeRow(append(cells, fmt.Sprintf("**%.2f**", ratio), verdict)...)
}
