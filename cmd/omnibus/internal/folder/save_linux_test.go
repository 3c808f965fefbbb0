package folder_test

import (
	"strings"
	"testing"
	"time"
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
