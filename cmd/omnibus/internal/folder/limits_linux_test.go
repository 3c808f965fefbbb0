package folder

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
)

func TestLimits_HeldFilesLeaveDescriptorsForWatches(t *testing.T) {
	limits := limitsFor(64)
	for _, c := range []struct {
		logs, watches int
		warns         bool
	}{
		{limits.idle - limits.watchReserve, limits.watchReserve, false},
		{limits.idle, 1, true},
		{1, limits.idle, true},
	} {
		dir := t.TempDir()
		var messages []string
		r, err := newRunner(Config{
			Patterns: []string{dir}, Dir: t.TempDir(), Follow: true, Input: new(input.Options), Notify: func(text string) { messages = append(messages, text) },
		})
		if err != nil {
			t.Fatal(err)
		}
		r.limits, r.descriptors, r.inventory = limits, limits.idle, tail.NewInventory(tail.InventoryState{}, r.Notify)
		create := func(dir string, n int) *os.File {
			file, err := os.Create(filepath.Join(dir, fmt.Sprintf("%c.log", 'a'+n)))
			if err != nil {
				t.Fatal(err)
			}
			return file
		}
		for n := range c.logs {
			create(dir, n).Close()
		}
		r.refreshSnapshot(true)
		r.queueDueEntries()
		for n := range c.watches {
			r.addWatch(tail.WatchLateWrites(create(t.TempDir(), n), 0))
		}
		if len(r.watches) != min(c.watches, limits.idle-1) || slices.Contains(messages, descriptorsWarning) != c.warns {
			t.Errorf("%+v: %d watches, and the messages %q", c, len(r.watches), messages)
		}
		r.closeWatches()
		r.result()
	}
}
