package folder_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
)

// quietLog is a log without text by which a later run could notice a rotation.
type quietLog struct {
	name, header    string
	absent, rotated bool
	copied          bool // copytruncate
}

var quietLogs = map[string]quietLog{
	"empty and copied":   {name: "app.log", copied: true},
	"empty and moved":    {name: "app.log"},
	"dated and copied":   {name: "app-2026-01-31.log", copied: true},
	"header and copied":  {name: "app.log", header: "header\n", copied: true},
	"absent and copied":  {name: "app.log", absent: true, copied: true},
	"absent and moved":   {name: "app.log", absent: true},
	"rotated and copied": {name: "app.log", rotated: true, copied: true},
}

// rotateUnseen calls run while the log is quiet, and again after its line "moved" was rotated to a folder.
func (l quietLog) rotateUnseen(s *site, folder string, run func()) {
	if l.rotated {
		s.addNow(l.name, "earlier\n")
		run()
		s.rename(l.name, l.name+".1")
	}
	if !l.absent {
		s.addLater(l.name, l.header)
	}
	run()
	s.addLater(l.name, "moved\n")
	if rotated := filepath.Join(folder, l.name+".1"); l.copied {
		s.must(os.WriteFile(rotated, []byte(s.read(l.name)), 0o600))
		s.must(os.Truncate(s.path(l.name), 0))
	} else {
		s.must(os.Rename(s.path(l.name), rotated))
	}
	s.addLater(l.name, l.header+"later\n")
	run()
}

func forQuietLogs(t *testing.T, test func(s *site, log quietLog, argument, folder string)) {
	t.Parallel()
	for name, log := range quietLogs {
		for kind, argument := range map[string]string{"file": log.name, "pattern": "*.log"} {
			t.Run(name+"/"+kind, func(t *testing.T) { test(newSite(t), log, argument, t.TempDir()) })
		}
	}
}

func TestOtherFolder_OlddirSendsTheLinesOfAQuietLog(t *testing.T) {
	forQuietLogs(t, func(s *site, log quietLog, argument, folder string) {
		var stderr string
		log.rotateUnseen(s, folder, func() { stderr += s.run(argument, withOlddir(folder)...).Err })
		got := slices.DeleteFunc(s.values(), func(value string) bool { return value == "header" || value == "earlier" })
		if !slices.Equal(got, []string{"moved", "later"}) {
			s.Errorf("the topic has %q: %s", s.values(), stderr)
		}
	})
}

func TestOtherFolder_TheFirstRunWarnsAndALateOlddirFindsTheLines(t *testing.T) {
	forQuietLogs(t, func(s *site, log quietLog, argument, folder string) {
		s.keepsScopeWarning = true
		first := true
		log.rotateUnseen(s, folder, func() {
			if result := s.run(argument, catchUp...); strings.Contains(result.Err, tail.ScopeWarning) != first {
				s.Errorf("first run %t: %+v", first, result)
			}
			first = false
		})
		result := s.run(argument, withOlddir(folder)...)
		if !slices.Contains(s.values(), "moved") && !strings.Contains(result.Err, filepath.Join(folder, log.name+".1")) {
			s.Errorf("the topic has %q: %+v", s.values(), result)
		}
	})
}

func TestOtherFolder_OneFileWarnsUnlessItIsFinished(t *testing.T) {
	t.Parallel()
	for name, text := range map[string]string{"app.log": "1\n", "empty": "", "orders.txt": "1\n"} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			s.keepsScopeWarning = true
			if s.add(name, text); name == "orders.txt" {
				s.send(name)
				s.send(name)
				s.addLater(name, "2\n")
			}
			s.warns(tail.ScopeWarning, name)
			s.addLater(name, "3\n")
			s.send(name)
		})
	}
}

func TestOtherFolder_AListWarns(t *testing.T) {
	s := newSite(t)
	s.keepsScopeWarning = true
	s.add("a.txt", "1\n")
	s.add("b.txt", "2\n")
	s.warns(tail.ScopeWarning, "a.txt", s.path("b.txt"))
	s.send("a.txt", s.path("b.txt"))
}

func TestOtherFolder_ALateOlddirDoesNotSendTheLastFileAgain(t *testing.T) {
	s, folder := newSite(t), t.TempDir()
	s.addNow("app.log", "1\n")
	s.send("*.log", catchUp...)
	s.addLater("app.log", "unread\n")
	s.must(os.Rename(s.path("app.log"), filepath.Join(folder, "app.log.1")))
	s.addLater("app.log", "")
	s.warns("add --olddir", "*.log", catchUp...)
	s.addLater("app.log", "2\n")
	s.warns("app.log.1 may have lines", "*.log", withOlddir(folder)...)
	s.has("1 2")
}

func TestOtherFolder_ALogWithoutRecordsWarnsWhenItIsWrittenTo(t *testing.T) {
	t.Parallel()
	for name, header := range map[string]string{"empty": "", "header": "id,name\n"} {
		t.Run(name, func(t *testing.T) {
			forFileAndPattern(t, func(s *site, argument string) {
				flags := append(withOlddir(s.TempDir()), "--format", "csv", "--value-json") // the wrong folder
				s.addNow("app.log", header)
				s.run(argument, flags...)
				s.addLater("app.log", "1,copied\n")
				s.must(os.WriteFile(s.path("app.log"), []byte("id,name\n2,b\n"), 0o600))
				s.warns(refilled, argument, flags...)
				s.addLater("app.log", "3,c\n")
				s.send(argument, flags...)
			})
		})
	}
}

