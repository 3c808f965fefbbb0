package folder_test

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/folder"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
)

func TestFollow_ReportsAWaitingVersionWhateverTheScansSee(t *testing.T) {
	for name, afterDeletion := range map[string]func(s *site){
		"the session starts before the next scan": func(*site) {},
		"a rotated file expires in the same scan": func(s *site) {
			s.remove("b.txt.1")
			time.Sleep(3 * time.Second)
		},
	} {
		t.Run(name, func(t *testing.T) {
			values, messages := followPattern(t, "*.txt", func(s *site, out *fullJournal) {
				free := out.fill()
				s.add("b.txt.1", "old\n")
				s.must(os.Chtimes(s.path("b.txt.1"), time.Time{}, time.Now().Add(-time.Hour)))
				s.add("a.txt", "a\n")
				s.add("b.txt", "b\n")
				time.Sleep(3 * time.Second)
				s.remove("b.txt")
				s.add("b.txt", "lost\n")
				time.Sleep(3 * time.Second)
				s.remove("b.txt")
				afterDeletion(s)
				free()
			})
			if values != "a b" || strings.Count(messages, "had 5 unread bytes") != 1 {
				t.Errorf("stored %q with the messages %q", values, messages)
			}
		})
	}
}

// Only the scans of the first run have seen the text that is deleted before the second.
func TestRun_ReportsLostTextThatAKilledRunHasSeen(t *testing.T) {
	for want, change := range map[string]func(s *site){
		"after line 1 are not sent": func(s *site) { s.add("b.txt", "lost\n") },
		"had 5 unread bytes": func(s *site) {
			s.add("c.txt", "lost too\n")
			time.Sleep(2 * time.Second)
			s.add(".new", "lost\n")
			s.rename(".new", "c.txt")
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			s, out := &site{T: t, dir: t.TempDir(), clock: time.Now()}, new(fullJournal)
			out.notes = make(map[string][]byte)
			config := folder.Config{
				Patterns: []string{s.dir}, Dir: t.TempDir(), Started: time.Now(), Follow: true, Ordered: true, Input: &input.Options{},
				RecordBytesMax: 100, Output: out, Notify: out.notify, Recover: func() {},
			}
			s.add("b.txt", "b\n")
			ctx, cancel := context.WithCancel(t.Context())
			var running sync.WaitGroup
			running.Go(func() { folder.Run(ctx, config) })
			time.Sleep(12*time.Second + time.Millisecond)
			free := out.fill()
			s.add("a.txt", "blocked\n")
			time.Sleep(time.Second)
			change(s)
			time.Sleep(2 * time.Second)
			out.setKilled(errKilled)
			cancel()
			free()
			running.Wait()

			s.must(os.RemoveAll(s.dir))
			s.must(os.Mkdir(s.dir, 0o700))
			out.setKilled(nil)
			out.messages, config.Follow = nil, false
			if _, err := folder.Run(t.Context(), config); err != nil || !strings.Contains(strings.Join(out.messages, "\n"), want) {
				t.Errorf("got %v and the messages %q, want %q", err, out.messages, want)
			}
		})
	}
}

// No follower watches the path of a compressed file.
func TestFollow_WarnsOfAVersionThatIsReplacedWhileACompressedFileIsRead(t *testing.T) {
	values, messages := followSimulated(t, func(s *site, free func()) {
		for _, text := range []string{"1\n", "2\n", "3\n"} {
			s.add(".new", gzipped(text))
			s.rename(".new", "a.gz")
			time.Sleep(3 * time.Second)
		}
		free()
	})
	if values != "1 3" || strings.Count(messages, "unread bytes") != 1 {
		t.Errorf("stored %q with the messages %q", values, messages)
	}
}

func TestFollow_AWaitingArchiveIsDecompressed(t *testing.T) {
	for keepsTime, want := range map[bool]struct{ values, message string }{true: {"a b", "treated as the same file"}, false: {"a b b", "sent twice"}} {
		values, messages := followSimulated(t, func(s *site, free func()) {
			s.add("a.txt", "a\n")
			s.add("b.txt.gz", gzipped("b\n"))
			time.Sleep(3 * time.Second)
			if keepsTime {
				s.clock = s.clock.Add(-time.Second)
			}
			s.add("b.txt", "b\n")
			s.remove("b.txt.gz")
			time.Sleep(3 * time.Second)
			free()
		})
		if values != want.values || !strings.Contains(messages, want.message) {
			t.Errorf("stored %q with the messages %q, want %q", values, messages, want)
		}
	}
}

// The backlog of a deleted log has the next file at its path, which a new entry reads. A kill may come before the first entry is closed.
func TestResume_ClaimsNoLossOfAWaitingFileThatANewEntryHasRead(t *testing.T) {
	for name, c := range map[string]struct {
		change func(s *site)
		want   string
	}{
		"deleted": {func(s *site) { s.remove("app.log") }, ""},
		"grown and deleted": {func(s *site) {
			s.add("app.log", "c\n")
			s.run("*")
			s.remove("app.log")
		}, "unless it has grown and was read since"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			s.add("app.log", "a\n")
			s.send("*")
			s.add(".new", "b\n")
			s.rename(".new", "app.log")
			s.run("*")
			c.change(s)
			s.reopenFirstEntry()
			result := s.run("*")
			if strings.Contains(result.Err, "not sent") || !strings.Contains(result.Err, c.want) || c.want == "" && strings.Contains(result.Err, "unread bytes") {
				t.Errorf("%+v, want %q", result, c.want)
			}
		})
	}
}

// reopenFirstEntry changes the state to what a kill leaves before the end of a deleted file is saved.
func (s *site) reopenFirstEntry() {
	s.Helper()
	path := filepath.Join(s.state, "files.json")
	text, err := os.ReadFile(path)
	s.must(err)
	if !strings.Contains(string(text), `"closed":true,"late":[`) {
		s.Fatalf("no closed entry has a backlog: %s", text)
	}
	s.must(os.WriteFile(path, []byte(strings.Replace(string(text), `"closed":true,`, "", 1)), 0o600))
}
