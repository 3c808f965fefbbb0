package produce

import (
	"bytes"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
)

// streams returns a command's streams, with buffers for the outputs.
func streams() (io *cli.IO, stdout, stderr *bytes.Buffer) {
	stdout, stderr = &bytes.Buffer{}, &bytes.Buffer{}
	return &cli.IO{In: strings.NewReader(""), Out: stdout, Err: cli.SyncWriter(stderr)}, stdout, stderr
}

func TestExitCodeOfASummary(t *testing.T) {
	for _, test := range []struct {
		name string
		s    Summary
		want int
	}{
		{"all acked", Summary{Acked: 3}, cli.ExitOK},
		{"nothing to do", Summary{}, cli.ExitOK},
		{"some not written", Summary{Acked: 3, NotWritten: 1}, cli.ExitNotWritten},
		{"none written", Summary{NotWritten: 4}, cli.ExitFatal},
		{"none known to be written", Summary{NotWritten: 4, Unknown: 1}, cli.ExitUnknown},
		{"some unknown", Summary{Acked: 3, NotWritten: 1, Unknown: 1, status: runStatus{badInput: true}}, cli.ExitUnknown},
		{"some left out in doubt", Summary{Acked: 3, Skipped: 1, status: runStatus{leftOut: 1, badInput: true}}, cli.ExitUnknown},
		{"lost by Kafka while following", Summary{Acked: 3, LostByKafka: true, status: runStatus{followed: true}}, cli.ExitUnknown},
		{"bad input", Summary{Acked: 3, Skipped: 1, status: runStatus{badInput: true}}, cli.ExitBadInput},
		{"nothing but bad input", Summary{Skipped: 1, status: runStatus{badInput: true}}, cli.ExitBadInput},
		{"bad input and not written", Summary{Acked: 3, NotWritten: 1, status: runStatus{badInput: true}}, cli.ExitNotWritten},
		{"bad input and none written", Summary{NotWritten: 1, status: runStatus{badInput: true}}, cli.ExitFatal},
		{"gave up", Summary{Acked: 3, Unknown: 1, status: runStatus{fatal: true}}, cli.ExitFatal},
		{"interrupted", Summary{Unknown: 1, status: runStatus{fatal: true, interrupted: true}}, cli.ExitInterrupted},
		{"interrupted with all acked", Summary{Acked: 1, status: runStatus{interrupted: true}}, cli.ExitInterrupted},
		{"a signal ended the following in an outage", Summary{Acked: 1, Unknown: 1, status: runStatus{followed: true}}, cli.ExitOK},
		{"refused while following", Summary{Acked: 1, NotWritten: 1, status: runStatus{followed: true}}, cli.ExitNotWritten},
		{"records stay in the journal", Summary{journal: journalResult{waiting: 1}}, cli.ExitFatal},
		{"a signal left records in the journal", Summary{journal: journalResult{waiting: 1}, status: runStatus{followed: true}}, cli.ExitInterrupted},
		{"stored and rejected", Summary{journal: journalResult{stored: 2, rejected: 1}}, cli.ExitNotWritten},
		{"missing from the journal", Summary{status: runStatus{lostByJournal: true}}, cli.ExitUnknown},
		{"letters that were lost", Summary{Acked: 3, NotWritten: 1, status: runStatus{deadLetters: 1, lost: 1}}, cli.ExitNotWritten},
	} {
		if got := test.s.exitCode(); got != test.want {
			t.Errorf("%s: exit code %d, want %d", test.name, got, test.want)
		}
	}
}

