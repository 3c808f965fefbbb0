package folder_test

import (
	"os"
	"strings"
	"testing"
	"time"
)

func TestFollow_ReportsAWaitingFileThatLosesItsEnd(t *testing.T) {
	head, rest := numbered("head"), numbered("rest")
	for name, c := range map[string]struct{ file, sent, after, want string }{
		"a new file is shortened":       {"b.txt", "", head, "was shortened from 12000 to 6000 bytes"},
		"a new file gets another end":   {"b.txt", "", head + numbered("longer"), "had 12000 bytes, and was overwritten"},
		"a sent file is restored":       {"b.txt", "sent\n", "sent\nnew\n", "had 12005 bytes, and was overwritten"},
		"an archive gets another end":   {"b.gz", "", head, "was overwritten"},
		"a file grows, and is complete": {"b.txt", "sent\n", "sent\n" + head + rest + "new\n", ""},
	} {
		t.Run(name, func(t *testing.T) {
			encode := func(text string) string {
				if c.file == "b.gz" {
					return gzipped(text)
				}
				return text
			}
			_, messages := followPattern(t, "", func(s *site, out *fullJournal) {
				if c.sent != "" {
					s.add(c.file, c.sent)
					time.Sleep(10 * time.Second)
				}
				free := out.fill()
				s.add("a.txt", "blocked\n")
				time.Sleep(time.Second)
				s.add(c.file, encode(head+rest))
				time.Sleep(2 * time.Second)
				s.must(os.WriteFile(s.path(c.file), []byte(encode(c.after)), 0o600))
				s.add(c.file, "")
				time.Sleep(2 * time.Second)
				free()
			})
			if c.want == "" && messages != "" || c.want != "" && strings.Count(messages, c.want) != 1 {
				t.Errorf("got the messages %q, want %q", messages, c.want)
			}
		})
	}
}

func TestStop_DoesNotLeaveADeletedFileToTheNextRun(t *testing.T) {
	_, messages := followSimulated(t, func(s *site, free func()) {
		s.add("a.txt", "blocked\n")
		s.add("b.txt", "unread\n")
		time.Sleep(2 * time.Second)
		s.remove("b.txt")
		time.Sleep(time.Minute)
		free()
	})
	if !strings.Contains(messages, "deleted files have unread lines") || strings.Contains(messages, "left for the next run") {
		t.Errorf("got the messages %q", messages)
	}
}

func TestStop_ReportsAFileThatWasRemovedJustBefore(t *testing.T) {
	for name, remove := range map[string]func(s *site){
		"deleted": func(s *site) { s.remove("a.txt") },
		"moved":   func(s *site) { s.rename("a.txt", ".away") },
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			s.add("a.txt", strings.Repeat("line\n", 1_000_000))
			stop := s.follow("", "--rate", "1000/s")
			s.await(1)
			remove(s)
			if result := stop(); !strings.Contains(result.Err, "unread lines") {
				t.Errorf("%+v", result)
			}
		})
	}
}
