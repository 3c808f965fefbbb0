package cli

import (
	"bytes"
	"io"
	"sync"
)

// Redact hides the secrets in everything that is written to the streams from now on, except records. The caller must call flush after
// the last write.
func (s *IO) Redact(secrets Secrets) (flush func()) {
	if len(secrets) == 0 {
		return func() {}
	}

	out := &redactingWriter{to: s.Out, secrets: secrets}
	s.Out = out
	s.Err = messageRedactor{to: s.Err, secrets: secrets}
	if status := s.Status; status != nil {
		s.Status = func(text string) { status(secrets.Hide(text)) }
	}
	return out.flush
}

// Records returns standard output for the contents of records, which must stay as they are.
func (s *IO) Records() io.Writer {
	if redacting, ok := s.Out.(*redactingWriter); ok {
		return redacting.to
	}
	return s.Out
}

// messageRedactor hides secrets on standard error, where each Write is a whole message.
type messageRedactor struct {
	to      io.Writer
	secrets Secrets
}

// Write implements io.Writer.
func (w messageRedactor) Write(p []byte) (int, error) {
	if _, err := io.WriteString(w.to, w.secrets.Hide(string(p))); err != nil {
		return 0, err
	}
	return len(p), nil
}

// redactingWriter hides secrets on standard output. It passes on whole lines, because a buffer may split a secret between two writes.
type redactingWriter struct {
	to      io.Writer
	secrets Secrets

	mu struct {
		sync.Mutex
		unwritten []byte
	}
}

// Write implements io.Writer.
func (w *redactingWriter) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()

	w.mu.unwritten = append(w.mu.unwritten, p...)
	wholeLines := bytes.LastIndexByte(w.mu.unwritten, '\n') + 1
	if err := w.writeLocked(wholeLines); err != nil {
		return 0, err
	}
	return len(p), nil
}

// flush writes a last line that has no newline.
func (w *redactingWriter) flush() {
	w.mu.Lock()
	defer w.mu.Unlock()
	_ = w.writeLocked(len(w.mu.unwritten)) // the command has ended, and its exit code stands
}

// writeLocked passes on the first n unwritten bytes.
func (w *redactingWriter) writeLocked(n int) error {
	if n == 0 {
		return nil
	}
	text := w.secrets.Hide(string(w.mu.unwritten[:n]))
	w.mu.unwritten = w.mu.unwritten[n:]
	_, err := io.WriteString(w.to, text)
	return err
}
