package folder_test

import (
	"context"
	"fmt"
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

// followSimulated follows a folder for a minute of simulated time. Nothing is stored until operate calls free.
func followSimulated(t *testing.T, operate func(s *site, free func())) (values, messages string) {
	return followPattern(t, "", func(s *site, out *fullJournal) { operate(s, out.fill()) })
}

// followPattern is followSimulated for a pattern, and a journal that has room at first.
func followPattern(t *testing.T, pattern string, operate func(s *site, out *fullJournal)) (values, messages string) {
	out := new(fullJournal)
	synctest.Test(t, func(t *testing.T) {
		s := &site{T: t, dir: t.TempDir(), state: t.TempDir(), clock: time.Now()}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		var running sync.WaitGroup
		defer running.Wait()
		running.Go(func() {
			folder.Run(ctx, folder.Config{
				Patterns: []string{s.path(pattern)}, Dir: s.state, Started: time.Now(), Follow: true, Ordered: true, Input: &input.Options{},
				RecordBytesMax: 10_000, Output: out, Notify: out.notify, Recover: func() {},
			})
		})
		time.Sleep(time.Millisecond)
		operate(s, out)
	})
	return strings.Join(out.values, " "), strings.Join(out.messages, "\n")
}

func TestFollow_WarnsEachTimeThatAFileGetsItsTextAgain(t *testing.T) {
	_, messages := followSimulated(t, func(s *site, free func()) {
		free()
		s.add("a.txt", "1\n")
		for range 4 {
			time.Sleep(2400 * time.Millisecond)
			s.must(os.Chtimes(s.path("a.txt"), time.Now(), time.Now()))
		}
	})
	if strings.Count(messages, "was touched") < 4 {
		t.Errorf("the messages are %q", messages)
	}
}

func TestFollow_DoesNotCallAFileTouchedThatWasSentAgain(t *testing.T) {
	values, messages := followSimulated(t, func(s *site, free func()) {
		s.add("a.txt", numbered("a"))
		time.Sleep(2 * time.Second)
		s.must(os.Truncate(s.path("a.txt"), 0))
		s.add("a.txt", numbered("b"))
		free()
	})
	if !strings.Contains(values, "b-0599") || strings.Contains(messages, "was touched") {
		t.Errorf("the messages are %q", messages)
	}
}

func TestFollow_WarnsOfAFileThatIsReplacedWhileItWaits(t *testing.T) {
	values, messages := followSimulated(t, func(s *site, free func()) {
		s.add("a.txt", "a\n")
		s.add("b.txt", "1\n")
		time.Sleep(5 * time.Second)
		s.remove("b.txt")
		s.add("b.txt", "1\n2\n")
		time.Sleep(5 * time.Second)
		free()
	})
	if values != "a 1 1 2" || !strings.Contains(messages, "sent twice") {
		t.Errorf("stored %q with the messages %q", values, messages)
	}
}

func TestFollow_DoesNotSendThePaddingOfADeletedLog(t *testing.T) {
	values, messages := followSimulated(t, func(s *site, free func()) {
		free()
		s.add("app.log", "1\n"+string(make([]byte, 5000)))
		time.Sleep(5 * time.Second)
		s.remove("app.log")
	})
	if values != "1" {
		t.Errorf("stored %.20q with the messages %q", values, messages)
	}
}

func TestFollow_KeepsTheOrderOfFilesThatAreCompressedWhileTheyWait(t *testing.T) {
	values, messages := followSimulated(t, func(s *site, free func()) {
		for _, name := range []string{"a", "b", "c"} {
			s.add(name+".txt", name+"\n")
		}
		time.Sleep(5 * time.Second)
		s.add("c.txt.gz", gzipped("c\n"))
		s.remove("c.txt")
		time.Sleep(5 * time.Second)
		free()
	})
	if values != "a b c" {
		t.Errorf("stored %q with the messages %q", values, messages)
	}
}

func TestFollow_ReportsTheLinesOfAQuietLogThatWasMovedAway(t *testing.T) {
	_, messages := followSimulated(t, func(s *site, free func()) {
		free()
		s.add("app.log", "1\n")
		s.must(os.Mkdir(s.path("backup"), 0o700))
		time.Sleep(10 * time.Second)
		s.rename("app.log", "backup/incident")
		time.Sleep(10 * time.Second)
		s.add("backup/incident", "2\n")
	})
	if !strings.Contains(messages, "was moved away after line 1") || !strings.Contains(messages, "its lines after byte 2 are not sent") {
		t.Errorf("the messages are %q", messages)
	}
}

func TestFollow_FilesThatWaitForEachOtherDoNotWaitForScans(t *testing.T) {
	const files = 100 // more than there are scans
	values, messages := followSimulated(t, func(s *site, free func()) {
		free()
		for i := range files {
			s.add(fmt.Sprint("orders.txt.", 1700000000+i), fmt.Sprintln(i))
		}
	})
	if len(strings.Fields(values)) != files {
		t.Errorf("stored %q with the messages %q", values, messages)
	}
}

func TestFollow_NamesEachFileWhoseLastLineWaits(t *testing.T) {
	for _, ahead := range []time.Duration{0, time.Hour} {
		_, messages := followSimulated(t, func(s *site, free func()) {
			free()
			for i := range 5 {
				s.clock = time.Now().Add(ahead - time.Second)
				s.add(fmt.Sprint(i, ".txt"), fmt.Sprint(i))
			}
		})
		if strings.Count(messages, "is not terminated") != 5 {
			t.Errorf("with a clock that is %v ahead, the messages are %q", ahead, messages)
		}
	}
}

func TestFollow_ReportsAWaitingLineAtASignalAndInTheNextRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, out := &site{T: t, dir: t.TempDir(), state: t.TempDir(), clock: time.Now()}, new(lastNote)
		s.add("a.txt", "1\n2")
		for run, want := range []string{"left for the next run", "is not terminated"} {
			ctx, cancel := context.WithTimeout(t.Context(), time.Duration(1+10*run)*time.Second)
			folder.Run(ctx, folder.Config{
				Patterns: []string{s.dir}, Dir: s.state, Started: time.Now(), Follow: true, Input: &input.Options{},
				RecordBytesMax: 100, Output: out, Notify: out.notify, Recover: func() {},
			})
			if cancel(); len(out.messages) != run+1 || !strings.Contains(out.messages[run], want) {
				t.Errorf("the messages are %q, want %q", out.messages, want)
			}
		}
	})
}

