package folder_test

import (
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/clitest"
)

func TestSpool_WarnsOfAFurtherLinkToASentFile(t *testing.T) {
	for name, link := range map[string]func(from, to string) error{"hard": os.Link, "symbolic": os.Symlink} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			s.add("payload", "restart\n")
			s.must(link(s.path("payload"), s.path("a.txt")))
			s.send("*.txt")
			s.remove("a.txt")
			s.must(link(s.path("payload"), s.path("b.txt")))
			s.warns("b.txt is the same file as", "*.txt")
			s.must(link(s.path("payload"), s.path("c.txt")))
			s.warns("c.txt is the same file as", "*.txt")
			s.must(os.Mkdir(s.path("next"), 0o700))
			s.remove("c.txt")
			s.must(link(s.path("payload"), s.path("next/b.txt")))
			s.warns("next/b.txt is the same file as", "**/*.txt")
			s.has("restart")
		})
	}
}

func TestLogs_OneThatBecomesAPipeFailsAndDelaysNoOther(t *testing.T) {
	s := newSite(t)
	s.add("a.log", "1\n")
	s.send("*.log")
	s.remove("a.log")
	s.must(syscall.Mkfifo(s.path("a.log"), 0o600))
	s.add("b.log", "2\n")
	if result := s.run("*.log"); result.Code != cli.ExitBadInput || !strings.Contains(result.Err, "named pipe") {
		t.Errorf("%+v", result)
	}
	s.has("1 2")
}

func TestLogs_TheCommandDoesNotSendItsAcknowledgements(t *testing.T) {
	s := newSite(t)
	s.add("a.log", "1\n")
	s.add("acks.log", "0\n")
	out, err := os.OpenFile(s.path("acks.log"), os.O_WRONLY|os.O_APPEND, 0)
	s.must(err)
	defer out.Close()
	result := clitest.Command{Out: out}.Run(t.Context(), t, s.args("*.log", []string{"-o", `%n\n`})...)
	if result.Code != cli.ExitBadInput || !strings.Contains(result.Err, "own output") {
		t.Errorf("%+v", result)
	}
	s.has("1")
}

func TestFiles_TheCommandsOwnFilesAreLeftOutUnderAnotherSpelling(t *testing.T) {
	s := newSite(t)
	s.add("in/a.json", "{\"k\":1}\nbad\n")
	s.must(os.Symlink("in", s.path("link")))
	s.state = s.path("in/state")
	for range 2 {
		s.run("link/**/*", "--key", ".k", "--on-bad-input", "dlq", "--dlq", s.path("in/bad"))
	}
	s.has(`{"k":1}`)
}

func TestFiles_DeadLettersBehindAMatchingLinkAreRejected(t *testing.T) {
	s := newSite(t)
	s.add("in/a.json", "{\"k\":1}\nbad\n")
	s.must(os.Mkdir(s.path("links"), 0o700))
	s.must(os.Symlink("../in", s.path("links/in")))
	flags := []string{"--key", ".k", "--on-bad-input", "dlq", "--dlq", s.path("in/bad")}
	s.run("links/*/*", flags...)
	if result := s.run("links/*/*", flags...); !strings.Contains(result.Err, "is the command's own output") || strings.Count(s.read("in/bad"), "\n") != 1 {
		t.Errorf("%+v, and the dead letters are %q", result, s.read("in/bad"))
	}
}

func TestFiles_TheJournalOfAnotherCommandIsNoInput(t *testing.T) {
	s := newSite(t)
	s.add("a.json", "1\n")
	s.add("other/b.txt", "2\n")
	own := s.state
	s.state = s.path("state")
	s.send("other/")
	s.state = own
	if result := s.run("**/*.json"); result.Code != cli.ExitBadInput || !strings.Contains(result.Err, "has the journal of an omnibus command") {
		t.Errorf("%+v", result)
	}
	s.send("**/*.json", "--exclude", "state")
	s.has("2 1")
}

func TestFiles_TheDefaultJournalAcceptsFilesThatGetAWarning(t *testing.T) {
	s := newSite(t)
	s.add("a.txt", "1\n")
	s.must(os.Link(s.path("a.txt"), s.path("b.txt")))
	result := clitest.Command{}.Run(t.Context(), t, "produce", "t", s.dir, "-b", s.cluster.Brokers()[0], "--resume")
	if result.Code != cli.ExitOK || strings.Count(result.Err, "b.txt") != 1 {
		t.Errorf("%+v", result)
	}
	s.has("1")
}

func TestSubfolders_TheAdviceForALinkSendsItsFiles(t *testing.T) {
	s := newSite(t)
	s.add(".store/a.txt", "1\n")
	s.must(os.Symlink(s.path(".store"), s.path("web")))
	s.warns("add the pattern '"+s.path("web/*")+"'", "")
	s.send("", s.path("web/*"))
	s.has("1")
}
