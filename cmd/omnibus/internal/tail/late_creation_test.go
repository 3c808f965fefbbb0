package tail

import (
	"os"
	"testing"
	"time"
)

func TestUnobservedAbsence(t *testing.T) {
	info, err := os.Stat(t.TempDir())
	if err != nil || ChangeTime(info) == 0 {
		t.Skip("no change time:", err)
	}
	rotation := time.Unix(0, ChangeTime(info))
	defer func(original func(string) time.Time) { creationTime = original }(creationTime)
	creationTime = func(string) time.Time { return rotation.Add(time.Hour) }
	for name, c := range map[string]struct {
		next      string
		neighbors *SiblingLogs
		want      time.Duration
	}{
		"the log":          {"app.log", nil, time.Hour},
		"a copy":           {"app.log-20260131", nil, 0},
		"observed in part": {"app.log", &SiblingLogs{ObservedSince: rotation.Add(time.Second)}, time.Second},
		"observed later":   {"app.log", &SiblingLogs{ObservedSince: rotation.Add(2 * time.Hour)}, time.Hour},
	} {
		f := newFollower(Config{Path: "app.log", Neighbors: c.neighbors})
		if got := f.unobservedAbsence(foundFile{info: info}, foundFile{name: c.next, info: info}); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
