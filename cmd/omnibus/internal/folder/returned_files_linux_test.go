package folder_test

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/folder"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
)

func TestReturned_AForgottenFileGetsAWarning(t *testing.T) {
	s := newSite(t)
	s.clock = s.clock.Add(-48 * time.Hour)
	s.add("a.txt", "a\n")
	s.send("")
	s.rename("a.txt", ".away")
	s.send("")
	s.forgetRemovedFiles("")
	s.addNow("b.txt", "b\n")
	s.send("")
	s.rename(".away", "a.txt")
	s.warns("a.txt is older than files that were gone for a day", "")
}

func TestReturned_TheLossOfAMovedLogIsWithdrawn(t *testing.T) {
	s := newSite(t)
	s.needsCreationTimes()
	away := filepath.Join(t.TempDir(), "app.log")
	s.addNow("app.log", "1\n")
	writer, err := os.OpenFile(s.path("app.log"), os.O_APPEND|os.O_WRONLY, 0)
	s.must(err)
	defer writer.Close()
	messages, losses := followWithResult(s, func() {
		time.Sleep(10 * time.Second)
		s.must(os.Rename(s.path("app.log"), away))
		time.Sleep(10 * time.Second)
		writer.WriteString("2\n")
		time.Sleep(10 * time.Second)
		s.must(os.Rename(away, s.path("app.log")))
	})
	if !strings.Contains(messages, "has returned") || losses > 0 {
		t.Errorf("%d losses, with the messages %q", losses, messages)
	}
}

func TestRotated_LateLinesThatAnArchiveHasAreNotLost(t *testing.T) {
	s := newSite(t)
	s.addNow("app.log", numbered("a"))
	stop := s.follow("")
	s.await(600)
	s.rename("app.log", "app.log.1")
	s.addLater("app.log", "next\n")
	s.await(601)
	s.addNow("app.log.1", "late\n")
	s.compress("app.log.1", "app.log.1.gz")
	s.await(602)
	if result := stop(); result.Code != cli.ExitOK {
		t.Errorf("%+v", result)
	}
}

// followWithResult follows the folder for a minute of simulated time.
func followWithResult(s *site, operate func()) (messages string, losses int) {
	out := new(transcript)
	synctest.Test(s.T, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		var running sync.WaitGroup
		defer running.Wait()
		running.Go(func() {
			result, _ := folder.Run(ctx, folder.Config{
				Patterns: []string{s.dir}, Dir: t.TempDir(), Started: time.Now(), Follow: true, Input: &input.Options{},
				RecordBytesMax: 100, Output: out, Notify: out.notify, Recover: func() {},
			})
			losses = len(result.Missing)
		})
		operate()
	})
	return strings.Join(out.messages, "\n"), losses
}
