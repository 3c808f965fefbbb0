//go:build linux

package tail

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/logtest"
)

func TestFollow_ReportsABacklogThatDisappears(t *testing.T) {
	for name, test := range map[string]struct {
		change func(f *folder)
		losses int
	}{
		"a rotated file is deleted":    {func(f *folder) { f.must(os.Remove(f.path + ".1")) }, 1},
		"a rotated file is emptied":    {func(f *folder) { f.must(os.Truncate(f.path+".1", 0)) }, 1},
		"a rotated file is compressed": {func(f *folder) { f.gzip(f.path + ".1") }, 0},
		"the log is deleted":           {func(f *folder) { f.must(os.Remove(f.path)) }, 1},
		"the log is overwritten":       {func(f *folder) { f.must(os.Truncate(f.path, 0)); f.write(2) }, 1},
		"the log is rotated":           {(*folder).nextLog, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFolder(t)
				f.write(2)
				job := newCron(f)
				f.nextLog()
				f.nextLog()
				killed, err := Follow(Config{Path: f.path, Notify: func(string) {}}, []SavedFile{job.part})
				f.must(err)
				job.finished = killed.FinishedFiles()
				killed.Close()
				test.change(f)
				for _, want := range []int{test.losses, 0} {
					if losses, told := job.run(); len(losses) != want {
						t.Errorf("got the losses %v, want %d; messages: %q", losses, want, told)
					}
				}
			})
		})
	}
}

func TestFollow_NamesANewRotatedFileWithAnOldTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		f.write(2)
		job := newCron(f)
		job.run()
		f.must(os.WriteFile(f.path+"-20260131", []byte("put back\n"), 0o600))
		f.must(os.Chtimes(f.path+"-20260131", time.Time{}, job.part.Since.Add(-time.Hour)))
		if _, told := job.run(); len(told) != 1 || !strings.Contains(told[0], "-20260131") {
			t.Errorf("got the messages %q", told)
		}
	})
}

func TestFollow_NamesADatedCopyOfALogThatIsEmptyAtEachRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		job := newCron(f)
		job.run()
		f.tick()
		f.write(2)
		copied := filepath.Join(filepath.Dir(f.path), "archive", "2026-01-31.log")
		f.must(os.Mkdir(filepath.Dir(copied), 0o700))
		f.must(os.WriteFile(copied, f.written.Bytes(), 0o600))
		f.must(os.Truncate(f.path, 0))
		if _, told := job.run(); !strings.Contains(strings.Join(told, ""), copied) {
			t.Errorf("got the messages %q", told)
		}
	})
}

func TestFollow_ReportsALogThatAnEarlierProcessSawButDidNotRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		f.write(2)
		job := newCron(f)
		stopped, err := Follow(Config{Path: f.path, Notify: func(string) {}}, []SavedFile{job.part})
		f.must(err)
		stopped.ObservePath()
		f.nextLog()
		stopped.ObservePath()
		job.finished = stopped.FinishedFiles()
		stopped.Close()
		f.must(os.Remove(f.path))
		if losses, told := job.run(); len(losses) != 1 {
			t.Errorf("got the losses %v, want 1; messages: %q", losses, told)
		}
	})
}

func TestFollow_ReportsAnUnreadEndThatIsCutOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		f.write(2000)
		job := newCron(f)
		running, err := Follow(Config{Path: f.path, ExitAtEnd: true, Notify: func(string) {}}, []SavedFile{job.part})
		f.must(err)
		file, err := running.OpenFile()
		f.must(err)
		defer running.CloseFromReader()
		defer file.Close()
		job.part.LocationHints = running.Hints()
		f.must(os.Truncate(f.path, 2*headBytes))
		if io.Copy(io.Discard, file); len(running.Losses()) != 1 {
			t.Errorf("the running follower has the losses %v, want 1", running.Losses())
		}
		for _, want := range []int{1, 0} {
			if losses, _ := job.run(); len(losses) != want {
				t.Errorf("a later run has the losses %v, want %d", losses, want)
			}
		}
	})
}

func TestAnUnreadableFileIsForgottenUnlessItWasTruncated(t *testing.T) {
	for text, want := range map[string]int{"1\n2\n3\n": 0, "3\n4\n": 1, "3\n": 1} {
		name, modified := t.TempDir()+"/app.log", time.Now()
		write := func(text string) foundFile {
			modified = modified.Add(time.Minute)
			err := errors.Join(os.WriteFile(name, []byte(text), 0o600), os.Chtimes(name, modified, modified))
			info, statErr := os.Stat(name)
			if err != nil || statErr != nil {
				t.Fatal(err, statErr)
			}
			return foundFile{name: name, info: info}
		}
		var files finishedFiles
		files.recordUnreadable(write("1\n2\n"))
		if files.forgetUnreadable(write(text)); len(files.waiting) != want {
			t.Errorf("with %q: %+v", text, files.waiting)
		}
	}
}

