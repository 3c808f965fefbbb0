package folder_test

import (
	"os"
	"testing"
	"time"
)

func TestAFinishedFileMayBeDeletedWhileTheLogHasOnlyAHeader(t *testing.T) {
	s, flags := newSite(t), append([]string{"--format", "csv", "--value-json"}, catchUp...)
	s.addNow("app.log", "id,name\n1,a\n")
	s.send("app.log", flags...)
	s.rename("app.log", "app.log.1")
	s.addLater("app.log", "id,name\n")
	s.send("app.log", flags...)
	s.remove("app.log.1")
	s.addLater("app.log", "2,b\n")
	s.warns(refilled, "app.log", flags...)
	s.has(`{"id":"1","name":"a"} {"id":"2","name":"b"}`)
}

func TestARotatedFileWithTheNumberOfAPortGetsAWarning(t *testing.T) {
	forFileAndPattern(t, func(s *site, argument string) {
		s.addNow("app.log", "1\n")
		s.send(argument, catchUp...)
		s.rename("app.log", "app.log.1")
		s.addLater("app.log.8081", "other\n")
		s.addLater("app.log", "2\n")
		s.warns("app.log.8081 is sent as the rotated file after", argument, catchUp...)
	})
}

func TestUnreadLinesInACopyOfTheFolderGetAWarning(t *testing.T) {
	s := newSite(t)
	s.addNow("logs/app.log", "")
	s.send("logs/app.log", catchUp...)
	s.addLater("logs.1/app.log", "1\n")
	s.must(os.Chtimes(s.path("logs.1"), time.Time{}, s.clock))
	s.addLater("logs/app.log", "2\n")
	s.warns(refilled+"\nlogs.1/app.log may have lines", "logs/app.log", catchUp...)
}

func TestKeys_AnEarlierDateWithALaterTimeGetsAWarning(t *testing.T) {
	s := newSite(t)
	s.add("orders-2026-01-31.txt", "2\n")
	s.add("orders-2026-01-30.txt", "1\n")
	s.warns("although it is older", "", "-k", "k")
}

func TestAFolderThatWasRenamedAndPutBackGetsOneWarning(t *testing.T) {
	forFileAndPattern(t, func(s *site, argument string) {
		argument = "logs/" + argument
		s.addNow("logs/app.log", "1\n")
		s.send(argument, catchUp...)
		s.rename("logs", "previous")
		s.addLater("logs/app.log", "2\n")
		s.rename("logs", "failed")
		s.rename("previous", "logs")
		s.warns("if another folder had its name meanwhile", argument, catchUp...)
		s.send(argument, catchUp...)
	})
}
