package tail

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func numberedLines(from, to int) string {
	var text strings.Builder
	for n := from; n < to; n++ {
		fmt.Fprintln(&text, "line", n)
	}
	return text.String()
}

func TestRead_LogThatBeginsLikeItsCopy(t *testing.T) {
	pings := func(n int) string { return strings.Repeat("ping\n", n) }
	const job = "backup started\nbackup ok\n"
	for name, c := range map[string]struct {
		read, unread, after string
		kept, doubt         bool // the log is not truncated; a warning is due
	}{
		"equal lines":                {read: pings(100), unread: pings(20), after: pings(150), doubt: true},
		"many equal lines":           {read: pings(2000), unread: pings(20), after: pings(2500), doubt: true},
		"one line":                   {read: pings(1), after: pings(2), doubt: true},
		"equal lines and others":     {read: pings(3), after: pings(3) + numberedLines(0, 100), doubt: true},
		"fewer equal lines":          {read: pings(2000), unread: pings(20), after: pings(2010)},
		"another end":                {read: pings(2000), unread: "old\n", after: pings(2000) + "new\n"},
		"the same text":              {read: job, after: job, doubt: true},
		"equal lines in a log kept":  {read: pings(3), kept: true},
		"distinct lines, kept":       {read: job, unread: "a\n", after: "b\n", kept: true},
		"many distinct lines, kept":  {read: numberedLines(0, 1000), unread: "a\n", after: pings(5000), kept: true},
		"a repeated line after them": {read: numberedLines(0, 10), after: numberedLines(9, 20), kept: true},
	} {
		for _, when := range []string{"between two reads", "between two runs", "between two runs, compressed", "between two runs, olddir"} {
			t.Run(name+"/"+when, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					s := &stepper{folder: newFolder(t), clock: time.Now().AddDate(100, 0, 0)}
					if creationTime(s.path).IsZero() {
						t.Skip("the file system has no creation times")
					}
					s.add(c.read)
					p, err := start(s.folder, nil)
					s.must(err)
					time.Sleep(time.Second + pollInterval/2)
					var parts []SavedFile
					var texts []string
					if when != "between two reads" {
						parts, texts = p.kill(nil, nil)
					}
					s.add(c.unread)
					copied := s.path + ".1"
					if strings.HasSuffix(when, "olddir") {
						copied = filepath.Join(filepath.Dir(s.path), "old", "app.log.1")
						s.must(os.Mkdir(filepath.Dir(copied), 0o700))
					}
					s.copyTo(s.path, copied)
					if strings.HasSuffix(when, "compressed") {
						s.gzip(copied)
						copied += ".gz"
					}
					s.touch(copied)
					if !c.kept {
						s.must(os.Truncate(s.path, 0))
					}
					if c.after != "" {
						s.add(c.after)
					}
					for run := range 2 {
						if parts != nil {
							p, err = start(s.folder, parts)
							s.must(err)
						}
						time.Sleep(10 * time.Second)
						parts, texts = p.kill(parts, texts)
						if got := strings.Join(texts, ""); got != s.written.String() {
							t.Errorf("run %d: read %d bytes, want %d; told %q", run, len(got), s.written.Len(), p.told)
						}
						if warned := strings.Contains(strings.Join(p.told, ""), "sent twice"); warned != (c.doubt && run == 0) {
							t.Errorf("run %d: told %q", run, p.told)
						}
					}
				})
			})
		}
	}
}

// TestRead_RefilledWhileTheReaderIsBlocked has a long log whose lines do not repeat.
func TestRead_RefilledWhileTheReaderIsBlocked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &stepper{folder: newFolder(t), clock: time.Now().AddDate(100, 0, 0)}
		banner := numberedLines(0, 1000)
		s.add(banner)
		follower, err := Follow(Config{Path: s.path, ExitAtEnd: true, Notify: func(string) {}}, nil)
		s.must(err)
		r, err := follower.Open()
		s.must(err)
		defer r.Close()
		text := make([]byte, bufferBytes)
		_, err = r.Read(text)
		s.must(err)
		time.Sleep(time.Minute)
		s.add("old\n")
		s.copyAndCut()
		s.touch(s.path + ".1")
		s.add(banner + "new\n")
		if n, err := r.Read(text); string(text[:n]) != "old\n" {
			t.Errorf("read %q, %v, want the rest of the copy", text[:n], err)
		}
	})
}

// TestRead_CopyThatIsOpenedBeforeItsLog has a reader that is a file behind when the next log is copied.
func TestRead_CopyThatIsOpenedBeforeItsLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &stepper{folder: newFolder(t), clock: time.Now().AddDate(100, 0, 0)}
		if creationTime(s.path).IsZero() {
			t.Skip("the file system has no creation times")
		}
		s.add("first\n")
		part, err := IdentifyByContent(Config{Path: s.path})
		s.must(err)
		s.must(os.Rename(s.path, s.path+".2"))
		s.reopen()
		s.add("second\n")
		s.copyTo(s.path, s.path+".1")
		s.touch(s.path + ".1")
		s.add("third\n")
		p, err := start(s.folder, []SavedFile{part})
		s.must(err)
		time.Sleep(catchUpTime)
		if _, texts := p.kill(nil, nil); strings.Join(texts, "") != s.written.String() {
			t.Errorf("read %q; told %q", texts, p.told)
		}
	})
}
