package omnikafkago

import (
	"context"
	"log/slog"
	"sync/atomic"

	"github.com/segmentio/kafka-go"
)

// loggers are those of a writer: errors gets warnings and errors, info all other messages. Either may be nil.
type loggers struct{ info, errors kafka.Logger }

func (w *Writer) loggers() *loggers {
	if w.ErrorLogger == nil {
		return &loggers{w.Logger, w.Logger}
	}
	return &loggers{w.Logger, w.ErrorLogger}
}

// printer is a slog.Handler for kafka-go's loggers.
type printer struct {
	loggers    *atomic.Pointer[loggers]
	attributes string
}

func (p *printer) of(level slog.Level) kafka.Logger {
	if level >= slog.LevelWarn {
		return p.loggers.Load().errors
	}
	return p.loggers.Load().info
}

// Enabled, like the next methods, implements slog.Handler.
func (p *printer) Enabled(_ context.Context, level slog.Level) bool {
	return level >= slog.LevelInfo && p.of(level) != nil
}

func (p *printer) Handle(_ context.Context, r slog.Record) error {
	text := r.Message + p.attributes
	r.Attrs(func(a slog.Attr) bool {
		text += " " + a.String()
		return true
	})
	if l := p.of(r.Level); l != nil { // the writer may have been closed since Enabled
		l.Printf("%s", text)
	}
	return nil
}

func (p *printer) WithAttrs(all []slog.Attr) slog.Handler {
	with := *p
	for _, a := range all {
		with.attributes += " " + a.String()
	}
	return &with
}

func (p *printer) WithGroup(string) slog.Handler { return p }
