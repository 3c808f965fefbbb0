package folder_test

import (
	"fmt"
	"testing"
)

func TestRenameCopy_ACopyThatIsFirstSeenIncompletePrecedesTheNextLog(t *testing.T) {
	var text string
	for part := range 20 { // so that the log would overtake it
		text += numbered(fmt.Sprint("a", part))
	}
	for _, copied := range []int{0, len("a0-0000\n")} {
		t.Run(fmt.Sprint(copied, " bytes"), func(t *testing.T) {
			const pattern = "*.{log,1}"
			s := newSite(t)
			s.add("app.log.tmp", text)
			s.add("app.log.1", text[:copied])
			s.add("other.log", "x\n")
			stop := s.follow(pattern)
			s.await(1)
			s.add("other.log", "y\n")
			s.await(2)
			stop()
			s.add("app.log.1", text[copied:])
			s.remove("app.log.tmp")
			s.add("app.log", "next\n")
			s.run(pattern)
			if values := s.values(); len(values) != 12003 || values[12002] != "next" {
				t.Errorf("the topic has %d lines, and the last is %q; want 12003 and next", len(values), values[len(values)-1])
			}
		})
	}
}
