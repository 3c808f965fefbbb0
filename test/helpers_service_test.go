package test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// runningCommand is the omnibus program in the background.
type runningCommand struct {
	cmd *exec.Cmd
	log string // the path of a file with both output streams
}

// startCommand starts the program with further variables. It is killed when the test ends.
func startCommand(t *testing.T, variables []string, args ...string) *runningCommand {
	t.Helper()
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()

	c := &runningCommand{cmd: exec.Command(buildCommand(t), args...), log: log.Name()}
	c.cmd.Env = append(os.Environ(), variables...)
	c.cmd.Stdout = log
	c.cmd.Stderr = log
	if err := c.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.kill)
	return c
}

// mustRunCommand runs the program to its end, and returns its output. The test fails if the exit code is not 0.
func mustRunCommand(t *testing.T, variables []string, args ...string) string {
	t.Helper()
	c := startCommand(t, variables, args...)
	if err := c.cmd.Wait(); err != nil {
		t.Fatalf("omnibus %s: %v\n%s", strings.Join(args, " "), err, c.output())
	}
	return c.output()
}

func (c *runningCommand) kill() {
	c.cmd.Process.Kill()
	c.cmd.Wait()
}

// output returns what the program has printed so far.
func (c *runningCommand) output() string {
	text, _ := os.ReadFile(c.log)
	return string(text)
}

// privateFile writes a file that only its owner can read, and returns its path.
func privateFile(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}
