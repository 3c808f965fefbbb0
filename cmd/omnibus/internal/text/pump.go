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
)

// chunk is a piece of one source.
type chunk struct {
	bytes    []byte // has a capacity of chunkBytes; empty only if end is set
	joined   bool   // bytes is not a buffer of the pump, but a copy of several
	source   int
	end      bool  // the source has ended
	err      error // the error that ended the source, if any
	odd      bool  // the source found something odd in this chunk
	appended bool  // the chunk has only text that was appended while the source was being read
	form     Form  // of the source
	broken   any   // the panic of a source, to be raised again in the reading goroutine
}

// pump reads ahead in its own goroutine.
type pump struct {
	sources []Source
	repeat  uint64
	full    chan chunk
	free    chan []byte
	stopped chan struct{}
}

func startPump(sources []Source, repeat uint64) *pump {
	p := &pump{
		sources: sources,
		repeat:  repeat,
		full:    make(chan chunk, chunkCount),
		free:    make(chan []byte, chunkCount),
		stopped: make(chan struct{}),
	}
	for range chunkCount {
		p.free <- make([]byte, chunkBytes)
	}
	go p.run()
	return p
}

// run reads all sources to their ends, and repeats that as configured.
func (p *pump) run() {
	defer close(p.full)
	for range p.repeat {
		for i := range p.sources {
			if !p.source(i) {
				return
			}
		}
	}
}

// source reads source i to its end. It returns false if the pump was stopped.
func (p *pump) source(i int) bool {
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

// read does one Read of source i.
func (p *pump) read(i int, buffer []byte) (c chunk) {
	defer func() {
		if broken := recover(); broken != nil {
			c = chunk{source: i, end: true, broken: broken}
		}
	}()
	reader := p.sources[i].Reader
	n, err := reader.Read(buffer[:chunkBytes])
	c = chunk{bytes: buffer[:n], source: i}
	if source, ok := reader.(interface{ Odd() bool }); ok {
		c.odd = source.Odd()
	}
	if source, ok := reader.(interface{ Appended() bool }); ok {
		c.appended = source.Appended()
	}
	if source, ok := reader.(interface{ Form() Form }); ok {
		c.form = source.Form()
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

// giveBack returns a chunk's buffer to the pump.
func (p *pump) giveBack(c chunk) {
	if c.bytes == nil || c.joined {
		return
	}
	select {
	case p.free <- c.bytes[:0]:
	case <-p.stopped:
	}
}

// stop ends the pump when its current read returns.
func (p *pump) stop() { close(p.stopped) }
