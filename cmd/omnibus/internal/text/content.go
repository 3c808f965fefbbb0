package text

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"golang.org/x/text/encoding"
	"golang.org/x/text/transform"
)

// ContentConfig describes what is known about an input.
type ContentConfig struct {
	// Name is the name of the input. Its ending may name a compression.
	Name string
	// AsIs keeps compressed input compressed.
	AsIs bool
	// Binary accepts input that is not text, and keeps it byte for byte after decompression.
	Binary bool
	// Encoding is the encoding of text without a byte order mark. Nil means UTF-8.
	Encoding encoding.Encoding
	// Earlier is the form of the text that this input continues, as after a rotation. It holds unless the input shows another.
	Earlier Form
	// Delimiter ends a record. Empty means a newline.
	Delimiter []byte
	// Newlines converts CRLF to newlines in text with a byte order mark or a known encoding.
	Newlines bool
	// Returns, if not nil, is called once if lines end with "\r\n" or "\r" and these are passed on.
	Returns func(end string)
	// Doubt, if not nil, is called once if the text is probably not in Encoding, with the flags that fit it better.
	Doubt func(advice string)
}

const (
	// headBytes is the number of bytes that is enough to detect every kind of input.
	headBytes = 512
	// layersMax is the maximum number of nested compressions. It is needed because some files decompress to themselves.
	layersMax = 4
)

// Content reads the text of an input. Only one goroutine may use it.
type Content struct {
	config ContentConfig
	from   io.Reader
	begun  bool
	finish []func() // release the decompressors

	form     Form
	replaced bool // characters unknown to the encoding are replaced by U+FFFD
	check    validator
	odd      bool
}

// NewContent returns the Content of from.
func NewContent(from io.Reader, config ContentConfig) *Content {
	return &Content{config: config, from: from, form: config.Earlier}
}

// Check returns a *RefusedError if from is not text. It reads the beginning of from.
func Check(from io.Reader, config ContentConfig) error {
	config.Returns, config.Doubt = nil, nil
	r := NewContent(from, config)
	defer r.Close()
	_, err := r.Read(make([]byte, 8<<10))
	if refused, ok := errors.AsType[*RefusedError](err); ok {
		return refused
	}
	return nil // other errors are reported when the text is read
}

// Read reads the text. If the input is not text, the error is a *RefusedError.
func (r *Content) Read(p []byte) (n int, err error) {
	if r.begun {
		n, err = r.from.Read(p)
	} else if n, err = r.begin(p); err == nil && n == 0 {
		n, err = r.from.Read(p)
	}
	if errors.Is(err, io.ErrUnexpectedEOF) {
		err = fmt.Errorf("it is compressed, and its end is missing: get the whole file (%w)", err)
	}
	switch {
	case r.config.Binary:
	case r.replaced:
		r.odd = bytes.Contains(p[:n], []byte("\ufffd"))
	default:
		r.odd = !r.check.valid(p[:n]) || err != nil && r.check.unfinished()
		r.tellReturns(p[:n])
	}
	return n, err
}

// Odd reports whether the last Read found invalid characters: bytes that are not UTF-8, or that the encoding does not have.
// Such a character may have begun in the Read before.
func (r *Content) Odd() bool { return r.odd }

// Form returns the form of the text. It is known after the first Read.
func (r *Content) Form() Form { return r.form }

// Close releases the decompressors. It does not close the underlying reader.
func (r *Content) Close() {
	for _, finish := range r.finish {
		finish()
	}
	r.finish = nil
}

// begin detects the kind of the input. For plain text, p then has the first part of it.
func (r *Content) begin(p []byte) (int, error) {
	r.begun = true
	for range layersMax {
		head := r.head(p)
		inside, err := r.decompressed(head)
		switch {
		case err != nil:
			return 0, err
		case inside != nil:
			r.from, r.config.Name = inside, ""
			continue
		case r.config.Binary:
			return len(head), nil
		}
		if err := refusal(head); err != nil {
			return 0, err
		}
		return r.text(head), nil
	}
	return 0, errors.New("it is compressed again and again: decompress it first")
}

