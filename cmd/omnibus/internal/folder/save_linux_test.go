package folder_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
)

func TestSave_FilesAreWatchedWhileTheJournalCannotBeWritten(t *testing.T) {
	values, messages := followPattern(t, "", func(s *site, out *fullJournal) {
		repair := out.failDisk()
		for _, text := range []string{"1\n", "22\n", "333\n"} {
			s.add(".new", text)
			s.rename(".new", "a.txt")
			time.Sleep(3 * time.Second)
		}
		s.add("b.txt", "4\n")
		time.Sleep(3 * time.Second)
		s.remove("b.txt")
		time.Sleep(3 * time.Second)
		repair()
	})
	if values != "1 333 4" || !strings.Contains(messages, "a.txt had 3 unread bytes") || strings.Count(messages, "the progress cannot be saved") != 1 {
		t.Errorf("stored %q with the messages %q", values, messages)
	}
}

func TestSave_AFollowerWaitsForFreeSpace(t *testing.T) {
	values, messages := followPattern(t, "", func(s *site, _ *fullJournal) {
		next := filepath.Join(s.state, "files.json.next")
		s.must(os.Symlink("/dev/full", next))
		s.add("a.txt", "1\n")
		time.Sleep(4 * time.Second)
		s.add("b.txt", "2\n")
		time.Sleep(4 * time.Second)
		s.remove("b.txt")
		time.Sleep(4 * time.Second)
		s.must(os.Remove(next))
	})
	if values != "1 2" || strings.Count(messages, "no space left on device: free some space there") != 1 {
		t.Errorf("stored %q with the messages %q", values, messages)
	}
}

func TestSave_AFailureAfterASignalSetsTheExitCode(t *testing.T) {
	s := newSite(t)
	s.add("a.txt", "1\n")
	stop := s.follow("")
	s.await(1)
	s.must(os.Mkdir(filepath.Join(s.state, "files.json.next"), 0o700))
	s.add("a.txt", "2\n")
	if result := stop(); result.Code != cli.ExitFatal || !strings.Contains(result.Err, "stopped: save the progress") {
		t.Errorf("%+v", result)
	}
}
