package produce

import (
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
)

const (
	// statusInterval is how often the status line of a terminal is updated. lineInterval is how often a line is written to
	// other outputs. Both are defaults of --progress-interval.
	statusInterval = 250 * time.Millisecond
	lineInterval   = 10 * time.Second
)

// progress is a snapshot of the run's progress.
type progress struct {
	elapsed       time.Duration // since the beginning
	acked, failed uint64
	accepted      uint64
	bytes         int64 // of the acknowledged records
	done, total   int64 // bytes of this run's input that the accepted records came from, and all of them; total is -1 if it is unknown
	p50, p99      time.Duration
	inFlight      int64 // requests
	buffer        float64
	retries       int64
	throttled     time.Duration // by quotas, summed over all brokers
	deadLetters   uint64
	sentOnly      bool // acks=0: there are no acknowledgements
}

// progressOf returns the part of a snapshot that a producer knows.
func progressOf(producer *omnibus.Producer, outcomes *outcomeCounter) progress {
	stats := producer.Stats()
	p := progress{
		acked: uint64(stats.Acked), failed: uint64(stats.NotWritten + stats.Unknown), accepted: uint64(stats.Accepted),
		bytes: int64(outcomes.counts().ackedBytes), retries: stats.Retries, inFlight: stats.RequestsInFlight, throttled: stats.Throttled,
		p50: stats.AckLatency.Quantile(0.50), p99: stats.AckLatency.Quantile(0.99), sentOnly: outcomes.sentOnly,
	}
	if stats.BufferBytes > 0 {
		p.buffer = float64(stats.BufferUsedBytes) / float64(stats.BufferBytes)
	}
	return p
}

// showProgress shows snapshots as often as the flags ask, until stop is called. It leaves out those that are not ok.
func (d *display) showProgress(snapshot func() (p progress, ok bool)) (stop func()) {
	interval := d.flags.progressInterval(d.factory.IO, d.ledger.input.IsTerminal(), d.isEndless)
	if interval <= 0 {
		return func() {}
	}

	began := time.Now()
	stopped := make(chan struct{})
	var showing sync.WaitGroup
	showing.Go(func() {
		defer d.factory.Recover()
		ticker := time.NewTicker(interval)
		defer ticker.Stop()

		var last progress
		for {
			select {
			case <-ticker.C:
			case <-stopped:
				return
			}
			if now, ok := snapshot(); ok {
				now.elapsed = time.Since(began)
				now.done, now.total = d.ledger.input.Progress()
				if d.isEndless {
					now.total = -1
				}
				now.deadLetters, _ = d.ledger.dlq.Counts()
				d.printProgress(now.text(d.topic, &last), d.attention())
				last = now
			}
		}
	})

	return func() {
		close(stopped)
		showing.Wait()
		if status := d.factory.IO.Status; status != nil {
			status("")
		}
	}
}

// printProgress replaces the status line of a terminal, or prints a line.
// attention has a text for each topic that needs it.
func (d *display) printProgress(text string, attention []string) {
	if status := d.factory.IO.Status; status != nil {
		status(strings.Join(append(attention, text), "; "))
		return
	}

	d.inform(text)
	for _, line := range attention {
		d.inform(line)
	}
}

func (d *display) attention() (lines []string) {
	if d.stuckTopics == nil {
		return nil
	}
	for _, topic := range d.stuckTopics() {
		lines = append(lines, topic+" waits for its target")
	}
	return lines
}

// text formats the progress on one line. Rates are averages since the earlier snapshot.
func (p *progress) text(topic string, earlier *progress) string {
	seconds := max((p.elapsed - earlier.elapsed).Seconds(), 1e-3)
	var b strings.Builder
	if topic != "" {
		b.WriteString(topic + ": ")
	}
	fmt.Fprintf(&b, "%s %s, %s/s, %s MB/s", formatSI(float64(p.acked)), ackedLabel(p.sentOnly),
		formatSI(float64(p.acked-earlier.acked)/seconds), formatSI(float64(p.bytes-earlier.bytes)/seconds/1e6))
	if p.total > 0 {
		b.WriteString(", ETA " + p.eta()) // not at the end of the line, which narrow terminals cut off
	}
	if p.failed > 0 {
		fmt.Fprintf(&b, ", %s failed", formatSI(float64(p.failed)))
	}
	if p.throttled > 0 {
		fmt.Fprintf(&b, ", throttled %s", cli.FormatDuration(p.throttled))
	}
	if !p.sentOnly {
		fmt.Fprintf(&b, ", ack p50 %s, p99 %s", cli.FormatDuration(p.p50), cli.FormatDuration(p.p99))
	}
	fmt.Fprintf(&b, ", in flight %d, buffer %.0f%%, retries %s, dlq %s",
		p.inFlight, 100*p.buffer, formatSI(float64(p.retries)), formatSI(float64(p.deadLetters)))
	return b.String()
}

// eta estimates the remaining time from the average rate of outcomes so far.
func (p *progress) eta() string {
	finished := float64(p.acked + p.failed)
	if p.done <= 0 || finished == 0 {
		return "-"
	}
	records := float64(p.accepted) * max(float64(p.total)/float64(p.done), 1)
	rest := time.Duration(float64(p.elapsed) * max(records-finished, 0) / finished).Round(time.Second)
	if rest >= time.Hour {
		return fmt.Sprintf("%d:%02d:%02d", int(rest.Hours()), int(rest.Minutes())%60, int(rest.Seconds())%60)
	}
	return fmt.Sprintf("%d:%02d", int(rest.Minutes()), int(rest.Seconds())%60)
}

// formatSI formats a nonnegative number with about three digits and the suffix k, M, G or T.
func formatSI(n float64) string {
	unit := ""
	for _, next := range []string{"k", "M", "G", "T"} {
		if n < 999.5 {
			break
		}
		n, unit = n/1000, next
	}
	digits := 0
	switch {
	case n < 9.995 && n != float64(int64(n)):
		digits = 2
	case n < 99.95 && n != float64(int64(n)):
		digits = 1
	}
	return strconv.FormatFloat(n, 'f', digits, 64) + unit
}
