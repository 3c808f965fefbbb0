package produce

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/follow"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
)

// Summary is the result of a run. Its JSON form is the output of --summary json.
type Summary struct {
	// Each record that was Read is either Skipped or Accepted. Each Accepted record is Acked, NotWritten or Unknown.
	Read       uint64 `json:"read"`
	Skipped    uint64 `json:"skipped"`
	Accepted   uint64 `json:"accepted"`
	Acked      uint64 `json:"acked"`
	NotWritten uint64 `json:"not_written"`
	Unknown    uint64 `json:"unknown"`
	// Complete reports whether all of the input was read.
	Complete bool `json:"complete"`
	// Retries is the number of records in repeated attempts.
	Retries uint64 `json:"retries"`
	// Bytes is the size of the keys and values of accepted records, before compression.
	Bytes uint64 `json:"bytes"`
	// Seconds is the time from reading the first record to the last outcome. RecordsPerSecond counts acknowledged records
	// only.
	Seconds          float64 `json:"seconds"`
	RecordsPerSecond float64 `json:"records_per_second"`
	// ThrottledSeconds is the sum of the throttle times from all brokers, for exceeded quotas. Several brokers may throttle
	// at once, so it can exceed Seconds.
	ThrottledSeconds float64 `json:"throttled_seconds"`
	// ReceiveWindowBytes is what a connection carried per round trip, if a broker's socket buffer limited throughput.
	ReceiveWindowBytes int64 `json:"receive_window_bytes,omitempty"`
	// AckMillis is the time from a batch's first record to the acknowledgement of the batch.
	AckMillis quantiles `json:"ack_ms"`
	// Partitions lists the partitions with acknowledged records.
	Partitions []PartitionSummary `json:"partitions"`
	// Cluster is the cluster's name as the user gave it. Topic is the topic of the records, or several topics separated by
	// commas.
	Cluster string `json:"cluster"`
	Topic   string `json:"topic"`
	// Created lists the topics that did not exist before the run.
	Created []string `json:"created_topics,omitempty"`
	// Notes are warnings about input that was sent, such as bytes that are not UTF-8.
	Notes []input.Warning `json:"notes,omitempty"`
	// Doubts lists the partitions to which records were sent again because it was unknown what they had (--on-doubt again).
	Doubts []InDoubtPartition `json:"sent_again,omitempty"`
	// Missing lists followed logs of which a part was deleted or unreadable before it was sent.
	Missing []follow.Loss `json:"missing,omitempty"`
	// LostByKafka is set if a run with --resume found acknowledged records to be missing.
	LostByKafka bool `json:"lost_by_kafka,omitempty"`

	sentOnly  bool  // acks=0: the Acked records were only sent
	connsLost int64 // connections lost
	status    runStatus
}

// runStatus holds the details for the summary's text and exit code.
type runStatus struct {
	interrupted, badInput, stopped, unread, fatal bool
	followed                                      bool   // the input was followed until a signal arrived
	leftOut                                       uint64 // skipped because they are in doubt and must not be sent again
	deadLetters, lost                             uint64 // written to the dead-letter file; lost if writing failed
	foundInLog                                    uint64 // not sent, because the topic has them after the bookmark
	aborted                                       uint64 // by an aborted transaction
	transactions                                  bool   // --transaction was given
	resumes                                       bool   // the next run continues where this one ended
	last                                          string // place of the last accepted record, if the user has to continue after it

	bad        badInputPlace // at which the run stopped
	skipsLines bool          // --skip-lines was given
}

// badInputPlace is what the advice after a stop needs to know about the bad input.
type badInputPlace struct {
	tag         uint64 // 0 if it is not a line that the reader rejected
	belowHeader bool   // it is a row of a table with a header row
	endsFile    bool   // nothing after it in its file can be read
}

// quantiles are latencies in milliseconds.
type quantiles struct {
	P50 float64 `json:"p50"`
	P99 float64 `json:"p99"`
}

// PartitionSummary counts the acknowledged records of one partition. With acks=0 the offsets are unknown, and are -1.
type PartitionSummary struct {
	Topic       string `json:"topic,omitempty"` // empty if all records have one topic
	Partition   int32  `json:"partition"`
	Acked       uint64 `json:"acked"`
	FirstOffset int64  `json:"first_offset"`
	LastOffset  int64  `json:"last_offset"`
}

