package folder_test

import (
	"strings"
	"testing"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
)

const literalName = "exists, so it is a name and not a pattern"

func TestPatterns_StopIfAFileOrFolderHasTheirName(t *testing.T) {
	for _, c := range []struct{ pattern, literal string }{
		{"web/*.txt", "web/*.txt"}, {"web/?.txt", "web/?.txt"}, {"web/[!b].txt", "web/[!b].txt"}, {"*/*.txt", "*/.keep"},
		{"**/*.txt", "**/.keep"}, {"{web,api}/*.txt", "{web,api}/.keep"}, {"{x/y,web}/*.txt", "{x/y,web}/.keep"},
	} {
		t.Run("", func(t *testing.T) {
			s := newSite(t)
			s.add("web/a.txt", "1\n")
			s.send(c.pattern)
			s.add(c.literal, "")
			if result := s.run(c.pattern); result.Code != cli.ExitUsage || !strings.Contains(result.Err, literalName) {
				t.Errorf("%s: %+v", c.pattern, result)
			}
		})
	}
}

func TestPatterns_ANameWithBracketsCanBeSent(t *testing.T) {
	s := newSite(t)
	s.add("x[1]/a.txt", "1\n")
	s.send("x[1]/*.txt")
	s.add("x1/b.txt", "no\n")
	s.add("x[1]/a.txt", "2\n")
	s.send("x?1]/*.txt")
	s.has("1 2")
}

func TestPatterns_AFileWithTheirNameGetsAWarning(t *testing.T) {
	s := newSite(t)
	s.add("*.txt", "1\n")
	stop := s.follow("*.txt")
	s.await(1)
	if result := stop(); !strings.Contains(result.Err, "later files that match it are not sent") {
		t.Errorf("%+v", result)
	}
	s.state += "2"
	s.send("*.txt")
	s.add("a.txt", "2\n")
	s.warns("a.txt is not sent", "*.txt")
}

func TestPatterns_BracketsAlsoMatchTheirOwnName(t *testing.T) {
	s := newSite(t)
	s.add("h1/[prod]/a.txt", "1\n")
	s.add("h1/[prod]/[tmp].txt", "no\n")
	s.send("*/[prod]/*.txt", "--exclude", "[tmp].txt")
	s.has("1")
}

func TestFollow_FindsAFolderWithBracketsThatIsCreatedLater(t *testing.T) {
	s := newSite(t)
	s.add("a.txt", "1\n")
	defer s.follow("*.txt", s.path("[prod]/*.txt"))()
	s.await(1)
	s.add("[prod]/b.txt", "2\n")
	s.await(2)
}
