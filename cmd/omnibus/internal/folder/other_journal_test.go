package folder_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/folder"
)

func TestState_AJournalIsFoundIfItsFilesWereMovedWithoutIt(t *testing.T) {
	for from, to := range map[string]string{"v1": "v2", "v1/logs": "v2/logs", "app/logs": "app"} {
		t.Run(from, func(t *testing.T) {
			s := newSite(t)
			s.add(from+"/a.txt", "a1\n")
			s.send(from, "--resume")
			s.must(os.MkdirAll(s.path(to), 0o700))
			s.rename(from+"/a.txt", to+"/a.txt")
			s.add(to+"/a.txt", "a2\n")
			result := s.run(to, "--resume")
			_, advice, _ := strings.Cut(result.Err, "add --resume=")
			advice, _, _ = strings.Cut(advice, " to continue")
			if result.Code != cli.ExitUsage || !strings.HasSuffix(advice, folder.DefaultDir(filepath.FromSlash(from), "t")) {
				t.Fatalf("%+v", result)
			}
			s.send(to, "--resume="+advice, "--exclude", "app/logs")
			s.has("a1 a2")
		})
	}
}

func TestState_AJournalOfOtherFilesInASiblingFolderIsIgnored(t *testing.T) {
	s := newSite(t)
	for _, name := range []string{"a", "b"} {
		s.add(name+"/app.txt", "same\n")
		s.send(name, "--resume")
	}
	s.has("same same")
}

func TestState_WarnsOfAnUnreadableJournalAboveTheFiles(t *testing.T) {
	for _, pattern := range []string{"web/*.log", "web/a.log"} {
		t.Run(pattern, func(t *testing.T) {
			s := newSite(t)
			s.add("web/a.log", "a1\n")
			s.add(".omnibus-t/files.json", "damaged")
			s.warns("of another command cannot be read", pattern, "--resume")
			s.send(pattern, "--resume")
			s.has("a1")
		})
	}
}

func TestState_ANewJournalSaysThatItSendsEverything(t *testing.T) {
	s := newSite(t)
	s.keepsScopeWarning = true
	s.add("a.txt", "1\n")
	for _, run := range []struct {
		pattern, flag string
		want          bool
	}{{"*.typo", "--resume", false}, {"*.txt", "--resume", true}, {"*.txt", "--resume", false}, {"*.txt", "--resume=" + s.state, true}} {
		if result := s.run(run.pattern, run.flag); result.Code != cli.ExitOK || strings.Contains(result.Err, "is a new journal") != run.want {
			t.Errorf("%+v: %+v", run, result)
		}
	}
}

func TestState_AJournalIsFoundAboveTheTargetOfALink(t *testing.T) {
	s := newSite(t)
	s.add("x/web/a.txt", "1\n")
	s.send("x/**", "--resume")
	if err := os.Symlink(s.path("x/web"), s.path("link")); err != nil {
		t.Skip(err)
	}
	if result := s.run("link", "--resume"); result.Code != cli.ExitUsage || !strings.Contains(result.Err, "sent with the journal") {
		t.Errorf("%+v", result)
	}
}

func TestState_AJournalIsFoundIfAKillHasLeftItsProgressInTheNotes(t *testing.T) {
	s := newSite(t)
	s.add("v1/a.txt", "1\n")
	s.send("v1", "--resume")
	state := filepath.Join("v1", folder.DefaultDir("", "t"), "files.json")
	s.must(os.WriteFile(s.path(state), []byte(strings.Replace(s.read(state), `"lines":1`, `"lines":0`, 1)), 0o600))
	s.must(os.Mkdir(s.path("v2"), 0o700))
	s.rename("v1/a.txt", "v2/a.txt")
	if result := s.run("v2", "--resume"); result.Code != cli.ExitUsage {
		t.Errorf("%+v", result)
	}
}
