package tail

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestSignsOfDeletedFilesAreReported(t *testing.T) {
	for name, c := range map[string]struct {
		lines   int // at the first run
		removed []string
		want    string
	}{
		"all are kept":               {2, nil, ""},
		"a gap":                      {2, []string{".2"}, "no file with the number 2"},
		"a gap before the log":       {2, []string{".1"}, "no file with the number 1"},
		"empty, and all are kept":    {0, nil, ""},
		"empty, and one is kept":     {0, []string{".3", ".2"}, "was empty when omnibus last saw it"},
		"empty, and no file is kept": {0, []string{".3", ".2", ".1"}, "was empty when omnibus last saw it"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFolder(t)
				if c.lines == 0 && creationTime(f.path).IsZero() {
					t.Skip("without creation times, an empty file is not recognized")
				}
				f.write(c.lines)
				job := newCron(f)
				job.run()
				f.tick()
				f.write(2)
				for range 3 {
					f.nextLog()
				}
				for _, number := range c.removed {
					f.must(os.Remove(f.path + number))
				}
				losses, told := job.run()
				if len(losses) > 0 || len(told) != min(len(c.want), 1) || !strings.Contains(strings.Join(told, ""), c.want) {
					t.Errorf("lost %+v, told %q, want %q", losses, told, c.want)
				}
				if _, told := job.run(); len(told) > 0 {
					t.Errorf("the next run told %q", told)
				}
			})
		})
	}
}

func TestADeletedLogIsASignOnlyAfterAPause(t *testing.T) {
	for pause, want := range map[time.Duration]int{time.Second: 0, time.Minute: 1} {
		synctest.Test(t, func(t *testing.T) {
			f := newFolder(t)
			f.write(2)
			p := &process{ended: make(chan struct{})}
			var err error
			p.follower, err = Follow(Config{Path: f.path, Notify: collect(&p.told)}, nil)
			f.must(err)
			go p.run()
			avoidPollTimes()
			time.Sleep(pause)
			f.nextLog()
			f.must(os.Remove(f.path + ".1"))
			p.follower.ObservePath()
			time.Sleep(2 * errorGracePeriod)
			if p.kill(nil, nil); len(p.toldBesidesEdits()) != want {
				t.Errorf("after %v without a look: told %q", pause, p.told)
			}
		})
	}
}

func TestAPathWithoutAFileCountsAsWatched(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		f.write(2)
		p, err := start(f, nil)
		f.must(err)
		time.Sleep(time.Second)
		f.must(os.Remove(f.path))
		time.Sleep(3 * time.Second)
		f.reopen()
		f.write(2)
		time.Sleep(2 * errorGracePeriod)
		if p.kill(nil, nil); len(p.toldBesidesEdits()) > 0 {
			t.Errorf("told %q", p.told)
		}
	})
}

func TestFollow_DoesNotMissAnEmptyLogThatWasMovedToASubfolder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		job := newCron(f)
		job.run()
		f.moveLogTo("old/app.log.1")
		if _, told := job.run(); len(told) > 0 {
			t.Errorf("told %q", told)
		}
	})
}

func TestFollow_ReportsAGapAfterAFinishedFileThatIsGone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		f.write(2)
		job := newCron(f)
		job.run()
		f.nextLog()
		f.nextLog()
		f.must(errors.Join(os.Remove(f.path+".1"), os.Remove(f.path+".2")))
		job.part.Done = true
		if _, told := job.run(); len(told) != 1 || !strings.Contains(told[0], "may be missing") {
			t.Errorf("told %q", told)
		}
	})
}

func TestFollow_ReportsAWatchedEmptyLogThatIsGone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		if creationTime(f.path).IsZero() {
			t.Skip("without creation times, an empty file is not recognized")
		}
		f.write(2)
		p, err := start(f, nil)
		f.must(err)
		time.Sleep(time.Second)
		f.tick()
		f.rename()
		f.reopen()
		time.Sleep(5*time.Second + pollInterval/2)
		f.tick()
		f.write(2)
		f.must(os.Rename(f.path, filepath.Join(t.TempDir(), "app.log.1")))
		f.reopen()
		f.write(2)
		time.Sleep(2 * errorGracePeriod)
		if p.kill(nil, nil); len(p.told) == 0 || !strings.Contains(p.told[len(p.told)-1], "the log that was empty") {
			t.Errorf("told %q", p.told)
		}
	})
}

func TestFollow_WarnsOfALogThatWasRemovedAfterItsCopy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		f.needsUnixRemoval()
		f.needs("creation times", !creationTime(f.path).IsZero())
		f.write(600)
		job := newCron(f)
		job.run()
		f.must(os.WriteFile(f.path+".20260131", f.written.Bytes(), 0o600))
		f.tick()
		f.write(2)
		f.must(os.Remove(f.path))
		f.reopen()
		f.write(2)
		if _, told := job.run(); len(told) != 1 || !strings.Contains(told[0], "any lines of that log after them") {
			t.Errorf("told %q", told)
		}
	})
}

