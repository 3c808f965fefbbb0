// Package ratelog limits how often each message is logged.
package ratelog

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/goexit"
)

// A message is logged at most logBurst times within logSpan. Further messages are dropped and counted, and the next one
// that is logged has their number.
const (
	logBurst = 5
	logSpan  = 10 * time.Second
)

// New returns a logger for the handler of "to" that limits how often each message is logged, so that an
// unavailable broker does not fill the disk. It also recovers from panics of the handler, so that they do not crash the
// producer.
func New(to *slog.Logger) *slog.Logger {
	limits := new(logLimits)
	limits.mu.spans = make(map[string]*logCount)
	return slog.New(&limitedHandler{Handler: to.Handler(), limits: limits})
}

// limitedHandler passes on the messages that the limits allow.
type limitedHandler struct {
	slog.Handler
	limits *logLimits
}

// Handle passes on a record, unless its message was logged too often recently. A panic of the handler is ignored,
// because there is no other place to report it. If the handler ends its goroutine, the producer's goroutine continues.
func (h *limitedHandler) Handle(ctx context.Context, r slog.Record) (err error) {
	pass, dropped := h.limits.take(r.Message, r.Time)
	if !pass {
		return nil
	}
	if dropped > 0 {
		r.AddAttrs(slog.Int("similar_dropped", dropped))
	}
	harmless(func() { err = h.Handler.Handle(ctx, r) })
	return err
}

// harmless calls f. It returns even if f panics or ends its goroutine.
func harmless(f func()) {
	goexit.Run(func() {
		defer func() { _ = recover() }()
		f()
	})
}

// Enabled implements slog.Handler.
func (h *limitedHandler) Enabled(ctx context.Context, level slog.Level) (enabled bool) {
	harmless(func() { enabled = h.Handler.Enabled(ctx, level) })
	return enabled
}

// WithAttrs implements slog.Handler. The new handler shares the limits, which depend only on the message.
func (h *limitedHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	to := h.Handler
	harmless(func() { to = h.Handler.WithAttrs(attrs) })
	return &limitedHandler{to, h.limits}
}

// WithGroup implements slog.Handler. The new handler shares the limits.
func (h *limitedHandler) WithGroup(name string) slog.Handler {
	to := h.Handler
	harmless(func() { to = h.Handler.WithGroup(name) })
	return &limitedHandler{to, h.limits}
}

// logLimits counts how often each message was logged. All messages are the library's own, so there are few.
type logLimits struct {
	mu struct {
		sync.Mutex
		spans map[string]*logCount
	}
}

// logCount has the counters of one message in the current time span.
type logCount struct {
	began   time.Time
	passed  int
	dropped int
}

// take reports whether the message may be logged now, and how often the same message was dropped before.
func (l *logLimits) take(message string, at time.Time) (pass bool, dropped int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	c := l.mu.spans[message]
	if c == nil {
		c = &logCount{began: at}
		l.mu.spans[message] = c
	}
	if at.Sub(c.began) >= logSpan {
		c.began, c.passed = at, 0
	}
	if c.passed >= logBurst {
		c.dropped++
		return false, 0
	}
	c.passed++
	dropped, c.dropped = c.dropped, 0
	return true, dropped
}
