package folder_test

import (
	"fmt"
	"strings"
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

func TestRenameCopy_ANewLogWaitsForTheCopyOfItsPredecessor(t *testing.T) {
	for _, pattern := range []string{"*.log", "*"} {
		t.Run(pattern, func(t *testing.T) {
			s := newSite(t)
			s.add("other.log", "w\n")
			s.send(pattern)
			s.addLater("app.log", "1\n")
			s.addLater("app.log.new", "2\n") // the rename needs a later time than the write
			s.rename("app.log", "app.log.tmp")
			s.rename("app.log.new", "app.log")
			stop := s.follow(pattern)
			for i, line := range []string{"x", "y", "z"} { // each needs a scan
				s.add("other.log", line+"\n")
				s.await(2 + i)
			}
			s.addNow("app.log.1", "1\n")
			s.remove("app.log.tmp")
			s.await(6)
			stop()
			s.has("w x y z", "1 2")
		})
	}
}

func TestRenameCopy_WarnsIfANewLogDoesNotWait(t *testing.T) {
	s := newSite(t)
	s.add("other.log", "w\n")
	s.send("*.log")
	s.addLater("app.log.tmp", "still being written\n")
	s.addNow("app.log", "2\n")
	if result := s.run("*.log"); !strings.Contains(result.Err, "without waiting for its copy") {
		t.Errorf("%+v", result)
	}
}