func TestOtherFolder_OlddirIsOneExistingFolder(t *testing.T) {
	forFileAndPattern(t, func(s *site, argument string) {
		s.addNow("app.log", "1\n")
		s.send(argument, catchUp...)
		s.warns("does not exist yet", argument, withOlddir(s.path("misspelt"))...)
		if result := s.run(argument, append(withOlddir("a"), "--olddir", "b")...); result.Code != cli.ExitUsage || !strings.Contains(result.Err, "already a") {
			s.Errorf("%+v", result)
		}
	})
}

func TestOtherFolder_AnotherNumberInOlddirIsAnotherProgram(t *testing.T) {
	s := newSite(t)
	s.addNow("node1/old/notes", "")
	s.addNow("node1/logs/app.log", "1\n")
	s.send("node1/logs/app.log", withOlddir(s.path("node1/old"))...)
	s.rename("node1/logs/app.log", "node1/old/app.log.1")
	s.addLater("node2/old/app.log.1", "other\n")
	s.addLater("node1/logs/app.log", "2\n")
	s.send("node1/logs/app.log", withOlddir(s.path("node1/old"))...)
	s.has("1 2")
}

func withOlddir(folder string) []string { return append([]string{"--olddir", folder}, catchUp...) }

func TestOtherFolder_OlddirMayBeTheLogsOwnFolder(t *testing.T) {
	forFileAndPattern(t, func(s *site, argument string) {
		s.addNow("app.log", "1\n")
		s.send(argument, withOlddir(s.dir)...)
		s.addLater("app.log", "2\n")
		s.rename("app.log", "app.log.1")
		s.addLater("app.log", "3\n")
		s.send(argument, withOlddir(s.dir)...)
		s.has("1 2 3")
	})
}

func TestOtherFolder_AnArchiveMayHaveAnyLayout(t *testing.T) {
	t.Parallel()
	for _, folder := range []string{"other/acme", "other/year=2026/month=01", "other/2026-01-31/orders", "spool/archive/2026/01/31/11", "spool/sent/acme"} {
		t.Run(folder, func(t *testing.T) {
			s := newSite(t)
			s.must(os.MkdirAll(s.path("other"), 0o700))
			s.addNow("spool/a.txt", "1\n")
			s.send("spool/*.txt", "--olddir", s.path("other"))
			s.addLater(folder+"/b.txt", "2\n")
			s.rename("spool/a.txt", folder+"/a.txt")
			s.warns(folder+"/b.txt may have lines", "spool/*.txt", "--olddir", s.path("other"))
			s.send("spool/*.txt", "--olddir", s.path("other"))
		})
	}
}

func TestOtherFolder_ALateOlddirWithSentFilesWarns(t *testing.T) {
	s := newSite(t)
	s.add("archive/app.1.log", "1\n")
	s.add("app/app.log", "2\n")
	s.send("**/*.log")
	s.warns("was read as a log before --olddir", "**/*.log", "--olddir", s.path("archive"))
	s.send("**/*.log", "--olddir", s.path("archive"))
}

func TestOtherFolder_AWholeFolderIsMovedUnread(t *testing.T) {
	s := newSite(t)
	s.addNow("jobs/notes", "")
	s.addNow("other/notes", "")
	s.run("jobs/*/*.txt", "--olddir", s.path("other"))
	s.addLater("other/acme/a.txt", "1\n")
	if result := s.run("jobs/*/*.txt", "--olddir", s.path("other")); !strings.Contains(result.Err, "acme/a.txt may have lines") {
		s.Errorf("%+v", result)
	}
}

func TestOtherFolder_AnUnreadFileWithOldTimesIsNamed(t *testing.T) {
	s := newSite(t)
	s.add("spool/done/old.txt", "from before the first start\n")
	s.add("staged.txt", "unread\n")
	s.addLater("spool/a.txt", "1\n")
	s.send("spool/*.txt")
	s.addLater("spool/b.txt", "2\n")
	s.rename("staged.txt", "spool/done/staged.txt")
	s.add("spool/failed/uploaded.txt", "unread too\n")
	s.compress("spool/failed/uploaded.txt", "spool/failed/uploaded.txt.gz")
	s.compress("spool/done/old.txt", "spool/done/old.txt.gz")
	s.warns("staged.txt may have lines\nuploaded.txt.gz may have lines", "spool/*.txt")
	s.send("spool/*.txt")
}

func TestLogs_IgnoreTheOlddirOfAnotherInstance(t *testing.T) {
	s := newSite(t)
	s.add("shop-8080/app.log", "1\n")
	s.must(os.Mkdir(s.path("shop-8080/old"), 0o755))
	s.send("shop-8080/*.log", "--olddir", s.path("shop-8080/old"))
	s.rename("shop-8080/app.log", "shop-8080/old/app.log.1")
	s.add("shop-8081/old/app.log.1", "other\n")
	s.add("shop-8081/app.log", "")
	s.add("shop-8080/app.log", "2\n")
	s.send("shop-8080/*.log", "--olddir", s.path("shop-8080/old"))
	s.has("1 2")
}

func TestLogs_ALogIsFirstSeenAsARotatedFileInASubfolder(t *testing.T) {
	s := newSite(t)
	s.send("**/*")
	s.addLater("old/db.log.1", "1\n")
	s.send("**/*")
	s.compress("old/db.log.1", "old/db.log.2.gz")
	s.addLater("old/db.log.1", "2\n")
	s.addLater("db.log", "3\n")
	if result := s.run("**/*"); result.Code != 0 || strings.Contains(result.Err, "sent twice") {
		t.Errorf("%+v", result)
	}
	s.has("1 2 3")
}
