package omnikafkago

import (
	"context"
	"log/slog"

	"github.com/segmentio/kafka-go"
)

// logger returns a logger that writes warnings and errors to ErrorLogger, and all other messages to Logger.
func (w *Writer) logger() *slog.Logger {
	errorLogger := w.ErrorLogger
	if errorLogger == nil {
		errorLogger = w.Logger
	}
	return slog.New(&printer{info: w.Logger, errors: errorLogger})
}

// printer is a slog.Handler for kafka-go's loggers. Either may be nil.
type printer struct {
	info, errors kafka.Logger
	attributes   string
}

func (p *printer) of(level slog.Level) kafka.Logger {
	if level >= slog.LevelWarn {
		return p.errors
	}
	return p.info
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
	p.of(r.Level).Printf("%s", text)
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
