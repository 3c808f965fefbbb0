package follow

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"reflect"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
	tables "github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/table"
)

const (
	// blockBytes is the size of a read, and so of a commit.
	blockBytes = 256 << 10
	// keptBytesMax limits the text that is kept to find where a line ends.
	keptBytesMax = 16 * blockBytes
	// columnsMax is the number of tables whose column names are remembered.
	columnsMax = 16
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
	r := &reading{task: t, follower: f, file: *s.file, offset: offset, from: s.Progress, at: s.Progress.Start, kept: f.block[:0], onBlock: func() error { return nil }}
	r.file.handle, r.file.sums = s.file.handle.share(), nil
	if r.at.Line == 0 {
		r.from.Preamble = f.inheritedPreamble(s)
	}
	err := r.file.open()
	if err == nil {
		r.text, err = r.file.from(r.at.Text.N)
	}
	if err == nil {
		r.records, err = options.Open(input.Sources{RecordBytesMax: f.RecordBytesMax, Stream: &input.Stream{
			Name: f.selector.displayName(s), Reader: r, LinesBefore: r.at.Line, Preamble: r.from.Preamble, Finished: max(r.from.Lines, finished),
			Unended: r.from.Unended, Offset: offset, Growing: t.ending != final, Joining: t.ending == growing, Warnings: warnings,
			SwapColumnNames: f.swapColumnNames,
		}})
	}
	if err != nil {
		r.file.close()
		return nil, err
	}
	return r, nil
}

// inheritedPreamble returns what the files before a stream have shown, because a program whose log is truncated does not write its
// column names again.
func (f *follower) inheritedPreamble(s *stream) input.Preamble {
	for _, older := range slices.Backward(s.log.streams[:max(0, slices.Index(s.log.streams, s))]) {
		if f.passesOnPreamble(older) {
			return older.Progress.Preamble
		}
	}
	return s.Progress.Preamble
}

// inheritPreambles stores inheritedPreamble in the streams that were not begun. The older ones may be forgotten before these have text.
func (f *follower) inheritPreambles(l *log) {
	var last *stream
	for _, s := range l.streams {
		if last != nil && s.Progress.Start.Line == 0 {
			s.Progress.Preamble = last.Progress.Preamble
		}
		if f.passesOnPreamble(s) {
			last = s
		}
	}
}

// passesOnPreamble reports whether a stream's preamble holds for later ones. A file that has only replaced another in a folder is a table
// of its own.
func (f *follower) passesOnPreamble(s *stream) bool {
	if s.Progress.Preamble == (input.Preamble{}) || f.selector.onlyNamed || f.needsWholeFile() {
		return false
	}
	wasCopied := len(s.Copies) > 0
	return s.Role == rotated || s.Grew || wasCopied || f.selector.isNamed(s.Log)
}

// swapColumnNames records the column names of a table, and returns those of the most similar earlier one.
func (f *follower) swapColumnNames(names []string) (similar []string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, earlier := range f.columns {
		if tables.ColumnNames(names).CountShared(earlier) >= tables.ColumnNames(names).CountShared(similar) {
			similar = earlier
		}
	}
	others := slices.DeleteFunc(slices.Clone(f.columns), func(earlier []string) bool { return slices.Equal(earlier, names) })
	f.columns = append(others[max(0, len(others)+1-columnsMax):], names)
	return similar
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
	r.given, r.began = r.given+n, true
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
	if changed := r.file.check(); changed != nil || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return errChanged
	} else if err != nil {
		return err
	}
	if r.kept = block; !r.began && r.at.Line == 0 && !f.disk.keepsNULs && !hasWideCharacters(block[:min(len(block), window)]) {
		r.given = len(block) - len(bytes.TrimLeft(block, "\x00")) // the hole that copytruncate leaves before a writer without O_APPEND
	}
	return nil
}

// dropText forgets the kept text, except for what may be the beginning of a line's end.
func (r *reading) dropText() {
	const spare = 64 // a multiple of all units
	if end, _ := r.records.LineEnd(); end == nil && r.began {
		r.uncounted = true
	}
	at, n := r.advance(^uint64(0))
	rest := max(0, len(r.kept)-n-spare) / spare * spare
	at.Text = at.Text.add(r.kept[n : n+rest])
	r.drop(at, n+rest)
}

func (r *reading) drop(at place, n int) {
	r.at, r.kept, r.given = at, append(r.kept[:0], r.kept[n:]...), r.given-n
}

