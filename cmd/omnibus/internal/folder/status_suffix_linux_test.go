package folder_test

import (
	"strings"
	"testing"
)

func TestStatusSuffix_WarnsIfAFinishedFileGrows(t *testing.T) {
	s := newSite(t)
	s.add("a.txt", "1\n")
	s.send("*.txt")
	s.rename("a.txt", "a.txt.done")
	s.send("*.txt")
	s.add("a.txt.done", "2\n")
	s.warns("a.txt.done does not match, but was", "*.txt")
	s.has("1 2")
}

func TestStatusSuffix_TheNextFileIsSentWhole(t *testing.T) {
	s := newSite(t)
	s.add("a.txt", "1\n")
	s.send("*.txt")
	s.rename("a.txt", "a.txt.20260131.done")
	s.send("*.txt")
	s.add("a.txt", "1\n2\n")
	if result := s.run("*.txt"); !strings.Contains(result.Err, "may be a new file") {
		t.Errorf("%+v", result)
	}
	s.has("1 1 2")
}

func TestStatusSuffix_AnUploadIsNotTheDeletedFile(t *testing.T) {
	s := newSite(t)
	s.add("a.txt", "id\n")
	s.send("*.txt")
	s.add("a.txt.part", "id\nhal")
	s.remove("a.txt")
	s.run("*.txt")
	s.has("id")
}

func TestStatusSuffix_AnExcludedTemporaryFileIsNotSent(t *testing.T) {
	s := newSite(t)
	s.add("a.txt", "1\n")
	s.send("*.txt", "--exclude", "*.txt.*")
	s.addNow("b.txt.4711", "2\n")
	s.run("*.txt", "--exclude", "*.txt.*")
	s.has("1")
	s.rename("b.txt.4711", "b.txt")
	s.send("*.txt", "--exclude", "*.txt.*")
	s.has("1 2")
}
