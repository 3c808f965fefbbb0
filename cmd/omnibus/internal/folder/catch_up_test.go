package folder

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
)

func TestCheckUnsentFiles_WaitsForEachLogOnce(t *testing.T) {
	for name, c := range map[string]struct {
		step  func(n int, own, other *fileEntry)
		warns bool
	}{
		"one of two logs is always busy": {func(n int, own, other *fileEntry) { own.running, other.running = n%2 == 0, n%2 == 1 }, true},
		"another log has failed":         {func(_ int, _, other *fileEntry) { other.failure = "bad input" }, true},
		"its own log has failed":         {func(_ int, own, _ *fileEntry) { own.failure = "bad input" }, false},
		"another log is behind":          {func(_ int, _, other *fileEntry) { other.running = true }, false},
	} {
		t.Run(name, func(t *testing.T) {
			dir, said := t.TempDir(), ""
			write := func(name string) {
				if err := os.WriteFile(filepath.Join(dir, name), []byte(name+"\n"), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			write("app-a.log")
			write("app-b.log")
			notify := func(text string) { said += text }
			r, err := newRunner(Config{Patterns: []string{filepath.Join(dir, "*.log")}, Dir: t.TempDir(), Follow: true, Input: new(input.Options), Notify: notify})
			if err != nil {
				t.Fatal(err)
			}
			r.inventory = tail.NewInventory(tail.InventoryState{Since: 1, Capacity: 100}, notify)
			r.refreshSnapshot(true)
			write("app-a.log.bak")
			for n := range 6 {
				r.scan(false)
				for _, e := range r.entries {
					e.Seen, e.ran = e.now, true
				}
				c.step(n, r.byPath[filepath.Join(dir, "app-a.log")], r.byPath[filepath.Join(dir, "app-b.log")])
				if r.unsent.files == nil {
					r.unsent.listed = time.Time{} // a check is due
				}
				r.checkUnsentFiles()
			}
			if strings.Contains(said, "app-a.log.bak may have lines") != c.warns {
				t.Errorf("got %q", said)
			}
		})
	}
}
