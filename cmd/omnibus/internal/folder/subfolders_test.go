package folder_test

import "testing"

const subfoldersOmitted = "the files of subfolders are omitted: "

func TestSubfolders_EachIsReportedOnce(t *testing.T) {
	s := newSite(t)
	s.add("a.txt", "1\n")
	s.add("web/b.txt", "2\n")
	s.add(".git/c.txt", "3\n")
	s.add("done/.keep", "")
	s.warns(subfoldersOmitted+"found 1, such as "+s.path("web"), "")
	s.send("")
	s.add("shop1/d.txt", "4\n")
	s.add("shop2/e.txt", "5\n")
	s.warns(subfoldersOmitted+"found 2, such as "+s.path("shop1"), "")
	s.add("tmp/f.txt", "6\n")
	s.send("", "--exclude", "tmp")
	s.has("1")
}

func TestSubfolders_APatternOrAnotherArgumentNeedsNoWarning(t *testing.T) {
	s := newSite(t)
	s.add("a.txt", "1\n")
	s.add("web/b.txt", "2\n")
	s.send("*")
	s.send("", s.path("web"))
	s.has("1", "2")
}
