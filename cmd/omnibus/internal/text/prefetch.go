package text

import (
	"cmp"
	"errors"
	"io"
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
	sawInvalid bool  // the source found invalid characters in this chunk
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
	if source, ok := reader.(interface{ SawInvalid() bool }); ok {
		c.sawInvalid = source.SawInvalid()
	}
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
