package journalcmd_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/clitest"
	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
	"github.com/omnibus-kafka/omnibus/internal/journal"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
	journaldir "github.com/omnibus-kafka/omnibus/journal"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// run runs a subcommand that must succeed, and returns its output.
func run(t *testing.T, args ...string) string {
	t.Helper()
	got := clitest.Run(t, append([]string{"journal"}, args...)...)
	if got.Code != cli.ExitOK {
		t.Fatalf("%q: %+v", args, got)
	}
	return got.Out
}

func TestRefuse_MovesOnlyTheWaitingRecordsOfItsTopic(t *testing.T) {
	cluster, dir := kafkatest.Start(t, kafkatest.Topic("orders", 1)), filepath.Join(t.TempDir(), "journal")
	config := omnibus.Config{
		Brokers: cluster.Brokers(), Journal: journaldir.Dir(dir), DisableTopicCreation: true, Logger: slog.New(slog.DiscardHandler),
	}
	p, err := omnibus.Open(t.Context(), config)
	if err != nil {
		t.Fatal(err)
	}
	for i := range 3 {
		_, waits := p.Enqueue(t.Context(), omnibus.Record{Topic: "ordres", Value: fmt.Append(nil, i)})
		_, sent := p.Send(t.Context(), omnibus.Record{Topic: "orders", Value: fmt.Append(nil, i)})
		if err := errors.Join(waits, sent); err != nil {
			t.Fatal(err)
		}
	}
	if got := clitest.Run(t, "journal", "refuse", dir, "ordres"); got.Code != cli.ExitFatal || !strings.Contains(got.Err, "stop that program") {
		t.Errorf("while the producer runs: %+v", got)
	}
	now, cancel := context.WithCancel(t.Context())
	cancel()
	p.Shutdown(now)

	if out := run(t, "show", dir); !strings.Contains(out, "3 sent, 3 waiting") || !strings.Contains(out, "ordres  not chosen  3        1\n") {
		t.Error(out)
	}
	if out := run(t, "export", dir); strings.Count(out, "\n") != 3 || strings.Count(out, `"in_doubt":false`) != 3 {
		t.Error(out)
	}
	if out := run(t, "refuse", dir, "ordres"); !strings.Contains(out, ": 3, of which 0") {
		t.Error(out)
	}
	refused := filepath.Join(dir, journal.RefusedDir)
	if out := run(t, "export", refused); strings.Count(out, `"topic":"ordres"`) != 3 || run(t, "export", dir) != "" {
		t.Error(out)
	}
	if got := clitest.Run(t, "journal", "empty-refused", refused); got.Code != cli.ExitUsage {
		t.Errorf("with the wrong folder: %+v", got)
	}
	if out := run(t, "empty-refused", dir); !strings.Contains(out, "with 3 readable records") {
		t.Error(out)
	}
	if _, err := os.Stat(refused); err == nil {
		t.Error("refused is still there")
	}

	if p, err = omnibus.Open(t.Context(), config); err != nil {
		t.Fatal(err)
	}
	_, err = p.Send(t.Context(), omnibus.Record{Topic: "orders", Value: []byte("3")})
	if err := errors.Join(err, p.Close()); err != nil {
		t.Error(err)
	}
	var values []string
	for _, r := range kafkatest.ReadTopic(t, cluster.Brokers(), "orders")[0] {
		values = append(values, string(r.Value))
	}
	if !slices.Equal(values, []string{"0", "1", "2", "3"}) {
		t.Errorf("the topic has %q", values)
	}
}

