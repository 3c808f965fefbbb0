package produce

import (
	"context"
	"fmt"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/admin"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
)

// monitorInterval is how often the lines of -o and the dead letters are written. It is also the longest time for which an
// interrupt goes unnoticed while records arrive without a pause.
const monitorInterval = 100 * time.Millisecond

// creationCheckDelay is how long the first record may wait before the monitor checks whether the topic can be created.
const creationCheckDelay = 2 * time.Second

// monitor is a goroutine beside the sending one. It shows the progress, writes the buffered lines of standard output and of
// the dead-letter file, and gives up the run if records no longer get through.
type monitor struct {
	job   *job
	began time.Time
	last  progress // the progress shown last
	stop  chan struct{}
	ended chan struct{}

	acked    uint64    // acknowledgements at the last check
	ackedAt  time.Time // when acked last changed
	timeouts uint64    // timed out records at ackedAt

	notesPrinted int // number of input notes printed
}

func (j *job) startMonitor(ctx context.Context, began time.Time) *monitor {
	w := &monitor{job: j, began: began, stop: make(chan struct{}), ended: make(chan struct{}), ackedAt: began}
	go w.run(ctx)
	return w
}

// shutdown stops the goroutine and writes the remaining output. All records must have their outcomes.
func (w *monitor) shutdown() {
	close(w.stop)
	<-w.ended
	w.flushOutput()
	w.showStatus("")
}

func (w *monitor) run(ctx context.Context) {
	defer w.job.factory.Recover()
	defer close(w.ended)
	ticker := time.NewTicker(monitorInterval)
	defer ticker.Stop()
	var due <-chan time.Time
	if interval := w.job.Flags.progressInterval(w.job.factory.IO, w.job.source.IsTerminal(), w.job.runsUntilSignal()); interval > 0 {
		progress := time.NewTicker(interval)
		defer progress.Stop()
		due = progress.C
	}
	missing, silent := time.After(creationCheckDelay), time.After(noResponseWarnAfter)
	reading := ctx.Done()
	for {
		select {
		case <-ticker.C:
			w.anyBrokerResponded()
			w.flushOutput()
			w.abortIfStalled()
		case <-due:
			if w.anyBrokerResponded() {
				w.showProgress()
			}
		case <-missing:
			w.checkTopicCreation(ctx)
		case <-silent:
			if !w.anyBrokerResponded() && w.job.service == nil { // a service logs the outage
				w.job.errors.printLine(w.job.startupLog.text(w.job.cluster))
			}
		case <-reading:
			w.stopReading(ctx)
			reading = nil
		case <-w.stop:
			if reading != nil { // the reading may have ended just now
				w.stopReading(ctx)
			}
			return
		}
	}
}

// anyBrokerResponded reports whether any broker has responded yet.
func (w *monitor) anyBrokerResponded() bool {
	if !w.job.startupLog.responded.Load() && !w.job.producer.Stats().LastAnswer.IsZero() {
		w.job.startupLog.responded.Store(true)
	}
	return w.job.startupLog.responded.Load()
}

// checkTopicCreation gives up the run if no record was accepted yet, and the brokers refuse to create the missing topic. The
// producer alone would wait for up to max.block.ms.
func (w *monitor) checkTopicCreation(ctx context.Context) {
	if w.job.Topic == "" || w.job.producer.Stats().Accepted > 0 {
		return
	}
	if why := w.job.diagnoseTopic(ctx, admin.ExplainCreationFailure, w.job.Topic); why != nil {
		w.job.abort(why)
	}
}

// stopReading stops the reading. If the run was given up, it prints the cause.
func (w *monitor) stopReading(ctx context.Context) {
	w.job.stop.Store(true)
	if r := w.job.resume; wasAborted(ctx) && (r == nil || !r.checkpointerStopped()) { // a stop is printed when the run ends
		w.job.errors.printLine("gave up: " + context.Cause(ctx).Error())
	}
}

// abortIfStalled gives up the run if records time out and none was acknowledged for delivery.timeout.ms. The cluster is gone then,
// and further input would only turn into failures.
func (w *monitor) abortIfStalled() {
	now := w.job.outcomes.counts()
	switch silence := time.Since(w.ackedAt); {
	case now.acked != w.acked:
		w.acked, w.ackedAt, w.timeouts = now.acked, time.Now(), now.timeouts
	case now.timeouts > w.timeouts && silence >= w.job.stallTimeout:
		w.job.abort(fmt.Errorf("no record was acknowledged for %s (delivery.timeout.ms is %s)", cli.FormatDuration(silence.Round(time.Second)), cli.FormatDuration(w.job.stallTimeout)))
	}
}

// flushOutput prints new notes on the input, while the user can still stop the run, and writes the buffered output. It reports a
// write error only once.
func (w *monitor) flushOutput() {
	for _, note := range w.job.source.Warnings()[w.notesPrinted:] {
		w.job.errors.printLine(note.Text)
		w.notesPrinted++
	}
	for _, flush := range []func() error{w.job.acks.flush, w.job.dlq.Flush} {
		if err := flush(); err != nil {
			w.job.errors.printLine(err.Error())
		}
	}
}

// showProgress prints the progress.
func (w *monitor) showProgress() {
	now := w.job.progress(w.began)
	text := now.text(w.job.Topic, &w.last)
	w.last = now
	if w.job.factory.IO.Status == nil {
		w.job.errors.printTo(w.job.factory.IO.Notes(), text)
		return
	}
	w.showStatus(text)
}

func (w *monitor) showStatus(text string) {
	if status := w.job.factory.IO.Status; status != nil {
		status(text)
	}
}
