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
	s.deploy("blue", "1\n")
	stop := s.follow("current/*.log")
	s.await(1)
	s.deploy("green", "2\n")
	s.await(2)
	s.deploy("blue", "3\n")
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

// relink makes app.log a link to another file, and appends to that.
func (s *site) relink(target, text string) {
	s.addLater(target, text)
	s.remove("app.log")
	s.must(os.Symlink(target, s.path("app.log")))
}

func TestLinks_UnreadFilesNearAnyTargetAreNamed(t *testing.T) {
	for _, c := range []struct{ first, unread, last string }{
		{"r/v1.9/a.log", "r/v1.10-rc1/a.log", "r/v1.10/a.log"},
		{"r/2027/01/01/a.log", "r/2027/01/02/old/a.log.1", "r/2027/01/03/a.log"},
		{"r/x/a.log", "app.log.1", "r/x/a.log"},
		{"r/x/a-20270101.log", "archive/a-20270102.log", "r/x/a-20270103.log"},
		{"r/2026/12/30.log", "r/2026/12/31.log", "r/2026/12/30.log"},
		{"r/2026/Dec/31/a.log", "r/2027/Jan/01/a.log", "r/2026/Dec/31/a.log"},
		{"r/x/pg-Mon.log", "r/x/pg-Tue.log", "r/x/pg-Mon.log"},
		{"r/x/a-20270101-8081.log", "r/x/a-20270101-8082.log", "r/x/a-20270102-8081.log"},
		{"r/x/a-20270101.log", "r/x/debug.log", "r/x/a-20270102.log"},
		{"r/x/a.svc.20270101-100001.41", "r/x/a.root.20270101-100203.50", "r/x/a.svc.20270101-110000.97"},
		{"r/x/2.log", "r/x/1.log", "r/x/2.log"},
		{"r/x/2.log", "r/x/3.log", "r/x/2.log"},
	} {
		t.Run(c.unread, func(t *testing.T) {
			forFileAndPattern(t, func(s *site, argument string) {
				s.linkTo(c.first)
				s.send(argument, catchUp...)
				s.addLater(c.unread, "2\n")
				if s.addLater(c.last, "3\n"); c.last != c.first {
					s.relink(c.last, "")
				}
				if result := s.run(argument, catchUp...); !strings.Contains(result.Err, c.unread) {
					s.Errorf("got %q", result.Err)
				}
			})
		})
	}
}

func TestLinks_LateLinesOfAFormerTargetAreReported(t *testing.T) {
	forFileAndPattern(t, func(s *site, argument string) {
		s.linkTo("r/x/a-2027-01-01.log")
		s.send(argument, catchUp...)
		s.relink("r/x/a-2027-01-02.log", "2\n")
		s.send(argument, catchUp...)
		s.addLater("r/x/a-2027-01-01.log", "3\n")
		if result := s.run(argument, catchUp...); !strings.Contains(result.Err, "a-2027-01-01.log") {
			s.Errorf("got %q", result.Err)
		}
	})
}

func TestLinks_AFormerTargetMayHaveBeenRotatedToASubfolder(t *testing.T) {
	forFileAndPattern(t, func(s *site, argument string) {
		s.linkTo("r/1/a.log")
		s.send(argument, catchUp...)
		s.must(os.Mkdir(s.path("r/1/old"), 0o700))
		s.rename("r/1/a.log", "r/1/old/a.log.1")
		s.addLater("r/1/a.log", "2\n")
		s.addLater("r/2/a.log", "3\n")
		s.relink("r/3/a.log", "4\n")
		s.warns("r/2/a.log is sent because its number\n"+linkChanged+"\n"+linkChanged, argument, catchUp...)
		s.has("1 2 3 4")
	})
}

func TestLinks_TheirTargetsAreNoFurtherLog(t *testing.T) {
	for name, link := range map[string]func(target, name string) error{"symbolic": os.Symlink, "hard": os.Link} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			s.needsCreationTimes()
			s.run("*.log", catchUp...)
			for _, day := range []string{"1", "2", "3"} {
				s.addLater("access.log.2027010"+day, day+"\n")
				s.must(link(s.path("access.log.2027010"+day), s.path("next")))
				s.rename("next", "current.log")
				if result := s.run("*.log", catchUp...); strings.Contains(result.Err, "never seen") {
					t.Errorf("got %q", result.Err)
				}
			}
			s.has("1 2 3")
		})
	}
}

