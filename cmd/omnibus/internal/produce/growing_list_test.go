package produce_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/clitest"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// growingList is a list of files that grow between runs. A line without a key stops a run.
type growingList struct {
	*testing.T
	random *rand.Rand
	paths  []string
	lines  [][]string // by file, without those that stop a run
	steps  []string
}

func (l *growingList) grow() {
	i := l.random.IntN(len(l.paths))
	var text strings.Builder
	for range 1 + l.random.IntN(3) {
		if len(l.lines[i]) > 0 && l.random.IntN(4) == 0 {
			text.WriteString("bad\n")
		}
		l.lines[i] = append(l.lines[i], fmt.Sprint(len(l.lines[i])))
		fmt.Fprintf(&text, "%d:%d\n", i, len(l.lines[i])-1)
	}
	l.steps = append(l.steps, fmt.Sprintf("append %q", &text))
	file, err := os.OpenFile(l.paths[i], os.O_APPEND|os.O_WRONLY, 0)
	if err == nil {
		_, err = file.WriteString(text.String())
		err = errors.Join(err, file.Close())
	}
	if err != nil {
		l.Fatal(err)
	}
}

func (l *growingList) rename() {
	i := l.random.IntN(len(l.paths))
	l.steps = append(l.steps, fmt.Sprint("rename ", i))
	if err := os.Rename(l.paths[i], l.paths[i]+"x"); err != nil {
		l.Fatal(err)
	}
	l.paths[i] += "x"
}

// run runs the command. Unless it is the last run, it may be interrupted after a few records.
func (l *growingList) run(cluster *kafkatest.Cluster, onBadInput string, last bool) {
	ctx, interrupt := context.WithCancelCause(l.Context())
	var watching sync.WaitGroup
	defer watching.Wait()
	defer interrupt(nil)
	count := func() int { return len(slices.Concat(cluster.Records("t")...)) }
	if until := count() + 1 + l.random.IntN(6); !last {
		watching.Go(func() {
			for ctx.Err() == nil && count() < until {
				time.Sleep(time.Millisecond)
			}
			interrupt(cli.ErrInterrupted)
		})
	}
	paths := slices.Clone(l.paths)
	l.random.Shuffle(len(paths), func(i, j int) { paths[i], paths[j] = paths[j], paths[i] })
	l.steps = append(l.steps, "run with "+onBadInput)
	args := []string{"produce", "t", "-b", cluster.Brokers()[0], "--resume=" + filepath.Join(filepath.Dir(paths[0]), "state"), "-K", ":"}
	args = slices.Concat(args, []string{"--rate", "100/s", "--linger", "0", "--on-bad-input", onBadInput}, paths)
	if result := (clitest.Command{}).Run(ctx, l.T, args...); result.Code == cli.ExitUsage || result.Code == cli.ExitFatal {
		l.Fatalf("%+v after:\n%s", result, strings.Join(l.steps, "\n"))
	}
}

func TestList_SendsGrowingFilesOnceOverUnfinishedRuns(t *testing.T) {
	first := testutil.Seed(t)
	for seed := first; seed < first+12; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			cluster := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("t", 2))
			l := &growingList{T: t, random: rand.New(rand.NewPCG(seed, 0))}
			for i, dir := range slices.Repeat([]string{t.TempDir()}, 2+l.random.IntN(2)) {
				l.paths, l.lines = append(l.paths, filepath.Join(dir, fmt.Sprint(i))), append(l.lines, nil)
				if err := os.WriteFile(l.paths[i], nil, 0o600); err != nil {
					t.Fatal(err)
				}
			}
			for range 12 {
				for range 1 + l.random.IntN(3) {
					l.grow()
				}
				if l.random.IntN(8) == 0 {
					l.rename()
				}
				l.run(cluster, []string{"skip", "skip", "fail"}[l.random.IntN(3)], false)
			}
			l.run(cluster, "skip", true)
			got := make([][]string, len(l.paths))
			for _, record := range slices.Concat(cluster.Records("t")...) {
				i := record.Key[0] - '0'
				got[i] = append(got[i], string(record.Value))
			}
			if !slices.EqualFunc(got, l.lines, slices.Equal) {
				t.Errorf("the topic has %v, want %v, after:\n%s", got, l.lines, strings.Join(l.steps, "\n"))
			}
		})
	}
}
