package folder_test

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
)

// copyWithoutTimes replaces the folder by a copy, whose files are written in a random order.
func (s *site) copyWithoutTimes(seed uint64) {
	entries, err := os.ReadDir(s.dir)
	s.must(err)
	var texts []string
	for _, entry := range entries {
		texts = append(texts, s.read(entry.Name()))
	}
	s.must(os.RemoveAll(s.dir))
	for _, i := range rand.New(rand.NewPCG(seed, 0)).Perm(len(entries)) {
		s.addLater(entries[i].Name(), texts[i])
	}
}

func TestLogs_SendNoArchiveAgainAfterACopyWithoutTimes(t *testing.T) {
	t.Parallel()
	for seed := range uint64(6) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			s, pattern := newSite(t), []string{"*.log", ""}[seed%2]
			s.needsCreationTimes()
			archives := 0
			rotate := func(lines ...string) {
				for _, line := range lines {
					for n := archives; n > 0; n-- {
						s.rename(fmt.Sprintf("app.log.%d.gz", n), fmt.Sprintf("app.log.%d.gz", n+1))
					}
					s.compress("app.log", "app.log.1.gz")
					s.addLater("app.log", line+"\n")
					archives++
				}
			}
			send := func(want string) {
				t.Helper()
				result := s.run(pattern, catchUp...)
				got := slices.Compact(s.values()) // the log itself may be sent again
				if result.Code != cli.ExitOK || strings.Join(got, " ") != want {
					t.Fatalf("the topic has %q, want %s: %+v", got, want, result)
				}
			}
			s.addNow("app.log", "1\n")
			send("1")
			rotate("2", "3", "4", "5", "6")
			send("1 2 3 4 5 6")
			s.copyWithoutTimes(seed)
			s.addLater("app.log", "7\n")
			send("1 2 3 4 5 6 7")
			rotate("8", "9")
			send("1 2 3 4 5 6 7 8 9")
		})
	}
}
