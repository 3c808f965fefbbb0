package text

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"

	"golang.org/x/text/encoding"
	"golang.org/x/text/transform"
)

var errTruncated = errors.New("the compressed data is truncated: get the complete file")

// DecodingConfig describes what is known about an input.
type DecodingConfig struct {
	// Name is the name of the input. Its ending may name a compression.
	Name string
	// NoDecompress keeps compressed input compressed.
	NoDecompress bool
	// Binary accepts input that is not text, and keeps it byte for byte after decompression.
	Binary bool
	// Encoding is the encoding of text without a byte order mark. Nil means UTF-8. UTF-16 holds only as Earlier does.
	Encoding encoding.Encoding
	// Earlier is the form of the text that this input continues, as after a rotation. It holds unless the input has a mark, or cannot have it.
	Earlier UnicodeForm
	// Midway reports whether the input begins within its file, after a line. It is then text in the form Earlier, whatever it looks like.
	Midway bool
	// Delimiter ends a record. Empty means a newline.
	Delimiter []byte
	// Newlines converts CR LF to a newline. KeepPlainCRLF exempts text that has neither a byte order mark nor a known encoding.
	Newlines, KeepPlainCRLF bool
	// ExpectsNULs allows NULs, as where they separate records. Otherwise one in the first line shows that the input is not text.
	ExpectsNULs bool
}

const (
	// headBytes is the number of bytes that is enough to detect every kind of input.
	headBytes = 512
	// layersMax is the maximum number of nested compressions. It is needed because some files decompress to themselves.
	layersMax = 4
)

// DecodingReader reads the text of an input. Only one goroutine may use it.
type DecodingReader struct {
	config  DecodingConfig
	from    io.Reader
	begun   bool
	closers []func() // release the decompressors
	form    UnicodeForm
}

// NewDecodingReader returns the DecodingReader of from.
func NewDecodingReader(from io.Reader, config DecodingConfig) *DecodingReader {
	if form := unicodeFormOf(config.Encoding); form != "" { // each file has its own form, so a job can mix them
		if config.Encoding = nil; !config.Midway && (config.Earlier == "" || config.Earlier == markedUTF8) {
			config.Earlier = form
		}
	}
	r := &DecodingReader{config: config, from: from, form: config.Earlier, begun: config.Midway}
	if config.Midway && !config.Binary {
		r.decode()
	}
	return r
}

// CheckIsText returns a *NotTextError if from is not text. It reads the beginning of from.
func CheckIsText(from io.Reader, config DecodingConfig) error {
	r := NewDecodingReader(from, config)
	defer r.Close()
	_, err := r.Read(make([]byte, 8<<10))
	if refused, ok := errors.AsType[*NotTextError](err); ok {
		return refused
	}
	return nil // other errors are reported when the text is read
}

// Read reads the text. If the input is not text, the error is a *NotTextError.
func (r *DecodingReader) Read(p []byte) (n int, err error) {
	if r.begun {
		n, err = r.from.Read(p)
	} else if n, err = r.detectFormat(p); err == nil && n == 0 {
		n, err = r.from.Read(p)
	}
	if errors.Is(err, io.ErrUnexpectedEOF) && !errors.Is(err, errTruncated) { // it may read from another DecodingReader
		err = fmt.Errorf("%w (%w)", errTruncated, err)
	}
	return n, err
}

// Form returns the form of the text. It is known after the first Read.
func (r *DecodingReader) Form() UnicodeForm { return r.form }

// Close releases the decompressors. It does not close the underlying reader.
func (r *DecodingReader) Close() {
	for _, finish := range r.closers {
		finish()
	}
	r.closers = nil
}

// detectFormat detects the kind of the input. For plain text, p then has the first part of it.
func (r *DecodingReader) detectFormat(p []byte) (int, error) {
	if len(p) < len(zstdMagic) {
		head := make([]byte, len(zstdMagic))
		n, err := r.detectFormat(head)
		r.from = r.prependHead(head[:n])
		return 0, err
	}
	r.begun = true
	for range layersMax {
		head := r.readHead(p)
		inside, err := r.decompress(head)
		switch {
		case err != nil:
			return 0, err
		case inside != nil:
			r.from, r.config.Name = inside, ""
			continue
		case r.config.Binary:
			return len(head), nil
		}
		if err := checkSignatures(head); err != nil {
			return 0, err
		}
		return r.selectDecoder(head)
	}
	return 0, errors.New("it has too many layers of compression: decompress it first")
}

