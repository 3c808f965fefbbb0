package folder_test

import (
	"os"
	"strings"
	"testing"
)

// sendAndArchive sends orders.txt from a spool, and moves it to a subfolder under a dated name.
func (s *site) sendAndArchive(folder string, flags ...string) {
	s.must(os.Mkdir(s.path(folder), 0o700))
	s.addNow("orders.txt", "1\n")
	s.run("", flags...) // it may name the subfolder
	s.has("1")
	s.rename("orders.txt", folder+"/orders-20260131.txt")
	s.send("", flags...)
}

func TestSpool_ADatedNameInTheFolderForSentFilesIsNoRotation(t *testing.T) {
	s := newSite(t)
	s.sendAndArchive("done", "--path-key")
	s.addLater("orders-20260201.txt", "2\n")
	s.send("", "--path-key")
	s.has("1 2")
	if key := string(s.cluster.Records("t")[0][1].Key); key != s.path("orders-20260201.txt") {
		t.Errorf("the key is %s", key)
	}
}

func TestSpool_SendsAMatchingFileThatWasLastSeenEmptyUnderAnotherName(t *testing.T) {
	s := newSite(t)
	s.must(os.Mkdir(s.path("done"), 0o700))
	s.addNow("orders.txt", "")
	s.send("**/*.txt")
	s.addLater("orders.txt", "1\n")
	s.rename("orders.txt", "done/orders-20260131.txt")
	s.addLater("orders.txt", "")
	s.run("**/*.txt")
	s.has("1")
}

func TestSpool_ARejectedFileDoesNotBlockTheNextOfItsName(t *testing.T) {
	s := newSite(t)
	s.must(os.Mkdir(s.path("rejected"), 0o700))
	s.addNow("orders.json", "bad\n")
	s.run("", "--key", ".id")
	s.rename("orders.json", "rejected/orders-20260131.json")
	s.run("", "--key", ".id")
	s.addLater("orders.json", `{"id":1}`+"\n")
	s.send("", "--key", ".id")
	s.has(`{"id":1}`)
}

func TestSpool_WarnsIfAFileIsSentAsARotatedOne(t *testing.T) {
	for _, name := range []string{"orders-100234.txt", "orders-20260201.txt", "kept/orders-20260201.txt"} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			s.sendAndArchive("kept", "--exclude", "kept")
			s.addLater(name, "2\n")
			s.warns(name+" counts as a rotated file", "", "--exclude", "kept")
		})
	}
}

func TestSpool_ChecksTheOrderOfFilesThatCountAsRotated(t *testing.T) {
	s := newSite(t)
	s.sendAndArchive("kept", "--key", ".")
	s.addLater(".orders", "2\n")
	s.addLater("billing.txt", "3\n")
	s.send("", "--key", ".")
	s.rename(".orders", "orders.txt")
	if result := s.run("", "--key", "."); !strings.Contains(result.Err, "may be out of order") {
		t.Errorf("%+v", result)
	}
}

func TestSpool_WarnsOfAnUnreadFileThatIsMarkedAsSent(t *testing.T) {
	for ending, flags := range map[string][]string{".sent": nil, ".ok": nil, ".done": {"--exclude", "*.done"}} {
		t.Run(ending, func(t *testing.T) {
			s := newSite(t)
			s.addNow("a.txt", "1\n")
			s.send("*.txt", flags...)
			s.addLater("b.txt"+ending, "2\n")
			s.rename("a.txt", "a.txt"+ending)
			s.warns("b.txt"+ending+" may have lines", "*.txt", flags...)
		})
	}
}

func TestSpool_WarnsOnceThatLaterFilesInheritAnEncoding(t *testing.T) {
	s := newSite(t)
	s.must(os.Mkdir(s.path("kept"), 0o700))
	s.addNow("orders.txt", "\ufeff1\n")
	s.warns(subfoldersOmitted, "")
	s.rename("orders.txt", "kept/orders-20260130.txt")
	s.addLater("orders.txt", "2\n")
	s.warns("counts as a rotated log", "")
	s.rename("orders.txt", "kept/orders-20260131.txt")
	s.addLater("orders.txt", "3\n")
	s.send("")
	s.has("1 2 3")
}

func TestSpool_WarnsOfAnUnreadFileAmongExcludedSentOnes(t *testing.T) {
	for _, exclude := range []string{"done", "done/*", "done/**"} {
		t.Run(exclude, func(t *testing.T) {
			s := newSite(t)
			s.addNow("a.txt", "1\n")
			s.send("**/*.txt", "--exclude", exclude)
			s.addLater("done/b.txt", "2\n")
			s.rename("a.txt", "done/a.txt")
			s.warns("done/b.txt may have lines", "**/*.txt", "--exclude", exclude)
		})
	}
}
