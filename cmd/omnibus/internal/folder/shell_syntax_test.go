package folder_test

import (
	"runtime"
	"strings"
	"testing"
)

func TestPatterns_MatchAsInAShell(t *testing.T) {
	for command, want := range map[string]string{
		"[!_]*.log": "a", "*.{log,txt}": "_ a b", "{a,b}.{log,txt}": "a b", "{x/y,z}/*.log": "c", "*.log{,.none}": "_ a",
		"* --exclude *.{log,tmp}": "b", "* --exclude [!a]*": "a",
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
}
