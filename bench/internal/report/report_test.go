package report

import (
	"encoding/xml"
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/bench/internal/client"
	"github.com/omnibus-kafka/omnibus/bench/internal/compare"
	"github.com/omnibus-kafka/omnibus/bench/internal/drive"
	"github.com/omnibus-kafka/omnibus/bench/internal/measure"
	"github.com/omnibus-kafka/omnibus/bench/internal/nullack"
)

// sample returns a report with a ratio below 1, one above 1, a client that is missing, and one that failed.
func sample(part Part) Report {
	null := func(client, letter string, cpu float64, wire int64) measure.Result {
		return measure.Result{Client: client, Workload: letter, Records: 10, CPUNanos: cpu, Mallocs: -1, Wire: nullack.Counts{Bytes: wire, Requests: 2}}
	}
	kafka := func(client string, round int, p99 time.Duration) measure.Result {
		return measure.Result{Client: client, Workload: "L", Round: round, Records: 10, CPUNanos: 1000, RecordsPerSecond: 900,
			Latency: &drive.Latency{P50: time.Millisecond, P99: p99}}
	}
	late := func(client string, cpu, rate float64) measure.Result {
		return measure.Result{Client: client, Workload: "P", Records: 10, CPUNanos: cpu, RecordsPerSecond: rate}
	}
	steady := func(client string, cpu float64, p50 time.Duration) measure.Result {
		return measure.Result{Client: client, Workload: "M2", Records: 100, CPUNanos: cpu, Wire: nullack.Counts{Requests: 15}, Latency: &drive.Latency{P50: p50}}
	}
	return Report{
		Part: part, Day: time.Date(2026, 3, 4, 0, 0, 0, 0, time.UTC), Took: time.Minute, Machine: Machine{CPU: "a processor"}, Kafka: "4.3.1",
		Candidates: []compare.Candidate{
			{Name: "omnibus", Version: "1"}, {Name: client.FloorName},
			{Name: "franz-go", Version: "2", Declined: map[string]string{"C": "no codecs", "D": "no codecs"}, Defaults: "acks=all, snappy", Differences: []client.SettingDifference{{Setting: "zstd", Why: "a small window"}}},
			{Name: "librdkafka", Missing: "no C compiler"},
		},
		Workloads: part.Workloads(),
		Results: []measure.Result{
			null("omnibus", "A", 100, 500), null(client.FloorName, "A", 50, 500), null("franz-go", "A", 250, 400),
			null("omnibus", "H", 1234, 500), null("franz-go", "H", 1000, 500),
			{Client: "omnibus", Workload: "Z10", Resumed: 300 * time.Millisecond}, {Client: "franz-go", Workload: "Z10", Resumed: 200 * time.Millisecond},
			{Client: "franz-go", Workload: "Z10", Failure: "no records"}, {Client: "sarama", Workload: "Z10", Failure: "no records"},
			steady(client.PacerName, 50_000, 0), steady("omnibus", 80_000, 3*time.Millisecond), steady("omnibus", 60_000, 3*time.Millisecond),
			steady("franz-go", 90_000, 4*time.Millisecond), steady(client.FloorName, 55_000, 0),
			{Client: "omnibus", Workload: "L1", Latency: &drive.Latency{P50: 20 * time.Millisecond, P99: 90 * time.Millisecond}},
			{Client: "franz-go", Workload: "L1", Latency: &drive.Latency{P50: 50 * time.Millisecond, P99: 60 * time.Millisecond}},
			{Client: "omnibus", Workload: "L2", RecordsPerSecond: 3000}, {Client: "franz-go", Workload: "L2", RecordsPerSecond: 1200},
			late("omnibus", 900, 200_000), late("franz-go", 1000, 160_000), late("sarama", 500, 4000),
			kafka("omnibus", 0, 30*time.Millisecond), kafka("franz-go", 0, 20*time.Millisecond),
			kafka("omnibus", 1, 10*time.Millisecond), kafka("franz-go", 1, 20*time.Millisecond),
		},
		Failures: []error{errors.New("franz-go, workload B: broke\nwith more to say")},
	}
}

