package folder_test

import (
	"strings"
	"testing"
)

func TestLogs_WarnOfTheOwnKeyOfADatedFileWhoseLogIsGone(t *testing.T) {
	s := newSite(t)
	s.addNow("web.log", "")
	s.send("*.log", "--path-key")
	s.rename("web.log", "web-20260130.log")
	s.run("*.log", "--path-key")
	s.remove("web-20260130.log") // until then, the logger may still write to it
	s.run("*.log", "--path-key")
	s.addLater("web-20260131.log", "1\n")
	if result := s.run("*.log", "--path-key"); !strings.Contains(result.Err, "with their own paths as keys") {
		t.Errorf("%+v", result)
	}
}

func TestLogs_WarnOfOwnKeysWhenTheLogAppearsAfterItsRotatedFile(t *testing.T) {
	for log, rotated := range map[string]string{"web.log": "web.1.log", "syslog": "syslog-20260131"} {
		t.Run(log, func(t *testing.T) {
			s := newSite(t)
			s.addNow(rotated, "1\n")
			s.send("", "--path-key")
			s.addLater(log, "2\n")
			s.warns("with their own paths as keys", "", "--path-key")
			s.has("1 2")
		})
	}
}

func TestLogs_WarnOfTheNewKeyOfALogThatWasEmpty(t *testing.T) {
	s := newSite(t)
	s.addNow("app.log", "")
	s.send("", "--path-key")
	s.addLater("app.log", "1\n")
	s.rename("app.log", "app.log.old")
	s.warns("have another key", "", "--path-key")
	s.has("1")
}

func TestLogs_WarnOfTheOwnKeyOfAFileBetweenTwoMovesToDatedFolders(t *testing.T) {
	s := newSite(t)
	s.addNow("app.log", "1\n")
	s.addNow("2026-01-30/readme", "")
	s.send("**/*.log", "--path-key")
	s.rename("app.log", "2026-01-30/app.log")
	s.addLater("2026-01-31/app.log", "2\n")
	s.addLater("app.log", "3\n")
	s.warns("with their own paths as keys", "**/*.log", "--path-key")
	s.has("1 2 3")
}

func TestLogs_WarnOfTheOwnKeyOfTheBackupOfARotatedFile(t *testing.T) {
	s := newSite(t)
	s.addNow("app.log", "1\n")
	s.send("", "--path-key")
	s.addLater("app.1.log-2026013106.backup", "2\n")
	s.warns("with its own path", "", "--path-key")
	s.has("1 2")
}