func TestRefuse_MarksWhatMayBeInTheTopicAndForgetsItsSequences(t *testing.T) {
	dir, log := begun(t) // record 1 is for partition 2 of orders, record 3 for partition 0
	orders := checkpoint.TopicCheckpoint{Partitions: 3, Rule: "keyless", ByPartition: map[int32]checkpoint.PartitionCheckpoint{2: {From: 2}, 0: {From: 3}}}
	text, err := checkpoint.Checkpoint{Done: 2, Topics: map[string]checkpoint.TopicCheckpoint{"orders": orders}}.Encode()
	if err := errors.Join(err, log.SaveCheckpoint(text), log.Close()); err != nil {
		t.Fatal(err)
	}
	if out := run(t, "show", dir, "-o", "json"); !strings.Contains(out, `"waiting":1,"partitions":[{"partition":0,"waiting":1,"first":3}]`) {
		t.Error(out)
	}
	if got := clitest.Run(t, "journal", "refuse", dir, "orders"); got.Code != cli.ExitOK || !strings.Contains(got.Err, "that is not noticed") {
		t.Errorf("%+v", got)
	}
	if out := run(t, "export", filepath.Join(dir, journal.RefusedDir)); strings.Count(out, "\n") != 1 || !strings.Contains(out, `"in_doubt":true`) {
		t.Error(out)
	}
	if out := run(t, "show", dir, "-o", "json"); strings.Contains(out, "orders") || !strings.Contains(out, `"records":1`) {
		t.Error(out)
	}
}

// After a crash with Spill, the next producer has to fence requests whose records the journal lacks.
func TestChange_DoesNotHideACrash(t *testing.T) {
	running, dir := t.TempDir(), t.TempDir()
	log, err := journal.Open(running, journal.Options{SpillAfter: time.Second})
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(os.CopyFS(dir, os.DirFS(running)), log.Close()); err != nil {
		t.Fatal(err)
	}
	for dir, want := range map[string]bool{dir: false, running: true} {
		run(t, "empty-refused", dir)
		if log, err = journal.Open(dir, journal.Options{}); err != nil {
			t.Fatal(err)
		}
		if log.Close(); log.Verdict().Crashed == want {
			t.Errorf("orderly is %v, want %v", !log.Verdict().Crashed, want)
		}
	}
}

func TestEmptyRefused_KeepsOtherFiles(t *testing.T) {
	dir, log := begun(t)
	if err := log.Close(); err != nil {
		t.Fatal(err)
	}
	refused := filepath.Join(dir, journal.RefusedDir)
	export := filepath.Join(refused, "export.ndjson")
	run(t, "refuse", dir, "orders")
	if err := os.WriteFile(export, []byte(run(t, "export", refused)), 0o600); err != nil {
		t.Fatal(err)
	}
	out := run(t, "empty-refused", dir)
	if left, _ := filepath.Glob(filepath.Join(refused, "*")); !slices.Equal(left, []string{export}) || !strings.Contains(out, "export.ndjson") {
		t.Errorf("%q are left after %q", left, out)
	}
	if out := run(t, "show", dir); strings.Contains(out, "rejected") {
		t.Errorf("show prints %q", out)
	}
}

// The producer was killed after it had stored the rejected record, and before its checkpoint said so.
func TestEmptyRefused_KeepsTheNextProducerFromStoringTheRecordsAgain(t *testing.T) {
	dir, log := begun(t)
	record, position, _, readErr := log.Reader(1).TryNext()
	refused, err := log.OpenRefused()
	if err := errors.Join(readErr, err); err != nil {
		t.Fatal(err)
	}
	orders := checkpoint.TopicCheckpoint{Partitions: 3, ByPartition: map[int32]checkpoint.PartitionCheckpoint{2: {From: 1, Rejected: []uint64{position}}}}
	text, err := checkpoint.Checkpoint{Done: 1, Topics: map[string]checkpoint.TopicCheckpoint{"orders": orders}}.Encode()
	if err := errors.Join(err, refused.Store(t.Context(), position, *record, "too large"), refused.Close(), log.SaveCheckpoint(text), log.Close()); err != nil {
		t.Fatal(err)
	}
	run(t, "empty-refused", dir)
	contents, err := journal.Inspect(dir)
	if err != nil {
		t.Fatal(err)
	}
	saved, err := checkpoint.Parse(contents.Checkpoint)
	if p := saved.Topics["orders"].ByPartition[2]; err != nil || len(p.Rejected) > 0 || !slices.Equal(p.DeadLettered, []uint64{position}) {
		t.Errorf("checkpoint %+v, error %v", p, err)
	}
}

