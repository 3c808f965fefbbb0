package producertest

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// startLog returns what a producer logs at its start with the journal in dir.
func startLog(r *rig, dir string) string {
	var log strings.Builder // Close waits for its lines
	config := journaledIn(dir)
	config.Logger = slog.New(slog.NewTextHandler(&log, nil))
	if err := r.open(config).Close(); err != nil {
		r.Error(err)
	}
	return log.String()
}

func TestJournal_WarnsOfATruncatedSegmentAfterAnOutage(t *testing.T) {
	dir := t.TempDir()
	inBubble(t, 1, journaledIn(dir), func(r *rig) {
		r.cluster.StopNode(1)
		for range 10 {
			if err := r.enqueue(record(strings.Repeat("x", 100))).Stored(r.Context()); err != nil {
				r.Fatal(err)
			}
		}
		now, cancel := context.WithCancel(r.Context())
		cancel()
		r.producer.Shutdown(now)
		segments, _ := filepath.Glob(filepath.Join(dir, "*.journal"))
		if err := errors.Join(os.Truncate(segments[len(segments)-1], 700), r.cluster.StartNode(1)); err != nil {
			r.Fatal(err)
		}
		if log := startLog(r, dir); !strings.Contains(log, "are missing from the journal") {
			r.Errorf("the log: %s", log)
		}
	})
}

// overlay writes the files of one folder over those of another, as tar and cp do.
func overlay(r *rig, from, to string, only func(name string) bool) {
	err := fs.WalkDir(os.DirFS(from), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || !only(name) {
			return err
		}
		content, err := os.ReadFile(filepath.Join(from, name))
		path := filepath.Join(to, name)
		return errors.Join(err, os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, content, 0o600))
	})
	if err != nil {
		r.Fatal(err)
	}
}

func TestJournal_WarnsOfABackupThatWasUnpackedOverIt(t *testing.T) {
	const warning = "are from different times"
	isData := func(name string) bool { return name != "journal.lock" }
	for name, c := range map[string]struct {
		restart, kill bool
		restored      func(name string) bool
	}{
		"the same process, closed":   {restored: isData},
		"the same process, killed":   {kill: true, restored: isData},
		"a later process, closed":    {restart: true, restored: isData},
		"a later process, killed":    {restart: true, kill: true, restored: isData},
		"only the checkpoint":        {restart: true, kill: true, restored: func(name string) bool { return name == "marks" }},
		"all files but no subfolder": {kill: true, restored: func(name string) bool { return isData(name) && !strings.Contains(name, "/") }},
	} {
		t.Run(name, func(t *testing.T) {
			dir, backup, killed := t.TempDir(), t.TempDir(), t.TempDir()
			inBubble(t, 1, journaledIn(dir), func(r *rig) {
				r.send(record("sent"))
				time.Sleep(time.Minute)
				if c.restart {
					r.producer.Close()
				}
				if overlay(r, dir, backup, isData); c.restart {
					r.producer = r.open(journaledIn(dir))
				}
				r.cluster.StopNode(1)
				if err := r.enqueue(record("waiting")).Stored(r.Context()); err != nil {
					r.Fatal(err)
				}
				synctest.Wait()
				overlay(r, dir, killed, isData)
				r.producer.Shutdown(r.within(0))
				if c.kill {
					dir = killed
				}
				overlay(r, backup, dir, c.restored)
				if err := r.cluster.StartNode(1); err != nil {
					r.Fatal(err)
				}
				if log := startLog(r, dir); !strings.Contains(log, warning) {
					r.Errorf("the first start logs: %s", log)
				}
				for _, dir := range []string{dir, backup} {
					if log := startLog(r, dir); strings.Contains(log, warning) {
						r.Errorf("a false warning: %s", log)
					}
				}
			})
		})
	}
}

// Two copies of a journal give the same positions to different records.
func TestJournal_DoesNotUseTheCheckpointOfAnotherCopy(t *testing.T) {
	for starts := 1; starts <= 2; starts++ {
		eachKindOfJournal(t, func(c *copies) {
			c.life(c.dir, "first", 10)
			other := c.copy(c.dir)
			for i := range starts {
				c.life(other, fmt.Sprint("other", i, "-"), 30)
			}
			c.cluster.StopNode(1)
			p := c.open(c.config(c.dir))
			c.write(p, "waiting", 20)
			p.Shutdown(c.within(time.Minute))
			overlay(c.rig, other, c.dir, func(name string) bool { return name == "marks" })
			if err := c.cluster.StartNode(1); err != nil {
				c.Fatal(err)
			}
			c.life(c.dir, "last", 10)
			c.judge()
		})
	}
}

func TestJournal_WarnsOfAnOlderSegmentAlsoIfAllWasSent(t *testing.T) {
	dir, backup := t.TempDir(), t.TempDir()
	isSegment := func(name string) bool { return strings.HasSuffix(name, ".journal") }
	inBubble(t, 1, journaledIn(dir), func(r *rig) {
		r.send(record("before"))
		time.Sleep(time.Minute)
		overlay(r, dir, backup, isSegment)
		r.send(record("after"))
		r.producer.Close()
		overlay(r, backup, dir, isSegment)
		if log := startLog(r, dir); !strings.Contains(log, "are from different times") {
			r.Errorf("the start logs: %s", log)
		}
	})
}

func TestJournal_WarnsOnceOfARestoredCopy(t *testing.T) {
	const warning = "was copied or restored"
	dir, restored := t.TempDir(), t.TempDir()
	if sysfile.CreationTime(dir).IsZero() {
		t.Skip("the file system has no creation times")
	}
	inBubble(t, 1, journaledIn(dir), func(r *rig) {
		r.send(record("sent"))
		r.producer.Close()
		overlay(r, dir, restored, func(string) bool { return true })
		backedUp := sysfile.CreationTime(dir).Add(-time.Second)
		if err := os.Chtimes(filepath.Join(restored, "marks"), backedUp, backedUp); err != nil {
			r.Fatal(err)
		}
		if log := startLog(r, restored); !strings.Contains(log, warning) {
			r.Errorf("the first start logs: %s", log)
		}
		for _, dir := range []string{dir, restored} {
			if log := startLog(r, dir); strings.Contains(log, warning) {
				r.Errorf("a false warning: %s", log)
			}
		}
	})
}
