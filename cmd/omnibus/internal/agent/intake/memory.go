package intake

import (
	"context"
	"errors"
	"io"
	"math/bits"
	"runtime/debug"
	"sync"

	"golang.org/x/sync/semaphore"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
	"github.com/omnibus-kafka/omnibus/serde"
)

const bufferBytesMin = 16 << 10

// buffers has a pool of *[]byte for each power of two.
var buffers [32]sync.Pool

// ErrBodyTooLarge is the rejection of more than BodyBytesMax.
var ErrBodyTooLarge = TooLarge.Errorf("the records exceed %d bytes: send fewer at a time", BodyBytesMax)

// ErrTooManyRecords is the rejection of more than RecordsMax.
var ErrTooManyRecords = TooLarge.Errorf("there are more than %d records or headers: send fewer at a time", RecordsMax)

var errBusy = NoSpace.Errorf("the agent's request buffer is full: try again")

// acquireWithTimeout takes n units of a semaphore, and waits for up to WaitTimeout.
func acquireWithTimeout(s *semaphore.Weighted, n int) error {
	if s.TryAcquire(int64(n)) {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), WaitTimeout)
	defer cancel()
	if s.Acquire(ctx, int64(n)) != nil {
		return errBusy
	}
	return nil
}

// Body is an HTTP body or a Kafka batch.
type Body struct {
	Bytes  []byte
	memory *semaphore.Weighted
}

// ReadBody reads r to its end. It takes memory as the bytes arrive, so a client cannot reserve any by announcing a size. The
// caller must release the body.
func (s *Store) ReadBody(r io.Reader) (*Body, error) {
	b := &Body{memory: s.buffered}
	for {
		err := b.readChunk(r)
		if err == io.EOF {
			return b, nil
		}
		if err != nil {
			b.Release()
			return nil, err
		}
	}
}

func (b *Body) readChunk(r io.Reader) error {
	if free := b.Bytes[len(b.Bytes):cap(b.Bytes)]; len(free) > 0 {
		n, err := r.Read(free)
		b.Bytes = b.Bytes[:len(b.Bytes)+n]
		return err
	}
	var next [1]byte // grow only if there is more
	if _, err := io.ReadFull(r, next[:]); err != nil {
		return err
	}
	if err := b.grow(); err != nil {
		return err
	}
	b.Bytes = append(b.Bytes, next[0])
	return nil
}

// grow doubles the capacity.
func (b *Body) grow() error {
	size := max(2*cap(b.Bytes), bufferBytesMin)
	if size > BodyBytesMax {
		return ErrBodyTooLarge
	}
	if err := acquireWithTimeout(b.memory, size-cap(b.Bytes)); err != nil {
		return err
	}
	larger, _ := buffers[bits.Len(uint(size))].Get().(*[]byte)
	if larger == nil {
		larger = new(make([]byte, 0, size))
	}
	smaller := b.Bytes
	b.Bytes = append((*larger)[:0], smaller...)
	recycleBuffer(smaller)
	return nil
}

// Release returns the body's memory.
func (b *Body) Release() {
	b.memory.Release(int64(cap(b.Bytes)))
	recycleBuffer(b.Bytes)
	b.Bytes = nil
}

func recycleBuffer(buffer []byte) {
	if cap(buffer) > 0 {
		buffers[bits.Len(uint(cap(buffer)))].Put(&buffer)
	}
}

// DecodeWorkspace is the memory for decoding one body. Its slices are empty at first.
type DecodeWorkspace struct {
	Records []omnibus.Record
	Headers []omnibus.Header
	// Bytes has the keys and values that are not in the body as they are.
	Bytes []byte

	plain        []byte
	serdeHeaders serde.Headers // of one record
	store        *Store
}

var workspaces = sync.Pool{New: func() any { return new(DecodeWorkspace) }}

// AcquireWorkspace returns a workspace, which the caller must release.
func (s *Store) AcquireWorkspace() (*DecodeWorkspace, error) {
	if err := acquireWithTimeout(s.decoding, 1); err != nil {
		return nil, err
	}
	w := workspaces.Get().(*DecodeWorkspace)
	w.store = s
	return w, nil
}

// Decompress returns the uncompressed form of b, which is valid until the workspace is released.
func (w *DecodeWorkspace) Decompress(codec recordbatch.Codec, b []byte) (plain []byte, err error) {
	if codec == recordbatch.Uncompressed {
		return b, nil
	}
	w.plain, err = recordbatch.Decompress(codec, w.plain[:0], b, BodyBytesMax)
	switch {
	case errors.Is(err, recordbatch.ErrTooLarge):
		return nil, TooLarge.Errorf("the records exceed %d bytes after decompression: send fewer at a time", BodyBytesMax)
	case err != nil:
		return nil, Malformed.Errorf("the records cannot be decompressed: %v", err)
	}
	return w.plain, nil
}

// RecoverDecoder turns a panic into the rejection of the request. A function that decodes a client's bytes defers it: such a function
// changes only the workspace, so other requests can go on.
func (w *DecodeWorkspace) RecoverDecoder(err *error) {
	if broken := recover(); broken != nil {
		w.store.Log.Error("a decoder failed on a request: please report it", "panic", broken, "stack", string(debug.Stack()))
		*err = Malformed.Errorf("the records cannot be decoded: %v", broken)
	}
}

// Release returns the workspace.
func (w *DecodeWorkspace) Release() {
	clear(w.Records) // they point into the body
	clear(w.Headers)
	w.serdeHeaders.Reset()
	w.Records, w.Headers, w.Bytes = w.Records[:0], w.Headers[:0], w.Bytes[:0]
	w.store.decoding.Release(1)
	workspaces.Put(w)
}
