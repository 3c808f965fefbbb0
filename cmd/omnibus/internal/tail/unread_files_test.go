package tail

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// moveLogTo gives the log another name within its folder, and writes two lines to the next one.
func (f *folder) moveLogTo(name string) string {
	name = filepath.Join(filepath.Dir(f.path), name)
	f.must(os.MkdirAll(filepath.Dir(name), 0o700))
	f.must(os.Rename(f.path, name))
	f.tick()
	f.reopen()
	f.write(2)
	return name
}

func TestFollow_SendsOrReportsEachRotatedFile(t *testing.T) {
	for _, c := range []struct {
		first, second             string
		sent, emptied, compressed bool
		byTimes                   bool // only its creation time shows that it was the log
	}{
		{first: "app.log.2", second: "app.log.1", sent: true},
		{first: "archive/app.log-20261227", second: "app.log-20261228", sent: true},
		{first: "app.log-20261227", second: "archive/app.log-20261228"},
		{first: "app.log.2.old", second: "app.log.1.old"},
		{first: "app.log.2026-Dec-31", second: "app.log.2027-Jan-01"},
		{first: "app.log.Monday", second: "app.log.Tuesday"},
		{first: "2026-12-27-app.log", second: "2026-12-28-app.log"},
		{first: "app-2026-12-27T10-00-00.000-size.log", second: "app-2026-12-28T10-00-00.000-time.log"},
		{first: "app.log.1", second: "app.log.bak"},
		{first: "app.log.1", second: "app-2026-12-28.log"},
		{first: "app-2026-12-27.log", second: "app-1.log", byTimes: true},
		{first: "app.log.1", second: "old/app.log", byTimes: true},
		{first: "app.log.1", second: "broken-app.txt", byTimes: true},
		{first: "app.log.1", second: "archive/2026/12/app-01.log"},
		{first: "@400000006772a1b2.s", second: "@400000006772b3c4.s"},
		{first: "app-3f9ac1e2.log", second: "app-b7e04d1a.log"},
		{first: "app.log.Mon", second: "app.log.Tue", compressed: true},
		{first: "app.log.1", second: "app-2026-12-28-size.log", compressed: true},
		{first: "app.log.2", second: "app.log.1.gz", emptied: true},
	} {
		t.Run(c.first+" "+c.second, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFolder(t)
				f.needs("creation times", !c.byTimes || !creationTime(f.path).IsZero())
				writeOthers := func(names ...string) {
					for _, name := range names {
						f.must(os.WriteFile(filepath.Join(filepath.Dir(f.path), name), []byte("other\n"), 0o600))
					}
				}
				writeOthers("app.err")
				f.write(2)
				job := newCron(f)
				job.run()
				first := f.moveLogTo(c.first)
				writeOthers("app.err", "app.err.1", "app.log.omnibus", "db.log.1")
				second := f.moveLogTo(c.second)
				if c.compressed {
					f.tick()
					f.gzip(second)
					second += ".gz"
					if f.tick(); !strings.HasSuffix(first, ".1") {
						f.gzip(first)
					}
				}
				if c.emptied {
					f.must(os.Truncate(second, 0))
					f.write(1)
				}
				_, told := job.run()
				reported := len(told) > 0 && strings.HasSuffix(told[len(told)-1], "--resume: "+second)
				if sent := job.text.String() == f.written.String(); sent != c.sent || sent && len(told) > 0 || !sent && !reported {
					t.Errorf("read %q, and told %q", job.text.String(), told)
				}
				if _, told := job.run(); len(told) > 0 {
					t.Errorf("the next run told %q", told)
				}
			})
		})
	}
}

func TestFollow_DoesNotReportABackupOfARotatedFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		f.write(2)
		job := newCron(f)
		job.run()
		f.moveLogTo("app.log.2")
		second := f.moveLogTo("app.log.1")
		f.must(os.Mkdir(filepath.Join(filepath.Dir(second), "backup"), 0o700))
		f.must(os.Link(second, filepath.Join(filepath.Dir(second), "backup", "app.log.1")))
		if _, told := job.run(); len(told) > 0 || job.text.String() != f.written.String() {
			t.Errorf("read %q, and told %q", job.text.String(), told)
		}
	})
}

func TestFollow_ALateWriteDoesNotChangeTheOrderOfShortFiles(t *testing.T) {
	for _, compress := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			f := newFolder(t)
			f.write(2)
			job := newCron(f)
			job.run()
			f.nextLog()
			job.run()
			f.tick()
			f.appendTo(f.path+".1", "late\n")
			if f.nextLog(); compress {
				f.gzip(f.path + ".2")
			}
			losses, told := job.run()
			named := creationTime(f.path).IsZero() && len(told) == 1 && strings.HasSuffix(told[0], f.path+".2") // the order is then uncertain
			if job.text.String() != f.written.String() || len(losses) != 1 && !named {
				t.Errorf("compressed %v: read %q, lost %+v, and told %q", compress, job.text.String(), losses, told)
			}
		})
	}
}

