// Package ratelog stands between the producer and the application's log handler. It limits how often each message is logged, and
// calls the handler on a goroutine of its own, so that a handler that blocks or panics does not affect the producer.
package ratelog

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"
)

// A message is logged at most logBurst times within logWindow. Further messages are dropped and counted, and the next one
// that is logged has their number.
const (
	logBurst  = 5
	logWindow = 10 * time.Second
)

type unlimitedKey struct{}

// Unlimited returns the context for a line that the limit must not drop, because it has a fact that is logged only once.
func Unlimited() context.Context {
	return context.WithValue(context.Background(), unlimitedKey{}, true)
}

// New returns a logger for the handler of "to", and the queue of its lines.
func New(to *slog.Logger) (*slog.Logger, *Queue) {
	limits := new(rateLimiter)
	limits.mu.windows = make(map[logKey]*windowCount)
	queue := newQueue(to.Handler())
	return slog.New(&limitedHandler{limits: limits, queue: queue}), queue
}

// limitedHandler queues the messages that the limits allow. It calls no method of the application's handler itself, because any
// of them may wait for the lock of a blocked Handle.
type limitedHandler struct {
	limits *rateLimiter
	queue  *Queue
	with   []func(slog.Handler) slog.Handler // the calls of WithAttrs and WithGroup that led to this handler
}

// Enabled implements slog.Handler. The application's handler is asked when a line's turn has come.
func (h *limitedHandler) Enabled(_ context.Context, level slog.Level) bool {
	return h.queue.enabled(level)
}

// Handle queues a record, unless its message was logged too often recently.
func (h *limitedHandler) Handle(ctx context.Context, r slog.Record) error {
	pass, dropped := true, 0
	if ctx.Value(unlimitedKey{}) == nil {
		pass, dropped = h.limits.allow(logKey{r.Message, r.Level}, r.Time)
	}
	if !pass {
		return nil
	}
	if r = r.Clone(); dropped > 0 {
		r.AddAttrs(slog.Int("similar_dropped", dropped))
	}
	h.queue.add(&entry{ctx: ctx, record: r, with: h.with})
	return nil
}

// WithAttrs implements slog.Handler. The new handler shares the limits.
func (h *limitedHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return h.derive(func(to slog.Handler) slog.Handler { return to.WithAttrs(slices.Clone(attrs)) })
}

// WithGroup implements slog.Handler. The new handler shares the limits.
func (h *limitedHandler) WithGroup(name string) slog.Handler {
	return h.derive(func(to slog.Handler) slog.Handler { return to.WithGroup(name) })
}

func (h *limitedHandler) derive(step func(slog.Handler) slog.Handler) slog.Handler {
	return &limitedHandler{h.limits, h.queue, append(slices.Clip(h.with), step)}
}

// logKey identifies a message. It has the level, so that debug lines do not use up the limit of warnings.
type logKey struct {
	message string
	level   slog.Level
}

// rateLimiter counts how often each message was logged. All messages are the library's own, so there are few.
type rateLimiter struct {
	mu struct {
		sync.Mutex
		windows map[logKey]*windowCount
	}
}

// windowCount has the counters of one message in the current time span.
type windowCount struct {
	began   time.Time
	passed  int
	dropped int
}

// allow reports whether the message may be logged now, and how often the same message was dropped before.
func (l *rateLimiter) allow(message logKey, at time.Time) (pass bool, dropped int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	c := l.mu.windows[message]
	if c == nil {
		c = &windowCount{began: at}
		l.mu.windows[message] = c
	}
	if at.Sub(c.began) >= logWindow {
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
