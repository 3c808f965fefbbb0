package tail

import (
	"bytes"
	"compress/gzip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

// linked is a folder with daily logs and a link to the newest one.
type linked struct {
	*testing.T
	dir, path string
	hard      bool
	now       time.Time
}

// day writes a log that was last modified the given number of days ago. Its text is its name.
func (l *linked) day(name string, ago int) {
	l.Helper()
	path := filepath.Join(l.dir, name)
	text := []byte("id\n" + strings.TrimSuffix(name, ".gz") + "\n")
	if hasCompressedSuffix(name) {
		var packed bytes.Buffer
		w := gzip.NewWriter(&packed)
		w.Write(text)
		w.Close()
		text = packed.Bytes()
	}
	l.must(os.MkdirAll(filepath.Dir(path), 0o700))
	l.must(os.WriteFile(path, text, 0o600))
	changed := l.now.Add(time.Duration(-24*ago) * time.Hour)
	l.must(os.Chtimes(path, changed, changed))
}

func (l *linked) must(err error) {
	l.Helper()
	if err != nil {
		l.Fatal(err)
	}
}

func (l *linked) leadTo(name string) {
	l.Helper()
	os.Remove(l.path)
	if l.hard {
		l.must(os.Link(filepath.Join(l.dir, name), l.path))
	} else {
		testutil.Symlink(l, name, l.path)
	}
}

// TestAllThatALinkLedToMeanwhileIsReadOrTold changes the link several times while the command is not running. The first and
// the last file are the link's targets before and after.
func TestAllThatALinkLedToMeanwhileIsReadOrTold(t *testing.T) {
	for name, c := range map[string]struct {
		files  []string
		beside []string // other files, modified at the same time as the first of files
		told   []string
		hard   bool
		later  bool // the files were modified long after they were created
	}{
		"a date": {
			files: []string{"app-2026-11-30.log", "app-2026-12-01.log.gz", "app-2026-12-02.log", "app-2026-12-03.log"},
			// Older files, and files of other logs.
			beside: []string{"app-2026-11-29.log", "app-error-2026-12-01.log", "other-2026-12-01.log"},
		},
		"a time, in folders":          {files: []string{"2025/12/31/access.log", "2026/01/01/access.log", "2026/01/02/access.log.gz", "2026/01/03/access.log"}},
		"seconds since 1970":          {files: []string{"access.1766361600", "access.1766448000", "access.1766534400"}},
		"a hard link":                 {files: []string{"access.1766361600", "access.1766448000", "access.1766534400"}, hard: true},
		"a hard link, named alike":    {files: []string{"app.log.1766361600", "app.log.1766448000", "app.log.1766534400"}, hard: true},
		"several files a day":         {files: []string{"app-2026-12-01.log", "app-2026-12-01.log.1", "app-2026-12-02.log", "app-2026-12-03.log.1"}},
		"the process at the end":      {files: []string{"app.INFO.20261201-100000.812", "app.INFO.20261202-100000.10812", "app.INFO.20261203-100000.77"}},
		"no other":                    {files: []string{"app-2026-12-01.log", "app-2026-12-02.log"}},
		"the day before the month":    {files: []string{"app-30-11-2026.log", "app-01-12-2026.log", "app-02-12-2026.log"}, told: []string{"app-01-12-2026.log"}},
		"weekdays":                    {files: []string{"app-Mon.log", "app-Tue.log", "app-Wed.log", "app-Thu.log"}, told: []string{"app-Tue.log", "app-Wed.log"}},
		"several processes at a time": {files: []string{"app-20261201-1.log", "app-20261201-2.log", "app-20261202-1.log"}, told: []string{"app-20261201-2.log"}, later: true},
		"older files have lower numbers": {
			files: []string{"app-2026-12-01.log", "app-2026-12-02.log.2", "app-2026-12-02.log.1", "app-2026-12-03.log"},
			told:  []string{"app-2026-12-02.log.2", "app-2026-12-02.log.1"},
		},
	} {
		for what, read := range map[string]int{"all was read": 1 << 10, "only what all begin with": 3, "nothing": 0} {
			t.Run(name+"/"+what, func(t *testing.T) {
				l := &linked{T: t, dir: t.TempDir(), hard: c.hard}
				l.path = filepath.Join(l.dir, "app.log")
				if c.later && creationTime(l.dir).IsZero() {
					t.Skip("the file system does not tell when a file was made")
				}
				synctest.Test(t, func(t *testing.T) {
					l.T, l.now = t, time.Now()
					if c.later {
						l.now = creationTime(l.dir).AddDate(1, 0, 0)
					}
					l.check(c.files, c.beside, c.told, read)
				})
			})
		}
	}
}

func (l *linked) check(files, beside, told []string, read int) {
	for _, name := range beside {
		l.day(name, len(files))
	}
	first, last := files[0], files[len(files)-1]
	l.day(first, len(files))
	l.leadTo(first)
	part, err := IdentifyByContent(Config{Path: l.path})
	l.must(err)
	text, err := os.ReadFile(l.path)
	l.must(err)
	part.Fingerprint = Fingerprint{}
	part.Add(text[:min(read, len(text))])
	for i, name := range files[1:] {
		l.day(name, len(files)-1-i)
	}
	l.leadTo(last)

	p, err := start(&folder{T: l.T, path: l.path}, []SavedFile{part})
	l.must(err)
	time.Sleep(5 * time.Second)
	_, texts := p.kill(nil, nil)
	var want []string
	for _, name := range files {
		if !slices.Contains(told, name) {
			want = append(want, "id\n"+strings.TrimSuffix(name, ".gz")+"\n")
		}
	}
	if !slices.Equal(texts, want) {
		l.Errorf("read %q, want %q; told %q", texts, want, p.told)
	}
	named := 0
	for _, name := range told {
		if len(p.told) == 1 && strings.Contains(p.told[0], filepath.Join(l.dir, name)) {
			named++
		}
	}
	if named != len(told) || len(told) == 0 && len(p.told) > 0 {
		l.Errorf("told %q, want it to name %q", p.told, told)
	}
}

func TestALinkThatIsSeenToChangeLeavesNoDoubtAboutOlderLogs(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		l := &linked{T: t, dir: dir, path: filepath.Join(dir, "app.log"), now: time.Now()}
		f := &folder{T: t, path: l.path}
		f.needs("creation times", !creationTime(dir).IsZero())
		l.day("app-errors.log", 0)
		f.tick()
		l.day("app-Mon.log", 0)
		l.leadTo("app-Mon.log")
		p, err := start(f, nil)
		l.must(err)
		for _, name := range []string{"app-errors.log", "app-Tue.log"} {
			time.Sleep(time.Second + time.Millisecond) // between two checks
			l.now = time.Now()
			l.day(name, 0)
		}
		l.leadTo("app-Tue.log")
		time.Sleep(time.Second)
		if _, texts := p.kill(nil, nil); len(texts) != 2 || len(p.told) > 0 {
			t.Errorf("read %q, told %q", texts, p.told)
		}
	})
}

