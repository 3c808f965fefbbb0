package input

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/text"
)

// stdinName is the file name that means standard input.
const stdinName = "-"

// displayName returns the name of a file for errors.
func displayName(file string) string {
	if file == stdinName {
		return "standard input"
	}
	return file
}

// source is one input. The goroutine that reads ahead opens it at the first Read, and again at the first Read after a
// Close. So thousands of files need only one descriptor, and a pipe without a writer does not block the others before its
// turn.
type source struct {
	name    string // as the user gave it
	open    func() (io.ReadCloser, error)
	content text.DecodingConfig
	values  func(io.Reader, bool) io.Reader // or nil; from the format
	resumed bool                            // a later run continues where this one ends
	done    *atomic.Int64                   // bytes read from all sources, before decompression

	file  io.ReadCloser        // nil unless open
	text  *text.DecodingReader // of file; it stays after Close
	lines io.Reader            // text, or its values
}

// newSource checks that the file can be read. It returns the source and its size, or -1 if the size is unknown.
func newSource(name string, stdin io.Reader, config text.DecodingConfig) (*source, int64, error) {
	if name == stdinName {
		open := func() (io.ReadCloser, error) { return io.NopCloser(stdin), nil }
		return &source{name: displayName(name), open: open, content: config}, -1, nil
	}
	info, err := os.Stat(name)
	if missing, ok := errors.AsType[*os.PathError](err); ok {
		return nil, 0, fmt.Errorf("input file %s: %w: check the name; arguments after the topic are files, or - for standard input", name, missing.Err)
	} else if err != nil {
		return nil, 0, err
	}
	if info.IsDir() {
		return nil, 0, fmt.Errorf("%s is a directory: specify its files, or send it with produce --resume", name)
	}
	config.Name = name
	s := &source{name: name, open: func() (io.ReadCloser, error) { return openFile(name) }, content: config}
	if !info.Mode().IsRegular() {
		return s, -1, nil // opening and closing a named pipe here would end its writer
	}
	file, err := os.Open(name)
	if err != nil {
		return nil, 0, err
	}
	if err := text.CheckIsText(file, config); err != nil {
		return nil, 0, errors.Join(fmt.Errorf("%s: %w", name, err), file.Close())
	}
	return s, info.Size(), file.Close()
}

func openFile(name string) (io.ReadCloser, error) {
	file, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	return appendOnly(file), nil
}

// delayEnd delays the end of the source. With byLines, it does not if the last byte is a newline.
func (s *source) delayEnd(delay time.Duration, byLines bool) {
	open := s.open
	s.open = func() (io.ReadCloser, error) {
		pipe, err := open()
		return &delayedEnd{ReadCloser: pipe, delay: delay, byLines: byLines}, err
	}
}

// delayedEnd is a pipe that waits before it returns io.EOF within a record.
type delayedEnd struct {
	io.ReadCloser
	delay    time.Duration
	byLines  bool
	inRecord bool
}

// Read implements io.Reader.
func (d *delayedEnd) Read(p []byte) (int, error) {
	n, err := d.ReadCloser.Read(p)
	if n > 0 {
		d.inRecord = !d.byLines || p[n-1] != '\n'
	}
	if err == io.EOF && d.inRecord {
		d.inRecord = false
		time.Sleep(d.delay)
	}
	return n, err
}

// Read reads the source's text. It opens the source if necessary.
func (s *source) Read(p []byte) (int, error) {
	if s.file == nil {
		file, err := s.open()
		if err != nil {
			return 0, err
		}
		s.file = file
		s.text = text.NewDecodingReader(&countingReader{file, s.done}, s.content)
		s.lines = s.text
		if s.values != nil {
			s.lines = s.values(s.text, s.resumed)
		}
	}
	return s.lines.Read(p)
}

// Close closes the source. The next Read opens it again.
func (s *source) Close() error {
	if s.file == nil {
		return nil
	}
	s.text.Close()
	if decoder, ok := s.lines.(io.Closer); ok {
		decoder.Close()
	}
	file := s.file
	s.file = nil
	return file.Close()
}