func TestLinks_ARenamedLinkKeepsItsProgress(t *testing.T) {
	s := newSite(t)
	s.run("*.log")
	s.linkTo("r/x/a.log")
	s.send("*.log")
	s.compress("r/x/a.log", "r/x/a.log.1.gz")
	s.addLater("r/x/a.log", "2\n")
	s.rename("app.log", "web.log")
	s.warns("was recreated or renamed", "*.log")
	s.has("1 2")
}

// deploy makes current a link to a folder, and appends to the log there.
func (s *site) deploy(release, text string) {
	s.must(os.MkdirAll(s.path(release), 0o700))
	s.must(os.Symlink(release, s.path("next")))
	s.rename("next", "current")
	s.addLater("current/app.log", text)
}

func TestLinks_TheLogOfThePreviousReleaseIsFinished(t *testing.T) {
	s := newSite(t)
	s.deploy("r/blue", "1\n")
	s.send("current/app.log", catchUp...)
	s.addLater("current/app.log", "2\n")
	s.deploy("r/green", "3\n")
	s.warns(linkChanged, "current/app.log", catchUp...)
	s.has("1 2 3")
}

func TestLinks_TheRollbackOfAnInnerLinkIsReported(t *testing.T) {
	forFileAndPattern(t, func(s *site, argument string) {
		s.deploy("r/blue", "1\n")
		s.must(os.Symlink("current/app.log", s.path("app.log")))
		s.send(argument, catchUp...)
		s.deploy("r/green", "2\n")
		s.compress("r/green/app.log", "r/green/app.log.1.gz")
		s.deploy("r/blue", "3\n")
		s.warns("was recreated\ngreen/app.log.1.gz may have lines", argument, catchUp...)
		s.send(argument, catchUp...)
	})
}

func TestLinks_ATargetIsFinishedInItsArchive(t *testing.T) {
	forFileAndPattern(t, func(s *site, argument string) {
		s.linkTo("r/x/a-20270101.log")
		s.send(argument, catchUp...)
		s.addLater("app.log", "2\n")
		s.relink("r/x/a-20270102.log", "3\n")
		s.must(os.Mkdir(s.path("r/x/archive"), 0o700))
		s.rename("r/x/a-20270101.log", "r/x/archive/a-20270101.log")
		s.send(argument, catchUp...)
		s.has("1 2 3")
	})
}

func TestLinks_AnUnobservedChangeIsReportedOnce(t *testing.T) {
	for _, c := range []struct{ first, last string }{
		{"r/main/41/a.log", "r/main/42/a.log"},
		{"var/app/a.log", "data/logs/a.log"},
		{"r/x/a-2027-01-01.log", "r/x/a-2027-01-03.log"},
	} {
		t.Run(c.last, func(t *testing.T) {
			forFileAndPattern(t, func(s *site, argument string) {
				s.linkTo(c.first)
				s.send(argument, catchUp...)
				s.relink(c.last, "2\n")
				s.warns(linkChanged, argument, catchUp...)
				s.send(argument, catchUp...)
				s.has("1 2")
			})
		})
	}
}

func TestLinks_TheRotatedFilesOfEachTargetAreSentWithOneWarning(t *testing.T) {
	forFileAndPattern(t, func(s *site, argument string) {
		s.linkTo("r/2027-01-01/a.log")
		s.send(argument, catchUp...)
		s.rename("r/2027-01-01/a.log", "r/2027-01-01/a.log.1")
		s.addLater("r/2027-01-01/a.log", "2\n")
		s.addLater("r/2027-01-02/a.log.1", "3\n")
		s.relink("r/2027-01-02/a.log", "4\n")
		s.warns("was also rotated", argument, catchUp...)
		s.has("1 2 3 4")
	})
}

const linkChanged = "if it led to another file in between"

func TestLinks_AGapAtAFormerTargetIsReported(t *testing.T) {
	const first = "r/2027-01-01/a.log"
	forFileAndPattern(t, func(s *site, argument string) {
		s.linkTo(first)
		s.send(argument, catchUp...)
		s.rename(first, first+".3")
		s.addLater(first+".1", "2\n")
		s.relink("r/2027-01-02/a.log", "3\n")
		s.warns("no file with the number 2\nwas also rotated", argument, catchUp...)
	})
}

func TestLinks_TheFirstStartNamesEarlierTargets(t *testing.T) {
	forFileAndPattern(t, func(s *site, argument string) {
		s.add("2026/12/30/a.log", "0\n")
		s.linkTo("2026/12/31/a.log")
		s.warns("rotated before this one are not sent: found 1", argument, catchUp...)
	})
}

