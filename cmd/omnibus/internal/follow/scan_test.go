package follow

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// started returns a follower that has had its first look, and saves nothing.
func (s *site) started() *rounds {
	f, err := newFollower(s.t.Context(), s.config.Config, table{}, false)
	s.must(err)
	f.save = func() error { return nil }
	s.t.Cleanup(func() { f.close() })
	s.must(f.start(s.t.Context()))
	return &rounds{follower: f}
}

// finishAll scans, and marks the work as done. It returns the names of the files that had some.
func (s *site) finishAll(r *rounds) (names []string) {
	s.must(r.scan())
	for _, t := range r.collect(time.Now()) {
		disk := *t.stream.file // as a reading does, so that the stream's file is not left open
		disk.handle = disk.handle.share()
		text, err := disk.readSum(0, t.to)
		disk.close()
		s.must(err)

		t.stream.Progress.Sent = text
		names = append(names, strings.TrimPrefix(t.stream.Path, s.dir+string(os.PathSeparator)))
	}
	return names
}

func TestLook_KeepsWhatItHasReadIfItFails(t *testing.T) {
	s := newSite(t, "", "*.log")
	s.write("app.log", "a\n")
	r := s.started()
	l := r.logs[s.path("app.log")]
	s.write("next", "b\n")
	s.compress("next", "app.log.1.gz")
	r.refreshListing(time.Now())
	k, err := r.look(l, time.Now())
	s.must(err)
	k.close() // as a scan does if a name has changed

	// Only a second reading would notice this damage.
	info, err := os.Stat(s.path("app.log.1.gz"))
	s.must(err)
	s.must(os.WriteFile(s.path("app.log.1.gz"), make([]byte, info.Size()), 0o600))
	s.must(os.Chtimes(s.path("app.log.1.gz"), time.Time{}, info.ModTime()))
	s.rename("app.log.1.gz", "app.log.2.gz")
	s.must(r.scan())
	if len(l.streams) != 2 || l.wait {
		t.Errorf("the archive was read again: %d streams, waiting: %v", len(l.streams), l.wait)
	}
}

// On Windows no file may stay open: it would keep the logger from using its name again.
func TestScan_OpensNoFileAboveTheLimit(t *testing.T) {
	s := newSite(t, "", "*.log")
	s.write("app.log", "first\n")
	r := s.started()
	r.handlesMax = 0
	l := r.logs[s.path("app.log")]
	l.streams[0].file.close()

	// The file is as it was, so this look need not read it.
	r.markStale(l)
	s.must(r.scan())
	if r.disk.open != 0 {
		t.Errorf("%d files are open, want none", r.disk.open)
	}
}

func TestScan_SendsTheOldestArchivesWhileOthersAreNotExamined(t *testing.T) {
	s := newSite(t, "", "*.log")
	s.write("app.log", "first\n")
	r := s.started()
	r.portion = 1
	s.finishAll(r)

	// Wine would give the inode's number to a later file, and has no time of creation to tell the two apart.
	s.must(os.Link(s.path("app.log"), filepath.Join(t.TempDir(), "kept")))

	s.write("app.log", strings.Repeat("more\n", window))
	for n := 4; n > 0; n-- {
		s.compress("app.log", fmt.Sprint("app.log.", n, ".gz"))
		s.write("app.log", strings.Repeat(fmt.Sprintln(n), window))
	}

	var sent []string
	for range 5 {
		names := s.finishAll(r)
		if len(names) > 2 {
			t.Errorf("one look has examined %q", names)
		}
		sent = append(sent, names...)
		if isAll, unsent := len(sent) == 5, r.Result().Unsent; isAll != (len(unsent) == 0) {
			t.Errorf("after %q, the unsent logs are %q", sent, unsent)
		}
	}
	if len(sent) != 5 || !slices.Equal(sent[1:], []string{"app.log.3.gz", "app.log.2.gz", "app.log.1.gz", "app.log"}) || len(s.messages) > 0 {
		t.Errorf("it has sent %q, and said %q", sent, s.messages)
	}
}

