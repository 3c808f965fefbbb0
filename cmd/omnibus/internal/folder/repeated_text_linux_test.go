package folder_test

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"
)

// These tests have rotated files with a text that another file has too, as the logs of cron jobs do.

// says runs the command, and checks that it has a message.
func (s *site) says(message, pattern string) {
	s.Helper()
	if said := s.run(pattern).Err; !strings.Contains(said, message) {
		s.Errorf("the command said %q, want %q", said, message)
	}
}

func TestRepeatedText_TheRotatedFileOfANewLogInASubfolder(t *testing.T) {
	for name, c := range map[string]struct{ other, next, message string }{
		"begins the next log":         {other: "other\n", next: "backup OK\nnext\n", message: "is the beginning of a later file"},
		"has the text of another log": {other: "backup OK\n", message: "may have lines of"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			s.needsCreationTimes()
			s.must(os.Mkdir(s.path("old"), 0o700))
			s.addNow("db.log", c.other)
			s.send("*.log")
			s.addLater("web.log", "backup OK\n")
			s.rename("web.log", "old/web.log.1")
			if c.next != "" {
				s.addLater("web.log", c.next)
			}
			s.says("web.log.1 "+c.message, "*.log")
		})
	}
}

func TestRepeatedText_ACopyWithTimesInASubfolderNeedsNoWarning(t *testing.T) {
	s := newSite(t)
	s.addNow("app.log", numbered("06:10:01"))
	s.send("*.log")
	s.addLater("app.log", "06:10:02\n")
	s.addLater("old/app.log.1", s.read("app.log"))
	s.addLater("app.log", "06:10:03\n")
	s.send("*.log")
}

// renamecopy leaves a copy with a later modification time, and no log.
func TestRepeatedText_TheCopyOfALogInASubfolderIsNotOfAnUnseenLog(t *testing.T) {
	s := newSite(t)
	s.addNow("other.log", "1\n")
	s.addNow("sub/app.log", numbered("a"))
	s.send("**/*.log")
	s.rename("sub/app.log", "sub/app.log.1")
	s.addLater("sub/app.log", numbered("b"))
	s.send("**/*.log")
	s.addLater("sub/app.log.2", numbered("a"))
	s.remove("sub/app.log.1")
	s.addLater("sub/app.log", "3\n")
	s.rename("sub/app.log", "sub/app.log.1")
	if said := s.run("**/*.log").Err; strings.Contains(said, "is not sent") {
		t.Errorf("the command said %q", said)
	}
}

// rotateInTwoSeries writes each text to app.log. logrotate numbers the first plain files without compression, and the others with it.
func (s *site) rotateInTwoSeries(plain int, texts ...string) {
	s.Helper()
	for i, text := range texts {
		s.addLater("app.log", text+"\n")
		if i < plain {
			s.rename("app.log", fmt.Sprint("app.log.", 1+plain-i))
		} else {
			time.Sleep(40 * time.Millisecond) // for a later creation time
			s.compress("app.log", fmt.Sprint("app.log.", 1+len(texts)-i, ".gz"))
		}
	}
	s.addLater("app.log", "next\n")
	s.rename("app.log", "app.log.1")
	s.addLater("app.log", "last\n")
}

func TestRepeatedText_AnArchiveWithTheNameOfAnUncompressedFile(t *testing.T) {
	s := newSite(t)
	s.needsCreationTimes()
	s.addNow("app.log", "06:10:01\n")
	s.send("*.log")
	s.rotateInTwoSeries(2, "06:10:02", "OK", "OK")
	s.says("app.log.2.gz begins like", "*.log")
}

func TestTwoSeries_AreSentInOrderOrWithAWarning(t *testing.T) {
	texts := []string{"06:10:02", "06:10:03", "06:10:04", "06:10:05"}
	for _, first := range []string{"06:10:01\n", ""} {
		for plain := 1; plain < len(texts); plain++ {
			t.Run(fmt.Sprint(plain, " plain files after ", len(first), " bytes"), func(t *testing.T) {
				s := newSite(t)
				s.needsCreationTimes()
				s.addNow("app.log", first)
				s.send("*.log")
				s.rotateInTwoSeries(plain, texts...)
				said := s.run("*.log").Err
				if got, want := strings.Join(s.values(), "\n"), first+strings.Join(texts, "\n")+"\nnext\nlast"; got != want && !strings.Contains(said, "order") {
					t.Errorf("the topic has %q, and the command said %q", got, said)
				}
			})
		}
	}
}