// The names go back when summer time, a year or a day ends.
func TestFollow_SendsEachFileOnceThoughTheNamesGoBack(t *testing.T) {
	for _, names := range [][]string{
		{"app.log.12-30", "app.log.12-31", "app.log.01-01", "app.log.01-02", "app.log.01-03", "app.log.01-04"},
		{"app.log-23", "app.log-00", "app.log-01", "app.log-02", "app.log-03", "app.log-04"},
		{"app.log-20261025-0245", "app.log-20261025-0200", "app.log-20261025-0215", "app.log-20261025-0230", "app.log-20261025-0300", "app.log-20261025-0315"},
	} {
		for _, lines := range []int{0, 1000} {
			for every := 1; every <= 3; every++ {
				if testing.Short() && every != 2 {
					continue
				}
				synctest.Test(t, func(t *testing.T) {
					f := newFolder(t)
					f.write(2)
					job := newCron(f)
					job.run()
					for i, name := range names {
						f.moveLogTo(name)
						if f.write(lines); (i+1)%every > 0 {
							continue
						}
						if _, told := job.run(); len(told) > 0 || job.text.String() != f.written.String() {
							t.Fatalf("%d more lines, a run after %d rotations, up to %s: read %d of %d bytes, and told %q", lines, every, name, job.text.Len(), f.written.Len(), told)
						}
					}
				})
			}
		}
	}
}

func TestFollow_SendsOrReportsAFileWithAMisleadingTime(t *testing.T) {
	for _, c := range []struct {
		first, second string
		compressed    bool
		touched       int // the file, from 1
		by            time.Duration
	}{
		{"app.log.2", "app.log.1", true, 2, -time.Minute},
		{"app.log-20261228", "app.log-20261227", false, 2, -time.Hour},
		{"app.log.Mon", "app.log.Tue", false, 1, time.Hour},
		{"app.log.Mon", "app.log.Tue", false, 2, -time.Hour},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := newFolder(t)
			f.needs("creation times", !creationTime(f.path).IsZero())
			f.write(1000)
			job := newCron(f)
			job.run()
			names := []string{f.moveLogTo(c.first), f.moveLogTo(c.second)}
			for i := 0; i < len(names) && c.compressed; i++ {
				f.gzip(names[i])
				names[i] += ".gz"
			}
			info, err := os.Stat(f.path)
			f.must(err)
			f.must(os.Chtimes(names[c.touched-1], time.Time{}, info.ModTime().Add(c.by)))
			if _, told := job.run(); job.text.String() != f.written.String() && !strings.HasSuffix(strings.Join(told, ""), "--resume: "+names[1]) {
				t.Errorf("%s: read %d of %d bytes, and told %q", c.second, job.text.Len(), f.written.Len(), told)
			}
		})
	}
}

func TestFollow_ReportsFilesWithoutAnOrderInACopyOfTheFolder(t *testing.T) {
	for _, reversed := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			f := newFolder(t)
			f.needs("creation times", !creationTime(f.path).IsZero())
			f.write(1000)
			job := newCron(f)
			job.run()
			f.moveLogTo("app.log.Thu")
			f.moveLogTo("app.log.Fri")
			f.copyFolder(reversed)
			if _, told := job.run(); !strings.HasSuffix(strings.Join(told, ""), "app.log.Fri") {
				t.Errorf("told %q", told)
			}
		})
	}
}

func TestFollow_WarnsIfTimesContradictTheUsualOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		f.write(1000)
		job := newCron(f)
		job.run()
		for _, name := range []string{"app.log.3", "app.log.1", "app.log.2"} {
			f.moveLogTo(name)
		}
		if _, told := job.run(); job.text.Len() != f.written.Len() || !strings.Contains(strings.Join(told, ""), "may be out of order") {
			t.Errorf("read %d of %d bytes, and told %q", job.text.Len(), f.written.Len(), told)
		}
	})
}

func TestFollow_ReportsARotatedFileThatWasConvertedOrReplacedByALink(t *testing.T) {
	for _, c := range []struct{ first, second, ending string }{
		{"app.log-20261227", "app.log-20261228", ".enc"},
		{"app.log.2", "app.log.1", ".gz.gpg"},
		{"app.log.1", "app.log.2", ".zip"},
		{"app.log-20261227", "app.log-20261228", ""},
	} {
		t.Run(c.second+c.ending, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFolder(t)
				f.needs("symbolic links", c.ending != "" || runtime.GOOS != "windows")
				f.write(2)
				job := newCron(f)
				job.run()
				f.moveLogTo(c.first)
				second, moved := f.moveLogTo(c.second), filepath.Join(t.TempDir(), "moved")
				f.must(os.Rename(second, moved))
				if f.tick(); c.ending == "" {
					f.must(os.Symlink(moved, second))
				} else {
					f.must(os.WriteFile(second+c.ending, []byte("\x01\x02\x03"), 0o600))
				}
				messages := 1
				if c.first == "app.log.2" { // the numbers have a gap too
					messages = 2
				}
				if _, told := job.run(); len(told) != messages || !strings.HasSuffix(told[0], "--resume: "+second+c.ending) {
					t.Errorf("told %q", told)
				}
			})
		})
	}
}

