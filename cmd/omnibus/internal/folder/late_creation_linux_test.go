package folder_test

import (
	"testing"
	"time"
)

// longAbsence passes in real time, because creation times cannot be set.
const longAbsence = 5200 * time.Millisecond

func TestBetweenRuns_AnUnseenLogIsDeleted(t *testing.T) {
	forFileAndPattern(t, func(s *site, argument string) {
		s.keepsLateCreation = true
		s.addNow("app.log", "1\n")
		s.send(argument, catchUp...)
		s.rename("app.log", "app.log.1")
		s.addNow("app.log", "lost\n")
		time.Sleep(longAbsence)
		s.remove("app.log")
		s.addNow("app.log", "2\n")
		s.warns("if another log existed in between", argument, catchUp...)
		s.send(argument, catchUp...)
		s.has("1 2")
	})
}