func TestLinks_TheLogOfAnotherPortCanBeExcluded(t *testing.T) {
	s := newSite(t)
	s.linkTo("r/x/a-20270101-8081.log")
	s.send("*.log", "--exclude", "*8082.log")
	s.addLater("r/x/a-20270101-8082.log", "other\n")
	s.relink("r/x/a-20270102-8081.log", "2\n")
	s.run("*.log", "--exclude", "*8082.log")
	s.has("1 2")
}

func TestBetweenRuns_AFolderIsReplacedAndMovedBack(t *testing.T) {
	forFileAndPattern(t, func(s *site, argument string) {
		s.addNow("web/log/app.log", "1\n")
		s.send("web/log/"+argument, catchUp...)
		s.rename("web", "web.old")
		s.addLater("web/log/app.log", "2\n")
		s.addLater("web-admin/log/app.log", "other\n")
		s.rename("web", "web.failed")
		s.rename("web.old", "web")
		s.warns("web.failed/log/app.log may have lines", "web/log/"+argument, catchUp...)
	})
}

func TestLinks_ADefaultBookmarkBesideALinkGetsOneWarning(t *testing.T) {
	s := newSite(t)
	s.linkTo("r/x/a.log")
	s.warns("the bookmark is created beside the link", "app.log", "--resume")
	s.send("app.log", "--resume")
}

func TestLinks_ALinkThatWasMovedAsideAndBackIsReported(t *testing.T) {
	forFileAndPattern(t, func(s *site, argument string) {
		s.deploy("r/blue", "1\n")
		s.send("current/"+argument, catchUp...)
		s.rename("current", "previous")
		s.deploy("r/green", "2\n")
		s.rename("previous", "current")
		if result := s.run("current/"+argument, catchUp...); !strings.Contains(result.Err, "green/app.log may have lines") {
			s.Errorf("got %q", result.Err)
		}
	})
}

func TestLinks_AListedLinkThatWasSetBackIsReportedOnce(t *testing.T) {
	s := newSite(t)
	s.linkTo("r/blue/a.log")
	s.send("app.log")
	s.relink("r/green/a.log", "2\n")
	s.relink("r/blue/a.log", "3\n")
	s.warns("was recreated", "app.log")
	s.send("app.log")
}

func TestLinks_ARecreatedLinkGetsItsWarningWithAnyNameAndNeighbor(t *testing.T) {
	t.Parallel()
	for name, flags := range map[string][]string{"once": nil, "followed": catchUp} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			s.addNow("d/orders.txt", "1\n")
			s.must(os.Symlink("d/orders.txt", s.path("orders.txt")))
			s.send("orders.txt", flags...)
			s.addLater("d/other.txt", "x\n")
			s.addLater("d/orders.txt", "2\n")
			s.remove("orders.txt")
			s.must(os.Symlink("d/orders.txt", s.path("orders.txt")))
			s.warns("was recreated or renamed", "orders.txt", flags...)
		})
	}
}

func TestAnArchiveWithALaterTimeDoesNotFollowARemovedLogOrLink(t *testing.T) {
	t.Parallel()
	for _, log := range []string{"app.log", "pods/app.log"} {
		t.Run(log, func(t *testing.T) {
			s := newSite(t)
			if log == "app.log" {
				s.addLater(log, "1\n")
			} else {
				s.linkTo(log)
			}
			s.send("*.log")
			s.rename(log, log+".1")
			s.addLater(log, "2\n")
			s.addLater(log+".1.gz", gzipped("1\n"))
			s.remove(log + ".1")
			s.run("*.log")
			s.remove("app.log")
			s.run("*.log")
			s.has("1 2")
		})
	}
}

func TestLinks_NameAFileInWhichADatedTargetContinues(t *testing.T) {
	forFileAndPattern(t, func(s *site, argument string) {
		s.linkTo("days/web-2026-01-31.log")
		s.send(argument, catchUp...)
		s.addLater("days/web-2026-01-31.log.1", "2\n")
		s.warns("web-2026-01-31.log.1 may have lines", argument, catchUp...)
	})
}

func TestLinks_WarnIfTheNextTargetIsACopy(t *testing.T) {
	forFileAndPattern(t, func(s *site, argument string) {
		s.linkTo("small/app.log")
		s.addNow("app.log", numbered("a"))
		s.send(argument, catchUp...)
		s.addLater("large/app.log", s.read("app.log"))
		s.remove("app.log")
		s.linkTo("large/app.log")
		if result := s.run(argument, catchUp...); !strings.Contains(result.Err, "if it is a copy, those lines are sent twice") {
			s.Errorf("%+v", result)
		}
	})
}