func TestReportLostBacklog_ClaimsNoLossOfAFileThatGrewBeforeItWasRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, told := newFolder(t), []string(nil)
		f.write(2)
		config := Config{Path: f.path, ExitAtEnd: true, Notify: func(string) {}}
		saved, err := IdentifyByContent(config)
		f.must(err)
		f.nextLog()
		follower, err := Follow(config, []SavedFile{saved})
		f.must(err)
		f.tick()
		f.write(2)
		for range 2 {
			config.Finished = follower.FinishedFiles()
			file, err := follower.OpenFile()
			f.must(err)
			io.Copy(io.Discard, file)
			saved = file.Position().SavedFile
			file.Close()
		}
		follower.CloseFromReader()
		f.must(os.Truncate(f.path, 0))
		config.Notify = collect(&told)
		if ReportLostBacklog(config, saved, saved.Since); len(told) != 1 || !strings.Contains(told[0], "unless it has grown and was read since") {
			t.Errorf("told %q", told)
		}
	})
}

func TestReportLostBacklog_FindsAFileThatIsRotatedDuringTheSearch(t *testing.T) {
	for access, done := 0, false; !done; access++ {
		f, told := newFolder(t), []string(nil)
		f.write(2)
		waiting, err := IdentifyByContent(Config{Path: f.path})
		f.must(err)
		f.nextLog()
		left := access
		logtest.OnAccess(t, filepath.Dir(f.path), func() {
			if left--; left == -1 {
				f.nextLog()
			}
		})
		ReportLostBacklog(Config{Path: f.path, Finished: AddToBacklog(nil, waiting), Notify: collect(&told)}, SavedFile{}, time.Time{})
		if done = left >= 0; len(told) > 0 {
			t.Errorf("rotated at access %d: told %q", access, told)
		}
	}
}

func TestReportLostBacklog_FindsAFileThatTheCallerSendsFromASubfolder(t *testing.T) {
	f, told := newFolder(t), []string(nil)
	f.write(2)
	waiting, err := IdentifyByContent(Config{Path: f.path})
	f.must(err)
	moved := filepath.Join(filepath.Dir(f.path), "old", filepath.Base(f.path)+".1")
	f.must(os.Mkdir(filepath.Dir(moved), 0o700))
	f.must(os.Rename(f.path, moved))
	never := func(string) bool { return false }
	ReportLostBacklog(Config{Path: f.path, Finished: AddToBacklog(nil, waiting), Notify: collect(&told), Neighbors: &SiblingLogs{
		Listings: new(DirCache), Excludes: never, Tracks: never,
		Selects: func(string) bool { return true }, Foreign: func(name string, _ os.FileInfo) bool { return name == moved },
	}}, SavedFile{}, time.Time{})
	if len(told) > 0 {
		t.Errorf("told %q", told)
	}
}

func TestAFinishedFileThatMayBeInAnUnlistableFolderGetsAWarning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, told := newFolder(t), []string(nil)
		f.write(2)
		old := filepath.Join(filepath.Dir(f.path), "old")
		f.must(os.Mkdir(old, 0o700))
		moved := FinishedFile{Fingerprint: Fingerprint{Bytes: 1}}
		follower, err := Follow(Config{Path: f.path, ExitAtEnd: true, Finished: []FinishedFile{moved}, Notify: collect(&told)}, nil)
		f.must(err)
		defer follower.CloseFromReader()
		follower.readDir = func(name string) ([]os.DirEntry, error) {
			if name == old {
				return nil, os.ErrPermission
			}
			return os.ReadDir(name)
		}
		file, err := follower.Open()
		f.must(err)
		defer file.Close()
		io.Copy(io.Discard, file)
		f.wantMessage(told, "late lines in it are missing")
	})
}

func TestAnUnlistableFolderGetsAWarningIfTheLogHadOnlyOneLine(t *testing.T) {
	for lines, want := range map[int]int{1: 1, 2: 0} {
		f, told := newFolder(t), []string(nil)
		f.write(lines)
		saved := new(SavedFile)
		saved.Add(f.written.Bytes())
		f.write(1)
		follower := newFollower(Config{Path: f.path, Notify: collect(&told)})
		follower.resolveSymlinks()
		follower.readDir = func(string) ([]os.DirEntry, error) { return nil, os.ErrPermission }
		log := follower.newReadSet().log
		log.part = saved
		if follower.reportMissingFiles(log, false, false); len(told) != want {
			t.Errorf("after %d lines: told %q", lines, told)
		}
	}
}

func TestReportLostBacklog_FindsAFileThatIsSentAsOneOfItsOwn(t *testing.T) {
	for name, want := range map[string]int{"app.log.1": 0, "app-2.log": 1} {
		path, told := filepath.Join(t.TempDir(), "app.log"), []string(nil)
		if err := os.WriteFile(filepath.Join(filepath.Dir(path), name), []byte("1\n2\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		var waiting SavedFile
		waiting.Add([]byte("1\n"))
		always := func(string) bool { return true }
		ReportLostBacklog(Config{Path: path, Finished: AddToBacklog(nil, waiting), Notify: collect(&told), Neighbors: &SiblingLogs{
			Listings: new(DirCache), Selects: always, Tracks: always, Excludes: func(string) bool { return false },
			Foreign: func(string, os.FileInfo) bool { return true },
		}}, SavedFile{}, time.Time{})
		if len(told) != want {
			t.Errorf("with %s: told %q", name, told)
		}
	}
}
