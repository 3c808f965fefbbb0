//go:build unix

package folder_test

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

// logger opens a file as a program does that keeps its log open.
func (s *site) logger(name string) (write func(text string)) {
	file, err := os.OpenFile(s.path(name), os.O_APPEND|os.O_WRONLY, 0)
	s.must(err)
	s.Cleanup(func() { file.Close() })
	return func(text string) {
		_, err := file.WriteString(text)
		s.must(err)
	}
}

// awaitScans waits until the command has scanned the folder twice. It adds the lines s1 and s2, in other files.
func (s *site) awaitScans() {
	for _, name := range []string{"s1", "s2"} {
		count := len(s.values())
		s.add(name+".log", name+"\n")
		s.await(count + 1)
	}
}

func TestFollow_SendsLinesThatALogGetsAfterItWasCompressed(t *testing.T) {
	for name, pattern := range map[string]string{"the rotated file matches": "", "it does not match": "*.log"} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			s.add("app.log", "a1\n")
			write, stop := s.logger("app.log"), s.follow(pattern)
			s.await(1)
			s.awaitScans()
			s.rename("app.log", "app.log.1")
			s.addNow("app.log", "")
			s.compress("app.log.1", "app.log.1.gz")
			write("a2\n")
			s.await(4)
			write("a3\n")
			s.addNow("app.log", "a4\n")
			s.await(6)
			s.awaitScans()
			if result := stop(); result.Code != cli.ExitOK || result.Err != "" {
				t.Errorf("%+v", result)
			}
			s.has("a1 a2 a3 a4", "s1 s2 s1 s2")
		})
	}
}

func TestFollow_ReportsLinesThatAFinishedLogGetsAfterItWasDeleted(t *testing.T) {
	for name, remove := range map[string]func(*site){
		"rm":   func(s *site) { s.remove("app.log") },
		"gzip": func(s *site) { s.compress("app.log", "app.log.gz") },
		"an unrelated name": func(s *site) {
			s.rename("app.log", "previous.txt")
			s.add("app.log", "b1\n")
			s.await(4)
			s.awaitScans() // until its session has ended
		},
		"a rotation": func(s *site) {
			s.rename("app.log", "app.log.1")
			s.add("app.log", "b1\n")
			s.await(4)
			s.compress("app.log.1", "app.log.1.gz")
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			s.add("app.log", "a1\n")
			write, stop := s.logger("app.log"), s.follow("*.log")
			s.await(1)
			s.awaitScans()
			remove(s)
			s.awaitScans()
			s.awaitScans()
			write("late\n")
			s.awaitScans()
			result := stop()
			sent, reported := strings.Contains(strings.Join(s.values(), " "), "late"), strings.Contains(result.Err, "after byte 3 ")
			if sent == reported || reported != (result.Code == cli.ExitBadInput) {
				t.Errorf("the topic has %q: %+v", s.values(), result)
			}
		})
	}
}

func TestFollow_KeepsSendingALogThatWasRenamedBeforeTheStart(t *testing.T) {
	s := newSite(t)
	s.add("app.log", "a1\n")
	write := s.logger("app.log")
	s.send("*.log")
	s.rename("app.log", "app.log.done")
	write("a2\n")
	defer s.follow("*.log")()
	s.await(2)
	for range 3 { // until its session has ended
		s.awaitScans()
	}
	write("a3\n")
	s.await(9)
	s.has("a1 a2 a3", "s1 s2 s1 s2 s1 s2")
}

func TestFollow_SendsLateLinesOfARotatedFileThatMatches(t *testing.T) {
	s := newSite(t)
	s.add("app.log", "a1\n")
	write, stop := s.logger("app.log"), s.follow("")
	defer stop()
	s.await(1)
	s.rename("app.log", "app.log.1")
	s.add("app.log", "b1\n")
	s.await(2)
	s.awaitScans()
	s.awaitScans() // these do not change the folder
	write("late\n")
	s.await(7)
	s.has("a1 b1 late", "s1 s2 s1 s2")
}

func TestFollow_SendsLinesOfADeletedLogWhileItsFolderKeepsChanging(t *testing.T) {
	s := newSite(t)
	s.add("app.log", "a1\n")
	write, stop := s.logger("app.log"), s.follow("*.log")
	defer stop()
	s.await(1)
	s.rename("app.log", "app.log.1")
	s.add("app.log", "")
	s.compress("app.log.1", "app.log.1.gz")
	s.awaitScans()
	time.Sleep(time.Second) // its session ends
	n := 0
	testutil.Eventually(t, "the late line", func() bool {
		if n++; n == 1 {
			write("a2\n")
		}
		s.addNow(fmt.Sprint("other", n), "")
		return slices.Contains(s.values(), "a2")
	})
}