// readHead reads into p until the kind of the input is decided, and returns the bytes read. It keeps an error, including
// io.EOF, for the next Read. Otherwise a terminal would be read again after its end.
func (r *DecodingReader) readHead(p []byte) []byte {
	for n := 0; ; {
		more, err := r.from.Read(p[n:])
		if err != nil {
			r.from = errReader{err}
		}
		switch n += more; {
		case errors.Is(err, io.EOF) || n == len(p) || r.isFormatKnown(p[:n]):
			return p[:n]
		case err != nil: // the rest of the input may show another kind
			return p[:0]
		}
	}
}

// errReader is an input that has ended.
type errReader struct{ err error }

// Read returns the error.
func (e errReader) Read([]byte) (int, error) { return 0, e.err }

// isFormatKnown reports whether further bytes cannot change the detected kind.
func (r *DecodingReader) isFormatKnown(head []byte) bool {
	compressed, open := detectCompression(head)
	switch {
	case compressed != "" || len(head) >= headBytes:
		return true
	case r.config.Binary:
		return !open
	}
	if _, _, open := r.config.formOf(head); open {
		return false
	}
	return len(r.firstLine(head)) < len(head) && !isSignaturePrefix(head)
}

// firstLine returns the part of head before the first end of a line or record. Its first byte is none: in UTF-16, 上 begins with a newline.
func (r *DecodingReader) firstLine(head []byte) []byte {
	if len(r.config.Delimiter) > 0 {
		head, _, _ = bytes.Cut(head, r.config.Delimiter)
	}
	if end := bytes.IndexAny(head[min(1, len(head)):], "\r\n"); end >= 0 {
		return head[:end+1]
	}
	return head
}

// selectDecoder returns the number of text bytes in p, where head was read. It returns 0 if the text must be decoded.
func (r *DecodingReader) selectDecoder(head []byte) (int, error) {
	var mark int
	r.form, mark, _ = r.config.formOf(head)
	encoded := r.encoding()
	hasNULs := r.form == AnyBytes || r.config.ExpectsNULs || encoded != nil && HasNULs(encoded)
	if !hasNULs && mark == 0 && bytes.IndexByte(r.firstLine(head[:min(len(head), headBytes)]), 0) >= 0 {
		return 0, &NotTextError{"data with NUL bytes in line 1",
			"for UTF-16 without a byte order mark, add --encoding utf-16le or utf-16be; --encoding binary keeps the bytes"}
	}
	if encoded == nil && !r.convertsCRLF() {
		return copy(head, head[mark:]), nil
	}
	r.from = r.prependHead(head[mark:])
	r.decode()
	return 0, nil
}

// encoding returns the encoding of the text, or nil for UTF-8.
func (r *DecodingReader) encoding() encoding.Encoding {
	if r.form == "" || r.form == AnyBytes {
		return r.config.Encoding
	}
	return r.form.encoding()
}

func (r *DecodingReader) convertsCRLF() bool {
	return r.config.Newlines && !(r.config.KeepPlainCRLF && r.encoding() == nil && r.form != markedUTF8)
}

// decode makes the rest of the input UTF-8 with plain newlines.
func (r *DecodingReader) decode() {
	if encoded := r.encoding(); encoded != nil {
		r.from = transform.NewReader(r.from, encoded.NewDecoder())
	}
	if r.convertsCRLF() {
		r.from = &crlfReader{from: r.from}
	}
}

// EncodedDelimiter returns the delimiter as the input has it. It counts only at multiples of unit. The result is nil if its bytes may also
// be a part of another character. It is known after the first Read.
func (r *DecodingReader) EncodedDelimiter() (delimiter []byte, unit int) {
	text, e := cmp.Or(string(r.config.Delimiter), "\n"), r.encoding()
	if e == nil || r.config.Binary || keepsDelimiter(e, text) {
		return []byte(text), 1
	}
	once, err := e.NewEncoder().String("\n")
	twice, _ := e.NewEncoder().String("\n\n")
	both, bothErr := e.NewEncoder().String("\n" + text) // an encoder may begin with a byte order mark
	if unit = len(twice) - len(once); err != nil || bothErr != nil || unit < 2 {
		return nil, 0
	}
	return []byte(both[len(once):]), unit
}

// prependHead returns a reader for a copy of head and the rest of the input.
func (r *DecodingReader) prependHead(head []byte) io.Reader {
	return io.MultiReader(bytes.NewReader(bytes.Clone(head)), r.from)
}

// crlfReader removes each carriage return before a newline.
type crlfReader struct {
	from io.Reader
	held bool // the last byte was a carriage return, and the next one is not read yet
}

// Read reads the text.
func (c *crlfReader) Read(p []byte) (int, error) {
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
