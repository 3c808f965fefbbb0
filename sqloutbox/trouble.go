package sqloutbox

import (
	"log/slog"
	"time"
)

// troubleReminder is how long a trouble must have lasted before another cause of it is logged. A restart of the database goes
// through several errors within seconds.
const troubleReminder = time.Minute

// troubleLog logs when the database begins to fail, and when it works again. It belongs to the goroutine of Relay.Run.
type troubleLog struct {
	log           *slog.Logger
	since, logged time.Time // since is zero while the database works
	cause         string    // as it was logged
}

// failed records a failed attempt to use the database.
func (t *troubleLog) failed(err error) {
	switch now := time.Now(); {
	case t.since.IsZero():
		t.since, t.logged, t.cause = now, now, err.Error()
		t.log.Warn("cannot use the database; retrying", "trouble", "database", "event", "began", "error", err)
	case err.Error() != t.cause && now.Sub(t.logged) >= troubleReminder:
		t.logged, t.cause = now, err.Error()
		t.log.Warn("still cannot use the database", "error", err)
	default:
		t.log.Debug("still cannot use the database", "error", err)
	}
}

// worked records a successful attempt.
func (t *troubleLog) worked() {
	if !t.since.IsZero() {
		t.log.Info("the database works again", "trouble", "database", "event", "ended", "lasted", time.Since(t.since).Round(time.Millisecond))
		t.since = time.Time{}
	}
}
