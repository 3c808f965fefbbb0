package follow

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
)

// openSample opens a bookmark with the given text. Its input is in.txt, in the current folder.
func openSample(t *testing.T, text string, change func(*BookmarkConfig)) (*Bookmark, error) {
	s := newSite(t, "")
	t.Chdir(s.dir)
	s.write("in.txt", "a\nb\n")
	s.write("in.txt.omnibus", text)
	c := BookmarkConfig{Config: s.config.Config, Options: map[string]string{"--key": ".id"}, SyncDeadLetters: func() error { return nil }}
	c.State, c.Files, c.Topic, c.Follow, c.ExitAtEnd = "in.txt.omnibus", []string{"in.txt"}, "t", strings.Contains(text, `"followed"`), false
	change(&c)
	b, err := OpenBookmark(t.Context(), c)
	if err == nil {
		t.Cleanup(func() { s.must(b.Close()) })
	}
	return b, err
}

func readSample(t *testing.T, name string) string {
	text, err := os.ReadFile(filepath.Join("testdata", name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// TestOpenBookmark_KeepsTheCheckpointsOfEachVersion leaves the records to test/upgrade.
func TestOpenBookmark_KeepsTheCheckpointsOfEachVersion(t *testing.T) {
	var first checkpoint.TopicCheckpoint
	for _, name := range []string{"format-1.json", "format-2.json", "format-3.json", "format-4.json"} {
		t.Run(name, func(t *testing.T) {
			b, err := openSample(t, readSample(t, name), func(*BookmarkConfig) {})
			if err != nil {
				t.Fatal(err)
			}
			got := b.Checkpoint().Topics["t"]
			if first.Partitions == 0 {
				first = got
			}
			if !b.Started() || got.ByPartition[1].From != 9 || !reflect.DeepEqual(got, first) {
				t.Errorf("got %+v, want %+v", got, first)
			}
			if len(b.state.Extents) != 1 || b.state.Extents[0].To != 4 {
				t.Errorf("extents %+v, want one with the whole file", b.state.Extents)
			}
		})
	}
}

func TestOpenBookmark_RejectsWhatItCannotContinue(t *testing.T) {
	sample, same := readSample(t, "format-4.json"), func(*BookmarkConfig) {}
	for name, c := range map[string]struct {
		text   string
		change func(*BookmarkConfig)
		want   string
	}{
		"a newer version": {strings.Replace(sample, `"version":4,"oldest_reader":4`, `"version":5,"oldest_reader":5`, 1), same, "newer"},
		"another file":    {`{"name":"package.json"}`, same, "bookmark"},
		"half a file":     {sample[:100], same, "bookmark"},
		"another topic":   {sample, func(c *BookmarkConfig) { c.Topic = "u" }, "topic t, not u"},
		"another option":  {sample, func(c *BookmarkConfig) { c.Options["--key"] = ".name" }, `--key was ".id"`},
	} {
		t.Run(name, func(t *testing.T) {
			if _, err := openSample(t, c.text, c.change); err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %v, want an error with %q", err, c.want)
			}
			if text, _ := os.ReadFile("in.txt.omnibus"); string(text) != c.text {
				t.Errorf("the file was changed to %s", text)
			}
		})
	}
}

func TestBookmark_ContinuesAfterASyntaxErrorIsCorrected(t *testing.T) {
	s := newSite(t, "--format json", "a.json")
	c := BookmarkConfig{Config: s.config.Config, SyncDeadLetters: func() error { return nil }}
	c.State, c.Topic, c.Follow, c.ExitAtEnd = s.path("mark"), "t", false, false
	for _, run := range []struct{ text, want string }{{`["a", "b" "c"]`, `"a""b"`}, {`["a", "b", "c"]`, `"c"`}} {
		s.write(".edited", run.text)
		s.rename(".edited", "a.json")
		b, err := OpenBookmark(t.Context(), c)
		s.must(err)
		got, end := "", End{CaughtUp: func(uint64) bool { return true }}
		for record, err := b.Next(t.Context()); err == nil; record, err = b.Next(t.Context()) {
			got, end.Accepted = got+string(record.Value), record.Tag
			b.Assigned(0, record.Tag)
		}
		b.state.Marks = map[int32]checkpoint.PartitionCheckpoint{0: {ProducerID: 1, Next: 1, From: end.Accepted + 1}}
		s.must(errors.Join(b.Settle(end), b.Close()))
		if got != run.want {
			t.Fatalf("got %s, want %s; %q", got, run.want, s.messages)
		}
	}
}

func TestOpenBookmark_GoesOnWithAFileThatNowNeedsAnEncoding(t *testing.T) {
	for text, want := range map[string]string{wide("tea\r\n上海\n"): "tea 上海 ", "\x00" + wide("tea\ngin\n")[:15]: "tea gin ", "a\x00b\nc\n": "a\x00b c "} {
		s := newSite(t, "")
		t.Chdir(s.dir)
		s.write("in.txt", text)
		s.write("mark", fmt.Sprintf(`{"format":"omnibus bookmark","version":3,"oldest_reader":3,"topic":"t","options":{},"partitions":1,`+
			`"marks":{"0":{"producer_id":7,"epoch":2,"next":5,"from":1}},"inputs":[{"name":"in.txt","bytes":%d,"sum":%d,"head":%[2]d,"first":1}]}`,
			len(text), sum{}.add([]byte(text)).CRC))
		c := BookmarkConfig{Config: s.config.Config, SyncDeadLetters: func() error { return nil }}
		c.State, c.Files, c.Topic, c.Follow, c.ExitAtEnd = "mark", []string{"in.txt"}, "t", false, false
		b, err := OpenBookmark(t.Context(), c)
		s.must(err)
		got := ""
		for record, err := b.Next(t.Context()); err == nil; record, err = b.Next(t.Context()) {
			got += string(record.Value) + " "
		}
		if s.must(b.Close()); got != want {
			t.Errorf("got %q, want %q; %q", got, want, s.messages)
		}
	}
}

func TestCheckSameJob_LetsAJobAddWhatARowAsksFor(t *testing.T) {
	for _, test := range []struct {
		format, flag, before, now string
		settled, ok               bool
	}{
		{"tsv", "--quotes", "", "none", false, true},
		{"tsv", "--quotes", "double", "none", true, false},
		{"csv", "--quotes", "", "none", true, false},
		{"csv", "--encoding", "", "gbk", true, true},
		{"csv", "--encoding", "", "gbk", false, false},
		{"csv", "--encoding", "gbk", "utf-16le", true, false},
		{"csv", "--encoding", "", "ibm037", true, false},
	} {
		s := bookmarkState{Options: map[string]string{test.flag: test.before}, Settled: test.settled}
		c := newSite(t, "--format "+test.format+" "+test.flag+" "+test.now).config.Config
		err := s.checkSameJob(&BookmarkConfig{Config: c, Options: map[string]string{test.flag: test.now}})
		if (err == nil) != test.ok || test.ok && s.Options[test.flag] != test.now {
			t.Errorf("%+v: %v, and the options %v", test, err, s.Options)
		}
	}
}
