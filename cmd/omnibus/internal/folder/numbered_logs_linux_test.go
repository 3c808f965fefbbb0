package folder_test

import (
	"strings"
	"testing"
)

func TestLogs_WarnIfANumberedFileGetsThePathOfAnEmptyLog(t *testing.T) {
	s := newSite(t)
	s.add("app.log", "")
	s.send("*.log")
	s.addLater("app.1.log", "1\n")
	s.addLater("app.log", "2\n")
	if result := s.run("*.log"); !strings.Contains(result.Err, "app.1.log counts as a rotated file") {
		t.Errorf("%+v", result)
	}
	s.has("1", "2")
}

// rotateWorker adds a line to worker.2.log, and rotates that as logrotate's create and compress do.
func (s *site) rotateWorker(line string) {
	s.addLater("worker.2.log", line)
	s.compress("worker.2.log", "worker.2.log.1.gz")
	s.addNow("worker.2.log", "")
}

func TestLogs_ANumberedLogAppearsWithItsNamesake(t *testing.T) {
	s := newSite(t)
	s.send("*.log", "--path-key")
	s.addLater("worker.2.log", "10:00:00\n")
	s.addLater("worker.log", "a1\n")
	s.warns("with their own paths as keys", "*.log", "--path-key")
	s.rotateWorker("b2\n")
	s.send("*.log", "--path-key")
	s.has("a1", "10:00:00 b2")
}

func TestLogs_ANumberedLogAppearsBesideAnUnchangedEmptyLog(t *testing.T) {
	s := newSite(t)
	s.add("worker.log", "")
	s.send("*.log")
	s.addLater("worker.2.log", "10:00:00\n")
	s.send("*.log")
	s.rotateWorker("2\n")
	s.send("*.log")
	s.has("10:00:00 2")
}

func TestLogs_ANumberedFileBecomesALogWhenItIsRotated(t *testing.T) {
	s := newSite(t)
	s.send("*.log")
	s.addLater("worker.log", "1\n")
	s.addLater("next", "2\n")
	s.rename("worker.log", "worker.2.log")
	s.rename("next", "worker.log")
	s.run("*.log")
	s.rotateWorker("3\n")
	if result := s.run("*.log"); !strings.Contains(result.Err, "sent twice") {
		t.Errorf("%+v", result)
	}
	s.has("1 2 1 3")
}

func TestLogs_ANewLogKeepsARotatedFileThatWasWrittenAfterItsRename(t *testing.T) {
	s := newSite(t)
	s.send("*.log", "--path-key")
	s.addLater("app.1.log", "1\n")
	s.addLater("app.log", "2\n")
	s.warns(rotatedUnseen, "*.log", "--path-key")
	s.has("1 2")
}