func TestFilesWithEqualTimesAreSentByName(t *testing.T) {
	for _, names := range []string{
		"o-001.txt.gz o-002.txt o-003.txt.gz o-004.ndjson o-005.txt", "1-customers.txt 2.txt 10-a.txt", "added.txt b.txt", "part9 part10",
		"09.txt 0a.txt 9f.txt a1.txt ab.txt", "o.txt o(1).txt", "data.9 data.10",
	} {
		values, _ := followSimulated(t, func(s *site, free func()) {
			free()
			for name := range strings.FieldsSeq(names) {
				text := name + "\n"
				if strings.HasSuffix(name, ".gz") {
					text = gzipped(text)
				}
				s.clock = time.Now().Add(-time.Hour)
				s.add(name, text)
			}
		})
		if values != names {
			t.Errorf("stored %s, want %s", values, names)
		}
	}
}

func TestFollow_WarnsOfARecordThatKeepsGrowingWithoutAnEnd(t *testing.T) {
	for text, want := range map[string]bool{"a\r": true, "a\nb": false} {
		_, messages := followSimulated(t, func(s *site, free func()) {
			free()
			for range 61 {
				s.addNow("a.txt", text)
				time.Sleep(time.Second)
			}
		})
		if strings.Contains(messages, "is not terminated") != want {
			t.Errorf("for %q, the messages are %q", text, messages)
		}
	}
}

func TestFollow_ReportsNoLossForDeletedLogsThatItHasFinished(t *testing.T) {
	values, messages := followSimulated(t, func(s *site, free func()) {
		free()
		s.addNow("app.log", "w\n")
		time.Sleep(time.Second)
		for _, line := range []string{"x\n", "y\n", "z\n"} {
			s.addNow("app.log", line)
			s.remove("app.log")
			s.addNow("app.log", "")
			time.Sleep(8 * time.Second)
		}
	})
	if !strings.Contains(values, "x y z") || strings.Contains(messages, "are not sent") {
		t.Errorf("sent %q, and said %q", values, messages)
	}
}

func TestFollow_WarnsOfEachWaitingVersionWithTheSameInode(t *testing.T) {
	values, messages := followSimulated(t, func(s *site, free func()) {
		s.add("a.txt", "a\n")
		s.add("b.txt", "1\n")
		time.Sleep(5 * time.Second)
		s.remove("b.txt")
		for _, text := range []string{"2\n", "3\n", "4\n"} {
			s.must(os.WriteFile(s.path("b.txt"), nil, 0o600))
			s.add("b.txt", text)
			time.Sleep(2 * time.Second)
		}
		free()
	})
	if values != "a 1 4" || strings.Count(messages, "while it waited") != 2 {
		t.Errorf("stored %q with the messages %q", values, messages)
	}
}

func TestFollow_FinishesTheLastLineOfAFileThatIsMovedAway(t *testing.T) {
	for _, pause := range []time.Duration{1500 * time.Millisecond, 10 * time.Second} {
		values, messages := followSimulated(t, func(s *site, free func()) {
			free()
			s.add("a.txt", "1\n2")
			time.Sleep(pause)
			s.must(os.Rename(s.path("a.txt"), s.TempDir()+"/a.txt"))
		})
		if values != "1 2" {
			t.Errorf("after %v: stored %q with the messages %q", pause, values, messages)
		}
	}
}

func TestFollow_SavesANewFolderAtOnce(t *testing.T) {
	followPattern(t, "**", func(s *site, _ *fullJournal) {
		s.must(os.Mkdir(s.path("web"), 0o700))
		time.Sleep(2 * time.Second)
		if saved, err := os.ReadFile(filepath.Join(s.state, "files.json")); err != nil || !strings.Contains(string(saved), s.path("web")) {
			t.Errorf("another command would not find the folder in %s: %v", saved, err)
		}
	})
}