func TestAGapAmongDatesIsReported(t *testing.T) {
	for dates, want := range map[string]int{
		"20261230 20261231 20270101":                         0,
		"20261218 20261225 20270101":                         0,
		"20261101 20261201 20270101":                         0,
		"20270101-100000 20270101-110000 20270101-130000":    1,
		"20270101.0 20270101.1 20270101.3":                   1,
		"20261231.1 20261231.2 20270101.1":                   0,
		"12-21-2026 12-22-2026 12-24-2026":                   1,
		"2027-01-01_10-15 2027-01-01_10-30 2027-01-01_11-00": 1,
		"2027-01-01_10-30 2027-01-01_10-45 2027-01-01_11-00": 0,
		"1798416000 1798588800":                              1,
		"20261231.1 20270101.2":                              1,
		"20261230.3 20261231.4 20270101.5":                   0,
		"12-29-2026 12-30-2026 01-01-2027":                   1,
		"29.11.2026 30.11.2026 02.12.2026":                   1,
		"12-30-2026 12-31-2026 01-01-2027":                   0,
		"31-01-2027 01-02-2027 02-02-2027":                   0,
		"1798761600 1798765200 1798768800 1798776000":        1,
		"1798761600 1798761717 1798768800 1798776003":        0,
		"20261231.0 20261231.1 20270101.1":                   1,
		"20261231.0 20270101.1":                              1,
		"20261229 20261231 20270101":                         1,
		"20261211 20261225 20270101":                         1,
		"2026123122 2026123123 2027010101":                   1,
	} {
		synctest.Test(t, func(t *testing.T) {
			f := newFolder(t)
			f.write(2)
			job := newCron(f)
			job.run()
			for date := range strings.FieldsSeq(dates) {
				f.tick()
				f.must(os.Rename(f.path, f.path+"-"+date))
				f.reopen()
				f.write(2)
			}
			if _, told := job.run(); len(told) != want || want > 0 && !strings.Contains(told[0], "no file with a date between") {
				t.Errorf("%s: told %q", dates, told)
			}
		})
	}
}

func TestALaterLogWithOnlyAHeaderDoesNotHideExpiredFiles(t *testing.T) {
	if !keepsRotatedOpen {
		t.Skip("deleted files are not recognized")
	}
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		write := func(name, text string) {
			f.must(os.WriteFile(name, []byte(text), 0o600))
			f.must(os.Chtimes(name, time.Now(), time.Now()))
		}
		write(f.path, "id\n1\n")
		p, err := start(f, nil)
		f.must(err)
		time.Sleep(time.Second + pollInterval/2)
		write(f.path+".1", "id\n")
		f.must(os.Remove(f.path))
		time.Sleep(time.Second)
		write(f.path, "id\n3\n")
		time.Sleep(2 * errorGracePeriod)
		if p.kill(nil, nil); !strings.Contains(strings.Join(p.told, ""), "missing") {
			t.Errorf("told %q", p.told)
		}
	})
}

func TestAStrayFileDoesNotShowThatNoneHasExpired(t *testing.T) {
	empty := FinishedFile{Inode: 1, LastRotation: time.Now().Add(-time.Hour)}
	for old, want := range map[string]bool{"app.log.2.gz": false, "app.log.2": true, "app.log-20260101.gz": true} {
		l := &linked{T: t, dir: t.TempDir(), now: time.Now().Add(time.Hour)}
		l.day(old, 300)
		l.day("app.log.1.gz", 0)
		if got := empty.mayHaveExpired(newFollower(Config{Path: filepath.Join(l.dir, "app.log")}).listRotated()); got != want {
			t.Errorf("beside %s: got %v", old, got)
		}
	}
}

func TestAGapAmongNumbersIsReportedWithAnySeparator(t *testing.T) {
	for _, format := range []string{"app.log.%d", "app.log-%d", "app-%d.log", "app_%d.log"} {
		synctest.Test(t, func(t *testing.T) {
			f := newFolder(t)
			f.write(2)
			job := newCron(f)
			job.run()
			for _, number := range []int{1, 2, 4} {
				f.moveLogTo(fmt.Sprintf(format, number))
			}
			if _, told := job.run(); len(told) != 1 || !strings.Contains(told[0], "no file with the number 3") {
				t.Errorf("%s: told %q", format, told)
			}
		})
	}
}

func TestOnlyDatesAndFullHoursAreConsecutiveTargets(t *testing.T) {
	for names, want := range map[string]bool{
		"app-2026-12-31.log app-2027-01-01.log":                   true,
		"app-2026-12-31_10-00-00.log app-2026-12-31_11-00-00.log": true,
		"app-2026-12-31_10-12-13.log app-2026-12-31_11-14-15.log": false,
		"20270101101010/app.log 20270101121415/app.log":           false,
		"app.1798416000 app.1798502400":                           true,
		"app.1798416000 app.1798588800":                           false,
		"app.1798416007 app.1798416009":                           false,
	} {
		from, to, _ := strings.Cut(names, " ")
		if got := newDatedSeries(filepath.Join("logs", from), filepath.Join("logs", to)).isConsecutive(); got != want {
			t.Errorf("%s: got %v", names, got)
		}
	}
}

func TestAFinishedFileWithALaterTimeDoesNotFollowADeletedLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		f.needs("the deletion of open files", keepsRotatedOpen)
		f.write(1000)
		p, err := start(f, nil)
		f.must(err)
		f.nextLog()
		time.Sleep(time.Second)
		f.tick()
		text, err := os.ReadFile(f.path + ".1")
		f.must(errors.Join(err, os.WriteFile(f.path+".2", text, 0o600), os.Remove(f.path+".1"), os.Remove(f.path)))
		time.Sleep(3 * errorGracePeriod)
		if _, texts := p.kill(nil, nil); strings.Join(texts, "") != f.written.String() {
			t.Errorf("read %d files, want 2; told %q", len(texts), p.told)
		}
	})
}
