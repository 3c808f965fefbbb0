package folder_test

import (
	"strings"
	"testing"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/clitest"
)

func TestResume_WarnsOfInputThatIsNamedAsDLQ(t *testing.T) {
	s := newSite(t)
	s.add("a.txt", "no JSON\n")
	s.add("failed.txt", `{"k":1}`)
	flags := func(dlq string) []string {
		return []string{"--key", ".k", "--on-bad-input", "dlq", "--dlq", s.path(dlq)}
	}
	const warning = "is not sent, because it is the --dlq file"
	for range 2 { // the second run finds a dead letter
		if result := s.run("{a.txt,letters}", flags("letters")...); strings.Contains(result.Err, warning) {
			t.Fatalf("%+v", result)
		}
	}
	s.remove("letters")
	s.warns(warning, "*.txt", flags("failed.txt")...)
}

func TestResume_WarnsOfInputThatIsNamedLikeABookmark(t *testing.T) {
	s := newSite(t)
	s.add("a.txt", "1\n")
	other := clitest.Run(t, "produce", "t", s.path("a.txt"), "-b", s.cluster.Brokers()[0], "--resume")
	if other.Code != cli.ExitOK {
		t.Fatalf("%+v", other)
	}
	s.remove("a.txt")
	s.add("b.txt.omnibus.next", s.read("a.txt.omnibus")[:5])
	s.add("folder.omnibus/c.txt", "2\n")
	s.send("**")
	s.add("orders.omnibus", "3\n")
	s.warns("orders.omnibus is not sent, because it is named like a bookmark", "**")
	s.send("**", "--exclude", "orders.omnibus")
	s.rename("orders.omnibus", "orders.txt")
	s.send("**")
	s.has("1 2 3")
}
