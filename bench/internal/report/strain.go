package report

import (
	"fmt"
	"slices"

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
	p.writeLine("Figures are the median and the 99th percentile of the latency in ms, or records per second for callers that wait. Each is the median over the rounds.")
	p.writeLine("The ratio is %s's median latency, or its callers' time, divided by the best rival's.\n", p.ours)

	clients := slices.DeleteFunc(slices.Clone(p.Candidates), func(c compare.Candidate) bool {
		return client.IsReference(c.Name) || c.Missing != ""
	})
	columns := []string{"", "workload"}
	for _, c := range clients {
		columns = append(columns, ">"+c.Name)
	}
	p.writeTableHeader(append(columns, ">ratio", "")...)

	for _, w := range p.Workloads {
		if !p.hasResults(w) {
			continue
		}
		cells := []string{w.ID, w.Title}
		for _, c := range clients {
			cells = append(cells, p.strainCell(c.Name, w))
		}
		ratio := p.ratioCells(w)
		p.writeRow(append(cells, ratio[0], ratio[1])...)
	}
	p.writeLine("")
}

func (p *page) strainCell(name string, w workload.Workload) string {
	s, ok := compare.FindSummary(p.summaries, name, w.ID)
	switch {
	case !ok:
		return "-"
	case w.Drive == workload.Synchronous:
		return formatNanos(s.RateMedian)
	}
	return fmt.Sprintf("%.1f; %.1f", s.P50.Seconds()*1000, s.P99.Seconds()*1000)
}
