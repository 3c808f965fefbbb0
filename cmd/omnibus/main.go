// Command omnibus writes records to Kafka, reads them back, or runs its own broker in the process.
package main

import (
	"context"
	"os"
	"os/signal"
	"runtime/debug"
	"syscall"
	_ "time/tzdata" // for containers and Windows, which have no time zones

	"golang.org/x/term"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/root"
)

func main() { os.Exit(run()) }

// run runs the process and returns its exit code.
func run() int {
	f := &cli.Factory{IO: streams(), Getenv: os.Getenv, Exit: os.Exit, ReleaseMemory: new(cli.MemoryReleaser).Release}
	info, _ := debug.ReadBuildInfo()
	f.Version, f.Commit = root.VersionOf(root.Archive, info)
	if os.Getenv("GOMEMLIMIT") == "" {
		f.LimitMemory = func(bytes int64) { debug.SetMemoryLimit(bytes) }
	}
	signal.Ignore(syscall.SIGPIPE) // a closed standard output is an error to handle, and must not end the process
	signals := make(chan os.Signal, 2)
	cli.NotifySignals(signals)
	ctx, stop := cli.InterruptibleContext(context.Background(), signals, func() { os.Exit(cli.ExitInterrupted) })
	defer stop()
	return root.Execute(ctx, f, os.Args[1:])
}

// streams returns the process's standard streams.
func streams() *cli.IO {
	streams := &cli.IO{In: os.Stdin, Out: os.Stdout, OutTerminal: term.IsTerminal(int(os.Stdout.Fd()))}
	if streams.OutTerminal {
		streams.Out = cli.NewEscapingWriter(os.Stdout)
	}
	stderr := int(os.Stderr.Fd())
	if !term.IsTerminal(stderr) {
		streams.Err = cli.SyncWriter(os.Stderr)
		return streams
	}
	if os.Getenv("TERM") == "dumb" {
		streams.Err = cli.NewEscapingWriter(os.Stderr)
		return streams
	}
	terminal := cli.NewTerminal(os.Stderr, func() int {
		width, _, _ := term.GetSize(stderr) // 0 after an error, which means unknown
		return width
	})
	terminal.InForeground = func() bool { return cli.IsForeground(stderr) }
	streams.Err, streams.Status = cli.NewEscapingWriter(terminal), terminal.SetStatus
	return streams
}
