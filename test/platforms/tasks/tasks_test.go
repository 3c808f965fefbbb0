package tasks

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestTheEmbeddedBrokerKeepsTheExample(t *testing.T) {
	w := newWorld(t)
	example, data := filepath.Join("..", "..", "..", "examples", "orders.ndjson"), t.TempDir()
	text, err := os.ReadFile(example)
	w.must(err)
	for range 2 {
		w.run("produce", "orders", example, "--embedded", "--data", data)
	}
	out := w.run("consume", "orders", "--embedded", "--data", data, "--from-beginning", "--exit-at-end")
	if got, want := strings.Count(out, "\n"), 2*strings.Count(string(text), "\n"); got != want {
		t.Errorf("%d records, want %d", got, want)
	}
}

func TestResumeIsExactOverKills(t *testing.T) {
	w := newWorld(t)
	w.serve()
	const perRound = 20_000
	file := filepath.Join(t.TempDir(), "numbers.txt")
	w.must(os.WriteFile(file, numbers(0, w.rounds()*perRound), 0o600))
	args := []string{"produce", "t", file, "--brokers", w.broker, "--resume"}
	for round := range w.rounds() {
		kill := w.start(exec.Command(w.program, append(args, "--rate", "5000/s")...))
		w.await(min(len(w.consumed())+1+round%4*2500, w.rounds()*perRound))
		kill()
	}
	w.run(args...)
	w.wantNumbers(w.rounds() * perRound)
}

func TestFollowIsExactOverRotations(t *testing.T) {
	for name, rotate := range map[string]func(log string) error{
		"rename": func(log string) error { return os.Rename(log, log+".1") },
		"copytruncate": func(log string) error {
			text, err := os.ReadFile(log)
			return errors.Join(err, os.WriteFile(log+".1", text, 0o600), os.Truncate(log, 0))
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.serve()
			log, written := filepath.Join(t.TempDir(), "app.log"), 0
			write := func() {
				file, err := os.OpenFile(log, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
				w.must(err)
				_, err = file.Write(numbers(written, written+100))
				w.must(errors.Join(err, file.Close()))
				written += 100
			}
			follow := func() (kill func()) {
				return w.start(exec.Command(w.program, "produce", "t", log, "--brokers", w.broker, "--resume", "--follow"))
			}
			write()
			kill := follow()
			for round := range w.rounds() {
				w.await(written)
				stopped := round%4 == 2
				if stopped {
					kill()
				}
				write()
				w.must(shift(log, round))
				w.must(rotate(log))
				write()
				if stopped {
					kill = follow()
				}
			}
			w.await(written)
			kill()
			w.wantNumbers(written)
		})
	}
}

// shift renames each rotated file to the next number.
func shift(log string, oldest int) error {
	for n := oldest; n > 0; n-- {
		if err := os.Rename(fmt.Sprint(log, ".", n), fmt.Sprint(log, ".", n+1)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}
