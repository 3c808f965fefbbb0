package folder_test

import (
	"os"
	"testing"
)

func TestResume_WarnsOfHalfALineOfAPausedWriter(t *testing.T) {
	s := newSite(t)
	for _, name := range []string{"closed.csv", "open.csv", "app.log"} {
		s.add(name, name+"-1\n"+name+"-")
	}
	writer, err := os.OpenFile(s.path("open.csv"), os.O_WRONLY|os.O_APPEND, 0)
	s.must(err)
	defer writer.Close()
	s.warns("open.csv may still grow\napp.log may still grow", "*", "--format", "lines")
	s.has("closed.csv-1 closed.csv-", "open.csv-1 open.csv-", "app.log-1 app.log-")
}

func TestResume_WarnsIfTheLastRecordLosesItsNULs(t *testing.T) {
	s := newSite(t)
	s.add("a.txt", "1\n2\x00\x00")
	s.add("b.txt", "3\n\x00\x00")
	s.warns("a.txt count as preallocated space", "")
	s.has("1 2", "3")
}
