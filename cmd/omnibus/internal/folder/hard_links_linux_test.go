package folder_test

import (
	"os"
	"testing"
)

func TestHardLinks_AFileIsReadAfterItsOtherNameIsRemoved(t *testing.T) {
	forFileAndPattern(t, func(s *site, argument string) {
		s.add("app.log", "1\n")
		s.must(os.Link(s.path("app.log"), s.path("app1.part")))
		s.run(argument, catchUp...)
		s.remove("app1.part")
		s.add("app.log", "2\n")
		s.send(argument, catchUp...)
		s.has("1 2")
	})
}
