package produce

import (
	"context"
	"fmt"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/admin"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
)

// monitorInterval is how often the lines of -o and the dead letters are written.
const monitorInterval = 100 * time.Millisecond

// creationCheckDelay is how long the first record may wait before the monitor checks whether the topic can be created.
const creationCheckDelay = 2 * time.Second

// monitor is a goroutine beside the sending one. It writes the buffered lines of standard output and of the dead-letter file, and
// gives up the run if records no longer get through.
type monitor struct {
	sink         *producerSink
	stopProgress func()
	stop         chan struct{}
	ended        chan struct{}

	acked    uint64    // acknowledgements at the last check
	ackedAt  time.Time // when acked last changed
	timeouts uint64    // timed out records at ackedAt
}

func (s *producerSink) startMonitor(ctx context.Context) *monitor {
	w := &monitor{sink: s, stop: make(chan struct{}), ended: make(chan struct{}), ackedAt: time.Now()}
	w.stopProgress = s.display.showProgress(func() (progress, bool) { return progressOf(s.producer, &s.outcomes), w.anyBrokerResponded() })
	go w.run(ctx)
	return w
}

// shutdown stops the goroutine and writes the remaining output. All records must have their outcomes.
func (w *monitor) shutdown() {
	close(w.stop)
	<-w.ended
	w.flushOutput()
	w.stopProgress()
}

func (w *monitor) run(ctx context.Context) {
	defer w.sink.to.factory.Recover()
	defer close(w.ended)
	ticker := time.NewTicker(monitorInterval)
	defer ticker.Stop()
	missing, silent := time.After(creationCheckDelay), time.After(noResponseWarnAfter)
	reading := ctx.Done()
	for {
		select {
		case <-ticker.C:
			w.anyBrokerResponded()
			w.flushOutput()
			w.abortIfStalled()
		case <-missing:
			w.checkTopicCreation(ctx)
		case <-silent:
			if !w.anyBrokerResponded() && !w.sink.display.service.HasLog() { // a service logs the outage
				w.sink.ledger.errors.printLine(w.sink.startupLog.text(w.sink.to.cluster))
			}
		case <-reading:
			w.printAbortCause(ctx)
			reading = nil
		case <-w.stop:
			if reading != nil { // the reading may have ended just now
				w.printAbortCause(ctx)
			}
			return
		}
	}
}

// anyBrokerResponded reports whether any broker has responded yet.
func (w *monitor) anyBrokerResponded() bool {
	if !w.sink.startupLog.responded.Load() && !w.sink.producer.Stats().LastAnswer.IsZero() {
		w.sink.startupLog.responded.Store(true)
	}
	return w.sink.startupLog.responded.Load()
}

// checkTopicCreation gives up the run if no record was accepted yet, and the brokers refuse to create the missing topic. The
// producer alone would wait for up to max.block.ms.
func (w *monitor) checkTopicCreation(ctx context.Context) {
	if w.sink.to.topic == "" || w.sink.producer.Stats().Accepted > 0 {
		return
	}
	if why := w.sink.to.diagnoseTopic(ctx, admin.ExplainCreationFailure, w.sink.to.topic); why != nil {
		w.sink.ledger.abort(why)
	}
}

// printAbortCause prints why the reading has ended, if the run was given up.
func (w *monitor) printAbortCause(ctx context.Context) {
	isPrintedElsewhere := w.sink.checkpoints.Err() != nil || wasGivenUp(ctx)
	if wasAborted(ctx) && !isPrintedElsewhere {
		w.sink.ledger.errors.printLine("gave up: " + context.Cause(ctx).Error())
	}
}

// abortIfStalled gives up the run if records time out and none was acknowledged for delivery.timeout.ms. The cluster is gone then,
// and further input would only turn into failures.
func (w *monitor) abortIfStalled() {
	now := w.sink.outcomes.counts()
	switch silence := time.Since(w.ackedAt); {
	case now.acked != w.acked:
		w.acked, w.ackedAt, w.timeouts = now.acked, time.Now(), now.timeouts
	case now.timeouts > w.timeouts && silence >= w.sink.stallTimeout:
		w.sink.ledger.abort(fmt.Errorf("no record was acknowledged for %s (delivery.timeout.ms is %s)", cli.FormatDuration(silence.Round(time.Second)), cli.FormatDuration(w.sink.stallTimeout)))
	}
}

// flushOutput prints new notes on the input, while the user can still stop the run, and writes the buffered output. It reports a
// write error only once.
func (w *monitor) flushOutput() {
	w.sink.display.printNewWarnings()
	for _, flush := range []func() error{w.sink.display.acks.flush, w.sink.ledger.dlq.Flush} {
		if err := flush(); err != nil {
			w.sink.ledger.errors.printLine(err.Error())
		}
	}
}