func TestFollow_FindsRotatedFilesInALinkedFolder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		f.needs("symbolic links", runtime.GOOS != "windows")
		f.must(os.Symlink(t.TempDir(), filepath.Join(filepath.Dir(f.path), "old")))
		f.write(2)
		job := newCron(f)
		job.run()
		f.moveLogTo("old/app.log.2")
		f.moveLogTo("old/app.log.1")
		if _, told := job.run(); len(told) > 0 || job.text.String() != f.written.String() {
			t.Errorf("read %q, and told %q", job.text.String(), told)
		}
	})
}

func TestFollow_ReportsThatTheEmptyLogAfterARotationIsGone(t *testing.T) {
	for _, deleted := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			f := newFolder(t)
			f.needs("creation times", !creationTime(f.path).IsZero() && runtime.GOOS != "windows")
			f.write(2)
			job := newCron(f)
			job.run()
			f.tick()
			f.rename()
			f.reopen()
			job.run()
			if f.write(2); deleted {
				f.tick()
				f.must(os.Remove(f.path))
				f.reopen()
				f.write(2)
			}
			if _, told := job.run(); (len(told) == 1 && strings.Contains(told[0], "empty when omnibus last saw it")) != deleted {
				t.Errorf("deleted %v: told %q", deleted, told)
			}
			f.nextLog()
			if _, told := job.run(); len(told) > 0 {
				t.Errorf("deleted %v: the next run told %q", deleted, told)
			}
		})
	}
}

func TestFollow_ReportsARotatedFileThatWasMovedBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		f.needs("creation times", !creationTime(f.path).IsZero() && runtime.GOOS != "windows")
		f.write(2)
		job := newCron(f)
		job.run()
		f.nextLog()
		job.run()
		f.must(os.Rename(f.path, f.path+".bad"))
		f.must(os.Rename(f.path+".1", f.path))
		f.appendTo(f.path, "more\n")
		if losses, told := job.run(); len(losses) > 0 || len(told) != 1 || !strings.Contains(told[0], "are sent twice") {
			t.Errorf("lost %+v, and told %q", losses, told)
		}
	})
}

func TestFollow_NamesACopyOfALogThatWasEmpty(t *testing.T) {
	for name, want := range map[string]bool{
		"app.bak": true, "20260131-app.log": true, "app-20260131.tar": true, "app-old.log": true, "app_crash.log": true, "app.pid": false,
		"2026-01-31.log": true,
	} {
		for _, rotated := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				f := newFolder(t)
				f.needs("creation times", !creationTime(f.path).IsZero())
				if rotated {
					f.write(2)
				}
				job := newCron(f)
				if rotated {
					f.rename()
					f.reopen()
				}
				job.run()
				f.tick()
				f.must(os.WriteFile(filepath.Join(filepath.Dir(f.path), name), []byte("truncated\n"), 0o600))
				f.write(1)
				if _, told := job.run(); strings.Contains(strings.Join(told, ""), name) != want {
					t.Errorf("%s, after a rotation: %v: got the messages %q", name, rotated, told)
				}
			})
		}
	}
}

func TestFollow_NamesACopyOfAnEmptyLogWhileItRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		p, err := start(f, []SavedFile{newCron(f).part})
		f.must(err)
		time.Sleep(time.Second + pollInterval/2)
		f.tick()
		f.must(os.WriteFile(f.path+".old", []byte("truncated\n"), 0o600))
		f.write(1)
		time.Sleep(3 * errorGracePeriod)
		if p.kill(nil, nil); len(p.told) != 1 || !strings.Contains(p.told[0], "app.log.old") {
			t.Errorf("got the messages %q", p.told)
		}
	})
}

func TestReportUnreadFiles_TheNextFileMayBeCompressedOnceItIsOpen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		f.write(2)
		name := f.moveLogTo("app.log-20270106")
		info, err := os.Stat(name)
		f.must(err)
		next := foundFile{name: name, info: info, part: &SavedFile{LocationHints: LocationHints{Since: info.ModTime().Add(-time.Hour)}}}
		f.gzip(name)
		earlier := info.ModTime().Add(-time.Second) // the archive of a copy gets the time of the log
		f.must(os.Chtimes(name+".gz", earlier, earlier))
		var told []string
		follower := newFollower(Config{Path: f.path, Notify: collect(&told)})
		follower.resolveSymlinks()
		if follower.reportUnreadFiles(next); len(told) > 0 {
			t.Errorf("told %q", told)
		}
	})
}
