package follow

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math"
	"slices"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
)

const (
	// blockBytes is the size of a read, and so of a commit.
	blockBytes = 256 << 10
	// keptBytesMax limits the text that is kept to find where a line ends.
	keptBytesMax = 16 * blockBytes
)

// reading turns a part of a stream into records. It is the io.Reader of its input.Reader, and so learns when all text so far has become
// records. It then counts line ends to find the byte at which they end.
type reading struct {
	task
	follower *follower
	records  *input.Reader
	// onBlock is called when the records of a block have been returned, before the next one is read.
	onBlock func() error

	file   diskFile // with a handle of its own
	text   io.ReadCloser
	offset uint64   // is added to the number of a line to get its tag
	from   progress // as it was committed last
	at     place    // where kept begins; not always the end of a line
	kept   []byte
	given  int // the length of kept that Read has returned
	began  bool
	// uncounted is set once text was dropped whose line ends could not be counted.
	uncounted bool
}

// read begins a task. Lines before finished are passed, also if they are not in the stream's progress.
func (f *follower) read(t task, options *input.Options, offset, finished uint64, warnings *input.WarningSet) (*reading, error) {
	f.mu.Lock()
	defer f.mu.Unlock()

	s := t.stream
	if s.file == nil || s.file.Len < t.to || s.Progress.Start.Text.N > t.to {
		return nil, errChanged
	}

	r := &reading{
		task: t, follower: f, file: s.file.withOwnHandle(), offset: offset,
		from: s.Progress, at: s.Progress.Start, kept: f.block[:0], onBlock: func() error { return nil },
	}
	r.file.sums = nil
	if r.at.Line == 0 {
		r.from.Preamble = f.inheritedPreamble(s)
	}

	if err := r.open(options, finished, warnings); err != nil {
		r.file.close()
		return nil, err
	}
	return r, nil
}

// open opens the text at the stream's progress, and the reader of its records.
func (r *reading) open(options *input.Options, finished uint64, warnings *input.WarningSet) (err error) {
	if err := r.file.open(); err != nil {
		return err
	}
	if r.text, err = r.file.from(r.at.Text.N); err != nil {
		return err
	}

	f := r.follower
	r.records, err = options.Open(input.Sources{RecordBytesMax: f.RecordBytesMax, Stream: &input.Stream{
		Name:            f.selector.displayName(r.stream),
		Reader:          r,
		LinesBefore:     r.at.Line,
		Preamble:        r.from.Preamble,
		Finished:        max(r.from.Lines, finished),
		Unended:         r.from.Unended,
		Offset:          r.offset,
		Growing:         r.ending != final,
		Joining:         r.ending == growing,
		Warnings:        warnings,
		SwapColumnNames: f.swapColumnNames,
	}})
	return err
}

func (r *reading) close() {
	r.follower.mu.Lock()
	defer r.follower.mu.Unlock()
	r.records.Close()
	r.text.Close()
	r.file.close()
	r.follower.block = r.kept
}

// Read implements io.Reader.
func (r *reading) Read(p []byte) (int, error) {
	for r.given == len(r.kept) {
		if r.at.Text.N+int64(len(r.kept)) == r.to {
			return 0, io.EOF
		}
		if r.began {
			if err := r.onBlock(); err != nil {
				return 0, err
			}
		}
		if err := r.readBlock(); err != nil {
			return 0, err
		}
	}

	n := copy(p, r.kept[r.given:])
	r.given += n
	r.began = true
	return n, nil
}

// readBlock adds text to kept. It counts only if the file still has the snapshot's text after it was read.
func (r *reading) readBlock() error {
	f := r.follower
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(r.kept) > keptBytesMax || !r.began || r.uncounted {
		r.dropText()
	}

	have := len(r.kept)
	n := int(min(blockBytes, r.to-r.at.Text.N-int64(have)))
	block := slices.Grow(r.kept, n)[:have+n]
	_, err := io.ReadFull(r.text, block[have:])
	isShorter := errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
	if r.file.check() != nil || isShorter {
		return errChanged
	}
	if err != nil {
		return err
	}

	r.kept = block
	if !r.began && r.at.Line == 0 {
		r.skipHole()
	}
	return nil
}

// skipHole passes the NULs that copytruncate leaves before the text of a writer without O_APPEND.
func (r *reading) skipHole() {
	head := r.kept[:min(len(r.kept), window)]
	if !r.follower.disk.keepsNULs && !hasWideCharacters(head) {
		r.given = len(r.kept) - len(bytes.TrimLeft(r.kept, "\x00"))
	}
}

// dropText forgets the kept text, except for what may be the beginning of a line's end.
func (r *reading) dropText() {
	const spare = 64 // a multiple of all units
	if end, _ := r.records.LineEnd(); end == nil && r.began {
		r.uncounted = true
	}

	at, n := r.advance(math.MaxUint64)
	rest := max(0, len(r.kept)-n-spare) / spare * spare
	at.Text = at.Text.add(r.kept[n : n+rest])
	r.drop(at, n+rest)
}

func (r *reading) drop(at place, n int) {
	r.at = at
	r.kept = append(r.kept[:0], r.kept[n:]...)
	r.given -= n
}

// noteRecord warns if a record is one whose beginning was sent before.
func (r *reading) noteRecord(tag uint64) {
	if r.from.Unended.Line > 0 && tag-r.offset == r.from.Unended.Line {
		r.follower.mu.Lock()
		defer r.follower.mu.Unlock()
		r.follower.say(newMessage(kindAgain, "the record at %s had no end when it was sent, and has grown: sending it whole", r.records.LocationOf(tag)))
	}
}

// countSkipped turns a stream's Skip into lines, by reading them.
func (f *follower) countSkipped(ctx context.Context, s *stream) error {
	f.mu.Lock()
	t := task{stream: s, to: s.Progress.Skip, ending: paused}
	if s.Progress.Sent.N == t.to || f.needsWholeFile() { // its last line was sent, too
		t.ending = final
	}
	f.mu.Unlock()
	if t.to == 0 {
		return nil
	}

	const allLines = 1 << 62
	r, err := f.read(t, f.Input, 0, allLines, new(input.WarningSet))
	if err != nil {
		return err
	}
	defer r.close()
	r.onBlock = func() error { return context.Cause(ctx) }
	if _, err := r.records.Next(ctx); err != io.EOF {
		return err
	}

	m := r.markEnd()
	m.Skip = 0
	m.Skipped = t.to
	m.ends = false

	f.mu.Lock()
	defer f.mu.Unlock()
	r.commit(m)
	return nil
}
