package ratelog

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/goexit"
)

const (
	// queueMax is the number of lines that may wait for the handler. Further ones are dropped.
	queueMax = 256
	// waitMax is how long callers wait for the handler within logSpan, in total.
	waitMax = 100 * time.Millisecond
)

// Queue passes lines to the application's handler, in order. A caller waits for its line, so that the line is written before its
// consequences are visible, but only while the handler keeps up. The Queue has a goroutine only while it has lines.
type Queue struct {
	handler slog.Handler
	dropped atomic.Int64

	mu struct {
		sync.Mutex
		lines    []*line
		drained  chan struct{}       // closed when the goroutine ends; nil while there is none
		behind   bool                // a caller has given up waiting since the goroutine began
		disabled map[slog.Level]bool // by the handler's last decision
		reported int64               // the part of dropped that was logged
		since    time.Time           // the start of the current logSpan
		waited   time.Duration       // by callers since then
	}
}

// line is a record that waits for the handler.
type line struct {
	ctx     context.Context
	record  slog.Record
	with    []func(slog.Handler) slog.Handler
	handled chan struct{}
}

func newQueue(handler slog.Handler) *Queue {
	q := &Queue{handler: handler}
	q.mu.disabled = make(map[slog.Level]bool)
	return q
}

// Dropped returns the number of lines that were dropped because the handler did not keep up.
func (q *Queue) Dropped() int64 { return q.dropped.Load() }

// Drain waits until the handler has got all lines, or until ctx ends.
func (q *Queue) Drain(ctx context.Context) {
	q.mu.Lock()
	drained := q.mu.drained
	q.mu.Unlock()
	if drained != nil {
		select {
		case <-drained:
		case <-ctx.Done():
		}
	}
}

// wants reports whether a line of the level is worth queueing. Lines that the handler would discard must not displace others.
func (q *Queue) wants(level slog.Level) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	disabled, known := q.mu.disabled[level]
	return !q.mu.behind || !disabled && (known || level >= slog.LevelInfo)
}

// add queues a line and waits for it as long as waitMax allows.
func (q *Queue) add(l *line) {
	began := time.Now()
	l.handled = make(chan struct{})
	patience := q.push(l, began)
	if patience <= 0 {
		return
	}
	timer := time.NewTimer(patience)
	defer timer.Stop()
	late := false
	select {
	case <-l.handled:
	case <-timer.C:
		late = true
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	q.mu.waited += time.Since(began)
	q.mu.behind = q.mu.behind || late && q.mu.drained != nil
}

// push appends a line unless the queue is full, and returns how long the caller may wait for it.
func (q *Queue) push(l *line, now time.Time) (patience time.Duration) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.mu.lines) >= queueMax {
		q.mu.behind = true
		q.dropped.Add(1)
		return 0
	}
	q.mu.lines = append(q.mu.lines, l)
	if q.mu.drained == nil {
		q.mu.drained = make(chan struct{})
		go q.run()
	}
	if now.Sub(q.mu.since) >= logSpan {
		q.mu.since, q.mu.waited = now, 0
	}
	if q.mu.behind {
		return 0
	}
	return waitMax - q.mu.waited
}

func (q *Queue) run() {
	for l := q.next(); l != nil; l = q.next() {
		enabled := false
		if harmless(func() { enabled = q.handler.Enabled(l.ctx, l.record.Level) }); enabled {
			to := q.handler
			for _, step := range l.with {
				harmless(func() { to = step(to) })
			}
			harmless(func() { _ = to.Handle(l.ctx, l.record) })
		}
		q.mu.Lock()
		q.mu.disabled[l.record.Level] = !enabled
		q.mu.Unlock()
		close(l.handled)
	}
}

// harmless calls f. It returns even if f ends its goroutine or panics: there is no other place to report that.
func harmless(f func()) {
	goexit.Run(func() {
		defer func() { _ = recover() }()
		f()
	})
}

// next returns the next line, and after the last one a warning about dropped lines. After nil, the goroutine must end.
func (q *Queue) next() *line {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.mu.lines) > 0 {
		l := q.mu.lines[0]
		q.mu.lines[0], q.mu.lines = nil, q.mu.lines[1:]
		return l
	}
	if unreported := q.dropped.Load() - q.mu.reported; unreported > 0 {
		q.mu.reported += unreported
		warning := slog.NewRecord(time.Now(), slog.LevelWarn, "log lines were dropped because the log handler blocked", 0)
		warning.AddAttrs(slog.Int64("lines", unreported))
		return &line{ctx: context.Background(), record: warning, handled: make(chan struct{})}
	}
	close(q.mu.drained)
	q.mu.lines, q.mu.drained, q.mu.behind = nil, nil, false
	return nil
}
