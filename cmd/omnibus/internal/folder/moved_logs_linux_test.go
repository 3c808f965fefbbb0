package folder_test

import (
	"os"
	"strings"
	"testing"
	"time"
)

func TestResume_FollowsALogThatWasMovedAndRotated(t *testing.T) {
	for name, c := range map[string]struct {
		rotate  func(s *site, log string)
		warning string
	}{
		"renamed":    {func(s *site, log string) { s.rename(log, log+".1") }, ""},
		"dated":      {func(s *site, log string) { s.rename(log, log+"-20260131") }, ""},
		"compressed": {func(s *site, log string) { s.compress(log, log+".1.gz") }, "so that log is continued as"},
		"truncated": {func(s *site, log string) {
			s.addNow(log+".1", s.read(log))
			s.must(os.Truncate(s.path(log), 0))
		}, truncatedAfterCopy},
	} {
		for _, to := range []string{"new", "old/sub"} {
			t.Run(name+" "+to, func(t *testing.T) {
				s := newSite(t)
				s.addNow("old/a.log", numbered("first"))
				s.send("**/*.log", "--fixed-key", "k")
				s.must(os.Mkdir(s.path(to), 0o700))
				s.rename("old/a.log", to+"/a.log")
				s.addNow(to+"/a.log", "2\n")
				c.rotate(s, to+"/a.log")
				s.addNow(to+"/a.log", "3\n")
				if result := s.run("**/*.log", "--fixed-key", "k"); result.Code != 0 || !strings.Contains(result.Err, c.warning) || c.warning == "" && result.Err != "" {
					t.Errorf("%+v", result)
				}
				s.addNow(to+"/a.log", "4\n")
				s.send("**/*.log", "--fixed-key", "k")
				s.has(numbered("first") + "2 3 4")
			})
		}
	}
}

func TestResume_ALogWithTheNameAndHeaderOfADeletedOneIsNew(t *testing.T) {
	s := newSite(t)
	s.addNow("a/app.log", "header\n")
	s.send("**/*.log")
	s.addNow("b/app.log", "header\n1\n")
	s.compress("b/app.log", "b/app.log.1.gz")
	s.addNow("b/app.log", "2\n")
	s.remove("a/app.log")
	if result := s.run("**/*.log"); result.Code != 0 {
		t.Errorf("%+v", result)
	}
	s.has("header header 1 2")
}

func TestFollow_FollowsALogThatWasMovedAndRotated(t *testing.T) {
	for _, pause := range []time.Duration{time.Second, 10 * time.Second} { // with and without a session
		values, messages := followPattern(t, "**/*.log", func(s *site, _ *fullJournal) {
			s.add("old/a.log", "1\n")
			time.Sleep(pause)
			s.add("old/a.log", "2\n")
			s.must(os.Mkdir(s.path("new"), 0o700))
			s.rename("old/a.log", "new/a.log.1")
			s.add("new/a.log", "3\n")
		})
		if values != "1 2 3" {
			t.Errorf("after %v: stored %q with the messages %q", pause, values, messages)
		}
	}
}

func TestResume_FinishesALogThatWasRotatedToASiblingFolder(t *testing.T) {
	for name, move := range map[string]func(s *site){
		"renamed":    func(s *site) { s.rename("a/app.log", "b/app.log.1") },
		"compressed": func(s *site) { s.compress("a/app.log", "b/app.log.gz") },
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			s.addNow("a/app.log", numbered("first"))
			s.must(os.Mkdir(s.path("b"), 0o700))
			s.send("**/*.log")
			s.addLater("a/app.log", "2\n")
			move(s)
			s.addLater("a/app.log", "3\n")
			if result := s.run("**/*.log"); result.Code != 0 || strings.Contains(result.Err, "twice") {
				t.Errorf("%+v", result)
			}
			s.send("**/*.log")
			s.has(numbered("first") + "2 3")
		})
	}
}

