package tail

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
)

// addForeign appends a line to a file of another program in the log's folder.
func (f *folder) addForeign(name string) string {
	f.tick()
	name = filepath.Join(filepath.Dir(f.path), name)
	text, _ := os.ReadFile(name)
	f.must(os.WriteFile(name, fmt.Appendf(text, "foreign %d\n", f.lines), 0o600))
	f.tick()
	return name
}

func TestFollow_LeavesOutANumberedLog(t *testing.T) {
	for _, c := range []struct {
		other, rotated string
		both           bool // the other log is rotated too
		lines          int  // at the first run
	}{
		{"app-2", "-2026-12-2%d", true, 1}, {"app-2", "-2026-12-2%d", false, 1}, {"app.2", ".2026122%d", false, 1},
		{"app-8080", "-2%d-12-2026", true, 1}, {"app-2", ".%d", true, 1}, {"app-2", ".%d", false, 1}, {"app_1", "_2026122%d", false, 0},
	} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFolder(t)
				if c.lines == 0 && creationTime(f.path).IsZero() {
					t.Skip("without creation times, an empty file is not recognized")
				}
				f.write(c.lines)
				f.addForeign(c.other + ".log")
				f.addForeign(c.other + ".log")
				job := newCron(f)
				job.run()
				for day := range 4 {
					other, suffix := f.addForeign(c.other+".log"), fmt.Sprintf(c.rotated, day+1)+".log"
					f.write(1)
					if f.moveLogTo("app" + suffix); c.both {
						f.must(os.Rename(other, strings.TrimSuffix(other, ".log")+suffix))
					}
					if f.addForeign(c.other + ".log"); day == 2 {
						continue
					}
					if _, told := job.run(); len(told) > 0 || job.text.String() != f.written.String() {
						t.Fatalf("day %d: read %q, told %q", day, &job.text, told)
					}
				}
			})
		})
	}
}

func TestFollow_KnowsARotatedFileThatWasSentAsItsOwn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		f.write(1)
		late := f.moveLogTo("app.1.log")
		var told []string
		never := func(string) bool { return false }
		config := Config{Path: f.path, ExitAtEnd: true, Notify: func(text string) { told = append(told, text) }, Neighbors: &SiblingLogs{
			Tracks:   func(string) bool { return false },
			Listings: new(DirCache), Selects: never, Excludes: never, Foreign: func(name string, _ os.FileInfo) bool { return name == late },
		}}
		saved, err := IdentifyByContent(config)
		f.must(err)
		f.must(os.Rename(late, strings.Replace(late, ".1.", ".2.", 1)))
		late = ""
		f.moveLogTo("app.1.log")
		follower, err := Follow(config, []SavedFile{saved})
		f.must(err)
		defer follower.CloseFromReader()
		file, err := follower.Open()
		f.must(err)
		defer file.Close()
		for buffer := make([]byte, 100); err == nil; {
			_, err = file.Read(buffer)
		}
		if len(told) > 0 {
			t.Errorf("told %q", told)
		}
	})
}

func TestFollow_DoesNotNameALogThatWasRotatedMeanwhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		f.write(1)
		job := newCron(f)
		job.run()
		other := f.addForeign("app2.log")
		f.must(os.Rename(other, other+".1"))
		f.addForeign("app2.log")
		f.nextLog()
		if _, told := job.run(); len(told) > 0 {
			t.Errorf("told %q", told)
		}
	})
}

func TestANumberedLogIsNoRotatedFileWhileItsArchiveIsRead(t *testing.T) {
	f := newFolder(t)
	folder := filepath.Dir(f.path)
	archive := filepath.Join(folder, "app.2.20261221.log.gz")
	for _, name := range []string{filepath.Join(folder, "app.2.log"), archive} {
		f.must(os.WriteFile(name, nil, 0o600))
	}
	isRead := func(name string, _ os.FileInfo) bool { return name == archive }
	follower := newFollower(Config{Path: f.path, Neighbors: &SiblingLogs{Listings: new(DirCache), Foreign: isRead}})
	follower.resolved = f.path
	if rotated := follower.listRotatedNames(folder); len(rotated) > 0 {
		t.Errorf("%s counts as a rotated file", rotated[0].name)
	}
}
