package tail

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// copyFolder copies the log's folder, and continues there. The files get new times: in the order of their names, or in the
// opposite order.
func (f *folder) copyFolder(reversed bool) {
	f.Helper()
	to := f.TempDir()
	for last := creationTime(to); !last.IsZero() && !creationTime(to).After(last); { // the file system's clock has steps
		f.must(os.Remove(to))
		f.must(os.Mkdir(to, 0o700))
	}
	f.must(os.CopyFS(to, os.DirFS(filepath.Dir(f.path))))
	entries, err := os.ReadDir(to)
	f.must(err)
	info, err := os.Stat(to)
	f.must(err)
	for i, entry := range entries {
		if reversed {
			i = len(entries) - i
		}
		f.must(os.Chtimes(filepath.Join(to, entry.Name()), time.Time{}, info.ModTime().Add(time.Hour+time.Duration(i)*time.Second)))
	}
	f.path = filepath.Join(to, "app.log")
}

// rotateAndCompress compresses all rotated files, so that their creation times say nothing. With up, the highest number is the
// newest.
func (f *folder) rotateAndCompress(n int, up bool) {
	f.Helper()
	name := fmt.Sprintf("%s.%d", f.path, n+1)
	if !up {
		f.shift(false)
		name = f.path + ".1"
	}
	f.must(os.Rename(f.path, name))
	f.reopen()
	f.gzip(name)
}

func TestResume_FolderCopiedWithoutTimes(t *testing.T) {
	for _, up := range []bool{false, true} {
		for _, lines := range []int{2, 1000} {
			for _, files := range [][2]int{{0, 2}, {0, 3}, {2, 2}, {3, 1}, {1, 4}} {
				t.Run(fmt.Sprintf("up %v/%d lines/%d older, %d rotations", up, lines, files[0], files[1]), func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) {
						f, parts := copiedBehind(t, up, lines, files[0], files[1])
						var got string
						for range 2 { // the first process is killed in the second file
							p, err := start(f, parts)
							f.must(err)
							time.Sleep(catchUpTime)
							all, texts := p.kill(nil, nil)
							if got == "" {
								got, parts = texts[0], all[1:2]
								parts[0].End = 0
							} else {
								got += strings.Join(texts, "")
							}
						}
						if got != f.written.String() {
							t.Errorf("read %d bytes, want %d: %.100q", len(got), f.written.Len(), got)
						}
					})
				})
			}
		}
	}
}

// copiedBehind returns a copied folder, and the bookmark of a log that was rotated since. Its times suggest the wrong order.
func copiedBehind(t *testing.T, up bool, lines, older, rotations int) (*folder, []SavedFile) {
	f := newFolder(t)
	for n := range older {
		f.write(lines)
		f.rotateAndCompress(n, up)
	}
	f.written.Reset()
	f.write(lines)
	part, err := IdentifyByContent(Config{Path: f.path})
	f.must(err)
	for n := range rotations {
		f.rotateAndCompress(older+n, up)
		f.write(lines)
	}
	f.copyFolder(up)
	return f, []SavedFile{part}
}

// A copy creates the files in the order of their names, so the newest ones seem to be the oldest.
func TestResume_UncompressedFilesCopiedWithoutTimes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		f.must(os.Rename(f.path, f.path+".4"))
		f.must(os.WriteFile(f.path+".4", []byte(strings.Repeat("older\n", 1000)), 0o600))
		f.reopen()
		f.write(1000)
		part, err := IdentifyByContent(Config{Path: f.path})
		f.must(err)
		for _, ending := range []string{".3", ".2", ".1"} {
			f.must(os.Rename(f.path, f.path+ending))
			f.reopen()
			f.write(1000)
		}
		f.copyFolder(false)
		for _, ending := range []string{".3", ".4"} {
			text, err := os.ReadFile(f.path + ending)
			f.must(err)
			info, err := os.Stat(f.path + ending)
			f.must(err)
			for last := creationTime(f.path + ".2"); !last.IsZero() && !creationTime(f.path+ending).After(last); {
				f.must(errors.Join(os.Remove(f.path+ending), os.WriteFile(f.path+ending, text, 0o600)))
			}
			f.must(os.Chtimes(f.path+ending, time.Time{}, info.ModTime()))
		}
		p, err := start(f, []SavedFile{part})
		f.must(err)
		time.Sleep(catchUpTime)
		if _, texts := p.kill(nil, nil); strings.Join(texts, "") != f.written.String() {
			t.Errorf("read %d bytes in %d files, want %d in 4", len(strings.Join(texts, "")), len(texts), f.written.Len())
		}
	})
}

