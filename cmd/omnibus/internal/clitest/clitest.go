// Package clitest runs command lines of omnibus in the process of a test. It imports the whole command tree, so only tests
// in packages named xxx_test can use it.
package clitest

import (
	"bytes"
	"cmp"
	"context"
	"io"
	"strings"
	"sync"
	"testing"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/root"
)

// Command is a command line's environment. The zero value has no environment variables and an empty standard input.
type Command struct {
	// Stdin is the content of standard input.
	Stdin string
	// Env has the environment variables. The variables of the test's process are not visible.
	Env map[string]string
	// Out, if not nil, gets standard output in place of Result.Out.
	Out io.Writer
}

// Result is the result of a command line.
type Result struct {
	// Code is the exit code.
	Code int
	// Out and Err are standard output and standard error.
	Out, Err string
}

// Run runs the command line in args and returns the result. If ctx ends with the cause cli.ErrInterrupted, the command is
// interrupted as by a signal.
func (c Command) Run(ctx context.Context, t testing.TB, args ...string) Result {
	t.Helper()
	var out, err lockedBuffer
	factory := &cli.Factory{
		IO:      &cli.IO{In: strings.NewReader(c.Stdin), Out: cmp.Or[io.Writer](c.Out, &out), Err: cli.SyncWriter(&err)},
		Getenv:  func(name string) string { return c.Env[name] },
		Version: "test",
	}
	code := root.Execute(ctx, factory, args)
	return Result{Code: code, Out: out.String(), Err: err.String()}
}

// Run runs a command line with an empty standard input and no environment variables.
func Run(t testing.TB, args ...string) Result {
	t.Helper()
	return Command{}.Run(t.Context(), t, args...)
}

// lockedBuffer may be written to while it is read, because a producer's log queue can outlive the command.
type lockedBuffer struct {
	mu   sync.Mutex
	text bytes.Buffer
}

// Write implements io.Writer.
func (b *lockedBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(p)
}

// String returns the text so far.
func (b *lockedBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.String()
}
