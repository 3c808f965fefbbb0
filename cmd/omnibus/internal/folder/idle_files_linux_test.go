package folder

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
)

// newIdleRunner returns a follower whose only log is stored.
func newIdleRunner(t *testing.T) (r *runner, log string) {
	log = filepath.Join(t.TempDir(), "app.log")
	if err := os.WriteFile(log, []byte("1\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	r, err := newRunner(Config{Patterns: []string{log + "*"}, Dir: t.TempDir(), Follow: true, Input: new(input.Options), Notify: func(string) {}})
	if err != nil {
		t.Fatal(err)
	}
	r.inventory = tail.NewInventory(tail.InventoryState{}, r.Notify)
	r.refreshSnapshot(true)
	e := r.byPath[log]
	t.Cleanup(func() { r.closeIdleFile(e) })
	e.Seen, e.Pending, e.wake = e.now, false, false
	if r.queueDueEntries(); !r.idle.has(e.index) || len(r.queue) > 0 {
		t.Fatalf("the log is not idle: %+v", e)
	}
	return r, log
}

func TestIdleFiles_EachChangeCausesASession(t *testing.T) {
	for name, change := range map[string]func(log string) error{
		"longer":         func(log string) error { return os.WriteFile(log, []byte("1\n2\n"), 0) },
		"truncated":      func(log string) error { return os.Truncate(log, 0) },
		"another time":   func(log string) error { return os.Chtimes(log, time.Time{}, time.Unix(1, 0)) },
		"deleted":        os.Remove,
		"a rotated file": func(log string) error { return os.WriteFile(log+".1", nil, 0o600) },
	} {
		t.Run(name, func(t *testing.T) {
			r, log := newIdleRunner(t)
			e := r.byPath[log]
			if !r.idle.poll(e.index) {
				t.Error("a poll without a change has ended the idle state")
			}
			if err := change(log); err != nil {
				t.Fatal(err)
			}
			if idle := r.idle.poll(e.index); idle != (name == "a rotated file") { // only a snapshot shows that
				t.Errorf("idle after the change: %t", idle)
			}
			r.scan(false)
			if r.queueDueEntries(); !e.queued || r.idle.has(e.index) {
				t.Errorf("queued: %t, idle: %t", e.queued, r.idle.has(e.index))
			}
		})
	}
}
