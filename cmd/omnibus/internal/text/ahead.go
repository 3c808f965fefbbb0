package text

import (
	"context"
	"io"
	"slices"
)

// receive waits for the next chunk.
func (r *Reader) receive(ctx context.Context) (chunk, error) {
	select {
	case next, ok := <-r.pump.full:
		if !ok {
			return next, io.EOF
		}
		if next.broken != nil {
			panic(next.broken) // invariant: a source that panics does so where its reader can recover
		}
		r.odd, r.text.newline, r.text.cr = r.odd || next.odd, -1, -1
		return next, nil
	case <-ctx.Done():
		return chunk{}, context.Cause(ctx)
	}
}

// refill replaces the used chunk by the next one.
func (r *Reader) refill(ctx context.Context) (err error) {
	r.pump.giveBack(r.chunk)
	r.at = 0
	if r.chunk, err = r.receive(ctx); err != nil {
		return err
	}
	if r.config.Form != nil && r.seq < r.first && r.chunk.err == nil {
		r.config.Form(r.first, r.chunk.form)
	}
	if r.chunk.appended && r.appended == 0 {
		r.appended = r.seq + 1
	}
	return nil
}

// Ahead returns the text of this source that was already read after the last line. It may be empty. It is valid until the
// next call of Next or ReadAhead, and must not be changed.
func (r *Reader) Ahead() []byte { return r.chunk.bytes[r.at:] }

// ReadAhead waits for more text of this source, and adds it to Ahead. It returns false if the source has ended. The bytes of the last
// line are invalid afterwards. The caller must bound the length of Ahead.
func (r *Reader) ReadAhead(ctx context.Context) (more bool, err error) {
	if r.chunk.end {
		return false, nil
	}
	next, err := r.receive(ctx)
	if err != nil {
		return false, err
	}
	joined := next
	if joined.joined = true; r.chunk.joined {
		joined.bytes = append(r.Ahead(), next.bytes...)
	} else {
		joined.bytes = slices.Concat(r.Ahead(), next.bytes)
	}
	r.pump.giveBack(r.chunk)
	r.pump.giveBack(next)
	r.chunk, r.at = joined, 0
	return true, nil
}
