package tail

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// folder has a log that a program writes and that is rotated as by logrotate.
type folder struct {
	*testing.T
	path    string
	file    *os.File
	lines   int
	written bytes.Buffer
	prefix  string // of each line
	// These are Config.Delimiter and Config.Olddir of the process.
	delimiter, olddir string
}

func newFolder(t *testing.T) *folder {
	f := &folder{T: t, path: filepath.Join(t.TempDir(), "app.log")}
	f.reopen()
	t.Cleanup(func() { f.file.Close() })
	return f
}

// withTimes puts a time in each line, so that a short text identifies its copy.
func (f *folder) withTimes() *folder {
	f.prefix = "10:00:00 "
	return f
}

// needs skips a test that needs what this system lacks.
func (f *folder) needs(what string, has bool) {
	f.Helper()
	if !has {
		f.Skip("it needs ", what)
	}
}

// needsUnixRemoval skips a test that deletes or replaces a file while it is open. Under wine, such a file keeps its name.
func (f *folder) needsUnixRemoval() {
	f.Helper()
	f.needs("the removal of open files", runtime.GOOS != "windows")
}

// warnings returns the messages without the note that a log counts as not truncated.
func warnings(told []string) []string {
	return slices.DeleteFunc(slices.Clone(told), func(text string) bool { return strings.Contains(text, "is assumed not to be truncated") })
}

// withoutTouched removes the warning that a test causes if it gives the log a simulated modification time.
func (f *folder) withoutTouched(told []string) []string {
	return slices.DeleteFunc(told, func(text string) bool { return text == TouchedMessage(f.path) })
}

