package folder_test

import (
	"context"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/folder"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
)

func TestCrash_ADeletedFileThatWasSentIsNoLoss(t *testing.T) {
	for name, c := range map[string]struct {
		file, text  string
		groupMax    int
		recordStart string
	}{
		"the last line fills a group":   {file: "a.txt", text: "1\n2\n3\n4\n", groupMax: 2},
		"an archive":                    {file: "a.gz", text: gzipped("1\n2\n3\n4\n"), groupMax: 1},
		"a record that waited for more": {file: "a.txt", text: "1\n2\n3\n4\n and more\n", recordStart: `^\d`},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, out := &site{T: t, dir: t.TempDir(), state: t.TempDir(), clock: time.Now().Add(-time.Minute)}, new(lastNote)
				config := folder.Config{
					Patterns: []string{s.dir}, Dir: s.state, Started: s.clock, Follow: true, GroupMax: c.groupMax,
					Input: &input.Options{RecordStart: c.recordStart}, RecordBytesMax: 100, Output: out, Notify: out.notify, Recover: func() {},
				}
				s.add(c.file, c.text)
				crashed := t.TempDir()
				ctx, cancel := context.WithCancel(t.Context())
				time.AfterFunc(5*time.Second, func() { // before the next periodic save
					defer cancel()
					if err := os.CopyFS(crashed, os.DirFS(s.state)); err != nil {
						t.Error(err)
					}
				})
				_, err := folder.Run(ctx, config)
				s.must(err)
				s.remove(c.file)
				config.Dir, config.ExitAtEnd = crashed, true
				result, err := folder.Run(t.Context(), config)
				if err != nil || len(out.values) != 4 || len(result.Missing) > 0 {
					t.Errorf("stored %q, and got %+v, %v with the messages %q", out.values, result, err, out.messages)
				}
			})
		})
	}
}

func TestStop_TheNextRunReportsTheUnreadLinesOfADeletedFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, out := &site{T: t, dir: t.TempDir(), state: t.TempDir(), clock: time.Now().Add(-time.Minute)}, new(lastNote)
		config := folder.Config{
			Patterns: []string{s.dir}, Dir: s.state, Started: s.clock, Follow: true,
			Input: &input.Options{}, RecordBytesMax: 100, Output: out, Notify: out.notify, Recover: func() {},
		}
		s.add("a.txt", "1\n")
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(30*time.Second+time.Microsecond, func() {
			defer cancel()
			s.add("a.txt", "2\n")
			s.remove("a.txt")
		})
		_, err := folder.Run(ctx, config)
		s.must(err)
		config.ExitAtEnd = true
		if result, err := folder.Run(t.Context(), config); err != nil || len(result.Missing) != 1 || result.Missing[0].FromLine != 2 {
			t.Errorf("got %+v, %v with the messages %q", result, err, out.messages)
		}
	})
}
