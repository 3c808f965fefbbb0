package upgrade

import (
	"cmp"
	"fmt"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

func TestACopyThatAnEarlierVersionBeganGoesOnExactly(t *testing.T) {
	program := buildCommand(t)
	copyOrders := func(program, broker string, flags ...string) *exec.Cmd {
		args := []string{"copy", "orders", "--from-embedded", "--from-data", "source", "--brokers", broker, "--resume=position"}
		return exec.Command(program, append(args, flags...)...)
	}
	addToSource := func(t *testing.T, program, dir, text string) {
		cmd := exec.Command(program, "produce", "orders", "--embedded", "--data", "source", "--format", "envelope", "--keep-partition")
		cmd.Stdin = strings.NewReader(text)
		runIn(t, dir, cmd)
	}

	if *update {
		earlier := cmp.Or(*released, program)
		Add(t, &Program{
			Kind: "copy", Records: fileLines, Topics: map[string]int32{"orders": 3},
			Command: func(dir, broker string) *exec.Cmd {
				runIn(t, dir, exec.Command(earlier, "topic", "create", "orders", "--partitions", "3", "--embedded", "--data", "source"))
				addToSource(t, earlier, dir, envelopes(0, fileLines))
				return copyOrders(earlier, broker, append(smallBatches, "--rate", "1500/s")...)
			},
		})
	}

	for _, sample := range Samples(t, "copy") {
		t.Run(filepath.Base(sample), func(t *testing.T) {
			dir, broker := Open(t, sample)
			addToSource(t, program, dir, envelopes(fileLines, fileLines+fileAdded))
			runIn(t, dir, copyOrders(program, broker.Addr()))

			want := Topics{"orders": make([][]string, 3)}
			for i := range fileLines + fileAdded {
				want["orders"][i%3] = append(want["orders"][i%3], strconv.Itoa(i))
			}
			want.Compare(t, broker)
		})
	}
}

// envelopes returns records that take turns among three partitions.
func envelopes(from, to int) string {
	var text strings.Builder
	for i := from; i < to; i++ {
		fmt.Fprintf(&text, `{"key":"%d","value":"%d","partition":%d}`+"\n", i%30, i, i%3)
	}
	return text.String()
}

func runIn(t *testing.T, dir string, cmd *exec.Cmd) {
	t.Helper()
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %v\n%s", cmd, err, out)
	}
}
