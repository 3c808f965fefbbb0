package folder_test

import (
	"strings"
	"testing"
)

func TestKeys_KeepTheirOrderOverDatedLogs(t *testing.T) {
	for _, names := range []string{
		"29.log 30.log 31.log 31.log.1",
		"30.log.1 30.log 31.log.1 31.log",
		"30.log 30.log.1 30.log.2 31.log 31.log.1",
		"30.log 30_001.log 30_002.log 31.log",
	} {
		t.Run(names, func(t *testing.T) {
			s := newSite(t)
			s.needsCreationTimes()
			for name := range strings.FieldsSeq(names) {
				s.addLater("app-202612"+name, name+"\n")
			}
			s.send("", "-k", "k")
			s.has(names)
		})
	}
}

func TestKeys_AnArchivePrecedesTheLogThatIsBeingWritten(t *testing.T) {
	for _, prefix := range []string{"app-", "app-2027-01-01-", "app-01-01-2027-"} {
		t.Run(prefix, func(t *testing.T) {
			s := newSite(t)
			s.addLater(prefix+"7.log", "1\n")
			s.addLater(prefix+"10.log", "3\n")
			s.addLater(prefix+"9.log.gz", gzipped("2\n"))
			s.send("", "-k", "k")
			s.has("1 2 3")
		})
	}
}

func TestKeys_ALogFollowsItsDatedFilesInASubfolder(t *testing.T) {
	s := newSite(t)
	var want strings.Builder
	for _, name := range []string{"archive/app-2026-12-01", "archive/app-2026-12-02", "archive/app-2026-12-03", "app"} {
		s.add(name+".log", numbered(name))
		want.WriteString(numbered(name))
	}
	s.send("**/*.log", "-k", "k")
	s.has(want.String())
}

func TestKeys_WarnIfALogOvertakesAFileWithTheNameOfItsArchive(t *testing.T) {
	s := newSite(t)
	s.add("x/app.1.log.gz", gzipped("1\n"))
	s.add("app.log", "2\n")
	s.warns("app.1.log.gz is sent after", "**", "-k", "k")
}

func TestLogs_WarnIfTheLogOvertakesItsCopyInASubfolder(t *testing.T) {
	s := newSite(t)
	s.addNow("app.txt", "")
	s.addLater("archive/app.txt.1", "k:1\n")
	s.addLater("app.txt", "k:2\n")
	s.warns("archive/app.txt.1 is sent after", "**", "-K", ":")
}