func TestRefuse_MustFinishBeforeAProducerStarts(t *testing.T) {
	dir, log := begun(t)
	record, position, _, readErr := log.Reader(1).TryNext()
	refused, err := log.OpenRefused()
	if err := errors.Join(readErr, err); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(refused.BeginMove("orders"), refused.Store(t.Context(), position, *record, "moved"), refused.Close(), log.Close()); err != nil {
		t.Fatal(err)
	}
	cluster := kafkatest.Start(t, kafkatest.Topic("clicks", 1))
	config := omnibus.Config{Brokers: cluster.Brokers(), Journal: journaldir.Dir(dir), Logger: slog.New(slog.DiscardHandler)}
	if _, err := omnibus.Open(t.Context(), config); err == nil || !strings.Contains(err.Error(), "orders again") {
		t.Fatalf("open: %v", err)
	}
	if got := clitest.Run(t, "journal", "refuse", dir, "clicks"); got.Code != cli.ExitFatal {
		t.Errorf("another topic: %+v", got)
	}
	export := []string{"export", filepath.Join(dir, journal.RefusedDir)}
	if out := run(t, export...); !strings.Contains(out, `"in_doubt":true`) {
		t.Error(out)
	}
	run(t, "refuse", dir, "orders")
	if out := run(t, export...); strings.Count(out, "\n") != 2 {
		t.Error(out)
	}
	p, err := omnibus.Open(t.Context(), config)
	if err != nil {
		t.Fatal(err)
	}
	if err := p.Close(); err != nil {
		t.Error(err)
	}
}

func TestOpen_WarnsOfRejectedRecordsThatAreGoneUnlessTheyWereEmptied(t *testing.T) {
	cluster := kafkatest.Start(t)
	cluster.CreateTopic("t", 1, map[string]string{"max.message.bytes": "100"})
	for _, test := range []struct{ deleted, emptied bool }{{true, false}, {false, true}, {true, true}} {
		dir := filepath.Join(t.TempDir(), "journal")
		var log strings.Builder // Close waits for its lines
		config := omnibus.Config{Brokers: cluster.Brokers(), Journal: journaldir.Dir(dir), Logger: slog.New(slog.NewTextHandler(&log, nil))}
		p, err := omnibus.Open(t.Context(), config)
		if err != nil {
			t.Fatal(err)
		}
		_, rejection := p.Send(t.Context(), omnibus.Record{Topic: "t", Value: make([]byte, 1000)})
		if err := p.Close(); err != nil || rejection == nil {
			t.Fatal(err, rejection)
		}
		if test.deleted {
			if err := os.RemoveAll(filepath.Join(dir, journal.RefusedDir)); err != nil {
				t.Fatal(err)
			}
		}
		if test.emptied {
			if got := clitest.Run(t, "journal", "empty-refused", dir); got.Code != cli.ExitOK || strings.Contains(got.Err, "lacks 1 ") != test.deleted {
				t.Errorf("%+v: %+v", test, got)
			}
		}
		if p, err = omnibus.Open(t.Context(), config); err != nil {
			t.Fatal(err)
		}
		if err := p.Close(); err != nil || strings.Contains(log.String(), "rejected records are missing") == test.emptied {
			t.Errorf("%+v: %v\n%s", test, err, log.String())
		}
	}
}

