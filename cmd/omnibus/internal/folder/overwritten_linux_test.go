package folder_test

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

func TestResume_SendsATextThatReturnsAfterItWasOverwritten(t *testing.T) {
	s := newSite(t)
	s.addNow("stock.txt", "")
	stop := s.follow("")
	for i, text := range []string{"first\n", "second\n"} {
		s.must(os.WriteFile(s.path("stock.txt"), []byte(text), 0o600))
		s.await(i + 1)
	}
	stop()
	for _, text := range []string{"first\n", "third\n", "first\nmore\n"} {
		s.must(os.WriteFile(s.path("stock.txt"), []byte(text), 0o600))
		if result := s.run(""); result.Code != 0 {
			t.Fatalf("%+v", result)
		}
	}
	s.has("first second first third first more")
}

func TestFollow_WarnsOfEachEdit(t *testing.T) {
	s := newSite(t)
	s.addNow("app.log", "a\n")
	stop := s.follow("")
	s.await(1)
	const edits = 3
	for i := range edits {
		sent, text := len(s.values()), fmt.Sprint(i)+s.read("app.log")
		s.addNow(".edited", text)
		s.rename(".edited", "app.log")
		s.await(sent + strings.Count(text, "\n"))
	}
	if result := stop(); strings.Count(result.Err, "no longer has the text") != edits {
		t.Errorf("%+v, want %d warnings", result, edits)
	}
}

func TestResume_WarnsOfACopyIntoAFileThatWasEmpty(t *testing.T) {
	for name, text := range map[string]string{"short": "a\nb\n", "long": numbered("a")} {
		for _, flags := range [][]string{nil, {"--fixed-key", "k"}} {
			t.Run(fmt.Sprint(name, flags), func(t *testing.T) {
				s := newSite(t)
				s.add("a.txt", text)
				s.add("b.txt", "")
				s.send("", flags...)
				s.add("b.txt", text)
				s.warns("b.txt begins with the", "", flags...)
				s.send("", flags...)
			})
		}
	}
}

func TestFollow_WarnsOfAnOverwriteWithTheSameTextBeforeItStops(t *testing.T) {
	s := newSite(t)
	s.add("stock.txt", "a\n")
	s.send("")
	s.must(os.WriteFile(s.path("stock.txt"), []byte("a\n"), 0o600))
	stop := s.follow("")
	s.addNow("other.txt", "b\n")
	s.await(2)
	s.addNow("other.txt", "c\n")
	s.await(3)
	if messages := stop().Err + s.run("").Err; strings.Count(messages, "stock.txt") != 1 {
		t.Errorf("got %q, want one warning", messages)
	}
}

func TestResume_WarnsOfACopyThatWasIncomplete(t *testing.T) {
	for name, rotated := range map[string]bool{"b.txt": false, "a.log": true} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			text := numbered("a")
			s.add("a.log", text)
			s.send("", catchUp...)
			if rotated {
				s.rename("a.log", "a.log.1")
			}
			s.add(name, text[:3])
			s.run("", catchUp...)
			s.add(name, text[3:])
			s.warns(name+" begins with the 4096 bytes", "", catchUp...)
			s.send("", catchUp...)
		})
	}
}

func TestResume_WarnsOfAFileThatWasTrimmedAndRenamed(t *testing.T) {
	s := newSite(t)
	text := numbered("a")
	s.add("a.txt", text)
	s.send("")
	s.must(os.WriteFile(s.path("a.txt"), []byte(text[7*590:]), 0o600))
	s.rename("a.txt", "b.txt")
	s.warns("no longer has the text that was read", "")
	s.send("")
}

func TestResume_WarnsOfASkippedArchiveWithTheFirstLinesOfASpoolFile(t *testing.T) {
	s := newSite(t)
	s.add("s.txt", "1\n2\n3\n")
	s.send("")
	s.add("s.txt.1.gz", gzipped("1\n2\n"))
	s.warns("has only lines of", "")
	s.has("1 2 3")
}
