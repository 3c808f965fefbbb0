package tail

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// Each job writes its line when it ends.
func TestFollow_ReadsOrNamesTargetsWhoseNamesHaveNoOrder(t *testing.T) {
	for lifetime, want := range map[time.Duration]string{0: "x\nq\n", 5 * time.Second: "x\nb\nq\n"} {
		synctest.Test(t, func(t *testing.T) {
			f := newFolder(t)
			f.needs("creation times", !creationTime(f.path).IsZero())
			job := func(id string, lifetime time.Duration) {
				name := filepath.Join(filepath.Dir(f.path), "run-"+id+".log")
				f.tick()
				f.must(os.WriteFile(name, nil, 0o600))
				f.must(os.Remove(f.path))
				f.must(os.Symlink(name, f.path))
				time.Sleep(lifetime)
				f.appendTo(name, id+"\n")
			}
			job("x", 0)
			p, err := start(f, nil)
			f.must(err)
			time.Sleep(2050 * time.Millisecond)
			job("b", lifetime)
			job("q", lifetime)
			time.Sleep(5 * time.Second)
			_, texts := p.kill(nil, nil)
			if named := strings.Contains(strings.Join(p.told, " "), "run-b.log"); strings.Join(texts, "") != want || named != (lifetime == 0) {
				t.Errorf("jobs of %v: read %q, with the messages %q", lifetime, texts, p.told)
			}
		})
	}
}

func TestAWaitingFileThatExpiresIsReportedWhateverItsName(t *testing.T) {
	for _, names := range [][3]string{{"app-1798761600.log", "app-1798765200.log", "app-1798768800.log"}, {"app.log.Mon", "app.log.Tue", "app.log"}} {
		dir := t.TempDir()
		l := &linked{T: t, dir: dir, path: filepath.Join(dir, "app.log"), now: time.Now()}
		l.day(names[0], 3)
		l.leadTo(names[0])
		saved, err := IdentifyByContent(Config{Path: l.path})
		l.must(err)
		l.must(os.Remove(l.path))
		l.day(names[1], 2)
		if l.day(names[2], 1); names[2] != "app.log" {
			l.leadTo(names[2])
		} else {
			saved.LinkTarget = ""
		}
		f, err := Follow(Config{Path: l.path, ExitAtEnd: true, Notify: func(string) {}}, []SavedFile{saved})
		l.must(err)
		l.must(os.Remove(filepath.Join(dir, names[1])))
		for file, err := f.Open(); err == nil; file, err = f.Open() {
			io.Copy(io.Discard, file)
			file.Close()
		}
		if f.CloseFromReader(); len(f.Losses()) != 1 {
			t.Errorf("%s: lost %+v", names[1], f.Losses())
		}
	}
}
