package tail

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// copyTo copies the log. It ensures that the copy has a later creation time and a later modification time than the log. The
// file system's clock has steps of some milliseconds.
func (f *folder) copyTo(from, to string) {
	f.Helper()
	text, err := os.ReadFile(from)
	f.must(err)
	for made := creationTime(from); ; os.Remove(to) {
		f.must(os.WriteFile(to, text, 0o600))
		if made.IsZero() || made.Before(creationTime(to)) {
			break
		}
	}
	info, err := os.Stat(to)
	f.must(err)
	f.must(os.Chtimes(to, time.Time{}, info.ModTime().Add(time.Minute)))
}

// renameCopy does the same as logrotate's renamecopy. takes is the duration of the copying.
func (f *folder) renameCopy(takes time.Duration) {
	f.Helper()
	tmp := f.path + copySuffix
	f.shift(false)
	f.must(os.Rename(f.path, tmp))
	f.reopen()
	f.write(1)
	time.Sleep(takes)
	f.copyTo(tmp, f.path+".1")
	f.must(os.Remove(tmp))
}

func TestALogAndItsCopyAreReadOnce(t *testing.T) {
	for name, c := range map[string]struct {
		live, between func(*folder)
	}{
		"renamed and copied": {live: func(f *folder) {
			for _, takes := range []time.Duration{0, time.Second, time.Minute} {
				f.renameCopy(takes)
				time.Sleep(time.Second)
				f.write(1)
				time.Sleep(time.Second)
			}
		}},
		"renamed and copied between two runs": {between: func(f *folder) {
			f.renameCopy(0)
			f.renameCopy(0)
		}},
		"copied while it goes on": {between: func(f *folder) {
			f.needs("creation times", !creationTime(f.path).IsZero())
			f.shift(false)
			f.copyTo(f.path, f.path+".1")
			f.write(1)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFolder(t).withTimes()
				f.write(2)
				p, err := start(f, nil)
				f.must(err)
				time.Sleep(time.Second)
				if c.live != nil {
					c.live(f)
				}
				told := len(p.told)
				parts, texts := p.kill(nil, nil)
				if c.between != nil {
					c.between(f)
				}
				p, err = start(f, parts)
				f.must(err)
				time.Sleep(10 * time.Second)
				_, texts = p.kill(parts, texts)
				if strings.Join(texts, "") != f.written.String() || told+len(warnings(p.told)) > 0 {
					t.Errorf("read %q, want %q; told %q", texts, f.written.String(), p.told)
				}
			})
		})
	}
}

// TestACopyOfALogThatGrewIsNoLoss has logs that grow between the last check and their rotation, while the reader is
// blocked.
func TestACopyOfALogThatGrewIsNoLoss(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		f.needsUnixRemoval()
		f.write(2)
		_, told, goOn := stalled(f)
		for range 3 {
			time.Sleep(time.Minute)
			f.write(1)
			f.renameCopy(0)
		}
		time.Sleep(time.Minute)
		if text := goOn(); text != f.written.String() || len(*told) > 0 {
			t.Errorf("read %q, want %q; told %q", text, f.written.String(), *told)
		}
	})
}

func TestSuccessor_ReportsATemporaryFileThatIsNeverCopied(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		f.write(1)
		p, err := start(f, nil)
		f.must(err)
		time.Sleep(time.Second)
		f.must(os.WriteFile(f.path+copySuffix, []byte("other\n"), 0o600))
		f.rename()
		f.reopen()
		f.write(1)
		time.Sleep(2 * CopyTimeout)
		if _, texts := p.kill(nil, nil); strings.Join(texts, "") != f.written.String() || len(p.told) != 1 {
			t.Errorf("read %q, want %q; told %q", texts, f.written.String(), p.told)
		}
	})
}

func TestFollow_ASearchByTimeWaitsWhileACopyGrows(t *testing.T) {
	for _, stalls := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			f := newFolder(t)
			f.needsUnixRemoval()
			tmp := f.path + copySuffix
			f.must(os.WriteFile(tmp, []byte("1\n2\n3\n"), 0o600))
			f.must(os.WriteFile(f.path+".1", nil, 0o600))
			f.must(os.Remove(f.path))
			for creationTime(f.path).Compare(creationTime(tmp)) <= 0 { // creation times are real
				os.Remove(f.path)
				if f.must(os.WriteFile(f.path, []byte("4\n"), 0o600)); creationTime(tmp).IsZero() {
					break
				}
			}
			first, err := IdentifyOldestSince(Config{Path: f.path}, time.Time{})
			if err != ErrCopyPending {
				t.Fatalf("the error is %v", err)
			}
			want, warnings := "4\n", 1
			if !stalls {
				want, warnings = "1\n2\n3\n4\n", 0
				go func() {
					for _, line := range []string{"1\n", "2\n", "3\n"} {
						time.Sleep(CopyTimeout * 2 / 3)
						f.appendTo(f.path+".1", line)
					}
					f.must(os.Remove(tmp))
				}()
			}
			p, err := start(f, []SavedFile{first})
			f.must(err)
			time.Sleep(2 * CopyTimeout)
			if _, texts := p.kill(nil, nil); strings.Join(texts, "") != want || len(p.told) != warnings {
				t.Errorf("read %q, want %q; told %q", texts, want, p.told)
			}
		})
	}
}

func TestFollower_WarnsOfARotatedFileThatRepeatsAnEarlierOne(t *testing.T) {
	for _, lines := range []int{2, 1000} {
		synctest.Test(t, func(t *testing.T) {
			f := newFolder(t)
			f.write(lines)
			job := newCron(f)
			job.run()
			f.tick()
			f.copyTo(f.path, f.path+".20261229")
			f.nextLog()
			_, told := job.run()
			if job.text.String() != f.written.String() && !strings.Contains(fmt.Sprint(told), "sent twice") {
				t.Errorf("%d lines: read %d bytes of %d, with the messages %q", lines, job.text.Len(), f.written.Len(), told)
			}
		})
	}
}
