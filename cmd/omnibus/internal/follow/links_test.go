package follow

import (
	"os"
	"slices"
	"testing"
	"time"
)

func TestRun_SendsTheFilesBetweenTheTargetsOfALink(t *testing.T) {
	for name, c := range map[string]struct {
		link    string
		targets [4]string
		others  []string
	}{
		"dates":          {"current.log", [4]string{"app-2026-01-30.log", "app-2026-01-31.log", "app-2026-02-01.log", "app-2026-02-02.log"}, []string{"web-2026-01-31.log", "app-2026-02-03.log"}},
		"numbers":        {"current.log", [4]string{"app.8.log", "app.9.log", "app.10.log", "app.11.log"}, []string{"app.7.log", "app.9.txt"}},
		"winston":        {"current.log", [4]string{"a-2026-01-01.log", "a-2026-01-01.log.1", "a-2026-01-02.log", "a-2026-01-02.log.1"}, nil},
		"two workers":    {"one.log", [4]string{"w1-20260101", "w1-20260102", "w1-20260103", "w1-20260104"}, []string{"w2-20260102"}},
		"the day leads":  {"one.log", [4]string{"w1-30-01-2026", "w1-31-01-2026", "w1-01-02-2026", "w1-02-02-2026"}, []string{"w2-31-01-2026"}},
		"like instances": {"app.log", [4]string{"app-1.log", "app-2.log", "app-3.log", "app-4.log"}, []string{"app-9.log"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newSite(t, "", c.link)
			s.write(c.targets[0], "a\n")
			s.link(c.link, c.targets[0])
			s.expect("a")

			s.write(c.targets[0], "b\n")
			s.write(c.targets[1], "c\n")
			s.compress(c.targets[1], c.targets[1]+".gz")
			s.write(c.targets[2], "d\n")
			s.write(c.targets[3], "e\n")
			for _, other := range c.others {
				s.write(other, "other\n")
			}
			s.link(c.link, c.targets[3])
			s.expect("b", "c", "d", "e")

			s.remove(c.targets[0])
			s.compress(c.targets[2], c.targets[2]+".gz")
			s.expect()
		})
	}
}

func TestRun_OrdersTheTargetsOfALinkThatLeadsToNoFileYet(t *testing.T) {
	s := newSite(t, "", "current.log")
	s.write("app.log", "a\n")
	s.link("current.log", "app.log")
	s.expect("a")

	s.write("app.log.2", "c\n")
	s.write("app.log.1", "b\n")
	s.link("current.log", "app.log.3")
	s.expect("b", "c")
}

func TestScan_WaitsForALinkThatIsBeingReplaced(t *testing.T) {
	s := newSite(t, "", "current.log")
	s.write("app.log", "a\n")
	s.link("current.log", "app.log")
	r := s.started()
	r.since -= int64(patience) // so that files which have rested are not from before the first start
	s.finishAll(r)

	s.write("app.log.1", "b\n")
	s.write("app.log.2", "c\n")
	s.age("app.log.1", 2*settle)
	s.age("app.log.2", 3*settle) // a logger may finish its files in any order
	s.remove("current.log")
	sent := s.finishAll(r)

	s.write("app.log.3", "d\n")
	s.link("current.log", "app.log.3")
	sent = append(sent, s.finishAll(r)...)
	if want := []string{"app.log.1", "app.log.2", "app.log.3"}; !slices.Equal(sent, want) {
		t.Errorf("sent %q, want %q", sent, want)
	}
}

func TestRun_SendsTheRotatedFilesOfALinkThatStaysAway(t *testing.T) {
	s := newSite(t, "", "current.log")
	s.write("pod/0.log", "a\n")
	s.link("current.log", "pod/0.log")
	s.expect("a")

	s.rename("pod/0.log", "pod/0.log.20260101-000000")
	s.write("pod/0.log.20260102-000000", "b\n")
	s.remove("current.log")
	s.expect("b")
}

func TestRun_ReportsATargetThatIsFilledAfterTheNext(t *testing.T) {
	s := newSite(t, "", "current.log")
	s.write("app.1.log", "a\n")
	s.link("current.log", "app.1.log")
	s.expect("a")

	s.write("app.2.log", "")
	s.write("app.3.log", "c\n")
	s.write("app.4.log", "")
	s.link("current.log", "app.4.log")
	s.expect("c")

	s.write("app.2.log", "b\n")
	s.expect("b", "[late]")
}

func TestRun_LeavesOutAnOldFileWhoseNameLiesBetweenTheTargets(t *testing.T) {
	s := newSite(t, "", "current.log")
	s.write("05-12-2025.log", "old\n")
	s.age("05-12-2025.log", 30*24*time.Hour)
	s.write("05-01-2026.log", "a\n")
	s.link("current.log", "05-01-2026.log")
	s.expect("a")

	s.write("06-01-2026.log", "b\n")
	s.link("current.log", "06-01-2026.log")
	s.expect("b")
}

func TestRun_FollowsAnotherUsersLinkOnlyIfItIsNamed(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root can give a link away")
	}
	const stranger = 4242
	s := newSite(t, "", "spool/*", "spool/*/secret")
	give := func(name string) { s.must(os.Lchown(s.path(name), stranger, stranger)) }
	for _, name := range []string{"private/secret", "private/for-root", "home/own"} {
		s.write(name, name+"\n")
	}
	give("home/own")
	s.must(os.Mkdir(s.path("spool"), 0o700))

	s.link("spool/root", "../private/for-root")
	s.link("spool/own", "../home/own")
	give("spool/own")
	s.expect("private/for-root", "home/own")

	s.link("spool/file", "../private/secret")
	give("spool/file")
	s.link("spool/folder", "../private")
	give("spool/folder")
	s.link("home/hop", "../private/secret")
	give("home/hop")
	s.link("spool/chain", "../home/hop")
	if r := s.expect("[unreadable]", "[unreadable]", "[unreadable]"); len(r.Failed) != 3 {
		t.Errorf("the failed files are %q, want the three links", r.Failed)
	}

	s.config.Files = []string{s.path("spool/file")}
	s.expect("private/secret")
}
