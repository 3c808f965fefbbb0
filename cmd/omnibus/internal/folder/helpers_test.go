package folder_test

import (
	"bytes"
	"compress/gzip"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/clitest"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// site is a folder of files, its journal and a topic with one partition. Its methods take names within the folder.
type site struct {
	*testing.T
	dir, state string
	cluster    *kafkatest.Cluster
	clock      time.Time // the modification time of the last write

	keepsLateCreation, keepsScopeWarning bool
}

func newSite(t *testing.T) *site {
	t.Parallel()
	return &site{
		T: t, dir: t.TempDir(), state: filepath.Join(t.TempDir(), "state"), clock: time.Now().Add(-10 * time.Minute),
		cluster: kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("t", 1)),
	}
}

func (s *site) must(err error) {
	if s.Helper(); err != nil {
		s.Fatal(err)
	}
}

func (s *site) path(name string) string { return filepath.Join(s.dir, filepath.FromSlash(name)) }

// add appends to a file. Its modification time is in the past, so that nothing waits for it to settle.
func (s *site) add(name, text string) {
	s.Helper()
	s.addNow(name, text)
	s.clock = s.clock.Add(time.Second)
	s.must(os.Chtimes(s.path(name), time.Time{}, s.clock))
}

func (s *site) addNow(name, text string) {
	s.Helper()
	s.must(os.MkdirAll(filepath.Dir(s.path(name)), 0o700))
	file, err := os.OpenFile(s.path(name), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	s.must(err)
	_, err = file.WriteString(text)
	s.must(err)
	s.must(file.Close())
}

func (s *site) rename(from, to string) { s.Helper(); s.must(os.Rename(s.path(from), s.path(to))) }
func (s *site) remove(name string)     { s.Helper(); s.must(os.Remove(s.path(name))) }

func (s *site) read(name string) string {
	s.Helper()
	text, err := os.ReadFile(s.path(name))
	s.must(err)
	return string(text)
}

// compress replaces a file as gzip does.
func (s *site) compress(from, to string) {
	s.Helper()
	info, err := os.Stat(s.path(from))
	s.must(err)
	s.must(os.WriteFile(s.path(to), []byte(gzipped(s.read(from))), 0o600))
	s.must(os.Chtimes(s.path(to), time.Time{}, info.ModTime()))
	s.remove(from)
}

func gzipped(text string) string {
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	w.Write([]byte(text))
	w.Close()
	return packed.String()
}

func (s *site) args(pattern string, flags []string) []string {
	return append([]string{"produce", "t", s.path(pattern), "-b", s.cluster.Brokers()[0], "--resume=" + s.state, "--quiet"}, flags...)
}

// execute removes the warnings of each first start, which must not pass for the report that a test expects.
func (s *site) execute(ctx context.Context, pattern string, flags []string) clitest.Result {
	result := clitest.Command{}.Run(ctx, s, s.args(pattern, flags)...)
	if !s.keepsScopeWarning {
		result.Err = clitest.WithoutFirstRunWarnings(result.Err)
	}
	return result
}

func (s *site) run(pattern string, flags ...string) clitest.Result {
	s.Helper()
	ctx, cancel := context.WithTimeoutCause(s.Context(), testutil.Timeout, cli.ErrInterrupted)
	defer cancel()
	result := s.execute(ctx, pattern, flags)
	if !s.keepsLateCreation {
		result.Err = lateCreation.ReplaceAllString(result.Err, "")
	}
	if runtime.GOOS != "linux" {
		result.Err = hiddenWriter.ReplaceAllString(result.Err, "")
	}
	return result
}

// hiddenWriter matches the warning of systems on which the writers of a deleted file cannot be found.
var hiddenWriter = regexp.MustCompile(`.*has had no line since.*\n`)

// lateCreation matches the warning that a slow run causes, if it is between a rotation and the next log.
var lateCreation = regexp.MustCompile(`.*if another log existed in between.*\n`)

// send runs the command, and checks that it succeeds without a message.
func (s *site) send(pattern string, flags ...string) {
	s.Helper()
	if result := s.run(pattern, flags...); result.Code != cli.ExitOK || result.Err != "" {
		s.Fatalf("%+v", result)
	}
}

// warns runs the command, and checks that it succeeds with one message for each line of messages.
func (s *site) warns(messages, pattern string, flags ...string) {
	s.Helper()
	result, want := s.run(pattern, flags...), strings.Split(messages, "\n")
	if result.Code != cli.ExitOK || strings.Count(result.Err, "\n") != len(want) ||
		slices.ContainsFunc(want, func(message string) bool { return !strings.Contains(result.Err, message) }) {
		s.Fatalf("%+v, want %q", result, want)
	}
}

const (
	refilled           = "a truncation since then would not show"
	rotatedUnseen      = "was rotated before it was first read"
	truncatedAfterCopy = "was truncated after its copy"
)

// forgetRemovedFiles runs the command as if the removed files had been gone for more than a day.
func (s *site) forgetRemovedFiles(pattern string) {
	s.Helper()
	state := filepath.Join(s.state, "files.json")
	text, err := os.ReadFile(state)
	s.must(err)
	yesterday := `"gone":"` + time.Now().Add(-25*time.Hour).Format(time.RFC3339) + `"`
	s.must(os.WriteFile(state, regexp.MustCompile(`"gone":"[^"]*"`).ReplaceAll(text, []byte(yesterday)), 0o600))
	s.send(pattern)
}

// follow starts the command with --follow. stop ends it as a signal does.
func (s *site) follow(pattern string, flags ...string) (stop func() clitest.Result) {
	ctx, cancel := context.WithCancelCause(s.Context())
	results := make(chan clitest.Result, 1)
	go func() { results <- s.execute(ctx, pattern, append(flags, "--follow")) }()
	return func() clitest.Result {
		cancel(cli.ErrInterrupted)
		return <-results
	}
}

func (s *site) values() (values []string) {
	for _, record := range s.cluster.Records("t")[0] {
		values = append(values, string(record.Value))
	}
	return values
}

// has checks that the topic has exactly these values. Each argument lists values, separated by blanks, that must be in this order.
func (s *site) has(sequences ...string) {
	s.Helper()
	got, total := s.values(), 0
	for _, sequence := range sequences {
		want := strings.Fields(sequence)
		total += len(want)
		own := slices.DeleteFunc(slices.Clone(got), func(value string) bool { return !slices.Contains(want, value) })
		if !slices.Equal(own, want) {
			s.Fatalf("the topic has %.500q, want %.500q", got, sequences)
		}
	}
	if len(got) != total {
		s.Fatalf("the topic has %.500q, want %.500q", got, sequences)
	}
}

func (s *site) await(count int) {
	s.Helper()
	testutil.Eventually(s, fmt.Sprint("the topic has ", count, " records"), func() bool { return len(s.values()) >= count })
}

// numbered returns lines that are longer than the head by which files are recognized.
func numbered(prefix string) string {
	var text strings.Builder
	for i := range 600 {
		fmt.Fprintf(&text, "%s-%04d\n", prefix, i)
	}
	return text.String()
}