func TestCommands_ReportRecordsThatAreMissing(t *testing.T) {
	cluster := kafkatest.Start(t)
	for _, folder := range []string{"", journal.RefusedDir} {
		dir := filepath.Join(t.TempDir(), "journal")
		p, err := omnibus.Open(t.Context(), omnibus.Config{
			Brokers: cluster.Brokers(), Journal: journaldir.Dir(dir), DisableTopicCreation: true, CloseTimeout: omnibus.None, Logger: slog.New(slog.DiscardHandler),
		})
		if err != nil {
			t.Fatal(err)
		}
		for range 10 {
			d, err := p.Enqueue(t.Context(), omnibus.Record{Topic: "ordres", Value: make([]byte, 100)})
			if err != nil || d.Stored(t.Context()) != nil {
				t.Fatal("not stored:", err)
			}
		}
		p.Close()
		change := []string{"journal", "refuse", dir, "ordres"}
		if folder == journal.RefusedDir {
			run(t, change[1:]...)
			change = []string{"journal", "empty-refused", dir}
		}
		run(t, "export", filepath.Join(dir, folder))
		segments, _ := filepath.Glob(filepath.Join(dir, folder, "*.journal"))
		if err := os.Truncate(segments[0], 700); err != nil {
			t.Fatal(err)
		}
		for _, command := range []string{"export", "show"} {
			if got := clitest.Run(t, "journal", command, filepath.Join(dir, folder)); got.Code != cli.ExitBadInput || !strings.Contains(got.Err, "are missing") {
				t.Errorf("%s of folder %q: %+v", command, folder, got)
			}
		}
		if got := clitest.Run(t, "journal", "show", dir); got.Code != cli.ExitBadInput {
			t.Errorf("the whole journal, with a truncated file in folder %q: %+v", folder, got)
		}
		if got := clitest.Run(t, change...); !strings.Contains(got.Err, "is an older copy") {
			t.Errorf("%q: %+v", change, got)
		}
		if created := sysfile.CreationTime(dir); !created.IsZero() {
			if err := os.Chtimes(filepath.Join(dir, "marks"), time.Time{}, created.Add(-time.Second)); err != nil {
				t.Fatal(err)
			}
			for _, command := range []string{"show", "export"} {
				if got := clitest.Run(t, "journal", command, dir); !strings.Contains(got.Err, "was copied or restored") {
					t.Errorf("%s: %+v", command, got)
				}
			}
			if got := clitest.Run(t, "journal", "refuse", dir, "other"); !strings.Contains(got.Err, journal.Copied.Warning()) {
				t.Errorf("in a restored journal: %+v", got)
			}
		}
	}
}

func TestShow_TellsDeletedSegmentsFromAWrongFolder(t *testing.T) {
	dir := t.TempDir()
	log, err := journal.Open(dir, journal.Options{})
	if err != nil {
		t.Fatal(err)
	}
	text, err := checkpoint.Checkpoint{}.Encode()
	if err := errors.Join(err, log.SaveCheckpoint(text), log.Close()); err != nil {
		t.Fatal(err)
	}
	segments, _ := filepath.Glob(filepath.Join(dir, "*.journal"))
	for _, path := range segments {
		if err := os.Remove(path); err != nil {
			t.Fatal(err)
		}
	}
	for dir, want := range map[string]string{dir: "were deleted", t.TempDir(): "is not a journal"} {
		if got := clitest.Run(t, "journal", "show", dir); got.Code == cli.ExitOK || !strings.Contains(got.Err, want) {
			t.Errorf("%+v, want %q", got, want)
		}
	}
}

func TestExport_WarnsThatRejectedRecordsMayFollow(t *testing.T) {
	dir, log := begun(t)
	log.Close()
	program, err := journaldir.Dir(dir).Open()
	if err != nil {
		t.Fatal(err)
	}
	const warning = "stop it before the last export"
	if got := clitest.Run(t, "journal", "export", dir); strings.Contains(got.Err, warning) {
		t.Errorf("the journal itself: %+v", got)
	}
	if got := clitest.Run(t, "journal", "empty-refused", dir); !strings.Contains(got.Err, "an earlier export may lack") {
		t.Errorf("empty-refused: %+v", got)
	}
	program.Source.Close()
	run(t, "refuse", dir, "orders")
	if got := clitest.Run(t, "journal", "export", filepath.Join(dir, journal.RefusedDir)); got.Code != cli.ExitOK || !strings.Contains(got.Err, warning) {
		t.Errorf("the rejected records: %+v", got)
	}
}