func TestScan_DoesNotPostponeTheArchiveOfAKnownFile(t *testing.T) {
	s := newSite(t, "", "*.log")
	s.write("app.log", "first\n")
	r := s.started()
	r.portion = 1
	s.finishAll(r)
	s.rename("app.log", "app.log.4")
	for n := 3; n > 0; n-- {
		s.write("app.log", strings.Repeat(fmt.Sprintln(n), window))
		s.compress("app.log", fmt.Sprint("app.log.", n, ".gz"))
	}
	s.write("app.log", strings.Repeat("last\n", window))
	sent := s.finishAll(r)

	for _, disk := range r.logs[s.path("app.log")].files { // as after a restart
		disk.close()
	}
	s.compress("app.log", "app.log.0.gz")
	for range 3 {
		sent = append(sent, s.finishAll(r)...)
	}
	if !slices.Equal(sent, []string{"app.log.3.gz", "app.log.2.gz", "app.log.1.gz", "app.log.0.gz"}) || len(s.messages) > 0 {
		t.Errorf("it has sent %q, and said %q", sent, s.messages)
	}
}

func TestPlan_LeavesTextThatAScanHasFoundSinceTheTask(t *testing.T) {
	s := newSite(t, "", "app.log")
	s.write("app.log", "a\n")
	b := &Bookmark{rounds: *s.started()}
	tasks := b.collect(time.Now())

	s.write("app.log", "b\n")
	s.must(b.scan())
	b.plan(tasks)
	if tasks := b.collect(time.Now()); len(tasks) != 1 || tasks[0].to != 4 {
		t.Errorf("the next tasks are %+v, want one up to the new line", tasks)
	}
}

func TestRun_NamesALogThatASignalLeavesUnsent(t *testing.T) {
	s := newSite(t, "", "*.log")
	s.config.ExitAtEnd = false
	s.write("app.log", "a\n")
	ctx, stop := context.WithCancel(t.Context())
	s.onStore = func() {
		s.write("app.log", "b\n")
		stop()
	}
	if r, _ := Run(ctx, s.config, s); !slices.Equal(r.Unsent, []string{s.path("app.log")}) {
		t.Errorf("the unsent logs are %q after %q", r.Unsent, s.values)
	}
}

func TestRun_FindsAllFilesOfAFormThatItHasJustProven(t *testing.T) {
	for _, names := range [][2]string{{"archive/app.log.2", "archive/app.log.1"}, {"app-1.log", "app-2.log"}} {
		s := newSite(t, "", "app.log")
		s.write("app.log", "a\n")
		r := s.started()
		s.finishAll(r)

		for _, name := range names {
			s.write("app.log", name+"\n")
			s.rename("app.log", name)
		}
		s.write("app.log", "last\n")
		s.must(r.scan())
		if found := len(r.logs[s.path("app.log")].streams); found != 3 {
			t.Errorf("one scan has found %d files, want %q and the log", found, names)
		}
	}
}

func TestScan_KeepsAMovedLogWhileItsSuccessorIsEmpty(t *testing.T) {
	s := newSite(t, "", "*.log")
	s.write("app.log", "a\n")
	r := s.started()
	s.finishAll(r)
	s.rename("app.log", "app.old")
	s.write("app.log", "")
	s.finishAll(r)

	l := r.logs[s.path("app.log")]
	for _, want := range []int{2, 1} {
		k, err := r.look(l, time.Now().Add(2*patience))
		s.must(err)
		if k.close(); len(k.files) != want {
			t.Errorf("the look has %d files, want %d", len(k.files), want)
		}
		s.write("app.log", "b\n")
	}
}

func TestLook_IsAtTheLogAloneOnlyIfThatHasGrown(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*site)
		files  int
	}{
		"it grows":                {func(s *site) { s.write("app.log", "c\n") }, 1},
		"a rotated one grows too": {func(s *site) { s.write("app.log", "c\n"); s.write("app.log.1", "late\n") }, 2},
		"it is overwritten":       {func(s *site) { s.must(os.WriteFile(s.path("app.log"), []byte("other\n"), 0o600)) }, 2},
	} {
		s := newSite(t, "", "*.log")
		s.write("app.log.1", "a\n")
		s.write("app.log", "b\n")
		r := s.started()
		l := r.logs[s.path("app.log")]

		c.change(s)
		r.poll(l, false, time.Now())
		k, err := r.look(l, time.Now())
		s.must(err)
		k.close()
		if len(k.files) != c.files {
			t.Errorf("%s: the look has %d files, want %d", name, len(k.files), c.files)
		}
	}
}
