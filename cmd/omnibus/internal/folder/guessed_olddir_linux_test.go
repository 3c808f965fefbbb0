package folder_test

import "testing"

func TestSpool_ANewFileDoesNotBeginInASubfolder(t *testing.T) {
	s := newSite(t)
	s.send("")
	s.addLater("raw/orders-20260131.txt", "unmasked\n")
	s.addLater("orders.txt", "masked\n")
	s.warns(subfoldersOmitted+"\nraw/orders-20260131.txt", "")
	s.has("masked")
}

func TestLogs_ANewLogBeginsOnlyInASubfolderForOldFiles(t *testing.T) {
	for folder, want := range map[string]string{"old": "1 2", "2026-01": "1 2", "raw": "2", "orig": "2"} {
		t.Run(folder, func(t *testing.T) {
			s := newSite(t)
			s.send("*.log")
			s.addLater(folder+"/app.log.1", "1\n")
			s.addLater("app.log", "2\n")
			s.warns(folder+"/app.log.1", "*.log")
			s.has(want)
		})
	}
}

func TestLogs_AnEmptyLogDoesNotTakeTheFilesOfItsNamesakeInASubfolder(t *testing.T) {
	s := newSite(t)
	s.addNow("error.log", "")
	s.addLater("8080/error.log", "1\n")
	s.send("**/*.log")
	s.addLater("8080/error.log", "2\n")
	s.compress("8080/error.log", "8080/error.log.1.gz")
	s.addLater("error.log", "3\n")
	s.run("**/*.log")
	s.has("1 2", "3")
}

func TestLogs_AnEmptyLogIsFoundInAnySubfolderByItsInode(t *testing.T) {
	s := newSite(t)
	s.addNow("app.txt", "")
	s.addNow("earlier/readme", "")
	s.send("*.txt")
	s.addLater("app.txt", "1\n")
	s.rename("app.txt", "earlier/app.txt.1")
	s.addLater("app.txt", "2\n")
	s.run("*.txt")
	s.has("1 2")
}
