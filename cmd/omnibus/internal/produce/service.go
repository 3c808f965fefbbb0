package produce

import (
	"io"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/service"
)

// startObserving opens --metrics and --live. A command that only a signal ends, or that has a flag for the log, runs as a service.
func (w *options) startObserving(f *cli.Factory) (stop func(), err error) {
	if w.runsUntilSignal() || w.Log != (service.LogFlags{}) {
		w.service, err = service.Start(f, w.Log, w.Observe)
	} else {
		w.service, err = service.StartWithoutLog(f, w.Observe)
	}
	return w.service.Close, err
}

// summaryOutput returns the writer for a summary, which is a warning unless the exit code is 0.
func summaryOutput(streams *cli.IO, code int) io.Writer {
	if code == cli.ExitOK {
		return streams.Notes()
	}
	return streams.Err
}
