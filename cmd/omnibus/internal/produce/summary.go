package produce

import (
	"encoding/json"
	"fmt"
	"math"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/follow"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
)

// Summary is the result of a run. Its JSON form is the output of --summary json for records that are sent from memory;
// see layout for the others.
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
	// CopySummary is nil unless the source is a topic.
	*CopySummary

	sentOnly  bool  // acks=0: the Acked records were only sent
	connsLost int64 // connections lost
	status    runStatus
	journal   journalResult
	files     follow.Result
}

// runStatus holds the details for the summary's text and exit code.
type runStatus struct {
	interrupted, badInput, stopped, unread, fatal bool
	followed                                      bool   // the input was followed until a signal arrived
	leftOut                                       uint64 // skipped because they are in doubt and must not be sent again
	deadLetters, lost                             uint64 // written to the dead-letter file; lost if writing failed
	foundInLog                                    uint64 // not sent, because the topic has them after the bookmark
	aborted                                       uint64 // by an aborted transaction
	lostByJournal                                 bool   // stored records are missing from the journal
	skippedEarlier                                bool   // an earlier run has skipped bad input, and no exit code has told that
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

// journalResult is what a journal has done. rejected and waiting include the records of earlier runs.
type journalResult struct {
	dir       string
	stored    uint64
	earlier   int64 // records that were in the journal at the start
	rejected  uint64
	waiting   int64
	isPartial bool // the input has further records, which were not read
}

// setEnd records how the reading has ended. A signal is the normal end of a followed input.
func (s *Summary) setEnd(signaled, followed bool) {
	t := &s.status
	signaled = signaled || t.interrupted
	t.interrupted = signaled && !followed
	t.followed = signaled && followed
	s.Complete = !signaled && !t.fatal && !t.stopped && !t.unread
}

func milliseconds(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

// setTime sets the duration and the rate.
func (s *Summary) setTime(took time.Duration) {
	s.Seconds = math.Round(took.Seconds()*1000) / 1000
	if took > 0 {
		s.RecordsPerSecond = math.Round(float64(s.Acked) / took.Seconds())
	}
}

// exitCode returns the most serious exit code that applies.
func (s *Summary) exitCode() int {
	t := &s.status
	leavesRecords := s.journal.waiting > 0
	wroteNone := s.NotWritten > 0 && s.Acked == 0 && s.Unknown == 0
	staysUnknown := s.Unknown > 0 && !t.followed // if followed, the next run finds out
	gaveUp := t.fatal || wroteNone || s.hasUnmovedGroup()

	return cli.MostSevere(
		cli.ExitCodeIf(t.interrupted || (t.followed && leavesRecords), cli.ExitInterrupted),
		cli.ExitCodeIf(gaveUp || leavesRecords, cli.ExitFatal),
		cli.ExitCodeIf(staysUnknown || t.leftOut > 0 || s.LostByKafka || t.lostByJournal, cli.ExitUnknown),
		cli.ExitCodeIf(s.NotWritten > 0 || s.journal.rejected > 0, cli.ExitNotWritten),
		cli.ExitCodeIf(t.badInput || len(s.Missing) > 0, cli.ExitBadInput),
	)
}

// report prints the summary and returns the exit code as an error, or nil for 0. If standard output is closed, neither the
// outcome nor the exit code changes.
func (s *Summary) report(io *cli.IO, flags *Flags, as layout) error {
	code := s.exitCode()
	if !flags.Quiet || code != cli.ExitOK {
		fmt.Fprintln(summaryOutput(io, code), "omnibus:", as.text(s))
		for _, line := range s.CopySummary.lines() {
			fmt.Fprintln(summaryOutput(io, code), "omnibus:", line)
		}
	}
	if flags.Summary == summaryJSON {
		if err := as.json(s, json.NewEncoder(io.Out)); err != nil {
			fmt.Fprintf(io.Err, "omnibus: write the summary: %v\n", err)
		}
	}
	return cli.Exit(code)
}
