package produce

import (
	"errors"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestWatchWorkingFolder_WarnsOnceIfRelativeNamesLeadToTheOldFolder(t *testing.T) {
	for name, want := range map[string]int{"app.log": 1, "/var/log/app.log": 0} {
		dir := t.TempDir()
		t.Chdir(dir)
		synctest.Test(t, func(t *testing.T) {
			var before, after strings.Builder
			watchWorkingFolder([]string{name}, &before)()
			stop := watchWorkingFolder([]string{name}, &after)
			time.Sleep(time.Minute)
			if err := errors.Join(os.Rename(dir, dir+".old"), os.Mkdir(dir, 0o700)); err != nil {
				t.Error(err)
			}
			time.Sleep(time.Minute)
			if stop(); before.Len() > 0 || strings.Count(after.String(), dir+" was replaced") != want {
				t.Errorf("%s: got %q, then %q", name, &before, &after)
			}
		})
	}
}
