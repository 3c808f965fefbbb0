package tail

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"
)

func TestARotationDoesNotHideThatALinkWasRecreated(t *testing.T) {
	for _, rotate := range []func(*folder){(*folder).nextLog, (*folder).copyAndCut} {
		synctest.Test(t, func(t *testing.T) {
			f, link := newFolder(t), filepath.Join(t.TempDir(), "app.log")
			f.write(2)
			f.must(os.Symlink(f.path, link))
			p, err := start(&folder{T: t, path: link}, nil)
			f.must(err)
			time.Sleep(time.Second + pollInterval/2)
			f.tick()
			f.must(errors.Join(os.Remove(link), os.Symlink(f.path, link)))
			rotate(f)
			time.Sleep(errorGracePeriod)
			p.kill(nil, nil)
			f.wantMessage(p.told, "was recreated or renamed")
		})
	}
}
