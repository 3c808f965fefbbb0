package tail

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// TestLogsThatAreRotatedToAnotherFolderAreRead rotates a log while it is read, and then between two runs.
func TestLogsThatAreRotatedToAnotherFolderAreRead(t *testing.T) {
	for name, c := range map[string]struct {
		names   [6]string // successive names of the log
		renamed bool      // each rotation renames all files, as with logrotate
		olddir  string
	}{
		"logrotate's olddir":      {[6]string{"old/app.log.1", "old/app.log.2", "old/app.log.3", "old/app.log.4", "old/app.log.5", "old/app.log.6"}, true, ""},
		"one that lies elsewhere": {[6]string{"../app.log.1", "../app.log.2", "../app.log.3", "../app.log.4", "../app.log.5", "../app.log.6"}, true, ".."},
		"a folder for each month": {[6]string{
			"2026-11/app-28.log", "2026-11/app-29.log", "2026-11/app-30.log", "2026-12/app-01.log", "2026-12/app-02.log", "2026-12/app-03.log",
		}, false, ""},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFolder(t)
				dir := filepath.Dir(f.path)
				f.path = filepath.Join(dir, "log", "app.log")
				f.must(os.Mkdir(filepath.Dir(f.path), 0o700))
				f.reopen()
				f.must(os.MkdirAll(filepath.Join(dir, "log", "other"), 0o700)) // folder of another log with the same name
				at := func(name string) string { return filepath.Join(dir, "log", name) }
				f.must(os.WriteFile(at("other/app.log"), nil, 0o600))
				rotations := 0
				rotate := func() {
					f.write(2)
					to := rotations
					if c.renamed {
						for i := rotations; i > 0; i-- {
							f.must(os.Rename(at(c.names[i-1]), at(c.names[i])))
						}
						to = 0
					}
					f.must(os.MkdirAll(filepath.Dir(at(c.names[to])), 0o700))
					f.must(os.Rename(f.path, at(c.names[to])))
					rotations++
					f.must(os.WriteFile(at(fmt.Sprintf("other/app.log.%d", rotations)), []byte("other\n"), 0o600))
					f.reopen()
				}
				if c.olddir != "" {
					f.olddir = at(c.olddir)
				}
				f.write(1)
				p, err := start(f, nil)
				f.must(err)
				time.Sleep(time.Second)
				for range 3 {
					rotate()
				}
				f.write(1)
				time.Sleep(10 * time.Second)
				told := p.told
				parts, texts := p.kill(nil, nil)
				for range 3 {
					rotate()
				}
				f.write(1)
				p, err = start(f, parts[len(parts)-1:])
				f.must(err)
				time.Sleep(10 * time.Second)
				_, rest := p.kill(nil, nil)
				got := strings.Join(append(texts[:len(texts)-1], rest...), "")
				if told = append(told, p.told...); got != f.written.String() || len(told) > 0 {
					t.Errorf("read %q, want %q; told %q", got, f.written.String(), told)
				}
			})
		})
	}
}

func TestGuessOlddir_IgnoresBackupsAndOtherLogs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		f.must(os.WriteFile(f.path+".1", []byte("old\n"), 0o600))
		f.must(os.Chtimes(f.path+".1", time.Time{}, time.Now())) // the fake clock is in the past, so it is older than the log
		p, err := start(f, nil)
		f.must(err)
		time.Sleep(time.Second + pollInterval/2)
		f.write(1)
		for name, text := range map[string]string{
			"backup/app.log.1": "old\n", "backup/app.log-20260101": f.written.String(), "other/app.log": "", "other/app.log.1": "other\n",
		} {
			name = filepath.Join(filepath.Dir(f.path), name)
			f.must(os.MkdirAll(filepath.Dir(name), 0o700))
			f.must(os.WriteFile(name, []byte(text), 0o600))
			f.must(os.Chtimes(name, time.Time{}, time.Now().AddDate(100, 0, 0)))
		}
		time.Sleep(time.Second)
		if _, texts := p.kill(nil, nil); strings.Join(texts, "") != f.written.String() || p.follower.oldKind != "" {
			t.Errorf("read %q, with rotated files in %q", texts, p.follower.oldKind)
		}
	})
}
