package service

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/spf13/pflag"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
)

const logLevelFlag = "log-level"

// LogFlags holds --log-level and --log-format. Empty means the default.
type LogFlags struct{ Level, Format string }

// AddTo registers the flags, which marks the command as a service.
func (l *LogFlags) AddTo(flags *pflag.FlagSet) {
	flags.StringVar(&l.Level, logLevelFlag, "", "lowest `level` that is logged: debug, info, warn or error (default info)")
	flags.StringVar(&l.Format, "log-format", "", "`format` of the log: text, or json for one JSON object per line (default text)")
}

var levels = map[string]slog.Level{"debug": slog.LevelDebug, "info": slog.LevelInfo, "warn": slog.LevelWarn, "error": slog.LevelError}

// install makes everything that the command writes to standard error a line of the log.
func (l LogFlags) install(f *cli.Factory) (*logHandler, error) {
	level, known := levels[strings.ToLower(cmp.Or(l.Level, "info"))]
	if !known {
		return nil, fmt.Errorf("--log-level is %q, want debug, info, warn or error", l.Level)
	}
	h := &logHandler{level: level, counts: new(lineCounts)}
	switch l.Format {
	case "", "text":
		h.out = newTextHandler(f.IO.Err)
	case "json":
		h.out = slog.NewJSONHandler(f.IO.Err, &slog.HandlerOptions{ReplaceAttr: readableAttr})
	default:
		return nil, fmt.Errorf("--log-format is %q, want text or json", l.Format)
	}
	f.Log, f.IO.Err, f.IO.Info = slog.New(h), logWriter{h, slog.LevelWarn}, logWriter{h, slog.LevelInfo}
	return h, nil
}

// readableAttr writes errors in the command's words, and durations and addresses as text.
func readableAttr(_ []string, a slog.Attr) slog.Attr {
	a = cli.RewriteAttr(a)
	if value, ok := a.Value.Any().(fmt.Stringer); ok && a.Value.Kind() != slog.KindTime {
		return slog.String(a.Key, value.String())
	}
	return a
}

// attemptMessages are logged for each failed attempt during a trouble, whose own lines replace them.
var attemptMessages = []string{
	"batch failed", // a final failure is logged for each record, too
	"broker cannot be reached",
	"cannot use the database; retrying",
	"connection lost",
	"falling back to the bootstrap brokers",
	"metadata request failed",
	"no producer id yet",
	"querying the leader's producer state failed",
	"records are waiting for their topic",
	"retrying batch",
	"sending restarts, and continues after the last record that Kafka has",
	"still cannot use the database",
	"the database works again",
}

// logHandler decides which lines are written, and counts warnings and errors.
type logHandler struct {
	out    slog.Handler
	level  slog.Level
	counts *lineCounts
}

type lineCounts struct{ warnings, errors atomic.Int64 }

// Enabled implements slog.Handler. Warnings are counted even if they are not written, and an info line may end a trouble.
func (h *logHandler) Enabled(_ context.Context, level slog.Level) bool {
	return level >= min(h.level, slog.LevelInfo)
}

// writes reports whether a line is written. The end of a trouble is written at every level that had its beginning, a warning.
func (h *logHandler) writes(r slog.Record) bool {
	level := r.Level
	for a := range r.Attrs {
		if a.Key == troubleKey && level == slog.LevelInfo {
			level = max(level, slog.LevelWarn)
		}
	}
	return level >= h.level
}

// Handle implements slog.Handler.
func (h *logHandler) Handle(ctx context.Context, r slog.Record) error {
	switch {
	case slices.Contains(attemptMessages, r.Message):
		r.Level = slog.LevelDebug
	case r.Level >= slog.LevelError:
		h.counts.errors.Add(1)
	case r.Level >= slog.LevelWarn:
		h.counts.warnings.Add(1)
	}
	if !h.writes(r) {
		return nil
	}
	return h.out.Handle(ctx, r)
}

// WithAttrs implements slog.Handler.
func (h *logHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return &logHandler{h.out.WithAttrs(attrs), h.level, h.counts}
}

// WithGroup implements slog.Handler.
func (h *logHandler) WithGroup(name string) slog.Handler {
	return &logHandler{h.out.WithGroup(name), h.level, h.counts}
}

// logWriter logs each Write as one message. It serves the code that interactive commands share with services.
type logWriter struct {
	handler slog.Handler
	level   slog.Level
}

// Write implements io.Writer.
func (w logWriter) Write(p []byte) (int, error) {
	message := strings.TrimPrefix(strings.TrimPrefix(strings.TrimSpace(string(p)), "omnibus: "), "warning: ")
	if err := w.handler.Handle(context.Background(), slog.NewRecord(time.Now(), w.level, message, 0)); err != nil {
		return 0, err
	}
	return len(p), nil
}