func (f *folder) must(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

func (f *folder) wantMessage(messages []string, want string) {
	if f.Helper(); !strings.Contains(strings.Join(messages, "\n"), want) {
		f.Errorf("the messages are %q, want %q", messages, want)
	}
}

// reopen makes the program write to the file that the path names now.
func (f *folder) reopen() {
	f.Helper()
	if f.file != nil {
		f.file.Close()
	}
	var err error
	f.file, err = sysfile.OpenFile(f.path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	f.must(err)
}

func (f *folder) write(lines int) {
	f.Helper()
	for range lines {
		line := fmt.Appendf(nil, "%sline %d\n", f.prefix, f.lines)
		f.lines++
		f.written.Write(line)
		_, err := f.file.Write(line)
		f.must(err)
	}
}

// shift renames the rotated files so that app.log.1 is free. It compresses the older ones if compress is true.
func (f *folder) shift(compress bool) {
	f.Helper()
	for n := 20; n > 0; n-- {
		for _, ending := range []string{"", ".gz"} {
			os.Rename(fmt.Sprintf("%s.%d%s", f.path, n, ending), fmt.Sprintf("%s.%d%s", f.path, n+1, ending))
		}
	}
	if compress {
		f.gzip(f.path + ".2")
	}
}

// gzip compresses a file if it exists.
func (f *folder) gzip(name string) {
	f.Helper()
	if text, err := os.ReadFile(name); err == nil {
		var packed bytes.Buffer
		w := gzip.NewWriter(&packed)
		w.Write(text)
		f.must(w.Close())
		f.must(os.WriteFile(name+".gz", packed.Bytes(), 0o600))
		f.must(os.Remove(name))
	}
}

func (f *folder) rename() { f.must(os.Rename(f.path, f.path+".1")) }

func (f *folder) copyAndCut() {
	text, err := os.ReadFile(f.path)
	f.must(err)
	f.must(os.WriteFile(f.path+".1", text, 0o600))
	f.must(os.Truncate(f.path, 0))
}

// process reads a log until it is killed.
type process struct {
	follower *Follower
	ended    chan struct{}

	mu    sync.Mutex
	parts []SavedFile // as a bookmark would have them
	texts []string
	told  []string
}

// catchUpTime is enough for a process to read all files. Each simulated second has thousands of system calls, which are slow under wine.
const catchUpTime = 2 * errorGracePeriod

// look calls ObservePath every second, as the command does.
func look(f *Follower) {
	for {
		select {
		case <-time.After(time.Second):
			f.ObservePath()
		case <-f.closed:
			return
		}
	}
}

func start(f *folder, parts []SavedFile) (*process, error) {
	p, err := hold(f, parts)
	if err == nil {
		go p.run()
		avoidPollTimes()
	}
	return p, err
}

// avoidPollTimes keeps the test's later steps from running at the same time as the follower's checks. A truncation changes the size
// before the time, and under wine a file can have another volume number while it is renamed. Package logtest interleaves the two.
func avoidPollTimes() { time.Sleep(time.Microsecond) }

// truncatedAfterCopy is in the warning that every copytruncate gets.
const truncatedAfterCopy = "was truncated after its copy"

// collect returns a Config.Notify that appends all other messages to a list.
func collect(messages *[]string) func(string) {
	var mu sync.Mutex
	return func(text string) {
		mu.Lock()
		defer mu.Unlock()
		if !strings.Contains(text, truncatedAfterCopy) {
			*messages = append(*messages, text)
		}
	}
}

// hold starts a process that does not read yet.
func hold(f *folder, parts []SavedFile) (*process, error) {
	p := &process{ended: make(chan struct{})}
	follower, err := Follow(Config{Path: f.path, Delimiter: []byte(f.delimiter), Olddir: f.olddir, Notify: func(text string) {
		p.mu.Lock()
		defer p.mu.Unlock()
		collect(&p.told)(text)
	}}, parts)
	if err != nil {
		return nil, err
	}
	p.follower = follower
	f.Cleanup(follower.Close)
	go look(follower)
	return p, nil
}

func (p *process) run() {
	defer close(p.ended)
	for {
		r, err := p.follower.Open()
		if err != nil {
			return
		}
		p.mu.Lock()
		p.parts, p.texts = append(p.parts, SavedFile{}), append(p.texts, "")
		p.mu.Unlock()
		buffer := make([]byte, 100)
		for {
			n, err := r.Read(buffer)
			p.mu.Lock()
			last := &p.parts[len(p.parts)-1]
			if last.Bytes == 0 {
				last.LocationHints = p.follower.Hints()
			}
			last.Fingerprint = p.follower.Fingerprint()
			p.texts[len(p.texts)-1] += string(buffer[:n])
			if errors.Is(err, io.EOF) {
				last.End = last.Bytes
			}
			p.mu.Unlock()
			if err != nil {
				r.Close()
				break
			}
		}
	}
}

// kill ends the process and returns the content of its bookmark. For files in which it did not get as far as before, it
// returns the earlier content.
func (p *process) kill(before []SavedFile, had []string) (parts []SavedFile, texts []string) {
	p.follower.Close()
	<-p.ended
	parts, texts = p.parts, p.texts
	for i, part := range before {
		if i == len(parts) {
			parts, texts = append(parts, part), append(texts, had[i])
		} else if parts[i].Bytes < part.Bytes {
			parts[i], texts[i] = part, had[i]
		}
	}
	if last := len(parts) - 1; last > 0 && parts[last].Bytes == 0 {
		parts, texts = parts[:last], texts[:last]
	}
	return parts, texts
}

func TestAllIsReadOnceOverRotationsAndKills(t *testing.T) {
	seeds := uint64(24)
	if testing.Short() {
		seeds = 3
	}
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				dice := rand.New(rand.NewPCG(seed, 1))
				f := newFolder(t)
				f.write(1 + dice.IntN(5))
				var done []string // text that need not be read again
				var parts []SavedFile
				var texts []string
				cuts := seed%3 == 0
				for range 6 {
					p, err := start(f, parts)
					f.must(err)
					for range dice.IntN(6) {
						f.write(dice.IntN(30))
						time.Sleep(time.Duration(dice.IntN(300)) * time.Millisecond)
						f.rotate(dice, cuts)
					}
					time.Sleep(time.Duration(dice.IntN(300)) * time.Millisecond)
					parts, texts = p.kill(parts, texts)
					if keep := dice.IntN(len(parts)); keep > 0 {
						done, parts, texts = append(done, texts[:keep]...), parts[keep:], texts[keep:]
					}
					for range dice.IntN(4) {
						f.write(dice.IntN(30))
						f.rotate(dice, cuts)
					}
				}
				f.write(1)
				p, err := start(f, parts)
				f.must(err)
				time.Sleep(10 * time.Second)
				_, texts = p.kill(parts, texts)
				if got := strings.Join(slices.Concat(done, texts), ""); got != f.written.String() {
					t.Errorf("%d bytes were read, want %d; told: %q", len(got), f.written.Len(), p.told)
				}
			})
		})
	}
}

