package folder_test

import (
	"slices"
	"strings"
	"testing"
)

func TestTables_RowsAfterASkippedOpenQuoteAreReported(t *testing.T) {
	for name, flags := range map[string][]string{"as bad input": {"--on-bad-input", "skip"}, "by --from-end": {"--from-end"}} {
		t.Run(name, func(t *testing.T) {
			s, flags := newSite(t), slices.Concat(flags, []string{"--format", "csv", "--value-json"})
			s.add("a.csv", "a,b\n1,2\n3,\"cut off\n")
			s.run("", flags...)
			s.send("", flags...)
			s.add("a.csv", "4,new\n5,new\n")
			if result := s.run("", flags...); !strings.Contains(result.Err, "the row extends to line 5") {
				t.Errorf("%+v", result)
			}
		})
	}
}

func TestTables_ASkippedRowIsSentOnceItsQuoteIsClosed(t *testing.T) {
	s, flags := newSite(t), []string{"--format", "csv", "--value-column", "2", "--on-bad-input", "skip"}
	s.add("a.csv", "1,first\n2,\"second\n")
	s.run("", flags...)
	s.add("a.csv", "row\"\n3,third\n")
	s.run("", flags...)
	if got, want := s.values(), []string{"first", "second\nrow", "third"}; !slices.Equal(got, want) {
		t.Errorf("the topic has %q, want %q", got, want)
	}
}

func TestTables_FollowWarnsWhileALongRowTakesAllLaterOnes(t *testing.T) {
	s := newSite(t)
	s.add("a.csv", "a,b\n1,\"cut off\n"+strings.Repeat("2,"+strings.Repeat("x", 1000)+"\n", 5000))
	result := s.run("", "--format", "csv", "--value-json", "--from-end", "--follow", "--exit-at-end")
	if !strings.Contains(result.Err, "a.csv:2 is too long, and has an unclosed quote") {
		t.Errorf("%+v", result)
	}
}
