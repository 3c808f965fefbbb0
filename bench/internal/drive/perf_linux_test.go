//go:build perf

package drive

import (
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

func TestPerfAlarmIsMuchLessLateThanAMillisecond(t *testing.T) {
	late := lateness(t)
	quartile := late[len(late)/4] // other programs may keep the processors busy
	testutil.Goal(t, quartile <= 400*time.Microsecond, "late by %v, want at most 400 µs", quartile)
}
