package tail

import (
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

func TestABusyRotatedFileDelaysTheNextOneForALimitedTime(t *testing.T) {
	for name, c := range map[string]struct {
		rotations int
		busy      time.Duration
		waits     bool
	}{
		"the writer stops":     {1, oldWriterWaitMax / 2, true},
		"the writer continues": {1, oldWriterWaitMax + 10*time.Second, false},
		"a further rotation":   {2, oldWriterWaitMax / 2, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFolder(t)
				f.needs("watches of rotated files", keepsRotatedOpen)
				f.write(2)
				old, err := sysfile.OpenFile(f.path, os.O_WRONLY|os.O_APPEND, 0)
				f.must(err)
				defer old.Close()
				p, err := start(f, nil)
				f.must(err)
				time.Sleep(pollInterval / 2)
				f.nextLog()
				for i := range c.busy / pollInterval {
					if i == 100 && c.rotations > 1 {
						f.nextLog()
					}
					_, err := old.WriteString("old\n")
					f.must(err)
					time.Sleep(pollInterval)
				}
				time.Sleep(2 * errorGracePeriod)
				_, texts := p.kill(nil, nil)
				text := strings.Join(texts, "")
				if got := strings.ReplaceAll(text, "old\n", ""); got != f.written.String() {
					t.Errorf("read %q, want %q", got, f.written.String())
				}
				complete := strings.Count(text, "old\n") == int(c.busy/pollInterval)
				if complete != c.waits || complete != (len(p.follower.Losses()) == 0) || !strings.Contains(strings.Join(p.told, ""), "the new log waits") {
					t.Errorf("the old file is complete: %v; told %q", complete, p.told)
				}
			})
		})
	}
}