// summary returns the summary. All work must have ended.
func (j *job) summary(ctx context.Context, took time.Duration) *Summary {
	stats := j.producer.Stats()
	s := &Summary{
		Read: j.recordsRead(), Skipped: j.own.skipped, NotWritten: j.outcomes.counts().notWritten,
		Retries: uint64(stats.Retries), Bytes: j.own.bytes, ThrottledSeconds: stats.Throttled.Seconds(),
		AckMillis:  quantiles{milliseconds(stats.AckLatency.Quantile(0.50)), milliseconds(stats.AckLatency.Quantile(0.99))},
		Partitions: j.outcomes.partitions(), Cluster: j.cluster, Topic: j.Topic, sentOnly: j.outcomes.sentOnly, connsLost: stats.ConnectionsLost,
		status: runStatus{
			interrupted: cli.Interrupted(ctx) || j.own.hungUp, badInput: j.own.badInput, stopped: j.own.stopped, unread: j.own.unread, fatal: j.own.fatal || stats.Panics > 0,
			leftOut: j.own.leftOut, foundInLog: j.own.foundInLog, resumes: j.resume != nil, bad: j.own.lastBad, skipsLines: j.Input.SkipLines > 0,
		},
	}
	for _, b := range stats.Brokers {
		s.ReceiveWindowBytes = max(s.ReceiveWindowBytes, b.ReceiveWindowBytes)
	}
	for i := range s.Partitions {
		s.Acked += s.Partitions[i].Acked
		if j.Topic != "" {
			s.Partitions[i].Topic = ""
		}
	}
	if j.Topic == "" {
		s.Topic = strings.Join(slices.Sorted(maps.Keys(j.own.topics)), ",")
	}
	if s.sentOnly && s.connsLost > 0 { // the brokers do not report which records they rejected
		s.Acked, s.Partitions = 0, []PartitionSummary{}
	}
	s.Accepted = s.Read - s.Skipped
	s.Unknown = s.Accepted - s.Acked - s.NotWritten // includes records without any outcome
	if j.transactions != nil {
		j.transactions.fillSummary(s)
	}
	if j.own.lastTag > 0 && j.resume == nil && j.transactions == nil {
		s.status.last = j.source.LocationOf(j.own.lastTag).String()
	}
	s.Notes = j.source.Warnings()
	s.Created = j.created.Topics()
	s.setTime(took)
	if j.runsUntilSignal() && s.status.interrupted {
		s.status.interrupted, s.status.followed = false, true
	}
	s.Complete = !s.status.followed && !s.status.interrupted && !s.status.fatal && !s.status.stopped && !s.status.unread
	return s
}

