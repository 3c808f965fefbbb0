package folder_test

import (
	"os"
	"strings"
	"testing"
	"time"
)

func TestFollow_ReportsANewLogThatIsDeletedDuringABacklog(t *testing.T) {
	values, messages := followPattern(t, "*.log", func(s *site, out *fullJournal) {
		s.add("app.log", "1\n")
		time.Sleep(10 * time.Second)
		free := out.fill()
		s.add("app.log", "2\n")
		time.Sleep(2 * time.Second)
		s.rename("app.log", "app.log.1")
		s.add("app.log", "lost\n")
		time.Sleep(3 * time.Second)
		s.remove("app.log")
		time.Sleep(3 * time.Second)
		free()
	})
	if values != "1 2" || strings.Count(messages, "Its 5 bytes are not sent") != 1 {
		t.Errorf("stored %q with the messages %q", values, messages)
	}
}

func TestFollow_ReportsAWaitingVersionWhateverTheScansSee(t *testing.T) {
	for name, afterDeletion := range map[string]func(s *site){
		"the session starts before the next scan": func(*site) {},
		"a rotated file expires in the same scan": func(s *site) {
			s.remove("b.txt.1")
			time.Sleep(3 * time.Second)
		},
	} {
		t.Run(name, func(t *testing.T) {
			values, messages := followPattern(t, "*.txt", func(s *site, out *fullJournal) {
				free := out.fill()
				s.add("b.txt.1", "old\n")
				s.must(os.Chtimes(s.path("b.txt.1"), time.Time{}, time.Now().Add(-time.Hour)))
				s.add("a.txt", "a\n")
				s.add("b.txt", "b\n")
				time.Sleep(3 * time.Second)
				s.remove("b.txt")
				s.add("b.txt", "lost\n")
				time.Sleep(3 * time.Second)
				s.remove("b.txt")
				afterDeletion(s)
				free()
			})
			if values != "a b" || strings.Count(messages, "had 5 unread bytes") != 1 {
				t.Errorf("stored %q with the messages %q", values, messages)
			}
		})
	}
}
