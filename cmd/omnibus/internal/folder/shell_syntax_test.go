package folder_test

import (
	"runtime"
	"strings"
	"testing"
)

func TestPatterns_MatchAsInAShell(t *testing.T) {
	for command, want := range map[string]string{
		"[!_]*.log": "a", "*.{log,txt}": "_ a b", "{a,b}.{log,txt}": "a b", "{x/y,z}/*.log": "c", "*.log{,.none}": "_ a",
		"* --exclude *.{log,tmp}": "b", "* --exclude [!a]*": "a", "**/*.log --exclude x/**": "_ a",
	} {
		t.Run("", func(t *testing.T) {
			if runtime.GOOS == "windows" && strings.Contains(command, "[") {
				t.Skip("brackets are text on Windows")
			}
			s := newSite(t)
			for name, text := range map[string]string{"_.log": "_\n", "a.log": "a\n", "b.txt": "b\n", "x/y/c.log": "c\n"} {
				s.add(name, text)
			}
			words := strings.Fields(command)
			s.send(words[0], append(words[1:], catchUp...)...)
			s.has(strings.Fields(want)...)
		})
	}
}

func TestPatterns_RejectUnsupportedSyntax(t *testing.T) {
	s := newSite(t)
	for _, pattern := range []string{"*[[:digit:]].log", "*{1..3}.log", "*.@(a|b)", "*.part,*.tmp"} {
		if result := s.run("", "--exclude", pattern); result.Code == 0 || !strings.Contains(result.Err, "not a valid pattern") {
			t.Errorf("%s: %+v", pattern, result)
		}
	}
}

func TestPatterns_WarnUntilAFileHasMatched(t *testing.T) {
	s := newSite(t)
	s.add("a.txt", "no\n")
	s.warns("no file has matched", "*.dat")
	s.add("a.dat", "a\n")
	s.send("*.dat")
	s.remove("a.dat")
	s.send("*.dat")
	s.forgetRemovedFiles("*.dat")
	s.send("*.dat")
	s.warns("no file has matched", "*.tx")
	s.warns("no file has matched", "*.tx")
}

func TestPatterns_WarnIfOnlySubfoldersHaveFiles(t *testing.T) {
	s := newSite(t)
	s.add("done/a.log", "no\n")
	s.send("*.log")
	s.add("web/a.log", "no\n")
	s.warns("folders like "+s.path("web"), "*.log")
	s.warns("folders like "+s.path("web"), "app*/*.log")
	s.send("*.log", "--exclude", "web")
}

func TestLists_WarnOfFilesThatAreMissingOrNoLongerListed(t *testing.T) {
	s := newSite(t)
	and := func(names ...string) (args []string) {
		for _, name := range names {
			args = append(args, s.path(name))
		}
		return append(args, catchUp...)
	}
	for _, name := range []string{"a", "b", "c", "d"} {
		s.add(name+".log", name+"1\n")
	}
	s.warns("check the name", "a.log", and("b.log", "c.log", "d.log", "typo")...)
	s.add("b.log", "b2\n")
	s.rename("b.log", "b.log.1")
	s.warns("b.log.1 may have lines", "a.log", and("c.log", "d.log")...)
	s.remove("c.log")
	s.warns("c.log was removed", "a.log", and("d.log")...)
	s.add("d.log", "d2\n")
	s.warns("d.log has text that no run has read", "a.log", catchUp...)
	s.send("a.log", catchUp...)
}
