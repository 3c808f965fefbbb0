package tail

import (
	"bytes"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestFollower_WarnsOfALogThatKeepsLinesOfItsBackup(t *testing.T) {
	for _, test := range []struct {
		backup string
		kept   int // of 300 lines
	}{{".bak", 299}, {".20260131", 299}, {".1", 100}, {".1", 3}, {".1", 0}} {
		synctest.Test(t, func(t *testing.T) {
			f := newFolder(t)
			f.needsUnixRemoval()
			f.write(300)
			p, err := start(f, nil)
			f.must(err)
			time.Sleep(time.Second)
			kept := bytes.Join(bytes.SplitAfter(f.written.Bytes(), []byte("\n"))[300-test.kept:], nil)
			f.must(os.WriteFile(f.path+test.backup, f.written.Bytes(), 0o600))
			f.must(os.WriteFile(f.path+"-new", append(kept, "new\n"...), 0o600))
			f.must(os.Rename(f.path+"-new", f.path))
			time.Sleep(2 * errorGracePeriod)
			if p.kill(nil, nil); strings.Contains(strings.Join(p.told, ""), "lines are sent twice") != (test.kept > 0) {
				t.Errorf("%+v: got the messages %q", test, p.told)
			}
		})
	}
}
