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
			s.send(to, "--resume="+advice)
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
