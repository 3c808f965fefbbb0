package produce_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// copied copies a file and its bookmark, as a run leaves it that ends in order or is killed. It returns the path of the copy.
func copied(t *testing.T, path string, killed bool) string {
	t.Helper()
	to := filepath.Join(t.TempDir(), filepath.Base(path))
	for _, ending := range []string{"", ".omnibus"} {
		text, err := os.ReadFile(path + ending)
		if err != nil {
			t.Fatal(err)
		}
		if killed {
			text = []byte(asIfKilled(string(text)))
		}
		appended(t, to+ending, string(text))
	}
	return to
}

func TestTwoCopiesOfAFollowedLogSendTheirOwnLines(t *testing.T) {
	t.Parallel()
	for _, killed := range []bool{false, true} {
		c := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("logs", 1))
		path := filepath.Join(t.TempDir(), "app.log")
		appended(t, path, "first\n")
		expect(t, onCluster(t, c, nil, "produce logs "+path+" --resume --follow --exit-at-end"), 0, "1 0 1 0 0")
		paths, want := []string{copied(t, path, killed), copied(t, path, killed)}, []string{"first"}
		var runs []*following
		for _, path := range paths {
			runs = append(runs, follow(t, c, "produce logs "+path+" --resume --follow --on-doubt again"))
		}
		for i := range 10 {
			want = append(want, fmt.Sprint("line ", i))
			appended(t, paths[i%2], want[i+1]+"\n")
			awaitValues(t, c, "logs", len(want))
		}
		for _, run := range runs {
			run.interrupt(t)
		}
		if got := valuesOf(c, "logs"); !slices.Equal(got, want) {
			t.Errorf("killed %v: the topic has %q", killed, got)
		}
	}
}

func TestALineIsPassedOnlyIfItIsKeptSomewhere(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, flags string
		rejection   *kerr.Error
		says        string
	}{
		{"without a dead-letter file", "", kerr.InvalidRecord, "--dlq FILE or --on-bad-input skip"},
		{"a wrong clock", " --dlq " + filepath.Join(t.TempDir(), "letters"), kerr.InvalidTimestamp, "this machine's clock"},
		{"a full disk", " --dlq /dev/full", kerr.InvalidRecord, "no space left"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			if _, err := os.Stat("/dev/full"); err != nil && strings.Contains(c.flags, "/dev/full") {
				t.Skip(err)
			}
			cluster := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("drinks", 1))
			path := filepath.Join(t.TempDir(), "in.txt")
			appended(t, path, "tea\n")
			line := "produce drinks " + path + " --resume"
			cluster.Fail(kmsg.Produce, c.rejection.Code, 1)
			if r := onCluster(t, cluster, nil, line+c.flags); r.code != 3 || !strings.Contains(r.stderr, c.says) {
				t.Errorf("code %d, want 3 and %q: %s", r.code, c.says, r.stderr)
			}
			if text, _ := os.ReadFile(path + ".omnibus"); strings.Contains(string(text), `"refused"`) { // saved before the write failed
				wantEarlierRejection(t, cluster, line)
			} else {
				expect(t, onCluster(t, cluster, nil, line), 0, "1 0 1 0 0")
			}
		})
	}
}

// wantEarlierRejection checks that a command stops at the rejected line "tea", until it has a dead-letter file for it.
func wantEarlierRejection(t *testing.T, cluster *kafkatest.Cluster, line string) {
	t.Helper()
	for range 2 {
		if r := onCluster(t, cluster, nil, line); r.code != 3 || !strings.Contains(r.stderr, "rejected in an earlier run") {
			t.Errorf("code %d, want 3: %s", r.code, r.stderr)
		}
	}
	letters := filepath.Join(t.TempDir(), "letters")
	r := onCluster(t, cluster, nil, line+" --dlq "+letters)
	if text, _ := os.ReadFile(letters); r.code != 0 || strings.Count(string(text), `"tea"`) != 1 || !strings.Contains(r.stderr, "rejected in an earlier run") {
		t.Errorf("code %d and the dead letters %q: %s", r.code, text, r.stderr)
	}
}

func TestResume_KeepsARejectedLineWhoseDeadLetterWasNotWritten(t *testing.T) {
	t.Parallel()
	cluster := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("drinks", 1))
	path := filepath.Join(t.TempDir(), "in.txt")
	appended(t, path, "tea\n")
	line := "produce drinks " + path + " --resume"
	cluster.Fail(kmsg.Produce, kerr.InvalidRecord.Code, 1)
	onCluster(t, cluster, nil, line+" --dlq "+filepath.Join(t.TempDir(), "letters"))
	text, err := os.ReadFile(path + ".omnibus")
	killed := strings.Replace(asIfKilled(string(text)), `"kept":[1]`, `"refused":[1]`, 1)
	if err := errors.Join(err, os.WriteFile(path+".omnibus", []byte(killed), 0o600)); err != nil || !strings.Contains(killed, `"refused"`) {
		t.Fatalf("%s: %v", killed, err)
	}
	wantEarlierRejection(t, cluster, line)
}

func TestRemovedRecordsAreADoubtOnlyAfterAKill(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("drinks", 1))
	path := filepath.Join(t.TempDir(), "in.txt")
	appended(t, path, "tea\n")
	line := "produce drinks " + path + " --resume"
	expect(t, onCluster(t, c, nil, line), 0, "1 0 1 0 0")
	killed, clean := copied(t, path, true), copied(t, path, false)
	restoreAndAdd := func(from, text string) {
		for _, ending := range []string{"", ".omnibus"} {
			saved, err := os.ReadFile(from + ending)
			if err := errors.Join(err, os.WriteFile(path+ending, saved, 0o600)); err != nil {
				t.Fatal(err)
			}
		}
		appended(t, path, text)
	}
	restoreAndAdd(killed, "coffee\n")
	expect(t, onCluster(t, c, nil, line), 0, "1 0 1 0 0")
	if err := c.Kfake().DeleteRecords("drinks", 0, 2); err != nil {
		t.Fatal(err)
	}

	restoreAndAdd(clean, "rum\n")
	expect(t, onCluster(t, c, nil, line), 0, "1 0 1 0 0")
	restoreAndAdd(killed, "gin\n")
	if r := onCluster(t, c, nil, line); r.code != 3 || !strings.Contains(r.stderr, "were deleted from the log") {
		t.Errorf("code %d, want 3: %s", r.code, r.stderr)
	}
	expect(t, onCluster(t, c, nil, line+" --on-doubt again"), 0, "1 0 1 0 0")
}

func TestLinesAreRecognizedAlthoughAHeaderHasTheTime(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("drinks", 1))
	path := filepath.Join(t.TempDir(), "in.ndjson")
	line := "produce drinks " + path + " --resume --header at=now"
	appended(t, path, "{\"id\":1}\n")
	expect(t, onCluster(t, c, nil, line), 0, "1 0 1 0 0")
	text, err := os.ReadFile(path + ".omnibus")
	if err != nil {
		t.Fatal(err)
	}
	early := strings.Replace(asIfKilled(string(text)), `"next":1,"from":2`, `"next":0,"from":1`, 1)
	if err := os.WriteFile(path+".omnibus", []byte(early), 0o600); err != nil || !strings.Contains(early, `"next":0`) {
		t.Fatalf("%s: %v", early, err)
	}
	expect(t, onCluster(t, c, nil, line), 0, "0 0 0 0 0", "1 more not sent because the topic already has")
}