// countingReader counts the bytes read from a file.
type countingReader struct {
	from io.Reader
	done *atomic.Int64
}

// Read reads from the file.
func (c *countingReader) Read(p []byte) (int, error) {
	n, err := c.from.Read(p)
	c.done.Add(int64(n))
	return n, err
}

// contentConfig returns the configuration for reading the content of a source.
func (o *Options) contentConfig() text.DecodingConfig {
	encoding, _ := text.LookupEncoding(o.Encoding)
	isPlainLines := o.format().crEndsLine == nil && o.format().values == nil
	return text.DecodingConfig{
		NoDecompress:  o.NoDecompress || o.SendsFileBytes(),
		Binary:        o.isBinary(),
		Encoding:      encoding,
		Delimiter:     o.Delimiter,
		ExpectsNULs:   o.expectsNULs(),
		Newlines:      isPlainLines && o.CRLF == "" && o.Delimiter == nil,
		KeepPlainCRLF: o.KeepPlainCRLF,
	}
}

// SendsFileBytes reports whether a record is the bytes of a file, even of a compressed one.
func (o *Options) SendsFileBytes() bool { return o.Format == "raw" && !o.UnpacksRaw }

func (o *Options) isBinary() bool {
	return o.format().binary || strings.EqualFold(o.Encoding, text.BinaryName)
}

func (o *Options) expectsNULs() bool {
	return o.ExpectsNULs || slices.Contains(o.Delimiter, 0) || slices.Contains(o.KeySeparator, 0) || slices.Contains(o.FieldSeparator, 0)
}

// AllowsNULs reports whether the bytes of a file may end in NULs, as in UTF-16.
func (o *Options) AllowsNULs() bool {
	c := o.contentConfig()
	isWide := c.Encoding != nil && text.HasNULs(c.Encoding)
	return c.Binary || slices.Contains(o.Delimiter, 0) || isWide
}

// errOverwritten means that the rest of a file does not continue the text that was read.
var errOverwritten = errors.New("it was truncated or overwritten while it was being read: its remaining lines are not sent")

// comparedBytes is how much of the first and of the last text is compared.
const comparedBytes = 4096

// appendOnlyReader reads a file that may only grow.
type appendOnlyReader struct {
	file         *os.File
	info         os.FileInfo // at the last check
	position     int64
	head, recent []byte // the first and the last text read
}

// appendOnly returns a reader of a file that is at its beginning. It fails with errOverwritten, and returns no new text, once the file has
// shrunk, or lacks the first or last text read. Close closes the file.
func appendOnly(file *os.File) io.ReadCloser {
	info, err := file.Stat()
	if err != nil || !info.Mode().IsRegular() || info.Size() == 0 { // the files of /proc have no size, and other text at each read
		return file
	}
	return &appendOnlyReader{file: file, info: info}
}

// Read checks the file after reading, so that the check covers the text that it returns.
func (r *appendOnlyReader) Read(p []byte) (int, error) {
	n, err := r.file.Read(p)
	info, statErr := r.file.Stat()
	if statErr != nil {
		return 0, statErr
	}
	changed := info.Size() != r.info.Size() || !info.ModTime().Equal(r.info.ModTime())
	if changed && (info.Size() < r.info.Size() || !r.hasAt(r.head, 0) || !r.hasAt(r.recent, r.position-int64(len(r.recent)))) {
		return 0, errOverwritten
	}

	r.info = info
	r.position += int64(n)
	r.head = append(r.head, p[:min(n, comparedBytes-len(r.head))]...)
	r.recent = append(r.recent, p[max(n-comparedBytes, 0):n]...)
	r.recent = append(r.recent[:0], r.recent[max(len(r.recent)-comparedBytes, 0):]...)
	return n, err
}

func (r *appendOnlyReader) hasAt(text []byte, position int64) bool {
	now := make([]byte, len(text))
	n, _ := r.file.ReadAt(now, position)
	return bytes.Equal(now[:n], text)
}

// Close closes the file.
func (r *appendOnlyReader) Close() error { return r.file.Close() }
