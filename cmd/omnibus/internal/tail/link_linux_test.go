package tail

import (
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
