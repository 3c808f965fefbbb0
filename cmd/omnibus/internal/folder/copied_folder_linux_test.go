package folder_test

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
)

// copyWithoutTimes replaces files by copies, which are written in the given order. With newFolder, it replaces their folder too.
func (s *site) copyWithoutTimes(newFolder bool, names ...string) {
	var texts []string
	for _, name := range names {
		texts = append(texts, s.read(name))
		s.remove(name)
	}
	if newFolder {
		s.must(os.RemoveAll(s.dir))
	}
	for i, name := range names {
		s.addLater(name, texts[i])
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
			names := []string{"app.log", "app.log.1.gz", "app.log.2.gz", "app.log.3.gz", "app.log.4.gz", "app.log.5.gz"}
			rand.New(rand.NewPCG(seed, 0)).Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
			s.copyWithoutTimes(seed%3 > 0, names...)
			s.addLater("app.log", "7\n")
			send("1 2 3 4 5 6 7")
			rotate("8", "9")
			send("1 2 3 4 5 6 7 8 9")
		})
	}
}

func TestBetweenRuns_ATableAndItsSubfolderAreCopiedWithoutTimes(t *testing.T) {
	t.Parallel()
	for newFolder, warning := range map[bool]string{true: "without their modification times", false: "may be out of order"} {
		t.Run(fmt.Sprint("new folder ", newFolder), func(t *testing.T) {
			forFileAndPattern(t, func(s *site, argument string) {
				flags := append([]string{"--format", "csv", "--csv-header", "--value-column", "v"}, catchUp...)
				s.addNow("app.log", "v\n")
				s.send(argument, flags...)
				s.addNow("old/app.log.2", "v\n1\n")
				s.addNow("old/app.log.1", "v\n2\n")
				s.copyWithoutTimes(newFolder, "app.log", "old/app.log.1", "old/app.log.2")
				if result := s.run(argument, flags...); !strings.Contains(result.Err, warning) {
					s.Errorf("%+v, want %q", result, warning)
				}
				if s.has("1", "2"); newFolder {
					s.has("1 2")
				}
			})
		})
	}
}

func TestBetweenRuns_ALogIsCopiedIntoItsFolderWithoutTimes(t *testing.T) {
	forFileAndPattern(t, func(s *site, argument string) {
		s.addNow("app.log", "1\n")
		s.send(argument, catchUp...)
		s.rename("app.log", "app.log.1")
		s.addLater("app.log", "2\n")
		s.send(argument, catchUp...)
		s.copyWithoutTimes(false, "app.log", "app.log.1")
		for _, want := range []int{1, 0} {
			if result := s.run(argument, catchUp...); strings.Count(result.Err, "without their modification times") != want {
				s.Fatalf("%+v, want %d warnings of the times", result, want)
			}
		}
	})
}

func TestLogs_RecognizeACopyWhoseTimeHasWholeSeconds(t *testing.T) {
	s := newSite(t)
	s.needsCreationTimes()
	s.clock = s.clock.Truncate(time.Second).Add(time.Second / 2)
	s.add("app.log", "1\n")
	s.send("*.log")
	s.copyWithoutTimes(false, "app.log")
	s.must(os.Chtimes(s.path("app.log"), time.Time{}, s.clock.Truncate(time.Second)))
	s.warns("is treated as the same file", "*.log")
	s.add("app.log", "2\n")
	s.send("*.log")
	s.has("1 2")
}

func TestLogs_SendANewArchiveWithTheSameBannerBeforeARestoredLog(t *testing.T) {
	s, banner := newSite(t), numbered("banner")
	s.needsCreationTimes()
	s.addNow("app.log", banner+"1\n")
	s.send("*.log")
	s.rename("app.log", "app.log.1")
	s.addLater("app.log", banner+"2\n")
	s.run("*.log")
	s.rename("app.log.1", "app.log.2")
	s.addLater("app.log.1", banner+"3\n")
	s.copyWithoutTimes(false, "app.log")
	if result := s.run("*.log"); !slices.Contains(s.values(), "3") {
		t.Errorf("the archive was not sent: %+v", result)
	}
}
