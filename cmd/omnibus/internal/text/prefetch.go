package text

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
)

const (
	// chunkBytes is the size of a read. It is large enough to make system calls rare, and small enough to stay in the
	// cache.
	chunkBytes = 256 << 10
	// chunkCount allows one chunk that is in use, one that is ready and one that is being read.
	chunkCount = 3
	// directBytes is the size of a read with Config.Direct. Such a reader often has only a few lines.
	directBytes = 32 << 10
)

// chunk is a piece of one source.
type chunk struct {
	bytes      []byte // empty only if end is set
	joined     bool   // bytes is not a buffer of the prefetcher, but a copy of several
	source     int
	end        bool  // the source has ended
	err        error // the error that ended the source, if any
	panicValue any   // the panic of a source, to be raised again in the reading goroutine
}

// prefetcher reads ahead in its own goroutine, or on demand for Config.Direct.
type prefetcher struct {
	sources []Source
	repeat  uint64
	full    chan chunk
	free    chan []byte
	stopped chan struct{}
	ahead   bool // the goroutine was started
}

func newPrefetcher(sources []Source, repeat uint64) *prefetcher {
	return &prefetcher{
		sources: sources,
		repeat:  repeat,
		full:    make(chan chunk, chunkCount),
		free:    make(chan []byte, chunkCount),
		stopped: make(chan struct{}),
	}
}

func startPrefetcher(sources []Source, repeat uint64) *prefetcher {
	p := newPrefetcher(sources, repeat)
	p.ahead = true
	for range chunkCount {
		p.free <- make([]byte, chunkBytes)
	}
	go p.run()
	return p
}

// run reads all sources to their ends, and repeats that as configured.
func (p *prefetcher) run() {
	defer close(p.full)
	for range p.repeat {
		for i := range p.sources {
			if !p.readSource(i) {
				return
			}
		}
	}
}

// readSource reads source i to its end. It returns false if the prefetcher was stopped.
func (p *prefetcher) readSource(i int) bool {
	for {
		var buffer []byte
		select {
		case buffer = <-p.free:
		case <-p.stopped:
			return false
		}
		c := p.read(i, buffer)
		select {
		case p.full <- c:
		case <-p.stopped:
			return false
		}
		if c.end {
			return true
		}
	}
}

// readOnDemand reads the next chunk of the only source, unless the prefetcher reads ahead.
func (p *prefetcher) readOnDemand() {
	if p.ahead || p.repeat == 0 {
		return
	}
	var buffer []byte
	select {
	case buffer = <-p.free:
	default:
		buffer = make([]byte, directBytes)
	}
	c := p.read(0, buffer)
	if p.full <- c; c.end {
		p.repeat = 0
		close(p.full)
	}
}

// read does one Read of source i.
func (p *prefetcher) read(i int, buffer []byte) (c chunk) {
	defer func() {
		if broken := recover(); broken != nil {
			c = chunk{source: i, end: true, panicValue: broken}
		}
	}()
	reader := p.sources[i].Reader
	n, err := reader.Read(buffer[:cap(buffer)])
	c = chunk{bytes: buffer[:n], source: i}
	if err == nil {
		return c
	}
	c.end = true
	if !errors.Is(err, io.EOF) {
		c.err = err
	}
	if closer, ok := reader.(io.Closer); ok {
		c.err = cmp.Or(c.err, closer.Close())
	}
	return c
}

// release returns a chunk's buffer to the prefetcher.
func (p *prefetcher) release(c chunk) {
	if c.bytes == nil || c.joined {
		return
	}
	select {
	case p.free <- c.bytes[:0]:
	case <-p.stopped:
	}
}

// stop ends the prefetcher when its current read returns.
func (p *prefetcher) stop() { close(p.stopped) }

// receiveChunk waits for the next chunk.
func (r *Reader) receiveChunk(ctx context.Context) (chunk, error) {
	done := ctx.Done()
	if r.prefetcher.readOnDemand(); r.config.Direct {
		done = nil // the chunk must be used before the source is read again
	}
	select {
	case next, ok := <-r.prefetcher.full:
		if !ok {
			return next, io.EOF
		}
		if next.panicValue != nil {
			panic(next.panicValue) // invariant: a source that panics does so where its reader can recover
		}
		r.text.newline, r.text.cr = -1, -1
		return next, nil
	case <-done:
		return chunk{}, context.Cause(ctx)
	}
}

// refill replaces the used chunk by the next one.
func (r *Reader) refill(ctx context.Context) (err error) {
	r.prefetcher.release(r.chunk)
	r.at = 0
	r.chunk, err = r.receiveChunk(ctx)
	return err
}

// Peek returns copies of the next count lines of this source, without their ends, and leaves them to Next. It waits for them. There
// are fewer if the source or ctx ends, or if they exceed bytesMax. The bytes of the last line that Next has returned are invalid afterwards.
func (r *Reader) Peek(ctx context.Context, count, bytesMax int) (lines [][]byte, err error) {
	afterCR := r.text.pending
	for used := 0; len(lines) < count; {
		ahead := r.chunk.bytes[r.at:]
		rest := ahead[used:min(len(ahead), bytesMax)]
		if afterCR && len(rest) > 0 {
			afterCR = false
			if rest[0] == '\n' {
				used++
				continue
			}
		}

		line, end := r.cutLine(rest)
		switch {
		case len(end) > 0:
			used += len(line) + len(end)
			afterCR = r.config.CR && end[0] == '\r'
		case len(ahead) >= bytesMax, r.chunk.end && (len(line) == 0 || r.chunk.err != nil):
			return lines, nil
		case r.chunk.end: // the last line needs no end
			used += len(line)
		default:
			if err := r.extendChunk(ctx); err != nil {
				return lines, err
			}
			continue
		}

		if r.config.CR {
			line = bytes.TrimSuffix(line, []byte{'\r'})
		}
		lines = append(lines, bytes.Clone(line))
	}
	return lines, nil
}

// cutLine returns the first line of a text, and its end. That is empty if the line is incomplete.
func (r *Reader) cutLine(text []byte) (line, end []byte) {
	if r.config.CR && !r.loneCRIsData() {
		if at := bytes.IndexAny(text, "\r\n"); at >= 0 {
			return text[:at], text[at : at+1]
		}
		return text, nil
	}

	if line, _, found := bytes.Cut(text, r.config.Delimiter); found {
		return line, r.config.Delimiter
	}
	return text, nil
}

// extendChunk waits for more text of this source, and adds it to the rest of the chunk.
func (r *Reader) extendChunk(ctx context.Context) error {
	next, err := r.receiveChunk(ctx)
	if err != nil {
		return err
	}
	joined := next
	if joined.joined = true; r.chunk.joined {
		joined.bytes = append(r.chunk.bytes[r.at:], next.bytes...)
	} else {
		joined.bytes = slices.Concat(r.chunk.bytes[r.at:], next.bytes)
	}
	r.prefetcher.release(r.chunk)
	r.prefetcher.release(next)
	r.chunk, r.at = joined, 0
	return nil
}

// OnDiscard makes Next call f with the parts of each line that is too long, in order. They may include the line's end. The last
// parts may come after the line's error, but come before the next line.
func (r *Reader) OnDiscard(f func(part Line, last bool)) { r.onDiscard = f }

// discard passes on a part of the unfinished line.
func (r *Reader) discard(part []byte, last bool) {
	if r.onDiscard == nil {
		return
	}
	seq := r.seq
	if !r.reported {
		seq++
	}
	r.onDiscard(Line{Bytes: part, Seq: seq, Number: seq - r.first + 1}, last)
}
