package folder_test

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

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
