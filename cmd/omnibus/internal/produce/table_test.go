package produce_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	follower "github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/follow"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/root"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// row is a command line and its expected results.
type row struct {
	name string
	// line is the command line, split at blanks. args are further arguments, which are not split. If line does not begin
	// with a command, "produce {t} -b {b}" is put before it. {t} is the row's own topic, {b} the brokers, {d} the row's own
	// directory.
	line string
	args []string
	in   string            // standard input
	file map[string]string // files in {d}
	env  map[string]string

	partitions int // of the topic; 0 means 1
	code       int
	want       []string // the records on the broker, as show writes them
	eventually bool     // with acks=0 it is unknown when the broker has the records
	sum        string   // "read skipped acked not_written unknown"; empty if they do not matter
	stdout     string   // all of it except the summary
	stderr     []string // parts of it; a part after "!" must be missing
}

// commands are the commands with which a row's line may begin.
var commands = []string{"produce", "replay", "help", "version", "exit-codes", "nonsense"}

// runTable runs the rows on one broker, each with its own topic.
func runTable(t *testing.T, rows []row) {
	cluster := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.AutoCreate(1))
	t.Run("rows", func(t *testing.T) { // so that all rows have ended before the cluster is closed
		for i := range rows {
			t.Run(rows[i].name, func(t *testing.T) {
				t.Parallel()
				rows[i].run(t, cluster, fmt.Sprintf("row-%d", i))
			})
		}
	})
}

