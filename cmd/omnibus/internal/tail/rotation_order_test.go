package tail

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// rotateTo renames the log to the first name, the file of that name to the second one, and so on.
func (f *folder) rotateTo(names ...string) {
	f.Helper()
	dir := filepath.Dir(f.path)
	changed := time.Now()
	f.must(os.Chtimes(f.path, changed, changed))
	for i := len(names) - 1; i > 0; i-- {
		os.Rename(filepath.Join(dir, names[i-1]), filepath.Join(dir, names[i]))
	}
	f.must(os.Rename(f.path, filepath.Join(dir, names[0])))
	f.reopen()
}

// TestEachLoggersOrderOfFilesIsSeen uses loggers that number files in other ways than logrotate. It rotates both while the
// log is followed and while it is not.
func TestEachLoggersOrderOfFilesIsSeen(t *testing.T) {
	dates := func(names ...string) func(*folder, int) {
		return func(f *folder, n int) { f.rotateTo(names[n]) }
	}
	// counted simulates log4j2's fileIndex="min" with a date: the newest file of each date has the number 1.
	counted := func(dates ...string) func(*folder, int) {
		return func(f *folder, n int) {
			f.rotateTo(fmt.Sprintf("app-%s-1.log", dates[n]), fmt.Sprintf("app-%s-2.log", dates[n]), fmt.Sprintf("app-%s-3.log", dates[n]))
		}
	}
	for name, rotate := range map[string]func(f *folder, n int){
		"1 is the newest of a day":                            counted("2026-12-30", "2026-12-30", "2026-12-30", "2026-12-31"),
		"1 is the newest of a month":                          counted("2026-12", "2026-12", "2026-12", "2027-01"),
		"1 is the newest of a day, and the month comes first": counted("12-31-2026", "12-31-2026", "01-01-2027", "01-01-2027"),
		"1 is the newest of a day, and the day comes first":   counted("31-12-2026", "31-12-2026", "31-12-2026", "01-01-2027"),
		"the highest number is the newest":                    func(f *folder, n int) { f.rotateTo(fmt.Sprintf("app.log.%d", n+1)) },
		"1 before the ending is the newest": func(f *folder, _ int) {
			f.rotateTo("app.1.log", "app.2.log", "app.3.log", "app.4.log")
		},
		"the month before the day": dates("app-12-30-2026-1.log", "app-12-31-2026-1.log", "app-01-01-2027-1.log", "app-01-02-2027-1.log"),
		"the day before the month": dates("app.log-30-11-2026", "app.log-01-12-2026", "app.log-02-12-2026", "app.log-03-12-2026"),
	} {
		for how, followed := range map[string]bool{"followed": true, "away": false} {
			t.Run(name+"/"+how, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					f := newFolder(t)
					f.write(1)
					p, err := start(f, nil)
					f.must(err)
					time.Sleep(time.Second)
					var parts []SavedFile
					var texts []string
					if !followed {
						parts, texts = p.kill(nil, nil)
					}
					for n := range 4 {
						f.write(2)
						time.Sleep(time.Second)
						rotate(f, n)
						f.write(1)
						time.Sleep(time.Second)
					}
					if !followed {
						p, err = start(f, parts)
						f.must(err)
					}
					time.Sleep(10 * time.Second)
					_, texts = p.kill(parts, texts)
					if got := strings.Join(texts, ""); got != f.written.String() || len(f.withoutTouched(p.told)) > 0 {
						t.Errorf("read %q, want %q; told %q", got, f.written.String(), p.told)
					}
				})
			})
		}
	}
}

