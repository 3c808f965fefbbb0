package produce_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// following is a run of `omnibus produce --follow`.
type following struct {
	end   context.CancelCauseFunc
	ended chan result
}

func follow(t *testing.T, c *kafkatest.Cluster, line string) *following {
	t.Helper()
	ctx, end := context.WithCancelCause(t.Context())
	f := &following{end: end, ended: make(chan result, 1)}
	go func() { f.ended <- onClusterUntil(ctx, t, c, nil, line) }()
	return f
}

func (f *following) wait() result { return <-f.ended }

// interrupt ends the run as Ctrl-C does.
func (f *following) interrupt(t *testing.T) result {
	t.Helper()
	f.end(cli.ErrInterrupted)
	return f.wait()
}

// awaitValues waits until the topic has count records.
func awaitValues(t *testing.T, c *kafkatest.Cluster, topic string, count int) {
	t.Helper()
	testutil.Eventually(t, fmt.Sprintf("%s has %d records", topic, count), func() bool { return len(valuesOf(c, topic)) >= count })
}

func TestFollowSendsWhatComesOverRotations(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("drinks", 3))
	path := filepath.Join(t.TempDir(), "app.log")
	appended(t, path, "tea\ncof")
	line := "produce drinks " + path + " --resume --follow"
	run := follow(t, c, line)
	awaitValues(t, c, "drinks", 1)
	appended(t, path, "fee\n")
	awaitValues(t, c, "drinks", 2)
	if err := os.Rename(path, path+".1"); err != nil {
		t.Fatal(err)
	}
	appended(t, path+".1", "rum\n")
	appended(t, path, "gin\n")
	awaitValues(t, c, "drinks", 4)
	if r := run.interrupt(t); r.code != 0 || !strings.Contains(r.stderr, "stopped by a signal") {
		t.Errorf("code %d: %s", r.code, r.stderr)
	}

	appended(t, path, "ale\n")
	for _, names := range [][2]string{{".1", ".2"}, {"", ".1"}} {
		if err := os.Rename(path+names[0], path+names[1]); err != nil {
			t.Fatal(err)
		}
	}
	appended(t, path, "port\n")
	run = follow(t, c, line)
	awaitValues(t, c, "drinks", 6)
	if r := run.interrupt(t); r.code != 0 {
		t.Errorf("code %d: %s", r.code, r.stderr)
	}
	if got := valuesOf(c, "drinks"); !slices.Equal(got, []string{"ale", "coffee", "gin", "port", "rum", "tea"}) {
		t.Errorf("the topic has %q", got)
	}
}

func TestASignalThatComesAtOnceIsNoErrorOfUsage(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("drinks", 3))
	path := filepath.Join(t.TempDir(), "app.log")
	appended(t, path, "tea\n")
	for flags, code := range map[string]int{"": cli.ExitInterrupted, " --resume": cli.ExitInterrupted, " --resume --follow": 0} {
		ctx, end := context.WithCancelCause(t.Context())
		end(cli.ErrInterrupted)
		if r := onClusterUntil(ctx, t, c, nil, "produce drinks "+path+flags); r.code != code || strings.Contains(r.stderr, "usage") {
			t.Errorf("%q: code %d: %s", flags, r.code, r.stderr)
		}
	}
}

func TestFollowWaitsForAFileThatDoesNotExistYet(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("drinks", 3))
	path := filepath.Join(t.TempDir(), "app.log")
	run := follow(t, c, "produce drinks "+path+" --resume --follow")
	time.Sleep(50 * time.Millisecond) // on a slow machine the file may exist before the command starts, which is fine too
	appended(t, path, "tea\n")
	awaitValues(t, c, "drinks", 1)
	if r := run.interrupt(t); r.code != 0 {
		t.Errorf("code %d: %s", r.code, r.stderr)
	}
	missing := filepath.Join(t.TempDir(), "nowhere", "app.log")
	if r := follow(t, c, "produce drinks "+missing+" --resume="+path+".omnibus --follow").wait(); r.code != cli.ExitUsage || !strings.Contains(r.stderr, "nowhere") {
		t.Errorf("code %d: %s", r.code, r.stderr)
	}
}