// run runs one row.
func (r *row) run(t *testing.T, cluster *kafkatest.Cluster, topic string) {
	if r.partitions > 0 {
		cluster.CreateTopic(topic, r.partitions, nil)
	}
	dir := t.TempDir()
	replace := strings.NewReplacer("{t}", topic, "{b}", strings.Join(cluster.Brokers(), ","), "{d}", dir)
	for name, text := range r.file {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(replace.Replace(text)), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	env := make(map[string]string)
	for name, value := range r.env {
		env[name] = replace.Replace(value)
	}
	result := execute(t.Context(), t, env, strings.NewReader(r.in), r.words(replace)...)
	r.check(t, &result, replace)
	if r.code != cli.ExitUsage && topicUsed(&result) {
		var got []string
		testutil.Eventually(t, "the broker has the records", func() bool {
			got = topicRecords(t, cluster, topic, r.partitions > 0)
			return !r.eventually || len(got) >= len(r.want)
		})
		if !slices.Equal(got, r.want) {
			t.Errorf("on the broker are %d records\n\t%s\nwant %d\n\t%s",
				len(got), shortened(strings.Join(got, "\n\t")), len(r.want), shortened(strings.Join(r.want, "\n\t")))
		}
	}
}

// topicUsed reports whether a record was acknowledged, so that the topic exists.
func topicUsed(r *result) bool { return r.summary != nil && r.summary.Acked > 0 }

// words returns the command line.
func (r *row) words(replace *strings.Replacer) []string {
	var words []string
	fields := strings.Fields(r.line)
	if len(fields) == 0 || !slices.Contains(commands, fields[0]) {
		fields = append(strings.Fields("produce {t} -b {b}"), fields...)
	}
	if (fields[0] == "produce" || fields[0] == "replay") && !slices.Contains(fields, "--summary") && !slices.Contains(fields, "--help") {
		fields = slices.Insert(fields, 1, "--summary", "json")
	}
	for _, word := range append(fields, r.args...) {
		words = append(words, replace.Replace(word))
	}
	return words
}

// check checks everything except the records on the broker.
func (r *row) check(t *testing.T, got *result, replace *strings.Replacer) {
	t.Helper()
	if got.code != r.code {
		t.Errorf("exit code %d, want %d", got.code, r.code)
	}
	if want := replace.Replace(r.stdout); got.stdout != want {
		t.Errorf("standard output\n%s\nwant\n%s", shortened(got.stdout), shortened(want))
	}
	for _, part := range r.stderr {
		part = replace.Replace(part)
		unwanted, not := strings.CutPrefix(part, "!")
		if not && strings.Contains(got.stderr, unwanted) {
			t.Errorf("standard error says %q", unwanted)
		}
		if !not && !strings.Contains(got.stderr, part) {
			t.Errorf("standard error does not say %q", part)
		}
	}
	if s := got.summary; s == nil && r.sum != "" {
		t.Error("there is no summary")
	} else if s != nil && r.sum != "" {
		if sum := fmt.Sprint(s.Read, s.Skipped, s.Acked, s.NotWritten, s.Unknown); sum != r.sum {
			t.Errorf("read, skipped, acked, not written, unknown: %s, want %s", sum, r.sum)
		}
	}
	if t.Failed() {
		t.Logf("standard error:\n%s", shortened(got.stderr))
	}
}

// result is the result of a command line.
type result struct {
	code           int
	stdout, stderr string
	summary        *summary // nil if none was printed
}

// summary has the fields of --summary json that the tests check.
type summary struct {
	Missing    []follower.Loss `json:"missing"`
	Read       uint64          `json:"read"`
	Skipped    uint64          `json:"skipped"`
	Accepted   uint64          `json:"accepted"`
	Stored     uint64          `json:"stored"` // with a journal, in place of Accepted
	Acked      uint64          `json:"acked"`
	NotWritten uint64          `json:"not_written"`
	Unknown    uint64          `json:"unknown"`
	Complete   bool            `json:"complete"`
	Retries    uint64          `json:"retries"`
	Bytes      uint64          `json:"bytes"`
	Partitions []struct {
		Partition   int32  `json:"partition"`
		Acked       uint64 `json:"acked"`
		FirstOffset int64  `json:"first_offset"`
		LastOffset  int64  `json:"last_offset"`
	} `json:"partitions"`
	Cluster string `json:"cluster"`
	Topic   string `json:"topic"`
	Notes   []struct {
		Class string `json:"class"`
		File  string `json:"file"`
		Line  uint64 `json:"line"`
		Text  string `json:"text"`
	} `json:"notes"`
}

// execute runs a command line in the process. If it prints a summary, execute checks the summary's invariants.
func execute(ctx context.Context, t *testing.T, env map[string]string, in io.Reader, args ...string) result {
	t.Helper()
	return executeEchoing(ctx, t, env, in, io.Discard, args...)
}

// executeEchoing is like execute, and copies standard output to echo as it is written.
func executeEchoing(ctx context.Context, t *testing.T, env map[string]string, in io.Reader, echo io.Writer, args ...string) result {
	t.Helper()
	var stdout, stderr bytes.Buffer
	f := &cli.Factory{
		IO:     &cli.IO{In: in, Out: io.MultiWriter(&stdout, echo), Err: cli.SyncWriter(&stderr)},
		Getenv: func(name string) string { return env[name] },
	}
	r := result{code: root.Execute(ctx, f, args)}
	r.stdout, r.stderr = stdout.String(), stderr.String()
	if begin := strings.LastIndex(r.stdout, `{"read":`); begin >= 0 {
		last := r.stdout[begin:]
		r.summary = &summary{}
		if err := json.Unmarshal([]byte(last), r.summary); err != nil {
			t.Fatalf("summary %q: %v", last, err)
		}
		r.stdout = r.stdout[:begin]
		s := r.summary
		if s.Read != s.Accepted+s.Stored+s.Skipped || s.Accepted != s.Acked+s.NotWritten+s.Unknown {
			t.Errorf("the summary does not add up: %s", last)
		}
		if !slices.Contains(args, "--quiet") && !strings.Contains(r.stderr, fmt.Sprintf("%s on %s: ", s.Topic, s.Cluster)) {
			t.Errorf("standard error has no summary that names topic and cluster:\n%s", r.stderr)
		}
	}
	return r
}

// topicRecords returns the records on the broker.
func topicRecords(t *testing.T, cluster *kafkatest.Cluster, topic string, partitions bool) []string {
	t.Helper()
	var all []string
	for number, records := range kafkatest.ReadTopic(t, cluster.Brokers(), topic) {
		for _, r := range records {
			text := show(r)
			if partitions {
				text = fmt.Sprintf("%d: %s", number, text)
			}
			all = append(all, text)
		}
	}
	return all
}

// timeShown is the limit for timestamps that show prints. Earlier timestamps are set by the tests, later ones come from the
// clock.
var timeShown = time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC)

// show formats a record as in the rows: key=value name=value… @timestamp, with - for null. It omits a timestamp from the
// clock.
func show(r *kgo.Record) string {
	var b strings.Builder
	b.WriteString(quoted(r.Key) + "=" + quoted(r.Value))
	for _, h := range r.Headers {
		b.WriteString(" " + h.Key + "=" + quoted(h.Value))
	}
	if r.Timestamp.Before(timeShown) {
		fmt.Fprintf(&b, " @%d", r.Timestamp.UnixMilli())
	}
	return b.String()
}

func quoted(b []byte) string {
	if b == nil {
		return "-"
	}
	return fmt.Sprintf("%q", b)
}

// shortened returns text, or its beginning and end if it is long.
func shortened(text string) string {
	if len(text) > 2000 {
		return text[:1000] + " … " + text[len(text)-1000:]
	}
	return text
}
