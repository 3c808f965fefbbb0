package folder_test

import (
	"archive/zip"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"
)

func TestSpool_NamesAnUnreadFileThatWasMovedWithTheSentOnes(t *testing.T) {
	for _, format := range []string{"out/%s.txt", "%s.ok", "out/20260131_%s.txt"} {
		t.Run(format, func(t *testing.T) {
			s := newSite(t)
			s.must(os.Mkdir(s.path("out"), 0o700))
			s.add("order1.txt", "1\n")
			s.send("order*.txt")
			s.clock = time.Now().Add(time.Minute)
			s.add("order2.txt", "2\n")
			s.add("incoming/order3.txt", "3\n")
			s.rename("order1.txt", fmt.Sprintf(format, "order1"))
			s.rename("order2.txt", fmt.Sprintf(format, "order2"))
			s.warns(s.path(fmt.Sprintf(format, "order2"))+" may have lines", "order*.txt")
			s.send("order*.txt")
		})
	}
}

func TestSpool_AnUnreadableArchiveBesideAFileOfItsNameFails(t *testing.T) {
	s := newSite(t)
	s.add("orders.txt", "1\n")
	packed := gzipped(numbered("a"))
	s.add("orders.txt.gz", packed[:len(packed)/2])
	if result := s.run(""); result.Code != 4 || !strings.Contains(result.Err, "orders.txt.gz is not sent") {
		t.Errorf("%+v", result)
	}
	s.remove("orders.txt.gz")
	s.send("")
	s.has("1")
}

func TestSpool_ASentZipFileMayBeDeleted(t *testing.T) {
	s := newSite(t)
	var packed strings.Builder
	archive := zip.NewWriter(&packed)
	file, err := archive.Create("orders.txt")
	s.must(err)
	fmt.Fprintln(file, "1")
	s.must(archive.Close())
	s.add("orders.zip", packed.String())
	s.send("")
	s.remove("orders.zip")
	s.send("")
	s.has("1")
}

func TestSpool_NamesAFileThatIsRenamedLikeOneThatHasGrown(t *testing.T) {
	s := newSite(t)
	s.add("a.txt", "a1\n")
	s.send("", "--exclude", "*.done")
	s.add("a.txt", "a2\n")
	s.add("b.txt", "b1\n")
	s.rename("a.txt", "a.txt.done")
	s.rename("b.txt", "b.txt.done")
	if result := s.run("", "--exclude", "*.done"); !strings.Contains(result.Err, s.path("b.txt.done")+" may have lines") {
		t.Errorf("%+v", result)
	}
}
