//go:build perf

package drive

import (
	"testing"
	"time"
)

func TestPerfAlarmIsMuchLessLateThanAMillisecond(t *testing.T) {
	if late := lateness(t); late[len(late)/4] > 400*time.Microsecond { // a quarter: other programs may keep the processors busy
		t.Errorf("late by %v", late)
	}
}
