package sqloutbox

import (
	"errors"
	"log/slog"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestTroubleLog_HasItsBeginningANewCauseAndItsEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		trouble := troubleLog{log: slog.New(slog.NewTextHandler(&log, nil))}
		trouble.worked()
		for _, cause := range []string{"refused", "starting", "replica", "replica", "replica", "replica"} {
			trouble.failed(errors.New(cause))
			time.Sleep(troubleReminder / 2)
		}
		trouble.worked()
		trouble.worked()
		trouble.failed(errors.New("refused"))
		const want = `WARN msg="cannot use the database; retrying" trouble=database event=began error=refused
WARN msg="still cannot use the database" error=replica
INFO msg="the database works again" trouble=database event=ended lasted=3m0s
WARN msg="cannot use the database; retrying" trouble=database event=began error=refused
`
		if got := regexp.MustCompile(`time=\S+ level=`).ReplaceAllString(log.String(), ""); got != want {
			t.Errorf("the log is\n%swant\n%s", got, want)
		}
	})
}
