package tail

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

// stalled starts a process whose output is blocked. It reads one piece of the log, and the rest when goOn is called.
func stalled(f *folder) (follower *Follower, told *[]string, goOn func() string) {
	f.Helper()
	told = new([]string)
	follower, err := Follow(Config{Path: f.path, Notify: collect(told)}, nil)
	f.must(err)
	go look(follower)
	avoidPollTimes()
	r, err := follower.Open()
	f.must(err)
	first := make([]byte, len(f.prefix)+7)
	_, err = r.Read(first)
	f.must(err)
	return follower, told, func() string {
		text := string(first)
		time.AfterFunc(10*time.Second, follower.Close)
		for err == nil {
			var n int
			more := make([]byte, 1000)
			if n, err = r.Read(more); err != nil {
				r.Close()
				if r, err = follower.Open(); err != nil {
					return text
				}
			}
			text += string(more[:n])
		}
		return text
	}
}

// TestALogThatRetentionDeletedUnreadIsTold rotates a log of two lines every minute, and keeps only some of the files.
func TestALogThatRetentionDeletedUnreadIsTold(t *testing.T) {
	for name, c := range map[string]struct {
		keep, lost int
		compress   bool
		cut        bool
	}{
		"all are kept":              {keep: 9},
		"all are kept, compressed":  {keep: 9, compress: true},
		"only the first is deleted": {keep: 3}, // the reader has it open
		"two more are deleted":      {keep: 1, lost: 2},
		"two more, compressed":      {keep: 1, lost: 2, compress: true},
		"all are kept as copies":    {keep: 9, cut: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFolder(t).withTimes()
				f.write(2)
				follower, told, goOn := stalled(f)
				for range 4 {
					time.Sleep(time.Minute)
					f.shift(c.compress)
					if c.cut {
						f.copyAndCut()
					} else {
						f.rename()
						f.reopen()
					}
					for n := c.keep + 1; n < 9; n++ {
						os.Remove(fmt.Sprintf("%s.%d", f.path, n))
						os.Remove(fmt.Sprintf("%s.%d.gz", f.path, n))
					}
					f.write(2)
				}
				time.Sleep(time.Minute)
				text := goOn()
				lines := strings.SplitAfter(f.written.String(), "\n")
				want := strings.Join(slices.Concat(lines[:2], lines[2+2*c.lost:]), "")
				losses := follower.Losses()
				messages := c.lost
				if c.keep == 3 { // a further file may have existed between two observations
					messages = 1
				}
				if text != want || len(losses) != c.lost || len(*told) != messages {
					t.Errorf("read %q, want %q; lost %+v, told %q", text, want, losses, *told)
				}
				for _, loss := range losses {
					if loss.Bytes != 32 || loss.File != f.path {
						t.Errorf("lost %+v, want the 32 bytes of two lines", loss)
					}
				}
			})
		})
	}
}

// TestAFileWithTheNumberOfADeletedOneIsAnotherFile deletes the next file after it was found, but before it is opened.
func TestAFileWithTheNumberOfADeletedOneIsAnotherFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		f.write(1)
		follower, err := Follow(Config{Path: f.path, Notify: func(string) {}}, nil)
		f.must(err)
		defer follower.Close()
		r, err := follower.Open()
		f.must(err)
		f.rename()
		f.reopen()
		f.write(1)
		text, err := io.ReadAll(r)
		f.must(err)
		f.must(r.Close())
		for range 2 { // the last file gets the inode number of the deleted one
			f.rename()
			f.reopen()
			f.write(1)
		}
		r, err = follower.Open()
		f.must(err)
		next := make([]byte, 100)
		n, err := r.Read(next)
		f.must(err)
		f.must(r.Close())
		if string(text) != "line 0\n" || string(next[:n]) != "line 2\n" {
			t.Errorf("read %q and %q, want lines 0 and 2, since line 1 is gone", text, next[:n])
		}
	})
}

// pack compresses a file with a program, as logrotate does, and renames the result.
func (f *folder) pack(program, ending, name, packed string) {
	f.Helper()
	args := []string{"-q", name}
	switch program {
	case "zip":
		args = []string{"-qj", name + ending, name}
	case "lz4":
		args = append(args, name+ending)
	}
	if out, err := exec.Command(program, args...).CombinedOutput(); err != nil {
		f.Fatalf("%v: %s", err, out)
	}
	os.Remove(name)
	f.must(os.Rename(name+ending, packed+ending))
}

func requireCompressor(t *testing.T, program string) {
	t.Helper()
	if runtime.GOOS == "windows" {
		t.Skip("CI installs no compressors for Windows")
	}
	testutil.RequireProgram(t, program)
}