func TestResume_ReportsFilesThatAGuessedOrderLeavesOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, parts := copiedBehind(t, true, 1000, 2, 2)
		parts[0].Older = nil // as an earlier version saved it
		p, err := start(f, parts)
		f.must(err)
		time.Sleep(catchUpTime)
		p.kill(nil, nil)
		if told := slices.DeleteFunc(p.told, func(message string) bool { return strings.Contains(message, "seem to be copies") }); len(told) != 1 ||
			!strings.HasSuffix(told[0], f.path+".4.gz") {
			t.Errorf("told %q", p.told)
		}
	})
}

func TestResume_ShortLogThatRecursIsNotTakenForTheOldOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		f.must(os.WriteFile(f.path+".1", []byte("idle\n"), 0o600))
		f.write(1)
		part, err := IdentifyByContent(Config{Path: f.path})
		f.must(err)
		f.must(os.Rename(f.path, f.path+".2"))
		f.must(os.Chtimes(f.path+".1", time.Time{}, part.Since.Add(time.Hour))) // the same text again
		f.reopen()
		p, err := start(f, []SavedFile{part})
		f.must(err)
		time.Sleep(catchUpTime)
		if _, texts := p.kill(nil, nil); strings.Join(texts, "") != "line 0\nidle\n" {
			t.Errorf("read %q", texts)
		}
	})
}

// The folder was restored, so the file that was read has an older text, and the file before it a newer time.
func TestFollowAfterGone_ReadsAFileThatBeginsLikeTheMissingOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		f.write(1000)
		job := newCron(f)
		job.run()
		f.nextLog()
		f.write(1000)
		job.run()
		f.tick()
		f.must(os.Truncate(f.path, 2*headBytes))
		f.appendTo(f.path+".1", "\n")
		f.tick()
		f.appendTo(f.path, "after the restore\n")
		f.nextLog()
		follower, _, err := FollowAfterGone(Config{Path: f.path, ExitAtEnd: true, Notify: func(string) {}}, job.part)
		var text strings.Builder
		for err == nil {
			var r io.ReadCloser
			if r, err = follower.Open(); err == nil {
				_, err = io.Copy(&text, r)
				r.Close()
			}
		}
		if follower.CloseFromReader(); !strings.Contains(text.String(), "after the restore") {
			t.Errorf("%d bytes were read without the line; %v", text.Len(), err)
		}
	})
}

// The process is killed when it has saved only an empty archive.
func TestFollowAfterGone_AnEmptyArchiveLeadsToTheFilesAfterIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		f.write(2)
		job := newCron(f)
		f.tick()
		var empty bytes.Buffer
		f.must(gzip.NewWriter(&empty).Close())
		f.must(os.WriteFile(f.path+".2.gz", empty.Bytes(), 0o600))
		f.tick()
		f.must(os.WriteFile(f.path+".1", []byte("rotated\n"), 0o600))
		f.tick()
		f.must(os.WriteFile(f.path, []byte("current\n"), 0o600))
		follower, first, err := FollowAfterGone(Config{Path: f.path, Notify: func(string) {}}, job.part)
		f.must(err)
		job.part = first
		follower.Close()
		if job.run(); job.text.String() != "rotated\ncurrent\n" {
			t.Errorf("read %q", job.text.String())
		}
	})
}