func milliseconds(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

// formatSeconds formats a time of the summary.
func formatSeconds(n float64) string {
	return cli.FormatDuration(time.Duration(n * float64(time.Second)))
}

// setTime sets the duration and the rate.
func (s *Summary) setTime(took time.Duration) {
	s.Seconds = math.Round(took.Seconds()*1000) / 1000
	if took > 0 {
		s.RecordsPerSecond = math.Round(float64(s.Acked) / took.Seconds())
	}
}

// exitCode returns the most serious exit code that applies.
func (s *Summary) exitCode() int {
	return cli.MostSevere(
		cli.ExitCodeIf(s.status.interrupted, cli.ExitInterrupted),
		cli.ExitCodeIf(s.status.fatal || s.NotWritten > 0 && s.Acked == 0 && s.Unknown == 0, cli.ExitFatal),
		cli.ExitCodeIf(s.Unknown > 0 && !s.status.followed || s.status.leftOut > 0, cli.ExitUnknown), // if followed, the next run finds out
		cli.ExitCodeIf(s.LostByKafka, cli.ExitUnknown),
		cli.ExitCodeIf(s.NotWritten > 0, cli.ExitNotWritten),
		cli.ExitCodeIf(s.status.badInput || len(s.Missing) > 0, cli.ExitBadInput),
	)
}

const lostByKafkaText = "; Kafka has lost records after it acknowledged them, as logged above"

// text returns the summary as one sentence.
func (s *Summary) text() string {
	var b strings.Builder
	fmt.Fprintf(&b, "omnibus: %s on %s: %s of %s records %s", cmp.Or(s.Topic, "replay"), s.Cluster, cli.FormatCount(s.Acked), cli.FormatCount(s.Read),
		ackedLabel(s.sentOnly && s.connsLost == 0))
	fmt.Fprintf(&b, ", %s not written, %s unknown", cli.FormatCount(s.NotWritten), cli.FormatCount(s.Unknown))
	if s.Skipped > 0 {
		fmt.Fprintf(&b, ", %s skipped", cli.FormatCount(s.Skipped))
	}
	if s.Skipped > 0 && s.status.fatal {
		b.WriteString(" (never sent)")
	}
	fmt.Fprintf(&b, " in %s", formatSeconds(s.Seconds))
	switch {
	case s.Acked > 0 && s.sentOnly:
		fmt.Fprintf(&b, " (%s records/s)", cli.FormatCount(uint64(s.RecordsPerSecond)))
	case s.Acked > 0:
		fmt.Fprintf(&b, " (%s records/s, ack p50 %s, p99 %s)", cli.FormatCount(uint64(s.RecordsPerSecond)),
			formatSeconds(s.AckMillis.P50/1000), formatSeconds(s.AckMillis.P99/1000))
	}
	if s.ThrottledSeconds > 0 {
		fmt.Fprintf(&b, "; throttled for %s by the brokers' quotas", formatSeconds(s.ThrottledSeconds))
	} else if s.ReceiveWindowBytes > 0 {
		fmt.Fprintf(&b, "; the brokers accept only %d KiB per connection and round trip: raise their socket.receive.buffer.bytes, or set it to -1",
			s.ReceiveWindowBytes>>10)
	}
	if s.sentOnly && s.connsLost > 0 {
		fmt.Fprintf(&b, "; brokers closed the connection %s, which is how they reject records with acks=0: any of them may be lost",
			cli.FormatCountWithNoun(uint64(s.connsLost), "time"))
	}
	if s.status.fatal && s.Acked == 0 && s.Unknown == 0 { // records that were never accepted do not count as not written
		b.WriteString("; this run wrote nothing")
	}
	b.WriteString(createdText(s.Created))
	b.WriteString(s.status.text(s.Acked > 0))
	b.WriteString(formatResent(s.Doubts))
	if s.LostByKafka {
		b.WriteString(lostByKafkaText)
	}
	if len(s.Missing) > 0 {
		b.WriteString("; lines of the log were not sent because they are gone or cannot be read, as reported above")
	}
	return b.String()
}

// createdText returns the part of a summary about new topics, which may show that a name was misspelt.
func createdText(topics []string) string {
	switch len(topics) {
	case 0:
		return ""
	case 1:
		return "; created the topic " + topics[0]
	}
	return "; created the topics " + strings.Join(topics, ", ")
}

// ackedLabel returns the word for finished records. With acks=0 they are only sent.
func ackedLabel(sentOnly bool) string {
	if sentOnly {
		return "sent"
	}
	return "acked"
}

// text returns the part of the summary after the counts. sent reports whether some of the input is in the topic.
func (t *runStatus) text(sent bool) string {
	var b strings.Builder
	if t.leftOut > 0 {
		fmt.Fprintf(&b, "; %s skipped because they may already have been written (--in-doubt sends them too)", cli.FormatCount(t.leftOut))
	}
	if t.foundInLog > 0 {
		fmt.Fprintf(&b, "; %s more not sent because the topic already has identical records at their position", cli.FormatCount(t.foundInLog))
	}
	if t.deadLetters > 0 {
		fmt.Fprintf(&b, "; %s kept in the dead-letter file", cli.FormatCount(t.deadLetters-t.lost))
	}
	if t.lost > 0 {
		fmt.Fprintf(&b, ", %s lost because it could not be written", cli.FormatCount(t.lost))
	}
	if t.aborted > 0 {
		fmt.Fprintf(&b, "; a transaction was aborted, which discards %s of them", cli.FormatCount(t.aborted))
	}
	switch {
	case t.followed:
		b.WriteString("; stopped by a signal, the next run continues from here")
	case t.interrupted:
		b.WriteString("; interrupted, the rest of the input was not read")
		if t.last != "" {
			b.WriteString(": the last record came from " + t.last)
		}
	case t.fatal:
		b.WriteString("; gave up, the rest of the input was not read")
	case t.stopped:
		b.WriteString("; stopped at bad input, the rest was not read: " + t.badInputAdvice(sent))
	case t.unread:
		b.WriteString("; some of the input was not read")
	}
	return b.String()
}

// badInputAdvice returns how to continue after a stop at bad input.
func (t *runStatus) badInputAdvice(sent bool) string {
	switch {
	case t.resumes && t.bad.endsFile:
		return "fix it, keep the lines that were sent as they are, and run the command again"
	case t.resumes:
		return "fix that line and run the command again, or continue past it with " + t.skipBadInputHint()
	case t.bad.endsFile && sent:
		return "these counts cover the records before it, so fix it and send only the rest"
	case t.bad.endsFile:
		return "fix it and run the command again"
	case !sent:
		return t.skipBadInputHint() + " continues past it"
	}
	rest := "the input starting at that line"
	if t.bad.belowHeader {
		rest = "the header row and " + rest
	}
	if t.skipsLines {
		rest += ", without --skip-lines"
	}
	return "these counts cover the records before it, so fix it and send " + rest + " (" + t.skipBadInputHint() + " would have continued)"
}

// skipBadInputHint returns the flags that continue after bad input.
func (t *runStatus) skipBadInputHint() string {
	if t.transactions { // --dlq and --transaction exclude each other
		return "--on-bad-input skip"
	}
	return "--on-bad-input skip or dlq"
}

// report prints the summary and returns the exit code as an error, or nil for 0. If standard output is closed, neither the
// outcome nor the exit code changes.
func (s *Summary) report(io *cli.IO, flags *Flags) error {
	code := s.exitCode()
	if !flags.Quiet || code != cli.ExitOK {
		fmt.Fprintln(summaryOutput(io, code), s.text())
	}
	if flags.Summary == summaryJSON {
		if err := json.NewEncoder(io.Out).Encode(s); err != nil {
			fmt.Fprintf(io.Err, "omnibus: write the summary: %v\n", err)
		}
	}
	return cli.Exit(code)
}