// head reads into p until the kind of the input is decided, and returns the bytes read. It keeps an error, including
// io.EOF, for the next Read. Otherwise a terminal would be read again after its end.
func (r *Content) head(p []byte) []byte {
	for n := 0; ; {
		more, err := r.from.Read(p[n:])
		if err != nil {
			r.from = ended{err}
		}
		switch n += more; {
		case errors.Is(err, io.EOF) || n == len(p) || r.decided(p[:n]):
			return p[:n]
		case err != nil: // the rest of the input may show another kind
			return p[:0]
		}
	}
}

// ended is an input that has ended.
type ended struct{ err error }

// Read returns the error.
func (e ended) Read([]byte) (int, error) { return 0, e.err }

// decided reports whether further bytes cannot change the detected kind.
func (r *Content) decided(head []byte) bool {
	compressed, open := compression(head)
	switch {
	case compressed != "" || len(head) >= headBytes:
		return true
	case r.config.Binary:
		return !open
	case r.config.Earlier.HasNULs() && bytes.IndexByte(head, 0) < 0:
		return isUTF8Lines(head)
	case len(r.config.Delimiter) > 0 && bytes.Contains(head, r.config.Delimiter):
		return true
	}
	return bytes.ContainsAny(head, "\r\n") && !mayBeRefused(head) && !mayBeUTF16(head, r.config.Earlier.HasNULs() || r.config.Encoding != nil)
}

// text returns the number of text bytes in p, where head was read. It returns 0 if the text must be decoded.
func (r *Content) text(head []byte) int {
	form, mark := formOf(head, r.config.Delimiter, r.config.Earlier)
	r.form = form
	encoded := form.encoding()
	if form == "" {
		encoded = r.config.Encoding
	}
	switch {
	case encoded != nil:
		r.replaced = true
		r.from = r.joined(head[mark:])
		if form == "" && !HasNULs(encoded) {
			r.from = &doubting{from: r.from, named: encoded, tell: r.config.Doubt}
		}
		r.from = transform.NewReader(r.from, encoded.NewDecoder())
	case form == markedUTF8 && r.config.Newlines:
		r.from = r.joined(head[mark:])
	default:
		if r.config.Returns != nil && bytes.IndexByte(head, '\n') < 0 && bytes.IndexByte(bytes.TrimSuffix(head, []byte{'\r'}), '\r') >= 0 {
			r.config.Returns("\r")
			r.config.Returns = nil
		}
		return copy(head, head[mark:])
	}
	if r.config.Newlines {
		r.from = &newlines{from: r.from}
	}
	return 0
}

// joined returns a reader for a copy of head and the rest of the input.
func (r *Content) joined(head []byte) io.Reader {
	return io.MultiReader(bytes.NewReader(bytes.Clone(head)), r.from)
}

// tellReturns reports lines that end in CRLF. It checks only the beginning of each piece, which costs almost nothing.
func (r *Content) tellReturns(text []byte) {
	text = text[:min(len(text), 8<<10)]
	if r.config.Returns == nil || bytes.IndexByte(text, '\r') < 0 || !bytes.Contains(text, []byte("\r\n")) {
		return
	}
	r.config.Returns("\r\n")
	r.config.Returns = nil
}

// newlines removes each carriage return before a newline.
type newlines struct {
	from io.Reader
	held bool // the last byte was a carriage return, and the next one is not read yet
}

// Read reads the text.
func (c *newlines) Read(p []byte) (int, error) {
	if len(p) < 2 {
		return 0, io.ErrShortBuffer
	}
	begin := 0
	if c.held {
		p[0], begin = '\r', 1
	}
	n, err := c.from.Read(p[begin:])
	text := p[:begin+n]
	c.held = err == nil && bytes.HasSuffix(text, []byte{'\r'})
	if c.held {
		text = text[:len(text)-1]
	}
	kept := 0
	for rest := text; len(rest) > 0; {
		end := bytes.Index(rest, []byte("\r\n"))
		if end < 0 {
			end = len(rest)
		}
		kept += copy(text[kept:], rest[:end])
		rest = rest[min(end+1, len(rest)):]
	}
	return kept, err
}
