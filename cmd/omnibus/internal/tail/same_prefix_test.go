package tail

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestResume_FilesThatBeginAlike(t *testing.T) {
	for name, c := range map[string]struct {
		happens          func(f *folder, beside func(name string) string)
		want, told, gone string
	}{
		"the log is gone, and another log is beside it": {gone: "other.log", happens: func(f *folder, beside func(string) string) {
			f.must(os.WriteFile(beside("other.log"), []byte("id\nother\n"), 0o600))
			f.must(os.WriteFile(beside("new"), []byte("new\n"), 0o600))
			f.must(os.Rename(beside("new"), f.path))
		}},
		"the log is gone, and the next one begins alike": {want: "id\nnew\n", told: "is treated as the same log", happens: func(f *folder, beside func(string) string) {
			f.must(os.WriteFile(beside("new"), []byte("id\nnew\n"), 0o600))
			f.must(os.Rename(beside("new"), f.path))
		}},
		"the log has any other name": {want: "id\nline 0\nid\nnew\n", happens: func(f *folder, beside func(string) string) {
			if creationTime(f.path).IsZero() {
				f.Skip("the file system has no creation times")
			}
			f.must(os.WriteFile(beside("another.log"), []byte("id\nother\n"), 0o600))
			f.must(os.Rename(f.path, beside("saved")))
			f.must(os.WriteFile(f.path, []byte("id\nnew\n"), 0o600))
		}},
		"the log is copied to any other name and truncated": {want: "id\nline 0\nnew\n", told: "saved", happens: func(f *folder, beside func(string) string) {
			f.copyTo(f.path, beside("saved"))
			f.must(os.WriteFile(f.path, []byte("new\n"), 0o600))
		}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFolder(t)
				f.must(os.WriteFile(f.path, []byte("id\n"), 0o600))
				f.must(os.Chtimes(f.path, time.Time{}, time.Now()))
				part, err := IdentifyByContent(Config{Path: f.path})
				f.must(err)
				if part.Inode == 0 {
					t.Fatal("the file has no inode number")
				}
				f.write(1)
				f.file.Close()
				c.happens(f, func(name string) string { return filepath.Join(filepath.Dir(f.path), name) })
				p, err := start(f, []SavedFile{part})
				if _, gone := errors.AsType[*FileGoneError](err); gone && c.gone != "" && strings.Contains(err.Error(), c.gone) {
					return
				}
				f.must(err)
				time.Sleep(catchUpTime)
				_, texts := p.kill(nil, nil)
				if told := strings.Join(p.told, ""); strings.Join(texts, "") != c.want || (told == "") != (c.told == "") || !strings.Contains(told, c.told) {
					t.Errorf("read %q, want %q; told %q, want %q", texts, c.want, told, c.told)
				}
			})
		})
	}
}

func TestResume_RotationDuringTheSearchOfAnotherFolder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		f.write(1)
		part, err := IdentifyByContent(Config{Path: f.path})
		f.must(err)
		old := filepath.Join(filepath.Dir(f.path), "old")
		names := []string{filepath.Join(old, "app.log.1"), filepath.Join(old, "app.log.2")}
		f.must(os.Mkdir(old, 0o700))
		f.must(os.Rename(f.path, names[0]))
		f.reopen()
		follower, until := newFollower(Config{Path: f.path}), time.Now().Add(time.Second)
		listings := 0
		follower.readDir = func(name string) ([]os.DirEntry, error) {
			if name == old && time.Now().Before(until) {
				if listings++; listings%2 == 0 { // every other listing lacks the file, which is being renamed
					f.must(os.Rename(names[0], names[1]))
					names[0], names[1] = names[1], names[0]
					return nil, nil
				}
			}
			return os.ReadDir(name)
		}
		f.must(follower.resume([]SavedFile{part}))
		defer follower.Close()
		if follower.NextFileName() != names[0] {
			t.Errorf("found %s, want %s", follower.NextFileName(), names[0])
		}
	})
}

func TestFollow_InterruptEndsTheSearch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, parts, _ := behind(t)
		f.must(os.Remove(f.path + ".3"))
		interrupted, began := errors.New("interrupted"), time.Now()
		_, err := Follow(Config{Path: f.path, Interrupted: func() error { return interrupted }}, parts)
		if err != interrupted || time.Since(began) > 0 {
			t.Errorf("%v after %v", err, time.Since(began))
		}
	})
}

func TestFingerprint_Identifies(t *testing.T) {
	for text, want := range map[string]bool{
		"2026-01-31T06:10:00.123Z started\n": true,
		"[31/Jan/2026:06:10:00 +0000]\n":     true,
		"1/31/2026 6:10:00 AM\n":             true,
		"20260131_061000 started\n":          true,
		`{"ts":1769839800.5}`:                true,
		`{"ts":1769839800123}`:               true,
		"MariaDB 10.11.12 is starting\n":     false,
		"listening on 10.20.30.40:8080\n":    false,
		"heap: 8589934592 bytes\n":           false,
		"account 123456789012\n":             false,
	} {
		var sum Fingerprint
		if sum.Add([]byte(text)); sum.Identifies([]byte(text)) != want {
			t.Errorf("%q: want %v", text, want)
		}
	}
}
