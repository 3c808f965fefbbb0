package tail

import (
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// duringBacklog calls change while the reader is blocked in the first file, and the second one has been the log for some time.
func duringBacklog(t *testing.T, lines int, change func(f *folder)) (losses []DataLoss, messages string) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		f.write(2)
		follower, _, resume := stalled(f)
		var mu sync.Mutex
		follower.Config.Notify = func(text string) {
			mu.Lock()
			defer mu.Unlock()
			messages += text + "\n"
		}
		follower.Losses()                   // its lock publishes the change to the observing goroutine
		time.Sleep(5500 * time.Millisecond) // between two observations
		f.tick()
		f.must(os.Rename(f.path, f.path+".2"))
		f.reopen()
		f.write(lines)
		time.Sleep(5 * time.Second)
		f.tick()
		change(f)
		f.tick()
		f.reopen()
		f.write(1)
		time.Sleep(5 * time.Second)
		resume()
		synctest.Wait()
		losses = follower.Losses()
	})
	return losses, messages
}

func TestBacklog_LinesAfterTheCompressionAreReported(t *testing.T) {
	for late := range 2 {
		losses, messages := duringBacklog(t, 2, func(f *folder) {
			f.rename()
			f.gzip(f.path + ".1")
			f.write(late)
		})
		if len(losses) != late || late > 0 && (losses[0].From != 14 || losses[0].Bytes != 7) {
			t.Errorf("%d late lines: got the losses %+v and the messages %q", late, losses, messages)
		}
	}
}

func TestBacklog_AFileWithAnUnrelatedNameIsReported(t *testing.T) {
	losses, messages := duringBacklog(t, 2, func(f *folder) { f.must(os.Rename(f.path, filepath.Join(filepath.Dir(f.path), "incident.txt"))) })
	if len(losses) != 1 || filepath.Base(losses[0].File) != "incident.txt" {
		t.Errorf("got the losses %+v and the messages %q", losses, messages)
	}
}

func TestBacklog_ATruncationGetsAWarning(t *testing.T) {
	if _, messages := duringBacklog(t, 2, (*folder).copyAndCut); !strings.Contains(messages, truncatedAfterCopy) {
		t.Errorf("with a copy: got %q", messages)
	}
	if _, messages := duringBacklog(t, 1000, func(f *folder) {
		f.must(os.Truncate(f.path, 2*headBytes))
		f.write(1000)
	}); !strings.Contains(messages, "has changed since it was first seen") {
		t.Errorf("with more text than before: got %q", messages)
	}
}

func TestAddToBacklog_KeepsTheFilesThatAlreadyWait(t *testing.T) {
	stored := []FinishedFile{{Fingerprint: Fingerprint{Bytes: 1}, Length: 1}, {Fingerprint: Fingerprint{Bytes: 2}, Waiting: true}}
	f := newFollower(Config{Finished: AddToBacklog(stored, SavedFile{Fingerprint: Fingerprint{Bytes: 3}})})
	if len(f.finished.waiting) != 2 || len(f.history.ends) != 1 {
		t.Errorf("got the backlog %v and the ends %v", f.finished.waiting, f.history.ends)
	}
}

func TestBacklog_ChangesDuringARestartAreReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		f.needs("creation times", !creationTime(f.path).IsZero())
		var messages []string
		config := Config{Path: f.path, Notify: func(text string) { messages = append(messages, text) }}
		f.write(1)
		first, err := IdentifyByContent(config)
		f.must(err)
		restart := func() {
			follower, err := Follow(config, []SavedFile{first})
			f.must(err)
			config.Finished = follower.FinishedFiles()
			follower.Close()
		}
		f.nextLog()
		restart()
		f.tick()
		f.shift(false)
		f.copyAndCut()
		restart()
		f.wantMessage(messages, truncatedAfterCopy)
		f.must(os.Remove(f.path + ".2"))
		f.must(os.Remove(f.path + ".1"))
		ReportLostBacklog(config, first, first.Since.Add(-time.Second))
		f.wantMessage(messages, "before its turn")
	})
}

func TestObservePath_ReportsALossDuringASearchThatIsDiscarded(t *testing.T) {
	f := newFolder(t)
	f.write(2)
	var messages []string
	follower := newFollower(Config{Path: f.path, Notify: collect(&messages)})
	defer follower.Close()
	follower.ObservePath()
	err := follower.atomically(func() error {
		f.rename()
		f.gzip(f.path + ".1")
		f.write(1)
		follower.ObservePath()
		return nil
	})
	if err != ErrRotating {
		t.Fatalf("got %v, want ErrRotating", err)
	}
	f.wantMessage(messages, "a program still writes")
}

func TestBacklog_ALogBeforeTheReturnOfTheOpenFileIsReported(t *testing.T) {
	newFolder(t).needs("creation times", !creationTime(t.TempDir()).IsZero())
	losses, messages := duringBacklog(t, 2, func(f *folder) { f.must(os.Rename(f.path+".2", f.path)) })
	if len(losses) != 1 || losses[0].Bytes != 14 {
		t.Errorf("got the losses %+v and the messages %q", losses, messages)
	}
}

func TestFollow_WarnsIfALogIsEmptiedBeforeItsFirstLineIsRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		p, err := start(f, nil)
		f.must(err)
		time.Sleep(time.Second + pollInterval/2)
		f.tick()
		f.write(1)
		f.must(os.Truncate(f.path, 0))
		time.Sleep(catchUpTime)
		p.kill(nil, nil)
		f.wantMessage(p.told, "is still empty")
	})
}