func TestRotatedLogsAreReadWhateverCompressedThem(t *testing.T) {
	for program, ending := range map[string]string{"gzip": ".gz", "bzip2": ".bz2", "zstd": ".zst", "lz4": ".lz4", "zip": ".zip", "xz": ".xz", "lzma": ".lzma"} {
		t.Run(program, func(t *testing.T) {
			requireCompressor(t, program)
			f := newFolder(t).withTimes()
			f.write(2)
			begun, err := IdentifyByContent(Config{Path: f.path})
			f.must(err)
			for _, number := range []string{".2", ".1"} {
				f.pack(program, ending, f.path, f.path+number)
				f.reopen()
				f.write(2)
			}
			synctest.Test(t, func(t *testing.T) {
				p, err := start(f, []SavedFile{begun})
				if ending == ".lzma" {
					if err == nil || !strings.Contains(err.Error(), "may be in "+f.path+".2.lzma") {
						t.Errorf("got %v, want the name of the file", err)
					}
					return
				}
				f.must(err)
				time.Sleep(20 * time.Second)
				if _, texts := p.kill(nil, nil); strings.Join(texts, "") != f.written.String() || len(p.told) > 0 {
					t.Errorf("read %q, want %q; told %q", texts, f.written.String(), p.told)
				}
			})
		})
	}
}

// TestLinesInAFileThatCannotBeReadAreTold rotates the log three times while the reader is blocked. The first file is read
// completely, because it is open, but its archive cannot be compared.
func TestLinesInAFileThatCannotBeReadAreTold(t *testing.T) {
	requireCompressor(t, "lzma")
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		f.write(2)
		follower, told, goOn := stalled(f)
		for i, number := range []string{".3", ".2", ".1"} {
			time.Sleep(time.Minute)
			changed := time.Now().Add(time.Duration(i) * time.Minute)
			f.must(os.Chtimes(f.path, changed, changed))
			f.pack("lzma", ".lzma", f.path, f.path+number)
			f.reopen()
			f.write(2)
		}
		time.Sleep(time.Minute)
		text, losses := goOn(), follower.Losses()
		if *told = f.withoutTouched(*told); text != "line 0\nline 1\nline 6\nline 7\n" || len(losses) != 2 || len(*told) != 3 || !strings.Contains((*told)[2], ".3.lzma") {
			t.Fatalf("read %q, lost %+v, told %q", text, losses, *told)
		}
		for i, number := range []string{".2.lzma", ".1.lzma"} {
			if losses[i].File != f.path+number {
				t.Errorf("lost %+v, want %s", losses[i], number)
			}
		}
	})
}

// TestAFileThatIsBeingCompressedIsNotReadAgain has a logger that compresses a file under another name, as logback does.
func TestAFileThatIsBeingCompressedIsNotReadAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		f.write(5000)
		p, err := start(f, nil)
		f.must(err)
		time.Sleep(time.Second + pollInterval/2) // between two checks
		var packed bytes.Buffer
		w := gzip.NewWriter(&packed)
		w.Write(f.written.Bytes())
		f.must(w.Close())
		f.must(os.Rename(f.path, f.path+"123456789.tmp"))
		f.reopen()
		f.write(1)
		info, err := os.Stat(f.path)
		f.must(err)
		changed := info.ModTime()
		for size := 0; size < packed.Len(); size += packed.Len() / 8 {
			f.must(os.WriteFile(f.path+".1.gz", packed.Bytes()[:size], 0o600))
			changed = changed.Add(time.Second)
			f.must(os.Chtimes(f.path+".1.gz", changed, changed))
			time.Sleep(100 * time.Millisecond)
		}
		f.must(os.WriteFile(f.path+".1.gz", packed.Bytes(), 0o600))
		f.must(os.Remove(f.path + "123456789.tmp"))
		time.Sleep(10 * time.Second)
		if _, texts := p.kill(nil, nil); strings.Join(texts, "") != f.written.String() || len(p.told) > 0 {
			t.Errorf("read %d bytes in %d files, want %d; told %q", len(strings.Join(texts, "")), len(texts), f.written.Len(), p.told)
		}
	})
}

func TestFollow_ReportsALostLogAlthoughNoOtherFollows(t *testing.T) {
	for name, c := range map[string]struct {
		change func(f *folder)
		losses int
	}{
		"deleted":    {func(f *folder) { f.must(os.Remove(f.path)) }, 1},
		"emptied":    {func(f *folder) { f.must(os.Truncate(f.path, 0)) }, 1},
		"compressed": {func(f *folder) { f.rename(); f.gzip(f.path + ".1") }, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFolder(t)
				f.needsUnixRemoval()
				f.write(2)
				follower, told, goOn := stalled(f)
				f.must(os.Rename(f.path, f.path+".2"))
				f.reopen()
				f.write(2)
				time.Sleep(1500 * time.Millisecond) // one observation
				c.change(f)
				time.Sleep(5 * time.Second)
				goOn()
				if losses := follower.Losses(); len(losses) != c.losses || c.losses > 0 && (losses[0].Bytes != 14 || losses[0].Why != "deleted before it was read") {
					t.Errorf("got the losses %+v and the messages %q", losses, *told)
				}
			})
		})
	}
}