func TestResume_SkipsASentFileThatIsArchivedInASiblingFolder(t *testing.T) {
	for name, c := range map[string]struct {
		text, to, warning string
	}{
		"moved":            {"1\n", "archive/app.log.1", ""},
		"compressed":       {numbered("first"), "archive/app.log.1.gz", ""},
		"short compressed": {"1\n", "archive/app.log.1.gz", "treated as the same file"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			s.addNow("a/app.log", c.text)
			s.must(os.Mkdir(s.path("archive"), 0o700))
			s.send("**/*.log")
			s.addLater("a/app.log", "2\n")
			s.rename("a/app.log", "a/app.log.1")
			s.addLater("a/app.log", "3\n")
			s.send("**/*.log")
			if strings.HasSuffix(c.to, ".gz") {
				s.compress("a/app.log.1", c.to)
			} else {
				s.rename("a/app.log.1", c.to)
			}
			if c.warning != "" {
				s.warns(c.warning, "**/*.log")
			}
			s.send("**/*.log")
			s.send("**/*.log")
			s.has(c.text + "2 3")
		})
	}
}

func TestResume_SendsAnArchiveThatOnlyRepeatsAFileOfAnotherFolder(t *testing.T) {
	written := time.Now().Truncate(time.Second).Add(time.Minute + 100*time.Millisecond)
	archive := func(s *site) { s.compress("a/r.txt", "a/r.txt.gz") }
	for name, c := range map[string]struct {
		finish func(s *site)
		later  time.Duration
		suffix string
	}{
		"the first is archived":            {archive, 0, ".gz"},
		"the first is kept":                {func(*site) {}, 0, ".1.gz"},
		"another time, in the same second": {func(s *site) { s.remove("a/r.txt") }, 700 * time.Millisecond, ".gz"},
	} {
		for size, text := range map[string]string{"short": "1\n", "long": numbered("first")} {
			t.Run(name+", "+size, func(t *testing.T) {
				s := newSite(t)
				s.addNow("a/r.txt", text)
				s.must(os.Chtimes(s.path("a/r.txt"), written, written))
				s.send("**/*.txt")
				c.finish(s)
				s.addLater("b/r.txt", text)
				s.must(os.Chtimes(s.path("b/r.txt"), written, written.Add(c.later)))
				s.compress("b/r.txt", "b/r.txt"+c.suffix)
				warning, want := "r.txt"+c.suffix, text+text
				if c.later > 0 && size == "long" { // the first may have been moved and written to
					warning, want = "if it is another file, those lines are missing", text
				}
				if result := s.run("**/*.txt"); result.Code != 0 || !strings.Contains(result.Err, warning) {
					t.Fatalf("%+v", result)
				}
				s.has(want)
			})
		}
	}
}

func TestResume_FollowsALogThatWasRenamedAndRotated(t *testing.T) {
	for name, recreated := range map[string]string{"absent": "", "recreated": "06:10:09\n"} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			s.addNow("a.log", "06:10:01\n")
			s.send("*.log", "--path-key")
			s.rename("a.log", "b.log")
			if recreated != "" {
				s.addNow("a.log", recreated)
			}
			s.addNow("b.log", "06:10:02\n")
			s.rename("b.log", "b.log.1")
			s.addNow("b.log", "06:10:03\n")
			s.warns("after line 1 have another key", "*.log", "--path-key")
			s.has("06:10:01 06:10:02 06:10:03", recreated)
			for _, record := range s.cluster.Records("t")[0] {
				if string(record.Value) == "06:10:02" && string(record.Key) != s.path("b.log") {
					t.Errorf("the line of b.log.1 has the key %s", record.Key)
				}
			}
		})
	}
}

// java.util.logging has such names.
func TestPathHeader_WarnsIfARenameChangesIt(t *testing.T) {
	s := newSite(t)
	s.addNow("app.log.0", "06:10:01\n")
	s.send("*", "--path-header", "file")
	s.addNow("app.log.0", "06:10:02\n")
	s.rename("app.log.0", "app.log.1")
	s.addNow("app.log.0", "06:10:03\n")
	s.warns("its lines after line 1 have the new path in their header", "*", "--path-header", "file")
	s.has("06:10:01 06:10:02 06:10:03")
}
