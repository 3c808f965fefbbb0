package tail

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// behind returns a log with three rotated files, and the bookmark of a process that has read the first line of the oldest.
func behind(t *testing.T) (f *folder, parts []SavedFile, texts []string) {
	f = newFolder(t)
	f.write(1)
	p, err := start(f, nil)
	f.must(err)
	time.Sleep(time.Second)
	parts, texts = p.kill(nil, nil)
	parts[0].Since = time.Now()
	for range 3 {
		f.write(1)
		f.rotateTo("app.log.1", "app.log.2", "app.log.3")
		time.Sleep(time.Second)
	}
	f.write(1)
	return f, parts, texts
}

func TestNoFileIsSkippedBecauseOfABadListing(t *testing.T) {
	for name, spoil := range map[string]func(call int, entries []os.DirEntry) ([]os.DirEntry, error){
		"an error": func(int, []os.DirEntry) ([]os.DirEntry, error) { return nil, syscall.EIO },
		"each listing lacks a file that is being renamed": func(call int, entries []os.DirEntry) ([]os.DirEntry, error) {
			lacks := 1 + call%2 // app.log.1 or app.log.2
			return append(entries[:lacks:lacks], entries[lacks+1:]...), nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f, parts, texts := behind(t)
				p, err := hold(f, parts)
				f.must(err)
				calls, until := 0, time.Now().Add(time.Second)
				p.follower.readDir = func(name string) ([]os.DirEntry, error) {
					entries, err := os.ReadDir(name)
					if time.Now().After(until) {
						return entries, err
					}
					calls++
					return spoil(calls-1, entries)
				}
				go p.run()
				time.Sleep(3 * time.Second)
				if _, texts = p.kill(parts, texts); strings.Join(texts, "") != f.written.String() {
					t.Errorf("read %q, want %q", texts, f.written.String())
				}
			})
		})
	}
}

func TestAfterALostFileTheOldestNewerOneIsRead(t *testing.T) {
	for name, c := range map[string]struct{ before, after func(*folder) }{
		"it was just compressed": {before: func(f *folder) {
			f.must(os.Rename(f.path+".2", f.path+".9"))
			f.must(os.Rename(f.path+".1", f.path+".0"))
			f.must(os.Rename(f.path+".9", f.path+".1"))
			f.shift(true)
			f.must(os.Rename(f.path+".0", f.path+".1"))
			f.must(os.Chtimes(f.path+".2.gz", time.Now(), time.Now()))
		}},
		"it is renamed before it is opened": {after: func(f *folder) { f.shift(false) }},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f, parts, _ := behind(t)
				f.must(os.Remove(f.path + ".3"))
				if c.before != nil {
					c.before(f)
				}
				follower, _, err := FollowAfterGone(Config{Path: f.path, Notify: func(string) {}}, parts[0])
				f.must(err)
				if c.after != nil {
					follower.next[0].held.file.Close()
					follower.next[0].held = nil
					c.after(f)
				}
				p := &process{follower: follower, ended: make(chan struct{})}
				go p.run()
				time.Sleep(catchUpTime)
				if _, texts := p.kill(nil, nil); fmt.Sprint(texts) != fmt.Sprint([]string{"line 2\n", "line 3\n", "line 4\n"}) {
					t.Errorf("read %q", texts)
				}
			})
		})
	}
}

// A finished file that counts as gone is replaced by its modification time, which the next file may share.
func TestAFileIsNotGoneWhileRotationsMoveIt(t *testing.T) {
	for _, rotations := range []int{2 * findAttempts, extraFindAttempts} {
		synctest.Test(t, func(t *testing.T) {
			f, parts, _ := behind(t)
			parts[0].Done = true
			follower, oldest := newFollower(Config{Path: f.path}), 3
			var disturbed *readSet // each search once, after it has listed the rotated files
			follower.readDir = func(name string) ([]os.DirEntry, error) {
				if follower.reads != nil && len(follower.reads.folders) > 0 && follower.reads != disturbed && oldest-3 < rotations {
					for n := oldest; n > oldest-3; n-- {
						f.must(os.Rename(fmt.Sprint(f.path, ".", n), fmt.Sprint(f.path, ".", n+1)))
					}
					disturbed, oldest = follower.reads, oldest+1
				}
				return os.ReadDir(name)
			}
			switch err := follower.resume(parts); {
			case rotations == extraFindAttempts:
				if !errors.Is(err, ErrRotating) {
					t.Errorf("with endless rotations: %v", err)
				}
			case err != nil || follower.last == nil || follower.last.info == (deletedFileInfo{since: parts[0].Since}):
				t.Errorf("the file was not found: %v", err)
			}
		})
	}
}

func TestAnotherLogWithTheSameTextIsNotTakenForAFileThatMoves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, parts, texts := behind(t)
		f.must(os.WriteFile(filepath.Join(filepath.Dir(f.path), "another.log"), []byte(texts[0]+"another line\n"), 0o600))
		follower, calls := newFollower(Config{Path: f.path}), 0
		follower.readDir = func(name string) ([]os.DirEntry, error) {
			if calls++; calls == 3 { // after the rotated files were listed
				f.shift(false)
			}
			return os.ReadDir(name)
		}
		f.must(follower.resume(parts))
		defer follower.Close()
		if name := follower.NextFileName(); name != f.path+".4" {
			t.Errorf("found %s, want app.log.4", name)
		}
	})
}

func TestTheCopyOfACutFileIsFoundThoughItMovesDuringTheSearch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		f.write(1)
		p, err := start(f, nil)
		f.must(err)
		time.Sleep(time.Second)
		synctest.Wait()
		calls := 0
		p.follower.readDir = func(name string) ([]os.DirEntry, error) {
			switch calls++; calls { // two listings each for a link's target, the rotated files, and all files
			case 5:
				f.shift(false)
				fallthrough
			case 6:
				return nil, nil
			}
			return os.ReadDir(name)
		}
		f.write(1)
		f.copyAndCut()
		f.write(1)
		time.Sleep(catchUpTime)
		if _, texts := p.kill(nil, nil); strings.Join(texts, "") != f.written.String() {
			t.Errorf("read %q, want %q", texts, f.written.String())
		}
	})
}

// Without its creation time, a finished file would be taken for a new log that got its inode number.
func TestAFoundFileKeepsItsCreationTimeWhenItMoves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, parts, _ := behind(t)
		want := creationTime(f.path + ".3")
		at, err := newFollower(Config{Path: f.path}).findSavedFile(&parts[0])
		f.must(err)
		f.shift(false)
		if !at.born.Equal(want) {
			t.Errorf("created at %v, want %v", at.born, want)
		}
	})
}
