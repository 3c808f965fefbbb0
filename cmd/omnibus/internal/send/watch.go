package send

import (
	"context"
	"fmt"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/admin"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
)

// watchInterval is how often the lines of -o and the letters are written. It is also the longest time for which an
// interrupt goes unnoticed while records arrive without a pause.
const watchInterval = 100 * time.Millisecond

// creationAfter is how long the first record may wait before watch checks whether the topic can be created.
const creationAfter = 2 * time.Second

// watch is a goroutine beside the sending one. It shows the progress, writes the gathered lines of standard output and of
// the dead-letter file, and gives up the run if records no longer get through.
type watch struct {
	job   *job
	began time.Time
	last  progress // the progress shown last
	stop  chan struct{}
	ended chan struct{}

	acked    uint64    // acknowledgements at the last check
	ackedAt  time.Time // when acked last changed
	timeouts uint64    // timed out records at ackedAt

	noted int // number of input notes printed
}

func (j *job) startWatch(ctx context.Context, began time.Time) *watch {
	w := &watch{job: j, began: began, stop: make(chan struct{}), ended: make(chan struct{}), ackedAt: began}
	go w.run(ctx)
	return w
}

// end stops the goroutine and writes the remaining output. All records must have their outcomes.
func (w *watch) end() {
	close(w.stop)
	<-w.ended
	w.handOn()
	w.showStatus("")
}

func (w *watch) run(ctx context.Context) {
	defer w.job.factory.Recover()
	defer close(w.ended)
	ticker := time.NewTicker(watchInterval)
	defer ticker.Stop()
	var due <-chan time.Time
	if interval := w.job.Flags.interval(w.job.factory.IO, w.job.source.Typed(), w.job.endless()); interval > 0 {
		progress := time.NewTicker(interval)
		defer progress.Stop()
		due = progress.C
	}
	missing, silent := time.After(creationAfter), time.After(silentAfter)
	reading := ctx.Done()
	for {
		select {
		case <-ticker.C:
			w.answered()
			w.handOn()
			w.doubt()
		case <-due:
			if w.answered() {
				w.show()
			}
		case <-missing:
			w.lookForTopic(ctx)
		case <-silent:
			if !w.answered() {
				w.job.errors.always(w.job.silence.text(w.job.cluster))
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

// answered reports whether any broker has answered yet.
func (w *watch) answered() bool {
	if !w.job.silence.answered.Load() && !w.job.producer.Stats().LastAnswer.IsZero() {
		w.job.silence.answered.Store(true)
	}
	return w.job.silence.answered.Load()
}

// lookForTopic gives up the run if no record was accepted yet, and the brokers refuse to create the missing topic. The
// producer alone would wait for up to max.block.ms.
func (w *watch) lookForTopic(ctx context.Context) {
	if w.job.Topic == "" || w.job.producer.Stats().Accepted > 0 {
		return
	}
	if why := w.job.why(ctx, admin.WhyNotCreated, w.job.Topic); why != nil {
		w.job.giveUp(why)
	}
}

// stopReading stops the reading. If the run was given up, it prints the cause.
func (w *watch) stopReading(ctx context.Context) {
	w.job.stop.Store(true)
	if r := w.job.resumption; gaveUp(ctx) && (r == nil || !r.stopped()) { // a stop is printed when the run ends
		w.job.errors.always("given up: " + context.Cause(ctx).Error())
	}
}

// doubt gives up the run if records time out and none was acknowledged for delivery.timeout.ms. The cluster is gone then,
// and further input would only turn into failures.
func (w *watch) doubt() {
	now := w.job.tally.counts()
	switch silence := time.Since(w.ackedAt); {
	case now.acked != w.acked:
		w.acked, w.ackedAt, w.timeouts = now.acked, time.Now(), now.timeouts
	case now.timeouts > w.timeouts && silence >= w.job.patience:
		w.job.giveUp(fmt.Errorf("no record was acknowledged for %s (delivery.timeout.ms is %s)", cli.Duration(silence.Round(time.Second)), cli.Duration(w.job.patience)))
	}
}

// handOn prints new notes on the input, while the user can still stop the run, and writes the gathered output. It reports a
// write error only once.
func (w *watch) handOn() {
	for _, note := range w.job.source.Notes()[w.noted:] {
		w.job.errors.always(note.Text)
		w.noted++
	}
	for _, flush := range []func() error{w.job.acks.flush, w.job.letters.Flush} {
		if err := flush(); err != nil {
			w.job.errors.always(err.Error())
		}
	}
}

// show prints the progress.
func (w *watch) show() {
	now := w.job.progress(w.began)
	text := now.text(w.job.Topic, &w.last)
	w.last = now
	if w.job.factory.IO.Status == nil {
		w.job.errors.always(text)
		return
	}
	w.showStatus(text)
}

func (w *watch) showStatus(text string) {
	if status := w.job.factory.IO.Status; status != nil {
		status(text)
	}
}