func TestALinkThatLeadsBackToAnOlderLogIsTold(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		l := &linked{T: t, dir: dir, path: filepath.Join(dir, "app.log"), now: time.Now()}
		first, second := filepath.Join(dir, "app-2026-12-01.log"), filepath.Join(dir, "app-2026-12-02.log")
		l.day(filepath.Base(first), 1)
		if creationTime(first).IsZero() {
			t.Skip("the file system does not tell when a file was made")
		}
		for l.day(filepath.Base(second), 0); !creationTime(first).Before(creationTime(second)); l.day(filepath.Base(second), 0) { // stepped clock
			l.must(os.Remove(second))
		}
		l.leadTo("app-2026-12-01.log")
		p, err := start(&folder{T: t, path: l.path}, nil)
		l.must(err)
		for _, path := range []string{second, first} {
			time.Sleep(time.Second)
			l.leadTo(filepath.Base(path))
		}
		time.Sleep(5 * finishedCheckInterval)
		if p.kill(nil, nil); len(p.told) != 1 || !strings.Contains(p.told[0], "older than") {
			t.Errorf("told %q", p.told)
		}
	})
}

// TestWhatIsSentAnywayIsNotNamedAsLeftOut has a container with rotated logs that was restarted while no process followed
// them.
func TestWhatIsSentAnywayIsNotNamedAsLeftOut(t *testing.T) {
	dir, now := t.TempDir(), time.Now()
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(now) + time.Hour) // the files are from before the first start
		l := &linked{T: t, dir: dir, path: filepath.Join(dir, "app.log"), now: time.Now()}
		l.day("0.log.20261210-070000.gz", 5)
		l.day("0.log.20261211-070000", 4)
		l.day("0.log", 3)
		l.leadTo("0.log")
		part, err := IdentifyByContent(Config{Path: l.path})
		l.must(err)
		l.day("1.log.20261213-070000", 2)
		l.day("1.log", 1)
		l.leadTo("1.log")
		p, err := start(&folder{T: t, path: l.path}, []SavedFile{part})
		l.must(err)
		time.Sleep(5 * time.Second)
		_, texts := p.kill(nil, nil)
		if want := []string{"id\n0.log\n", "id\n1.log.20261213-070000\n", "id\n1.log\n"}; !slices.Equal(texts, want) ||
			slices.ContainsFunc(p.told, saysUnsent.MatchString) {
			t.Errorf("read %q, want %q; told %q", texts, want, p.told)
		}
	})
}

// The compressed file is created after the link's new target.
func TestFollow_ReadsALinksTargetsAfterThePreviousOneWasCompressed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		l := &linked{T: t, dir: filepath.Dir(f.path), path: filepath.Join(filepath.Dir(f.path), "current"), now: time.Now()}
		l.day("web-2026-12-01.log", 3)
		l.leadTo("web-2026-12-01.log")
		job := newCron(&folder{T: t, path: l.path})
		job.run()
		l.day("web-2026-12-02.log", 2)
		l.day("web-2026-12-03.log", 1)
		l.leadTo("web-2026-12-03.log")
		f.tick()
		l.day("web-2026-12-01.log.gz", 3)
		l.must(os.Remove(filepath.Join(l.dir, "web-2026-12-01.log")))
		const want = "id\nweb-2026-12-01.log\nid\nweb-2026-12-02.log\nid\nweb-2026-12-03.log\n"
		if _, told := job.run(); len(told) > 0 || job.text.String() != want {
			t.Errorf("read %q, and told %q", job.text.String(), told)
		}
	})
}