// rotate rotates the log at random.
func (f *folder) rotate(dice *rand.Rand, cuts bool) {
	if info, err := os.Stat(f.path); dice.IntN(2) == 0 || err != nil || info.Size() == 0 {
		return
	}
	f.shift(dice.IntN(2) == 0)
	if cuts {
		f.copyAndCut()
		return
	}
	f.rename()
	if dice.IntN(2) == 0 { // the program writes to the old file until it is notified
		f.write(dice.IntN(5))
		time.Sleep(time.Duration(dice.IntN(1000)) * time.Millisecond)
		f.write(dice.IntN(5))
	}
	f.reopen()
}

func TestCopiesThatFollowALostOneAreRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		f.write(1)
		p, err := start(f, nil)
		f.must(err)
		time.Sleep(time.Second + pollInterval/2) // between two checks
		f.must(os.Truncate(f.path, 0))
		f.write(2)
		f.copyAndCut()
		later := time.Now().Add(time.Hour)
		if info, err := os.Stat(f.path); err == nil {
			later = info.ModTime().Add(time.Hour)
		}
		f.must(os.Chtimes(f.path+".1", later, later))
		f.write(1)
		time.Sleep(10 * time.Second)
		if _, texts := p.kill(nil, nil); strings.Join(texts, "") != f.written.String() || len(p.told) != 1 {
			t.Errorf("read %q, want %q; told %q", texts, f.written.String(), p.told)
		}
	})
}

// TestALogThatIsCutBeforeItsTurnIsReadInItsCopy starts a process with two logs to read. The second one is cut before the
// first one is read.
func TestALogThatIsCutBeforeItsTurnIsReadInItsCopy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t).withTimes()
		var parts []SavedFile
		for range 2 {
			f.shift(false)
			f.rename()
			f.reopen()
			f.write(2)
			begun, err := IdentifyByContent(Config{Path: f.path})
			f.must(err)
			parts = append(parts, begun)
		}
		p, err := hold(f, parts)
		f.must(err)
		f.shift(false)
		f.copyAndCut()
		f.write(3)
		go p.run()
		time.Sleep(3 * time.Second)
		if _, texts := p.kill(nil, nil); strings.Join(texts, "") != f.written.String() || len(p.told) > 0 {
			t.Errorf("read %q, want %q; told %q", texts, f.written.String(), p.told)
		}
	})
}

// A process may start while logrotate renames the files one by one.
func TestAFileIsFoundThoughARotationIsUnderWay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		f.write(2)
		p, err := start(f, nil)
		f.must(err)
		synctest.Wait()
		parts, _ := p.kill(nil, nil)
		away := filepath.Join(t.TempDir(), "app.log")
		f.must(os.Rename(f.path, away))
		f.reopen()
		time.AfterFunc(pollInterval, func() { f.must(os.Rename(away, f.path+".1")) })
		again, err := start(f, parts)
		f.must(err)
		again.kill(nil, nil)
	})
}

func TestNoFileIsOpenedAfterTheEnd(t *testing.T) {
	f := newFolder(t)
	f.write(1)
	follower, err := Follow(Config{Path: f.path}, nil)
	f.must(err)
	follower.Close()
	if _, err := follower.Open(); !errors.Is(err, errClosed) {
		t.Errorf("got %v, want %v", err, errClosed)
	}
}

