package service

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"sync"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
)

// timeLayout is RFC 3339 with milliseconds.
const timeLayout = "2006-01-02T15:04:05.000Z07:00"

// textHandler writes lines of the form TIME LEVEL message key=value. Unlike slog.TextHandler it does not quote the message, so that
// paths and commands can be copied from it.
type textHandler struct {
	attrs slog.Handler // writes only the attributes, to line
	line  *lineBuffer
}

// lineBuffer's lock is held during the Write to out on purpose: lines must stay in order.
type lineBuffer struct {
	sync.Mutex
	attrs bytes.Buffer
	out   io.Writer
}

func newTextHandler(out io.Writer) slog.Handler {
	line := &lineBuffer{out: out}
	return textHandler{line: line, attrs: slog.NewTextHandler(&line.attrs, &slog.HandlerOptions{
		ReplaceAttr: func(groups []string, a slog.Attr) slog.Attr {
			if len(groups) == 0 && (a.Key == slog.TimeKey || a.Key == slog.LevelKey || a.Key == slog.MessageKey) {
				return slog.Attr{}
			}
			return readableAttr(groups, a)
		},
	})}
}

// Enabled implements slog.Handler.
func (textHandler) Enabled(context.Context, slog.Level) bool { return true }

// Handle implements slog.Handler.
func (h textHandler) Handle(ctx context.Context, r slog.Record) error {
	h.line.Lock()
	defer h.line.Unlock()
	h.line.attrs.Reset()
	if err := h.attrs.Handle(ctx, r); err != nil {
		return err
	}
	message := strings.NewReplacer("\n  ", ": ", "\n", `\n`).Replace(string(cli.Escape(nil, []byte(r.Message))))
	text := fmt.Sprintf("%s %s %s %s", r.Time.Format(timeLayout), r.Level, message, &h.line.attrs)
	_, err := io.WriteString(h.line.out, strings.TrimSpace(text)+"\n")
	return err
}

// WithAttrs implements slog.Handler.
func (h textHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return textHandler{h.attrs.WithAttrs(attrs), h.line}
}

// WithGroup implements slog.Handler.
func (h textHandler) WithGroup(name string) slog.Handler {
	return textHandler{h.attrs.WithGroup(name), h.line}
}
