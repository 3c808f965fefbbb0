package text

import (
	"context"
	"io"
	"slices"
)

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
		r.sawInvalid, r.text.newline, r.text.cr = r.sawInvalid || next.sawInvalid, -1, -1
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

// Lookahead returns the text of this source that was already read after the last line. It may be empty. It is valid until the
// next call of Next or ExtendLookahead, and must not be changed.
func (r *Reader) Lookahead() []byte { return r.chunk.bytes[r.at:] }

// ExtendLookahead waits for more text of this source, and adds it to Lookahead. It returns false if the source has ended. The bytes of the last
// line are invalid afterwards. The caller must bound the length of Lookahead.
func (r *Reader) ExtendLookahead(ctx context.Context) (more bool, err error) {
	if r.chunk.end {
		return false, nil
	}
	next, err := r.receiveChunk(ctx)
	if err != nil {
		return false, err
	}
	joined := next
	if joined.joined = true; r.chunk.joined {
		joined.bytes = append(r.Lookahead(), next.bytes...)
	} else {
		joined.bytes = slices.Concat(r.Lookahead(), next.bytes)
	}
	r.prefetcher.release(r.chunk)
	r.prefetcher.release(next)
	r.chunk, r.at = joined, 0
	return true, nil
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
