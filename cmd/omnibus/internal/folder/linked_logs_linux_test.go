package folder_test

import (
	"os"
	"strings"
	"testing"
)

func TestLinks_TheSkippedFileOfARingIsNamed(t *testing.T) {
	forFileAndPattern(t, func(s *site, argument string) {
		s.addNow("ring", "1\n")
		s.must(os.Link(s.path("ring"), s.path("app.log")))
		s.send(argument, catchUp...)
		s.addLater("ring.1", "2\n")
		s.addLater("ring.2", "3\n")
		s.remove("app.log")
		s.must(os.Link(s.path("ring.2"), s.path("app.log")))
		if result := s.run(argument, catchUp...); !strings.Contains(result.Err, "ring.1 may have lines") {
			s.Errorf("got %q", result.Err)
		}
	})
}

func TestLinks_ALogInALaterFolderIsNamed(t *testing.T) {
	forFileAndPattern(t, func(s *site, argument string) {
		s.addNow("2026/12/31/app.log", "1\n")
		s.must(os.Symlink("2026/12/31/app.log", s.path("app.log")))
		s.send(argument, catchUp...)
		s.addLater("2027/01/01/app.log", "2\n")
		s.warns("2027/01/01/app.log may have lines", argument, catchUp...)
		s.send(argument, catchUp...)
	})
}

func TestLinks_ALogContinuesAfterTheRollbackOfItsFolder(t *testing.T) {
	s := newSite(t)
	s.needsCreationTimes()
	deploy := func(release, line string) {
		s.must(os.MkdirAll(s.path(release), 0o700))
		s.must(os.Symlink(release, s.path("next")))
		s.rename("next", "current")
		s.addLater("current/app.log", line)
	}
	deploy("blue", "1\n")
	stop := s.follow("current/*.log")
	s.await(1)
	deploy("green", "2\n")
	s.await(2)
	deploy("blue", "3\n")
	s.await(3)
	stop()
	s.has("1 2 3")
}

// linkTo makes app.log a link to a new file.
func (s *site) linkTo(target string) {
	s.addLater(target, "1\n")
	s.must(os.Symlink(target, s.path("app.log")))
}

func TestLinks_TheLogOfABrokenLinkIsSent(t *testing.T) {
	const target = "pods/web/0.log"
	forFileAndPattern(t, func(s *site, argument string) {
		s.linkTo(target)
		s.send(argument, catchUp...)
		s.rename(target, target+".2")
		s.addLater(target+".1", "2\n")
		s.run(argument, catchUp...)
		s.has("1 2")
		s.addLater(target, "3\n")
		s.remove("app.log")
		for range 2 {
			s.run(argument, catchUp...)
			s.has("1 2 3")
		}
	})
}

func TestLinks_TheLaterTargetOfARemovedLinkIsNamed(t *testing.T) {
	forFileAndPattern(t, func(s *site, argument string) {
		s.linkTo("data/web/access-2026-12-30.log")
		s.send(argument, catchUp...)
		s.addLater("data/web/access-2026-12-31.log", "2\n")
		s.remove("app.log")
		if result := s.run(argument, catchUp...); !strings.Contains(result.Err, "access-2026-12-31.log may have lines") {
			s.Errorf("got %q", result.Err)
		}
	})
}

func TestLinks_TheFirstStartNamesOldRotatedFiles(t *testing.T) {
	forFileAndPattern(t, func(s *site, argument string) {
		s.add("pods/web/0.log.1", "0\n")
		s.linkTo("pods/web/0.log")
		s.warns("rotated before this one are not sent", argument, catchUp...)
	})
}
