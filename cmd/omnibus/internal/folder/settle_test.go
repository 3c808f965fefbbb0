package folder

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestIsSettled_WarnsOfAFileThatKeepsChanging(t *testing.T) {
	for pause, want := range map[time.Duration]int{settleTime / 2: 1, 2 * settleTime: 0} {
		synctest.Test(t, func(t *testing.T) {
			r, e, warnings := new(runner), new(fileEntry), 0
			r.Notify = func(string) { warnings++ }
			for size := range int64(100) {
				e.recordPathState(pathState{fileStat: fileStat{Size: size, Modified: time.Now().UnixNano()}})
				r.isSettled(e)
				time.Sleep(pause)
			}
			if warnings != want {
				t.Errorf("a write each %v: %d warnings, want %d", pause, warnings, want)
			}
		})
	}
}
