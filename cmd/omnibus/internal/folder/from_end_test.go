package folder_test

import (
	"os"
	"testing"
)

func TestFromEnd_WarnsIfTheSkippedTextHasAnotherEnd(t *testing.T) {
	s := newSite(t)
	s.add("a.log", numbered("a")+"old\n")
	s.add("b.gz", gzipped("old\n"))
	s.warns("--from-end skips", "", "--from-end")
	s.must(os.WriteFile(s.path("a.log"), []byte(numbered("a")+"new\nmore\n"), 0o600))
	s.warns("a.log was edited", "", "--from-end")
	s.add("b.gz", gzipped("new\n"))
	s.warns("b.gz was edited, or is compressed and has grown", "", "--from-end")
}

func TestFromEnd_WarnsOfOldFilesThatTheFirstRunDidNotFind(t *testing.T) {
	s := newSite(t)
	s.add("a.log", "a1\n")
	s.add("b.log", "b1\n")
	s.warns("only with a new folder for --resume", "*.lgo", "--from-end")
	s.warns("a.log are sent from their beginning", "*.log", "--from-end")
	s.has("a1", "b1")
}
