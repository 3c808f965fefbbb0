package folder_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/folder"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

// An operator rotates, deletes and empties a log at random while the journal is full. Each file is the log for three seconds.
func TestFollow_SendsOrReportsEachLogOfABacklog(t *testing.T) {
	first := testutil.Seed(t)
	for seed := first; seed < first+30; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			var written, steps []string
			values, messages := followPattern(t, []string{"*.log", "*"}[random.IntN(2)], func(s *site, out *fullJournal) {
				s.add("app.log", "first\n")
				time.Sleep(5 * time.Second)
				free := out.fill()
				s.add("app.log", "blocked\n")
				time.Sleep(2 * time.Second)
				s.rename("app.log", "app.log-20260101")
				for day := range 1 + random.IntN(4) {
					line, rotated := fmt.Sprint("line", day), fmt.Sprint("app.log-2026010", day+2)
					s.add("app.log", line+"\n")
					time.Sleep(3*time.Second + time.Duration(random.IntN(1000))*time.Millisecond)
					step := []string{"rename", "compress", "delete", "empty", "rename and expire"}[random.IntN(5)]
					switch written, steps = append(written, line), append(steps, step); step {
					case "rename":
						s.rename("app.log", rotated)
					case "compress":
						s.compress("app.log", rotated+".gz")
					case "delete":
						s.remove("app.log")
					case "empty":
						s.must(os.Truncate(s.path("app.log"), 0))
					default:
						s.rename("app.log", rotated)
						time.Sleep(2 * time.Second)
						s.remove(rotated)
					}
					time.Sleep(time.Duration(random.IntN(2)*random.IntN(3000)) * time.Millisecond)
				}
				free()
			})
			kept := []string{"first", "blocked"}
			for i, line := range written {
				if steps[i] == "rename" || steps[i] == "compress" {
					kept = append(kept, line)
				}
			}
			lost := 2 + len(written) - len(kept)
			if !slices.Equal(strings.Fields(values), kept) || strings.Count(messages, "Its 6 bytes are not sent") != lost {
				t.Errorf("after %q: stored %q with the messages %q; want %q and %d losses", steps, values, messages, kept, lost)
			}
		})
	}
}

// java.util.logging writes to app.0.log, and renames it to app.1.log.
func TestAWaitingLogThatGetsAnotherMatchingNameIsNoLoss(t *testing.T) {
	out := new(fullJournal)
	out.notes = make(map[string][]byte)
	synctest.Test(t, func(t *testing.T) {
		s := &site{T: t, dir: t.TempDir(), state: t.TempDir()}
		config := folder.Config{
			Patterns: []string{s.path("*.log")}, Dir: s.state, Started: time.Now(), Follow: true, Input: &input.Options{},
			RecordBytesMax: 100, Output: out, Notify: out.notify, Recover: func() {},
		}
		s.addNow("app.0.log", "1\n")
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		free := out.fill()
		running.Go(func() { folder.Run(ctx, config) })
		time.Sleep(3 * time.Second)
		s.rename("app.0.log", "app.1.log")
		s.addLater("app.0.log", "2\n")
		time.Sleep(3 * time.Second)
		cancel()
		free()
		running.Wait()

		s.rename("app.1.log", "app.2.log")
		s.rename("app.0.log", "app.1.log")
		s.addLater("app.0.log", "3\n")
		config.ExitAtEnd = true
		_, err := folder.Run(t.Context(), config)
		s.must(err)
	})
	slices.Sort(out.values) // the files have no order
	if strings.Join(out.values, " ") != "1 2 3" || strings.Contains(strings.Join(out.messages, "\n"), "not sent") {
		t.Errorf("stored %q with the messages %q", out.values, out.messages)
	}
}