// advance returns the end of a line, or of the last one before it in the text that was given. n is its distance from r.at.
func (r *reading) advance(line uint64) (at place, n int) {
	end, unit := r.records.LineEnd()
	text, at := r.kept[:r.given], r.at
	if end == nil || r.uncounted || line <= at.Line {
		return at, 0
	}
	if count := uint64(bytes.Count(text, end)); len(end) == 1 && count <= line-at.Line {
		n, at.Line = bytes.LastIndexByte(text, end[0])+1, at.Line+count
	}
	for from := n; at.Line < line; {
		i := bytes.Index(text[from:], end)
		if i < 0 {
			break
		}
		if from += i; from%unit != 0 {
			from++
			continue
		}
		from += len(end)
		n, at.Line = from, at.Line+1
	}
	at.Text = at.Text.add(text[:n])
	return at, n
}

// mark is a progress that is not committed yet.
type mark struct {
	progress
	at   place
	n    int  // see advance
	ends bool // it is the end of the reading
}

// markAfter returns the progress after a line.
func (r *reading) markAfter(line uint64) mark {
	m := mark{progress: r.from}
	if m.at, m.n = r.advance(line); m.n > 0 {
		m.Start, m.Preamble = m.at, r.records.PreambleAfter(m.at.Line)
	}
	if line < m.Lines || line == m.Lines && m.Start.Line < line { // it reads lines again that were finished before
		return m
	}
	m.Lines, m.Unended, m.Sent, m.Pending = line, input.Unended{}, m.Start.Text, m.Start.Line < line
	if m.Pending {
		m.Sent = r.textRead()
	}
	return m
}

func (r *reading) textRead() sum {
	if read := r.at.Text.add(r.kept[:r.given]); read.N >= r.from.Sent.N {
		return read
	}
	return r.from.Sent
}

// markBefore returns the progress before the record with a tag.
func (r *reading) markBefore(tag uint64) mark { return r.markAfter(tag - r.offset - 1) }

// markReturned returns the progress after the records that were returned.
func (r *reading) markReturned() mark { return r.markAfter(r.records.FinishedLines()) }

// markEnd returns the progress after Next has returned io.EOF.
func (r *reading) markEnd() mark {
	if r.records.HasRest() {
		m := r.markReturned()
		m.ends = true
		return m
	}
	lines, unended := r.records.FinishedLines(), r.records.Unended()
	m := r.markAfter(min(lines, unended.Line-1)) // without such a record, the subtraction gives the highest number
	if m.Lines, m.Unended, m.Pending, m.ends = max(lines, m.Lines), unended, false, true; m.Start.Text.N < r.to {
		m.Sent = r.textRead()
	} else {
		m.Sent = m.Start.Text
	}
	return m
}

// commit makes a mark the stream's progress. The caller holds the follower's lock.
func (r *reading) commit(m mark) {
	s := r.stream
	if !reflect.DeepEqual(s.Progress, m.progress) || s.Stopped {
		r.follower.unsaved = max(r.follower.unsaved, lazy)
	}
	if m.Lines > s.Progress.Lines {
		s.stuck = time.Time{}
	}
	r.from, s.Progress, s.Stopped = m.progress, m.progress, false
	if m.Sent.N > s.Seen.Len { // a scan has found a shorter copy meanwhile
		r.follower.markStale(s.log)
	}
	if r.drop(m.at, m.n); m.ends && m.finishedBytes() < r.to {
		r.noteRest()
	}
}

// noteRest records that the text ends within a record. A run that ends by itself reports that at once, unless it is a log's last line.
func (r *reading) noteRest() {
	f, s := r.follower, r.stream
	s.stuck = cmp.Or(s.stuck, s.changed)
	if !f.Follow || f.ExitAtEnd && r.records.HasOpenRow() || time.Since(s.stuck) > patience {
		f.reportWaiting(s)
	}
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
	r, err := f.read(t, f.Input, 0, 1<<62, new(input.WarningSet))
	if err != nil {
		return err
	}
	defer r.close()
	r.onBlock = func() error { return context.Cause(ctx) }
	if _, err := r.records.Next(ctx); err != io.EOF {
		return err
	}
	m := r.markEnd()
	m.Skip, m.Skipped, m.ends = 0, t.to, false
	f.mu.Lock()
	defer f.mu.Unlock()
	r.commit(m)
	return nil
}
