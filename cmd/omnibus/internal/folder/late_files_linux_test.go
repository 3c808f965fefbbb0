package folder_test

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"
)

func TestKeys_WarnOfALateFileAmongOtherKindsOfNames(t *testing.T) {
	s := newSite(t)
	s.addLater("orders-20260131110000.txt", "2\n")
	s.addLater("refunds-20260131090000.txt", "r\n")
	s.send("", "-k", "k")
	s.addLater("orders-20260131100000.txt", "1\n")
	s.warns("orders-20260131100000.txt is sent after", "", "-k", "k")
	s.has("2 r 1")
}

func TestKeys_WarnOfTheRestOfAFileAfterALaterDate(t *testing.T) {
	s := newSite(t)
	s.addLater("app-2026-01-30.log", "1\n")
	s.send("", "-k", "k")
	s.addLater("app-2026-01-30.log", "2\n")
	s.addLater("app-2026-01-31.log", "3\n")
	s.addLater("app-2026-01-30.log", "closed\n")
	s.warns("app-2026-01-30.log is sent after", "", "-k", "k")
	s.has("1 3 2 closed")
}

func TestKeys_AFileThatWasSentInPartKeepsItsTurnWhenItIsTouched(t *testing.T) {
	s := newSite(t)
	var lines strings.Builder
	for i := range 2000 {
		fmt.Fprintln(&lines, i)
	}
	s.addLater("a.txt", lines.String())
	s.addLater("b.txt", "last\n")
	stop := s.follow("", "-k", "k", "--rate", "20/s")
	s.await(1)
	stop()
	s.must(os.Chtimes(s.path("a.txt"), time.Time{}, time.Now()))
	s.run("", "-k", "k")
	s.has(lines.String() + "last")
}

func TestLogs_SendLateLinesOnceIfAShortRotatedFileIsCompressed(t *testing.T) {
	s := newSite(t)
	s.add("app.log", "06:00:01\n")
	s.send("")
	s.rename("app.log", "app.log.1")
	s.add("app.log", "06:00:02\n")
	s.send("")
	s.add("app.log.1", "06:00:03\n")
	s.run("")
	s.add("app.log.1", "06:00:04\n")
	s.compress("app.log.1", "app.log.2.gz")
	s.rename("app.log", "app.log.1")
	s.add("app.log", "06:00:05\n")
	s.run("")
	s.has("06:00:01 06:00:03 06:00:04", "06:00:02 06:00:05")
}