func TestSummaryJSONHasExactlyItsDocumentedNames(t *testing.T) {
	io, stdout, stderr := streams()
	s := &Summary{
		Read: 1234567, Accepted: 1234567, Acked: 1234567, Topic: "orders", Cluster: "k:1", Partitions: []PartitionSummary{}, ThrottledSeconds: 12.25,
		status: runStatus{deadLetters: 7, leftOut: 2},
	}
	s.setTime(1500 * time.Millisecond)
	s.report(io, &Flags{Summary: summaryJSON}, sentLayout)
	var fields map[string]any
	if err := json.Unmarshal(stdout.Bytes(), &fields); err != nil {
		t.Fatalf("%v: %s", err, stdout)
	}
	var got []string
	for name := range fields {
		got = append(got, name)
	}
	slices.Sort(got)
	want := strings.Fields("accepted ack_ms acked bytes cluster complete not_written partitions read records_per_second retries seconds skipped throttled_seconds topic unknown")
	if !slices.Equal(got, want) {
		t.Errorf("fields %v\nwant %v", got, want)
	}
	if latency, ok := fields["ack_ms"].(map[string]any); !ok || len(latency) != 2 || latency["p50"] == nil || latency["p99"] == nil {
		t.Errorf("ack_ms is %v, want p50 and p99", fields["ack_ms"])
	}
	for _, want := range []string{"orders", "k:1", "1,234,567 of 1,234,567", "823,045 records/s", "throttled for 12.2 s by the brokers' quotas"} {
		if !strings.Contains(stderr.String(), want) {
			t.Errorf("the summary for people does not say %q: %s", want, stderr)
		}
	}
}

func TestTheSummaryForPeopleTellsTheTrouble(t *testing.T) {
	for _, test := range []struct {
		trouble runStatus
		want    string
	}{
		{runStatus{}, ""},
		{runStatus{deadLetters: 1200}, "1,200 kept in the dead-letter file"},
		{runStatus{deadLetters: 5, lost: 2}, "3 kept in the dead-letter file, 2 lost because it could not be written"},
		{runStatus{leftOut: 3}, "3 skipped because they may already have been written"},
		{runStatus{interrupted: true, fatal: true}, "interrupted, the rest"},
		{runStatus{fatal: true}, "gave up, the rest"},
		{runStatus{stopped: true}, "these counts cover the records before it, so fix it and send the input starting at that line"},
		{runStatus{stopped: true, resumes: true}, "or continue past it with --on-bad-input skip or dlq"},
		{runStatus{stopped: true, resumes: true, bad: badInputPlace{endsFile: true}}, "keep the lines that were sent as they are"},
	} {
		if got := test.trouble.text(true); !strings.Contains(got, test.want) || (got == "") != (test.want == "") {
			t.Errorf("%+v: %q, want %q", test.trouble, got, test.want)
		}
	}
}

func TestQuietTellsNothingButTrouble(t *testing.T) {
	for _, test := range []struct {
		s    Summary
		want string
	}{
		{Summary{Acked: 1}, ""},
		{Summary{Acked: 1, NotWritten: 1}, "1 not written"},
	} {
		io, _, stderr := streams()
		test.s.report(io, &Flags{Quiet: true}, sentLayout)
		if got := stderr.String(); !strings.Contains(got, test.want) || test.want == "" && got != "" {
			t.Errorf("%+v: %q", test.s, got)
		}
	}
}

func TestAClosedStandardOutputDoesNotChangeTheExitCode(t *testing.T) {
	io, _, stderr := streams()
	io.Out = brokenWriter{}
	if err := (&Summary{Acked: 1}).report(io, &Flags{Summary: summaryJSON}, sentLayout); err != nil {
		t.Errorf("error %v, want none", err)
	}
	if !strings.Contains(stderr.String(), "write the summary") {
		t.Errorf("standard error does not tell: %s", stderr)
	}
}

type brokenWriter struct{}

func (brokenWriter) Write([]byte) (int, error) { return 0, errors.New("closed") }

func TestJournalSummary_DoesNotClaimRecordsThatKafkaLost(t *testing.T) {
	s := Summary{Read: 1, journal: journalResult{stored: 1}, LostByKafka: true}
	if text := s.storedText(); strings.Contains(text, "Kafka has acknowledged all") || !strings.Contains(text, "has lost records") {
		t.Error(text)
	}
}

func TestJournalSummary_DoesNotSpeakOfAllWhileRecordsAreUnread(t *testing.T) {
	s := Summary{Read: 1, journal: journalResult{stored: 1, isPartial: true}}
	if text := s.storedText(); !strings.HasSuffix(text, "; Kafka has acknowledged these") {
		t.Error(text)
	}
}
