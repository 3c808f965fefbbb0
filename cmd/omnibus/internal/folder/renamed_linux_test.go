package folder_test

import (
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/logtest"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

func TestFollow_ALogThatGetsAnotherLogsNameIsSentOnce(t *testing.T) {
	s := newSite(t)
	if sysfile.CreationTime(s.dir).IsZero() {
		t.Skip("the file system has no creation times")
	}
	const pairs = 8 // the followers of a pair notice the exchange in any order
	var want []string
	write := func(name, line string) {
		s.addNow(name, line+"\n")
		want = append(want, line)
	}
	for i := range pairs {
		write(fmt.Sprintf("%c/blue.log", 'a'+i), fmt.Sprint("b", i))
		write(fmt.Sprintf("%c/green.log", 'a'+i), fmt.Sprint("g", i))
	}
	stop := s.follow("*/*.log")
	s.await(len(want))
	for _, round := range "xyz" {
		write(fmt.Sprintf("%c/new.log", round), string(round))
		s.await(len(want)) // a scan has just ended, so the followers notice the exchange first
		for i := range pairs {
			folder := fmt.Sprintf("%c/", 'a'+i)
			s.rename(folder+"blue.log", folder+"x")
			s.rename(folder+"green.log", folder+"blue.log")
			s.rename(folder+"x", folder+"green.log")
		}
	}
	write("a/blue.log", "last")
	s.await(len(want))
	stop()
	s.run("*/*.log")
	s.has(want...)
}

func TestPathKey_ARenameDoesNotRepeatAnUnterminatedLine(t *testing.T) {
	s := newSite(t)
	s.add("orders.txt", "a1\na2")
	s.send("", "--path-key")
	s.rename("orders.txt", "sent.txt")
	s.send("", "--path-key")
	s.has("a1 a2")
}

func TestFollow_AnArchivedFileThatIsCompressedWhileItIsOpenIsSentOnce(t *testing.T) {
	s := newSite(t)
	s.addNow("app/app.log.1", "a1\n")
	stop := s.follow("*/*")
	s.await(1)
	// The old file's session tries to end while the scan identifies the new log.
	logtest.OnAccess(t, s.path("web"), func() { time.Sleep(50 * time.Millisecond) })
	info, err := os.Stat(s.path("app/app.log.1"))
	s.must(err)
	s.addNow("archive", gzipped("a1\n"))
	s.must(os.Chtimes(s.path("archive"), time.Time{}, info.ModTime()))
	s.remove("app/app.log.1")
	s.rename("archive", "app/app.log.2.gz")
	s.addNow("app/app.log.1", "") // the follower of the old file waits for its text
	s.addNow("web/web.log", "w1\n")
	s.await(2)
	stop()
	s.run("*/*")
	s.has("a1", "w1")
}

func TestLogs_AnArchiveIsNotTheLogThatHadOnlyItsHeader(t *testing.T) {
	s := newSite(t)
	s.clock = time.Now().Add(time.Minute) // the archive must be newer than the log's creation
	s.add("app.log", "id\na1\n")
	s.send("*.log")
	s.remove("app.log")
	s.add("app.log", "id\n")
	s.add("app.log.1.gz", gzipped("id\na1\n"))
	s.run("*.log")
	s.add("app.log", "b1\n")
	s.send("*.log")
	s.has("id a1 id b1")
}

func TestPathKey_WarnsOnceIfTheLinesOfAFileGetAnotherKey(t *testing.T) {
	s := newSite(t)
	s.add("blue.log", "a1\n")
	s.send("", "--path-key")
	s.rename("blue.log", "green.log")
	s.send("", "--path-key")
	s.add("green.log", "a2\n")
	s.warns("after line 1 have another key", "", "--path-key")
	s.add("green.log", "a3\n")
	s.send("", "--path-key")
}

func TestLogs_WarnOfTheOrderInAFolderThatWasCopiedWithoutTimes(t *testing.T) {
	s := newSite(t)
	s.addNow("a.log", "a4\n")
	s.clock = time.Now()
	s.add("a.log.1", "a3\n")
	s.add("a.log.2.gz", gzipped("a2\n"))
	s.add("a.log.3.gz", gzipped("a1\n"))
	s.warns("may be out of order\n"+rotatedUnseen, "")
}
