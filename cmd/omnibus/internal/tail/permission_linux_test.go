package tail

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// dropPrivileges makes the calling goroutine open files as another user than root, who may read every file.
func (f *folder) dropPrivileges() (restore func()) {
	if os.Getuid() != 0 {
		return func() {}
	}
	for path := f.path; path != filepath.Dir(filepath.Dir(filepath.Dir(f.path))); path = filepath.Dir(path) {
		f.must(os.Chmod(path, 0o755))
	}
	runtime.LockOSThread()
	f.must(syscall.Setfsuid(65534))
	return func() {
		syscall.Setfsuid(0)
		runtime.UnlockOSThread()
	}
}

func TestAFileThatMayNotBeReadIsNotTakenForAMissingOne(t *testing.T) {
	f := newFolder(t)
	f.write(1)
	begun, err := IdentifyByContent(Config{Path: f.path})
	f.must(err)
	f.rename()
	f.reopen()
	f.write(1)
	f.must(os.Chmod(f.path+".1", 0))
	defer f.dropPrivileges()()
	if _, err := Follow(Config{Path: f.path}, []SavedFile{begun}); err == nil || !strings.Contains(err.Error(), "app.log.1: permission denied") {
		t.Errorf("got %v, want it to name the file", err)
	}
}

func TestFollower_NamesAFolderThatItMayNotList(t *testing.T) {
	const denied = "old: permission denied"
	f := newFolder(t)
	f.write(1)
	begun, err := IdentifyByContent(Config{Path: f.path})
	f.must(err)
	var messages strings.Builder
	running, err := Follow(Config{Path: f.path, ExitAtEnd: true, Notify: func(text string) { messages.WriteString(text) }}, nil)
	f.must(err)
	defer running.CloseFromReader()
	running.ObservePath()
	first, err := running.Open()
	f.must(err)
	first.Read(make([]byte, 100))
	first.Close()

	old := filepath.Join(filepath.Dir(f.path), "old")
	f.must(os.Mkdir(old, 0o300))
	defer os.Chmod(old, 0o700)
	f.must(os.Rename(f.path, filepath.Join(old, "app.log.1")))
	f.reopen()
	f.write(1)
	defer f.dropPrivileges()()
	second, err := running.Open()
	f.must(err)
	if second.Close(); !strings.Contains(messages.String(), denied) {
		t.Errorf("a running follower says %q", messages.String())
	}
	if _, err := Follow(Config{Path: f.path}, []SavedFile{begun}); err == nil || !strings.Contains(err.Error(), denied) {
		t.Errorf("a new follower returns %v", err)
	}
}

func TestFollower_NamesWhatItMayNotReadAfterAnEmptyLog(t *testing.T) {
	for copied, denied := range map[string]string{"app.log.1": "app.log.1", "old/app.log.1": "old"} {
		t.Run(denied, func(t *testing.T) {
			f := newFolder(t)
			dir := filepath.Dir(f.path)
			f.must(os.Mkdir(filepath.Join(dir, "old"), 0o755))
			begun, err := IdentifyByContent(Config{Path: f.path})
			f.must(err)
			f.write(1)
			f.must(os.WriteFile(filepath.Join(dir, copied), f.written.Bytes(), 0o644))
			f.must(os.WriteFile(f.path, []byte("after the truncation\n"), 0o644))
			for _, name := range []string{copied, filepath.Dir(copied)} {
				f.must(os.Chtimes(filepath.Join(dir, name), time.Time{}, begun.Since.Add(time.Second)))
			}
			f.must(os.Chmod(filepath.Join(dir, denied), 0))
			defer os.Chmod(filepath.Join(dir, denied), 0o700)
			defer f.dropPrivileges()()
			var messages strings.Builder
			follower, err := Follow(Config{Path: f.path, ExitAtEnd: true, Notify: func(text string) { messages.WriteString(text) }}, []SavedFile{begun})
			if err == nil {
				defer follower.CloseFromReader()
				file, err := follower.Open()
				f.must(err)
				file.Close()
			}
			if got := fmt.Sprint(err, &messages); !strings.Contains(got, denied+": permission denied") {
				t.Errorf("got %q", got)
			}
		})
	}
}

func TestAFileThatCouldNotBeReadIsReadOrReported(t *testing.T) {
	for _, deleted := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			f := newFolder(t)
			f.write(1)
			begun, err := IdentifyByContent(Config{Path: f.path})
			f.must(err)
			var messages strings.Builder
			run := func(finished []FinishedFile) []FinishedFile {
				config := Config{Path: f.path, ExitAtEnd: true, Finished: finished, Notify: func(text string) { messages.WriteString(text) }}
				follower, err := Follow(config, []SavedFile{begun})
				f.must(err)
				defer follower.CloseFromReader()
				for file, err := follower.Open(); err == nil; file, err = follower.Open() {
					io.Copy(io.Discard, file)
					file.Close()
				}
				return follower.FinishedFiles()
			}
			f.nextLog()
			f.nextLog()
			f.must(errors.Join(os.Chmod(f.path+".2", 0o644), os.Chmod(f.path+".1", 0)))
			restore := f.dropPrivileges()
			finished := run(nil)
			restore()
			if f.must(os.Chmod(f.path+".1", 0o600)); deleted {
				f.must(os.Rename(f.path+".2", f.path+".1"))
			}
			if run(finished); strings.Contains(messages.String(), "could not be read, and is gone") != deleted {
				t.Errorf("deleted %v: got %q", deleted, &messages)
			}
		})
	}
}

func TestFollower_NamesAFolderBetweenTwoTargetsThatItMayNotList(t *testing.T) {
	dir := t.TempDir()
	l := &linked{T: t, dir: dir, path: filepath.Join(dir, "app.log"), now: time.Now()}
	l.day("2026/12/01/a.log", 2)
	l.leadTo("2026/12/01/a.log")
	f := &folder{T: t, path: l.path}
	job := newCron(f)
	job.run()
	l.day("2026/12/02/a.log", 1)
	l.day("2026/12/03/a.log", 0)
	l.leadTo("2026/12/03/a.log")
	f.must(filepath.WalkDir(dir, func(path string, _ os.DirEntry, _ error) error { return os.Chmod(path, 0o755) }))
	denied := filepath.Join(dir, "2026/12/02")
	f.must(os.Chmod(denied, 0))
	defer os.Chmod(denied, 0o700)
	defer f.dropPrivileges()()
	_, messages := job.run()
	f.wantMessage(messages, denied+": permission denied")
}

func TestReportOtherOwner(t *testing.T) {
	f := newFolder(t)
	var told []string
	if ReportOtherOwner([]string{f.path}, collect(&told)); len(told) > 0 {
		t.Errorf("the owner got %q", told)
	}
	if os.Geteuid() == 0 {
		f.must(syscall.Seteuid(65534))
		defer syscall.Seteuid(0)
	}
	ReportOtherOwner([]string{"/"}, collect(&told))
	f.wantMessage(told, "belongs to another user")
}

// A file may have been deleted before the first start, so a run that keeps running needs the warning too.
func TestReportFirstStart_NamesAnotherOwner(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("this needs root")
	}
	f := newFolder(t)
	defer f.dropPrivileges()()
	f.must(syscall.Seteuid(65534))
	defer syscall.Seteuid(0)
	var told []string
	ReportFirstStart(Config{Path: f.path, Notify: collect(&told)})
	f.wantMessage(told, "belongs to another user")
}