func TestWhatMayBeMissingIsTold(t *testing.T) {
	for name, c := range map[string]struct {
		happens func(*folder)
		want    []string
	}{
		"cut off without a copy": {func(f *folder) { f.must(os.Truncate(f.path, 0)) }, []string{"after byte 14"}},
		"cut off and written again, as long as before": {func(f *folder) {
			f.must(os.Truncate(f.path, 0))
			f.write(3)
		}, []string{"after byte 14"}},
		"written after the next file had begun": {func(f *folder) {
			old := f.file
			defer old.Close()
			f.file = nil
			f.rename()
			f.reopen()
			f.write(1)
			time.Sleep(time.Second)
			_, err := old.WriteString("late\n")
			f.must(err)
		}, []string{"5 bytes were appended to"}},
		"gone for a while": {func(f *folder) {
			f.must(os.Rename(filepath.Dir(f.path), filepath.Dir(f.path)+"2"))
			time.Sleep(time.Minute)
			f.must(os.Rename(filepath.Dir(f.path)+"2", filepath.Dir(f.path)))
		}, []string{"waiting until it can be read", "can be read again"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFolder(t)
				f.write(2)
				p, err := start(f, nil)
				f.must(err)
				time.Sleep(time.Second)
				c.happens(f)
				time.Sleep(3 * time.Second)
				p.kill(nil, nil)
				if !slices.EqualFunc(p.told, c.want, strings.Contains) {
					t.Errorf("told %q, want %q", p.told, c.want)
				}
			})
		})
	}
}

func TestTextIsNotAllByWhichAFileIsKnown(t *testing.T) {
	for name, c := range map[string]struct {
		begins, want string
		happens      func(*folder)
	}{
		"an empty log is rotated and compressed": {"", "line 0\n", func(f *folder) {
			f.rename()
			f.reopen()
			f.shift(true)
			f.write(1)
		}},
		"an editor replaces the file": {"old\n", "old\nnew\n", func(f *folder) {
			f.must(os.WriteFile(f.path+"~", []byte("old\nnew\n"), 0o600))
			f.must(os.Rename(f.path+"~", f.path))
		}},
		"tables begin alike": {"id\n", "id\nid\nline 0\n", func(f *folder) {
			f.rename()
			f.reopen()
			f.must(os.WriteFile(f.path, []byte("id\n"), 0o600))
			f.write(1)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFolder(t)
				if strings.Contains(name, "replaces") {
					f.needsUnixRemoval()
				}
				for range 2 {
					f.write(1)
					f.rename()
					f.shift(true)
					f.must(os.Chtimes(f.path+".2.gz", time.Time{}, time.Unix(1, 0)))
					f.reopen()
				}
				f.lines = 0
				f.must(os.WriteFile(f.path, []byte(c.begins), 0o600))
				p, err := start(f, nil)
				f.must(err)
				time.Sleep(time.Second)
				c.happens(f)
				time.Sleep(3 * time.Second)
				if _, texts := p.kill(nil, nil); strings.Join(texts, "") != c.want {
					t.Errorf("read %q, want %q; told %q", texts, c.want, p.told)
				}
			})
		})
	}
}

// TestNamesOfRotatedFiles has the names that logrotate, lumberjack and the loggers of Java and Python give to rotated files
// of app.log. It also has names of other files.
func TestNamesOfRotatedFiles(t *testing.T) {
	f := &Follower{resolved: "app.log"}
	for name, want := range map[string]bool{
		"app.log.1": true, "app.log.12.gz": true, "app.log-20261221": true, "app.log-20261221.zst": true, "app.log.2026-12-21_10-00": true,
		"app-2026-12-21T10-00-00.000.log": true, "app-7.log": true,
		"app.log": false, "app-error.log": false, "app.log.omnibus": false, "app.log.swp": false, "app2.log": false, "apple.log.1": false,
	} {
		if got := f.isRotated(name); got != want {
			t.Errorf("%s: %v, want %v", name, got, want)
		}
	}
}

func TestAwaitWaitsForAFileInAFolderThatExists(t *testing.T) {
	path := filepath.Join(t.TempDir(), "app.log")
	told := 0
	err := WaitForFile(t.Context(), path, func(string) {
		told++
		if err := os.WriteFile(path, nil, 0o600); err != nil {
			t.Error(err)
		}
	})
	if err != nil || told != 1 {
		t.Errorf("told %d times, %v", told, err)
	}
	if err := WaitForFile(t.Context(), filepath.Join(path, "nowhere", "app.log"), func(string) { t.Error("waits in a folder that does not exist") }); err == nil {
		t.Error("no error without a folder")
	}
}
