package folder_test

import (
	"context"
	"maps"
	"os"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/folder"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
)

// crashAndRestart follows a pattern during operate, and returns all values and messages up to a crash then, and those of the next run.
// operate returns what happens between the two runs, or nil.
func crashAndRestart(t *testing.T, pattern string, operate func(s *site, fill func()) (between func())) (values, messages string) {
	first, second := new(fullJournal), new(transcript)
	first.notes = make(map[string][]byte)
	synctest.Test(t, func(t *testing.T) {
		s := &site{T: t, dir: t.TempDir(), state: t.TempDir(), clock: time.Now()}
		config := folder.Config{
			Patterns: []string{s.path(pattern)}, Dir: s.state, Started: time.Now(), Follow: true, Input: &input.Options{},
			RecordBytesMax: 10_000, Output: first, Notify: first.notify, Recover: func() {},
		}
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { folder.Run(ctx, config) })
		time.Sleep(time.Millisecond)
		free := func() {}
		between := operate(s, func() { free = first.fill() })
		synctest.Wait()
		crashed := t.TempDir()
		s.must(os.CopyFS(crashed, os.DirFS(s.state)))
		second.notes, second.values, second.messages = maps.Clone(first.notes), append([]string(nil), first.values...), append([]string(nil), first.messages...)
		cancel()
		free()
		running.Wait()
		if between != nil {
			between()
		}
		config.Dir, config.ExitAtEnd, config.Output, config.Notify = crashed, true, second, second.notify
		_, err := folder.Run(t.Context(), config)
		s.must(err)
	})
	return strings.Join(second.values, " "), strings.Join(second.messages, "\n")
}

// replaceByRotation writes a log, rotates it, and lets the next one be empty for a while.
func (s *site) replaceByRotation(text string) {
	s.add("a.log", text)
	s.rename("a.log", "a.log.1")
	s.add("a.log", "")
	time.Sleep(1500 * time.Millisecond)
}

func TestCrash_AFileThatWasSeenIsSentOrReported(t *testing.T) {
	for name, c := range map[string]struct {
		pattern, message string
		operate          func(s *site, fill func()) func()
	}{
		"it is open, and a gap before it is being checked": {"*.log", "had 5 unread bytes", func(s *site, _ func()) func() {
			s.add("a.log", numbered("a"))
			time.Sleep(2 * time.Second)
			for _, text := range []string{numbered("b"), numbered("c"), "lost\n"} {
				s.replaceByRotation(text)
				s.remove("a.log.1")
			}
			time.Sleep(2 * time.Second)
			return nil
		}},
		"its first lines wait for the journal": {"*.log", "its lines are not sent", func(s *site, fill func()) func() {
			s.add("a.log", numbered("a"))
			time.Sleep(2 * time.Second)
			fill()
			s.rename("a.log", "a.log.2")
			s.add("a.log", "lost\n")
			time.Sleep(2 * time.Second)
			s.rename("a.log", "a.log.1")
			s.add("a.log", "next\n")
			time.Sleep(3 * time.Second)
			return func() { s.remove("a.log.1"); s.remove("a.log.2") }
		}},
		"it waited for a log, and was removed": {"", "o-1.txt was removed while it waited", func(s *site, fill func()) func() {
			s.waitBehindBusyLog(fill, "lost\n")
			s.remove("o-1.txt")
			time.Sleep(2 * time.Second)
			return nil
		}},
		"it waited for a log, and is removed later": {"", "o-1.txt was removed while it waited", func(s *site, fill func()) func() {
			s.waitBehindBusyLog(fill, "lost\n")
			return func() { s.remove("o-1.txt") }
		}},
	} {
		t.Run(name, func(t *testing.T) {
			values, messages := crashAndRestart(t, c.pattern, c.operate)
			if strings.Contains(values, "lost") || !strings.Contains(messages, c.message) {
				t.Errorf("the last values are %q, and the messages %q", values[max(0, len(values)-40):], messages)
			}
		})
	}
}

// waitBehindBusyLog writes o-1.txt, which must wait for o.txt.
func (s *site) waitBehindBusyLog(fill func(), text string) {
	s.add("o.txt", "1\n")
	time.Sleep(2 * time.Second)
	fill()
	s.add("o.txt", "2\n")
	time.Sleep(2 * time.Second)
	s.add("o-1.txt", text)
	time.Sleep(3 * time.Second)
}

func TestCrash_AFileThatWaitedIsSentWithoutAWarningOfLoss(t *testing.T) {
	values, messages := crashAndRestart(t, "", func(s *site, fill func()) func() {
		s.waitBehindBusyLog(fill, "3\n")
		return func() { s.compress("o-1.txt", "o-1.txt.gz") }
	})
	if values != "1 2 3" || strings.Contains(messages, "missing") {
		t.Errorf("the values are %q, and the messages %q", values, messages)
	}
}
