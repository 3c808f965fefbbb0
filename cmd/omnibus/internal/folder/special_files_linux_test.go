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
