package folder_test

import (
	"os"
	"testing"
	"time"
)

// copyAndTruncate rotates app.log to app.log.1, and gives both this modification time.
func (s *site) copyAndTruncate(when time.Time) {
	s.Helper()
	s.addNow(".copy", s.read("app.log"))
	s.rename(".copy", "app.log.1")
	s.must(os.Truncate(s.path("app.log"), 0))
	for _, name := range []string{"app.log.1", "app.log"} {
		s.must(os.Chtimes(s.path(name), time.Time{}, when))
	}
}

func TestResume_SendsTheBannerAgainAfterAnObservedTruncation(t *testing.T) {
	s := newSite(t)
	s.addNow("app.log", "started\n")
	s.send("*.log")
	s.copyAndTruncate(time.Now())
	s.warns(truncatedAfterCopy+"\nalthough it is a different file", "*.log")
	s.addNow("app.log", "started\norder\n")
	s.send("*.log")
	s.has("started started order")
}

func TestResume_WarnsOfACopyOfARecreatedLog(t *testing.T) {
	for name, later := range map[string]string{"that is still empty": "", "that has got lines since": "next"} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			s.addNow("app.log", "started\n")
			s.send("*.log")
			s.addNow(".new", "started\norder\n")
			s.rename(".new", "app.log")
			if later != "" {
				time.Sleep(longAbsence)
			}
			if s.copyAndTruncate(time.Now()); later != "" {
				s.addNow("app.log", later+"\n")
			}
			s.warns("its first 8 bytes are missing", "*.log")
			s.has("started order " + later)
		})
	}
}

func TestResume_WarnsOfASecondCopyWithTheSameText(t *testing.T) {
	s := newSite(t)
	s.addNow("app.log", "")
	s.send("*.log")
	s.addNow("app.log", "done\n")
	first := time.Now()
	s.copyAndTruncate(first)
	s.warns(truncatedAfterCopy, "*.log")
	s.addNow("app.log", "done\n")
	s.copyAndTruncate(first.Add(100 * time.Millisecond))
	s.warns("its first 5 bytes are missing\nall rotated files of that time are gone", "*.log")
}
