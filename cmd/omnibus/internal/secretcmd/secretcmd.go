// Package secretcmd gets a password or a token from a program that the user names with a flag.
//
// Invariants:
//
//  1. The program gets nothing from omnibus but its environment: no argument, and no standard input, which may have the records.
//  2. That environment lacks the variables from which omnibus takes secrets.
//  3. The text of an error has neither the program's output nor its command line, which may have secrets of their own.
package secretcmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/credential"
	"github.com/omnibus-kafka/omnibus/internal/javaconfig"
)

const (
	// runTimeout limits a run for which the login sets no shorter limit.
	runTimeout = 30 * time.Second
	// pipeWait is how long the output is read after the program's end. An agent that it has started may keep the pipe open.
	pipeWait = time.Second
	// outputBytesMax is the limit of the standard output. A token with many claims has a few KiB.
	outputBytesMax = 64 << 10
)

// runByHand takes the place of the program's standard error, to which a script with set -x prints its secret.
const runByHand = "run it by hand to see its messages, which may have secrets; for a login to Kafka, omnibus doctor shows them"

// ErrStopped means that a program did not end in time. The next run may.
var ErrStopped = errors.New("the program was stopped")

// New returns the secrets that a shell command prints. flag names the command in errors.
func New(flag, command string) *credential.Cache[javaconfig.Secret] {
	return credential.NewCache(func(ctx context.Context) (javaconfig.Secret, time.Time, error) {
		secret, err := run(ctx, command)
		if err != nil {
			return javaconfig.Secret{}, time.Time{}, fmt.Errorf("%s: %w", flag, err)
		}
		return javaconfig.NewSecret(secret), credential.ReadClaims(secret).Expires, nil
	})
}

// run runs the command once, and returns the line that it prints.
func run(ctx context.Context, command string) (string, error) {
	secret, err := Output(ctx, command)
	if strings.ContainsAny(secret, "\r\n\x00") {
		return "", &Error{err: errors.New("the program printed several lines: want only the secret")}
	}
	return secret, err
}

// Output runs a shell command once, and returns the secret that it prints, which may have several lines.
func Output(ctx context.Context, command string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, runTimeout)
	defer cancel()
	var stdout, stderr boundedText
	cmd := shellCommand(ctx, command)
	cmd.Env = slices.DeleteFunc(os.Environ(), isOwnSecret)
	cmd.Stdout = &stdout
	cmd.Stderr = &stderr
	cmd.WaitDelay = pipeWait

	began := time.Now()
	err := cmd.Run()
	secret := strings.Trim(stdout.text.String(), "\r\n")
	succeeded := cmd.ProcessState != nil && cmd.ProcessState.Success()

	switch {
	case !succeeded && ctx.Err() != nil:
		err = fmt.Errorf("%w after %v: it must end sooner, and cannot ask for input", ErrStopped, time.Since(began).Round(time.Second))
	case !succeeded:
		err = fmt.Errorf("the program failed (%w): %s", err, runByHand)
	case stdout.overflowed:
		err = fmt.Errorf("the program printed more than %d bytes: want only the secret", outputBytesMax)
	case secret == "":
		err = errors.New("the program printed no secret: " + runByHand)
	default:
		return secret, nil
	}
	return "", &Error{err: err, stderr: javaconfig.NewSecret(stderr.text.String())}
}

// Error is why a program has given no secret.
type Error struct {
	err    error
	stderr javaconfig.Secret
}

// Error implements error.
func (e *Error) Error() string { return e.err.Error() }

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.err }

// Permanent reports whether the next run would fail too: see broker.IsPermanent.
func (e *Error) Permanent() bool { return !errors.Is(e.err, ErrStopped) }

// Messages returns the program's standard error. It may have secrets, so it is only for a person who has asked for a diagnosis.
func (e *Error) Messages() string { return strings.TrimSpace(e.stderr.Reveal()) }

// boundedText keeps the first outputBytesMax bytes that are written to it.
type boundedText struct {
	text       strings.Builder
	overflowed bool
}

// Write implements io.Writer. It never fails.
func (b *boundedText) Write(data []byte) (int, error) {
	room := outputBytesMax - b.text.Len()
	b.overflowed = b.overflowed || len(data) > room
	b.text.Write(data[:min(len(data), room)])
	return len(data), nil
}