func TestPageSaysWhatIsWonLostAndMissing(t *testing.T) {
	var page strings.Builder
	for _, part := range Parts() {
		if err := errors.Join(sample(part).WriteMarkdown(&page, ""), sample(part).WriteDetails(&page, "")); err != nil {
			t.Fatal(err)
		}
	}
	for _, want := range []string{
		"| L1 | Kafka: 1,500 records/s | median, ms | 20.0 | 50.0 | **0.40** |  |",
		"| L1 | Kafka: 1,500 records/s | p99, ms | 90.0 | 60.0 | **1.50** | worse |",
		"| L2 | Kafka: 64 callers that wait | records/s | 3,000 | 1,200 | **0.40** |  |",
		"| M2 | 1,000 records/s, 100 B | 50.0 | 20.0 | franz-go | 40.0 | **0.50** |  | 5.0 | 3.00 | 4.00 | 150 | 150 |",
		"| A | 100 B | 100 | franz-go | 250 | **0.40** |  | 1.25 | 50 | 2.00 |",
		"| H | 10 KiB | 1,234 | franz-go | 1,000 | **1.23** | worse | 1.00 | - | - |",
		"| P | 150 MB, responses after 250 ms | 205 | 164 | **0.80** |  |", // sarama is cheaper, but far slower
		"| Z10 | an outage of 10 s | 0.30 | 0.20, failed in 1 of 2 | **1.50** | worse |",
		"| L | franz-go | 2 | 1.00 | 1.00 | 1 of 2 | 1.00 | 1.00 |",
		"| franz-go | zstd | a small window |",
		"## Everyone's defaults\n\n- franz-go: acks=all, snappy\n",
		"- librdkafka, in all workloads: no C compiler",
		"- franz-go, in C, D: no codecs",
		"- failed: franz-go, workload B: broke\n",
		"a processor", "omnibus 1, franz-go 2.", "4 March 2026",
	} {
		if !strings.Contains(page.String(), want) {
			t.Errorf("the page lacks %q", want)
		}
	}
	if t.Failed() {
		t.Log(page.String())
	}
}

func TestOnlyTheReportsPartIsWrittenAnew(t *testing.T) {
	var steady, cpu, again strings.Builder
	if err := errors.Join(sample(Steady).WriteMarkdown(&steady, "# By hand\n"), sample(CPU).WriteMarkdown(&cpu, "Between\n")); err != nil {
		t.Fatal(err)
	}
	r := sample(Steady)
	r.Day = r.Day.AddDate(0, 0, 1)
	old := steady.String() + cpu.String() + "## By hand, too\n"
	if err := r.WriteMarkdown(&again, old); err != nil {
		t.Fatal(err)
	}
	if want := strings.Replace(old, "4 March", "5 March", 1); again.String() != want || !strings.HasPrefix(want, "# By hand\n") {
		t.Errorf("got\n%s\nwant\n%s", again.String(), want)
	}
}

func TestOnlyLoadsAtFullSpeedOnANearBrokerCountAsCPUTime(t *testing.T) {
	for _, part := range Parts() {
		for _, w := range part.Workloads() {
			if w.RankedByCPU() != (part == CPU) {
				t.Errorf("workload %s is in part %s", w.ID, part)
			}
		}
	}
}

func TestChartIsXMLWithAMarkForEachRatio(t *testing.T) {
	var chart strings.Builder
	if err := sample(CPU).WriteChart(&chart); err != nil {
		t.Fatal(err)
	}
	circles := 0
	for decoder := xml.NewDecoder(strings.NewReader(chart.String())); ; {
		token, err := decoder.Token()
		if err == io.EOF {
			break
		}
		if err != nil {
			t.Fatal(err)
		}
		if start, ok := token.(xml.StartElement); ok && start.Name.Local == "circle" {
			circles++
		}
	}
	if circles != 5 { // a mark for each of two clients in the legend, and three ratios
		t.Errorf("%d circles, wanted 5", circles)
	}
	for _, want := range []string{"100 B<", "10 KiB<", "prefers-color-scheme:dark", ">4×<", ">0.5×<"} {
		if !strings.Contains(chart.String(), want) {
			t.Errorf("the chart lacks %q", want)
		}
	}
}

func TestNumbersAreGrouped(t *testing.T) {
	for n, want := range map[float64]string{0: "0", 999.4: "999", 1000: "1,000", 1234567: "1,234,567"} {
		if got := formatNanos(n); got != want {
			t.Errorf("%v is written %s, wanted %s", n, got, want)
		}
	}
}
