package folder_test

import (
	"os"
	"testing"
)

func TestFirstStart_WarnsOfAHardLinkToAnotherFolder(t *testing.T) {
	forFileAndPattern(t, func(s *site, argument string) {
		s.addNow("pods/0.log", "1\n")
		s.must(os.Link(s.path("pods/0.log"), s.path("app.log")))
		s.warns("has a hard link in another folder", argument, catchUp...)
		s.send(argument, catchUp...)
	})
}

func TestFirstStart_WarnsOfAMissingOlddir(t *testing.T) {
	forFileAndPattern(t, func(s *site, argument string) {
		s.addNow("app.log", "1\n")
		s.warns("does not exist yet", argument, append([]string{"--olddir", s.path("archvie")}, catchUp...)...)
	})
}

func TestFirstStart_WarnsIfARotationHasRemovedTheHeader(t *testing.T) {
	flags := append([]string{"--format", "csv", "--value-json"}, catchUp...)
	for name, header := range map[string]string{"removed": "", "repeated": "name,city\n"} {
		t.Run(name, func(t *testing.T) {
			forFileAndPattern(t, func(s *site, argument string) {
				s.addNow("app.log.1", "name,city\na,Oslo\n")
				s.addLater("app.log", "")
				s.warns("no earlier run is known", argument, flags...)
				if s.addLater("app.log", header+"b,Rome\nc,Lima\n"); header == "" {
					s.warns("app.log.1 begins with another one", argument, flags...)
				}
				s.addLater("app.log", "d,Bern\n")
				s.send(argument, flags...)
			})
		})
	}
}
