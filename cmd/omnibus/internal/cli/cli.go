// Package cli has the parts that all commands of omnibus share: input and output, exit codes and interrupts. A command
// consists of a constructor that takes a Factory, a struct for its flags, and a run function.
// So everything except main can be tested in one process.
package cli

import (
	"cmp"
	"fmt"
	"io"
	"log/slog"
)

// IO holds the input and outputs of a command. Out gets only data. All messages for people go to Err. Loggers and callbacks
// write to Err too, so it must be safe for concurrent use (see SyncWriter).
type IO struct {
	In  io.Reader
	Out io.Writer
	Err io.Writer
	// Info gets the messages that need no action, if a log distinguishes them. See Notes.
	Info io.Writer
	// Status shows one line at the end of a terminal, and replaces the previous one. An empty text removes it. Status is
	// nil if Err is not a terminal, and is safe for concurrent use.
	Status func(text string)
	// OutTerminal reports whether Out is a terminal. The status line would then mix with the data.
	OutTerminal bool
}

// Notes returns the writer for messages that need no action.
func (s *IO) Notes() io.Writer { return cmp.Or(s.Info, s.Err) }

// Factory provides the environment of commands.
type Factory struct {
	// IO has the process's standard input, output and error.
	IO *IO
	// Log is the log of a service, or nil. Package service sets it.
	Log *slog.Logger
	// Getenv returns an environment variable.
	Getenv func(name string) string
	// Exit ends the process at once with an exit code. Nil means os.Exit.
	Exit func(code int)
	// LimitMemory sets a soft memory limit for the Go runtime. Nil means no limit.
	LimitMemory func(bytes int64)
	// ReleaseMemory is [MemoryReleaser.Release], or nil if the command does not own the process.
	ReleaseMemory func()
	// Version is the program's version. Commit is the commit that it was built from, if known.
	Version, Commit string
}

// Logger returns the log of a service. Other commands write warnings and errors to Err, one on each line, and without the time,
// because the user reads them at once.
func (f *Factory) Logger() *slog.Logger {
	if f.Log != nil {
		return f.Log
	}
	return slog.New(slog.NewTextHandler(f.IO.Err, &slog.HandlerOptions{
		Level: slog.LevelWarn,
		ReplaceAttr: func(groups []string, a slog.Attr) slog.Attr {
			if len(groups) == 0 && a.Key == slog.TimeKey {
				return slog.Attr{}
			}
			return RewriteAttr(a)
		},
	}))
}

// RewriteAttr converts an error in a log line for users of the command.
func RewriteAttr(a slog.Attr) slog.Attr {
	if _, isError := a.Value.Any().(error); isError || a.Key == "error" || a.Key == "option" {
		return slog.String(a.Key, new(ErrorRewriter).Rewrite(a.Value.String()))
	}
	return a
}

// PrintError prints the error that ends the command.
func (f *Factory) PrintError(text string) {
	if f.Log != nil {
		f.Log.Error(text)
		return
	}
	fmt.Fprintf(f.IO.Err, "omnibus: %s\n", MoveHintToOwnLine(text))
}

// SyncWriter returns a writer that passes on one Write at a time, so that lines of several goroutines do not mix.
func SyncWriter(w io.Writer) io.Writer { return NewTerminal(w, func() int { return 0 }) }
