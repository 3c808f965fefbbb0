package journalcmd_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/clitest"
	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
	"github.com/omnibus-kafka/omnibus/internal/journal"
	journaldir "github.com/omnibus-kafka/omnibus/journal"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// begun creates a journal and leaves it open.
func begun(t *testing.T) (dir string, log *journal.Log) {
	t.Helper()
	dir = filepath.Join(t.TempDir(), "journal")
	log, err := journal.Open(dir, journal.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { log.Close() })
	at := time.Now().Add(-3 * time.Hour).UnixMilli()
	for _, r := range []journal.Record{
		{Topic: "orders", Partition: 2, Timestamp: at, Key: []byte("42"), Value: []byte("a")},
		{Topic: "clicks", Partition: -1, Timestamp: at + 1000, Headers: []journal.Header{{Key: "h", Value: []byte{0xff}}}},
		{Topic: "orders", Partition: -1, Timestamp: at + 2000, Value: []byte("b")},
	} {
		position, err := log.AppendGroup(t.Context(), journal.RecordGroup{Records: []journal.Record{r}})
		if err == nil {
			err = log.WaitSynced(t.Context(), position)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := log.SaveCheckpoint([]byte(`{"sent":1}`)); err != nil {
		t.Fatal(err)
	}
	return dir, log
}

func TestShowTellsWhatIsInAJournalThatIsInUse(t *testing.T) {
	dir, _ := begun(t)
	got := clitest.Run(t, "journal", "show", dir)
	if got.Code != cli.ExitOK || got.Err != "" {
		t.Fatalf("%+v", got)
	}
	for _, want := range []string{
		"3 records, 6 bytes, the oldest 3 h old", "clicks  1        2", "orders  2        4", "1 to 3", "is unknown",
	} {
		if !strings.Contains(got.Out, want) {
			t.Errorf("%q is missing in\n%s", want, got.Out)
		}
	}
	got = clitest.Run(t, "journal", "show", dir, "-o", "json")
	for _, want := range []string{
		`"topics":[{"topic":"clicks","records":1,"bytes":2,"waiting":null},{"topic":"orders","records":2,"bytes":4,"waiting":null}]`,
		`"marks":{"sent":1}`,
	} {
		if !strings.Contains(got.Out, want) {
			t.Errorf("%s is missing in %s", want, got.Out)
		}
	}
}

func TestShowTellsWhatWasSentFromWhatWaits(t *testing.T) {
	dir, log := begun(t)
	for _, test := range []struct {
		name       string
		marks      checkpoint.Checkpoint
		text, json string
	}{
		{"some", checkpoint.Checkpoint{Done: 3}, "2 sent, 1 waiting or sent in the last ", `"sent":2,"waiting":1,`},
		{"all", checkpoint.Checkpoint{Done: 4}, "3 sent, 0 waiting\n", `"sent":3,"waiting":0,`},
		{"one was passed over", checkpoint.Checkpoint{Done: 4, Missing: []uint64{2}}, "2 sent, 1 waiting", `"sent":2,"waiting":1,`},
		{"marks of another kind", checkpoint.Checkpoint{}, "is unknown", `"sent":null,"waiting":null,`},
	} {
		test.marks.At = time.Now()
		text, err := test.marks.Encode()
		if err == nil {
			err = log.SaveCheckpoint(text)
		}
		if err != nil {
			t.Fatal(err)
		}
		if got := clitest.Run(t, "journal", "show", dir); !strings.Contains(got.Out, test.text) {
			t.Errorf("%s: %q is missing in\n%s", test.name, test.text, got.Out)
		}
		if got := clitest.Run(t, "journal", "show", dir, "-o", "json"); !strings.Contains(got.Out, test.json) {
			t.Errorf("%s: %s is missing in %s", test.name, test.json, got.Out)
		}
	}
}

func TestNothingWaitsInTheJournalOfAProducerThatWasClosed(t *testing.T) {
	cluster, dir := kafkatest.Start(t, kafkatest.Topic("orders", 3)), filepath.Join(t.TempDir(), "journal")
	p, err := omnibus.Open(t.Context(), omnibus.Config{Brokers: cluster.Brokers(), Journal: journaldir.Dir(dir)})
	if err != nil {
		t.Fatal(err)
	}
	for _, key := range []string{"a", "b", "c", "d"} {
		if _, err := p.Send(t.Context(), omnibus.Record{Topic: "orders", Key: []byte(key)}); err != nil {
			t.Fatal(err)
		}
	}
	if err := p.Close(); err != nil {
		t.Fatal(err)
	}
	if got := clitest.Run(t, "journal", "show", dir); !strings.Contains(got.Out, "4 sent, 0 waiting\n") {
		t.Errorf("%+v", got)
	}
}

func TestAnExportKeepsThePartitionsOfKeys(t *testing.T) {
	cluster, dir := kafkatest.Start(t, kafkatest.Topic("orders", 7)), t.TempDir()
	file, journalDir := filepath.Join(dir, "records"), filepath.Join(dir, "journal")
	run := func(args ...string) string {
		got := clitest.Run(t, args...)
		if got.Code != cli.ExitOK {
			t.Fatalf("%+v", got)
		}
		return got.Out
	}
	write := func(text string) {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("a:1\nb:1\nc:1\nd:1\n")
	run("produce", "orders", file+"*", "-b", cluster.Brokers()[0], "--resume="+journalDir, "-K:", "--partitioner", "consistent_random")
	write(run("journal", "export", journalDir, "--all"))
	run("replay", file, "-b", cluster.Brokers()[0], "--in-doubt", "--keep-partition")
	for partition, records := range cluster.Records("orders") {
		counts := make(map[string]int)
		for _, r := range records {
			counts[string(r.Key)]++
		}
		if len(records) != 2*len(counts) {
			t.Errorf("partition %d has the keys %v, want each twice", partition, counts)
		}
	}
}

func TestTheExportOfACopyIsInDoubt(t *testing.T) {
	dir, log := begun(t)
	text, err := (&checkpoint.Checkpoint{Done: 1}).Encode()
	copied := t.TempDir()
	if err := errors.Join(err, log.Save(text, 1), log.Close(), os.CopyFS(copied, os.DirFS(dir))); err != nil {
		t.Fatal(err)
	}
	files, _ := filepath.Glob(filepath.Join(copied, "*"))
	for _, name := range files { // the file system's clock may not have advanced
		if err := os.Chtimes(name, time.Time{}, time.Now().Add(time.Minute)); err != nil {
			t.Fatal(err)
		}
	}
	for dir, want := range map[string]int{dir: 0, copied: 3} {
		if got := clitest.Run(t, "journal", "export", dir); strings.Count(got.Out, `"in_doubt":true`) != want {
			t.Errorf("%+v, want %d records in doubt", got, want)
		}
	}
}

func TestWhatIsExportedCanBeReplayed(t *testing.T) {
	dir, _ := begun(t)
	exported := clitest.Run(t, "journal", "export", dir)
	if exported.Code != cli.ExitOK || !strings.Contains(exported.Err, "--keep-partition") {
		t.Fatalf("%+v", exported)
	}
	data := t.TempDir()
	replay := clitest.Command{Stdin: exported.Out}.Run(t.Context(), t,
		"replay", "-", "--in-doubt", "--keep-partition", "--embedded", "--data", data)
	if replay.Code != cli.ExitOK {
		t.Fatalf("%+v", replay)
	}
	read := clitest.Run(t, "consume", "orders", "--embedded", "--data", data, "--from-beginning", "--exit-at-end")
	if read.Out != "a\nb\n" && read.Out != "b\na\n" {
		t.Errorf("%+v", read)
	}
}

// Replaying sent records would write them to their topics twice.
func TestWhatWasSentIsNotExported(t *testing.T) {
	dir, log := begun(t)
	text, err := checkpoint.Checkpoint{Done: 3}.Encode()
	if err == nil {
		err = log.SaveCheckpoint(text)
	}
	if err != nil {
		t.Fatal(err)
	}
	if got := clitest.Run(t, "journal", "export", dir); strings.Count(got.Out, "\n") != 1 || !strings.Contains(got.Err, "already sent or rejected: 2") {
		t.Errorf("%+v", got)
	}
	if got := clitest.Run(t, "journal", "export", dir, "--all"); strings.Count(got.Out, "\n") != 3 || strings.Contains(got.Err, "omitted") {
		t.Errorf("%+v", got)
	}
}

// Without marks, any record may have been sent, unless it has a reason for its rejection.
func TestOnlyWhatMayHaveBeenSentIsInDoubt(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "refused")
	log, err := journal.Open(dir, journal.Options{})
	if err != nil {
		t.Fatal(err)
	}
	why := []journal.Header{{Key: "h"}, {Key: "omnibus.error", Value: []byte("too large")}}
	for _, r := range []journal.Record{{Topic: "a", Value: []byte("v")}, {Topic: "b", Value: []byte("v"), Headers: why}} {
		if _, err := log.AppendGroup(t.Context(), journal.RecordGroup{Records: []journal.Record{r}}); err != nil {
			t.Fatal(err)
		}
	}
	if err := log.Close(); err != nil {
		t.Fatal(err)
	}
	got := clitest.Run(t, "journal", "export", dir)
	lines := strings.Split(got.Out, "\n")
	if got.Code != cli.ExitOK || len(lines) != 3 || !strings.Contains(lines[0], `"in_doubt":true`) ||
		!strings.Contains(lines[1], `"headers":[{"key":"h","value":null}],"topic":"b"`) ||
		!strings.Contains(lines[1], `"error":"too large","class":"other","attempts":0,"in_doubt":false`) {
		t.Errorf("%+v", got)
	}
}

func TestADamagedJournalIsReadAsFarAsItGoes(t *testing.T) {
	dir, log := begun(t)
	path := log.Segments()[0].Path
	log.Close()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(strings.Replace(string(text), "clicks", "klicks", 1)), 0o600); err != nil {
		t.Fatal(err)
	}
	got := clitest.Run(t, "journal", "export", dir)
	if got.Code != cli.ExitBadInput || strings.Count(got.Out, `"topic":"orders"`) != 2 ||
		!strings.Contains(got.Err, "record 2 cannot be read") {
		t.Errorf("%+v", got)
	}
	got = clitest.Run(t, "journal", "show", dir, "-o", "json")
	if got.Code != cli.ExitBadInput || !strings.Contains(got.Out, `"records":2`) || !strings.Contains(got.Out, `"damage":["`) {
		t.Errorf("%+v", got)
	}
}

func TestAFolderWithoutAJournalIsWrongUsage(t *testing.T) {
	for _, dir := range []string{t.TempDir(), filepath.Join(t.TempDir(), "none")} {
		if got := clitest.Run(t, "journal", "show", dir); got.Code != cli.ExitUsage || !strings.Contains(got.Err, dir) {
			t.Errorf("%+v", got)
		}
	}
}