func TestWhatARotatedLogHasLeftDoesNotWaitForTheNextOne(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("drinks", 3))
	path := filepath.Join(t.TempDir(), "app.log")
	appended(t, path, "tea\n")
	line := "produce drinks " + path + " --resume --follow"
	run := follow(t, c, line)
	awaitValues(t, c, "drinks", 1)
	run.interrupt(t)
	appended(t, path, "ale\n")
	if err := os.Rename(path, path+".1"); err != nil {
		t.Fatal(err)
	}
	run = follow(t, c, line)
	awaitValues(t, c, "drinks", 2)
	appended(t, path, "port\n")
	awaitValues(t, c, "drinks", 3)
	if r := run.interrupt(t); r.code != 0 {
		t.Errorf("code %d: %s", r.code, r.stderr)
	}
}

// TestEachLineOfARotatedLogArrivesOnceAndInOrder writes lines, rotates the log and ends the command at random times.
func TestEachLineOfARotatedLogArrivesOnceAndInOrder(t *testing.T) {
	t.Parallel()
	seeds := uint64(4)
	if testing.Short() {
		seeds = 1
	}
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			dice := rand.New(rand.NewPCG(seed, 1))
			c := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("lines", 3))
			path := filepath.Join(t.TempDir(), "app.log")
			lines, rotations := 0, 0
			write := func() {
				var text strings.Builder
				for range 1 + dice.IntN(200) {
					fmt.Fprintf(&text, "%d:%d\n", lines%7, lines)
					lines++
				}
				cut := dice.IntN(text.Len())
				appended(t, path, text.String()[:cut])
				time.Sleep(time.Duration(dice.IntN(50)) * time.Millisecond)
				appended(t, path, text.String()[cut:])
				if lines < 200 || dice.IntN(3) > 0 { // the first file is not rotated before the first start
					return
				}
				for n := rotations; n > 0; n-- {
					os.Rename(fmt.Sprintf("%s.%d", path, n), fmt.Sprintf("%s.%d", path, n+1))
				}
				rotations++
				if err := os.Rename(path, path+".1"); err != nil {
					t.Fatal(err)
				}
				appended(t, path, "")
			}
			write()
			for range 4 {
				run := follow(t, c, "produce lines "+path+" --key-separator : --resume --follow")
				awaitValues(t, c, "lines", 1) // a file that is rotated before the first start has opened it is not followed
				for range dice.IntN(8) {
					write()
				}
				time.Sleep(time.Duration(dice.IntN(300)) * time.Millisecond)
				if r := run.interrupt(t); r.code != 0 && r.code != cli.ExitInterrupted {
					t.Fatalf("code %d: %s", r.code, r.stderr)
				}
				write()
			}
			run := follow(t, c, "produce lines "+path+" --key-separator : --resume --follow")
			testutil.Eventually(t, "all lines have arrived", func() bool { return len(valuesOf(c, "lines")) >= lines || len(run.ended) > 0 })
			if r := run.interrupt(t); len(valuesOf(c, "lines")) < lines {
				t.Errorf("the last run has ended with code %d: %s", r.code, r.stderr)
			}
			last := make(map[string]int)
			count := 0
			for _, records := range c.Records("lines") {
				for _, r := range records {
					var n int
					fmt.Sscan(string(r.Value), &n)
					if before, ok := last[string(r.Key)]; ok && n != before+7 || !ok && n >= 7 {
						t.Fatalf("key %s has %d behind %d", r.Key, n, before)
					}
					last[string(r.Key)] = n
					count++
				}
			}
			if count != lines {
				t.Errorf("%d records, want %d", count, lines)
			}
		})
	}
}