func TestAnOldFileThatIsTouchedKeepsItsPlace(t *testing.T) {
	f := newFollower(Config{Path: filepath.Join(t.TempDir(), "app.log")})
	for i, name := range []string{".4", ".3", ".2", ".1", ""} {
		if err := os.WriteFile(f.Path+name, []byte(name+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		changed := time.Unix(int64(i+1), 0)
		if name == ".3" {
			changed = time.Now()
		}
		if err := os.Chtimes(f.Path+name, changed, changed); err != nil {
			t.Fatal(err)
		}
	}
	var names strings.Builder
	for _, at := range f.listRotated() {
		names.WriteString(filepath.Ext(at.name))
	}
	if names.String() != ".4.3.2.1" {
		t.Errorf("the order is %s", &names)
	}
}

// TestLogsOfOtherProcessesAreLeftAlone has app-1.log beside app.log. By its name it could be a rotated file, but it is not.
func TestLogsOfOtherProcessesAreLeftAlone(t *testing.T) {
	for name, c := range map[string]struct{ empty, rotated bool }{
		"the other one is rotated, too":    {rotated: true},
		"the other one is not rotated yet": {},
		"an empty log was followed":        {empty: true, rotated: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFolder(t)
				if !c.empty {
					f.write(1)
				}
				begun, err := IdentifyByContent(Config{Path: f.path})
				f.must(err)
				other := filepath.Join(filepath.Dir(f.path), "app-1.log")
				if c.rotated {
					f.must(os.WriteFile(other+".1", []byte("other\n"), 0o600))
				}
				f.must(os.WriteFile(other, []byte("other\n"), 0o600))
				later := begun.Since.Add(time.Hour)
				f.must(os.Chtimes(other, later, later))
				p, err := start(f, []SavedFile{begun})
				f.must(err)
				for range 2 {
					f.write(1)
					time.Sleep(time.Second)
					f.shift(false)
					f.rename()
					f.reopen()
				}
				f.write(1)
				time.Sleep(3 * time.Second)
				if _, texts := p.kill(nil, nil); strings.Join(texts, "") != f.written.String() {
					t.Errorf("read %q, want %q", texts, f.written.String())
				}
			})
		})
	}
}

// A pause after each file would leave the follower behind for good if the log is rotated more often than that.
func TestOnlyTheLastRotatedFileIsGivenTimeToGrow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		f.write(1)
		p, err := start(f, nil)
		f.must(err)
		time.Sleep(time.Second)
		parts, texts := p.kill(nil, nil)
		const files = 30
		for n := range files {
			f.write(1)
			f.rotateTo(fmt.Sprintf("app.log.2026-12-%02d", n+1))
			time.Sleep(time.Second)
		}
		lastRotated, err := sysfile.OpenFile(fmt.Sprintf("%s.2026-12-%02d", f.path, files), os.O_APPEND|os.O_WRONLY, 0)
		f.must(err)
		defer lastRotated.Close()
		before := f.written.String()
		f.write(1)
		newest := strings.TrimPrefix(f.written.String(), before)

		p, err = start(f, parts)
		f.must(err)
		time.Sleep(quietMin / 2)
		_, err = lastRotated.WriteString("late\n")
		f.must(err)
		time.Sleep(4 * quietMin)
		_, texts = p.kill(parts, texts)
		if got, want := strings.Join(texts, ""), before+"late\n"+newest; got != want {
			t.Errorf("read %q, want %q", got, want)
		}
	})
}

// A process can stand still between the read that finds the end of a file and its look for the next file.
func TestTextThatCameBeforeTheLookForTheNextFileIsRead(t *testing.T) {
	for name, readBefore := range map[string]int{"the file was empty": 0, "the file had text": 1} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFolder(t)
				f.write(readBefore)
				p, err := hold(f, nil)
				f.must(err)
				defer p.follower.Close()
				r, err := p.follower.Open()
				f.must(err)
				defer r.Close()
				_, err = io.ReadFull(r, make([]byte, f.written.Len()))
				f.must(err)
				for _, name := range []string{"app.log.2026-12-01", "app.log.2026-12-02"} {
					f.write(1)
					f.rotateTo(name)
					time.Sleep(time.Second)
				}
				f.write(1)
				if r.(*reader).checkRotated() {
					t.Error("the file is left")
				}
				if text, err := io.ReadAll(r); string(text) != fmt.Sprintf("line %d\n", readBefore) {
					t.Errorf("the rest of the file is %q, %v", text, err)
				}
			})
		})
	}
}
