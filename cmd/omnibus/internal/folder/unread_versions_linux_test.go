package folder_test

import (
	"os"
	"strings"
	"testing"
	"time"
)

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
