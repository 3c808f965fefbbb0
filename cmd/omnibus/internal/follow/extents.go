package follow

// The direct sink. Each line has a position, by which package checkpoint knows what the topic has. A restart must give each line the
// same position again. So the order of the extents is saved before their records are sent, and a restart reads the same extents first.

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"sort"
	"sync"
	"sync/atomic"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
	decoding "github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/text"
)

// extent is the text of a stream from its progress up to a length. The last extent grows with its stream without a save, unless it is
// Final.
type extent struct {
	Stream int64 `json:"stream"`
	To     int64 `json:"to"`
	Final  bool  `json:"final,omitempty"`
	// First is the position of the line Line. They are 0 until the extent is reached.
	First uint64 `json:"first,omitempty"`
	Line  uint64 `json:"line,omitempty"`

	stream   *stream
	replayed bool // an earlier run has planned it
	appended bool // its unread text did not exist when this run began
	read     bool // up to To
}

// origin tells the file of the positions from first on.
type origin struct {
	first, offset uint64
	name          string
}

// source is the reading side of a Bookmark. Only the goroutine that calls Next uses the fields without a comment.
type source struct {
	points []point // guarded by the follower's lock

	reading  *reading
	current  *extent
	skipTo   uint64
	records  uint64 // of the readings that have ended
	last     map[int32]uint64
	tag      uint64 // of the last record or bad input
	tagOf    int32  // its partition; -1 if it has none, or is in last
	retrying bool
	failed   bool // the current extent has a syntax error, or cannot be read

	plain    bool                 // see input.Reader.SupportsFastPath
	location input.RecordLocation // has the form of locations
	done     atomic.Int64         // bytes of text that were read
	total    int64                // bytes to read; -1 while following

	origins struct {
		sync.Mutex
		list []origin
	}
}

// plan adds the extents for tasks. It reports whether they must be saved before they are read.
func (b *Bookmark) plan(tasks []task) (changed bool) {
	appended := b.count > 1
	for _, t := range tasks {
		s := t.stream
		if s.acked == nil {
			s.acked = new(s.Progress)
		}
		s.tried = attempt{t.seen, t.ending}

		if last := b.state.lastExtent(); last.mayGrowBy(t) {
			last.To = t.to
			last.read = false
			last.appended = appended
			continue
		}

		b.state.Extents = append(b.state.Extents, &extent{Stream: s.ID, To: t.to, Final: t.ending == final, stream: s, appended: appended})
		changed = true
	}
	return changed
}

// lastExtent returns nil if there is none.
func (s *bookmarkState) lastExtent() *extent {
	if len(s.Extents) == 0 {
		return nil
	}
	return s.Extents[len(s.Extents)-1]
}

// mayGrowBy reports whether a task only continues the extent. e may be nil.
func (e *extent) mayGrowBy(t task) bool {
	return e != nil && e.stream == t.stream && !e.Final && t.ending != final
}

// NothingLeftToSend reports whether earlier runs have sent all of a list. It may only be called before Next.
func (b *Bookmark) NothingLeftToSend() bool {
	failed := b.Result().Failed
	b.mu.Lock() // a save may drop extents
	defer b.mu.Unlock()
	return b.begun && !b.Follow && len(b.state.Extents) == 0 && !b.again && len(failed) == 0
}

// SkipTo makes Next skip the lines before a position.
func (b *Bookmark) SkipTo(position uint64) { b.skipTo = position }

// Next is input.Reader.Next for all files. The tag of a record is its position. With --follow it waits for further lines.
func (b *Bookmark) Next(ctx context.Context) (*omnibus.Record, error) {
	for {
		if b.reading == nil {
			if err := b.beginReading(ctx); err != nil {
				return nil, err
			}
		}

		record, err := b.reading.records.Next(ctx)
		if err == nil {
			b.reading.noteRecord(record.Tag)
			return record, nil
		}
		if bad, ok := errors.AsType[*input.BadInputError](err); ok {
			b.Assigned(-1, bad.Tag)
			return nil, err
		}

		switch {
		case err == io.EOF:
			b.addPoint(b.reading.markEnd(), true)
		case b.mayRetry(err):
			b.retrying = true
			b.addPoint(b.reading.markReturned(), false)
		default:
			b.failed = ctx.Err() == nil && !errors.Is(err, errChanged) && errors.As(err, new(*decoding.ReadError))
			return nil, err
		}
		b.closeReading()
	}
}

// mayRetry reports whether a reading has failed only because its log was rotated meanwhile.
func (b *Bookmark) mayRetry(err error) bool { return b.Follow && errors.Is(err, errChanged) }

// beginReading opens the next extent, and waits for one if there is none.
func (b *Bookmark) beginReading(ctx context.Context) error {
	for {
		e, err := b.nextExtent(ctx)
		if err != nil {
			return err
		}

		err = b.countSkipped(ctx, e.stream)
		if err == nil {
			err = b.open(e)
		}
		if err == nil {
			return nil
		}
		if !b.mayRetry(err) {
			return &decoding.ReadError{Name: e.stream.Path, Err: err}
		}
		b.retrying = true
	}
}

func (b *Bookmark) nextExtent(ctx context.Context) (*extent, error) {
	if b.retrying {
		if err := b.rescan(ctx); err != nil {
			return nil, err
		}
	}

	for {
		if e := b.firstUnread(); e != nil {
			b.current = e
			return e, nil
		}

		tasks, err := b.next(ctx)
		if err != nil {
			return nil, err
		}
		if err := b.planAndSave(tasks); err != nil {
			return nil, err
		}
	}
}

// firstUnread returns nil if all extents were read.
func (b *Bookmark) firstUnread() *extent {
	b.mu.Lock()
	defer b.mu.Unlock()

	extents := b.state.Extents
	i := sort.Search(len(extents), func(i int) bool { return !extents[i].read })
	if i == len(extents) {
		return nil
	}
	return extents[i]
}

func (b *Bookmark) planAndSave(tasks []task) error {
	b.mu.Lock()
	defer b.mu.Unlock()

	if changed := b.plan(tasks); changed {
		return b.write()
	}
	return nil
}

// rescan finds the file that has the current extent now. If its text is gone, the extent ends where the reading has got to.
func (b *Bookmark) rescan(ctx context.Context) error {
	if err := sleep(ctx, pollMin/10); err != nil {
		return err
	}
	b.mu.Lock()
	defer b.mu.Unlock()

	e := b.current
	b.markStale(e.stream.log)
	b.retrying = false
	b.again = true
	if err := b.scan(); err != nil {
		return err
	}

	if s := e.stream; s.file == nil || s.Seen.Len < e.To {
		b.cutShort(e)
		return b.write()
	}
	return nil
}

// cutShort ends an extent at its stream's progress.
func (b *Bookmark) cutShort(e *extent) {
	s := e.stream
	s.tried = attempt{}
	e.To = s.Progress.Sent.N
	e.Final = true
	e.read = true

	b.state.Next = max(b.state.Next, b.state.unusedPosition())
	b.points = append(b.points, point{position: b.state.Next, extent: e, progress: s.Progress, ends: true})
}

// assignPositions gives the lines of an extent their positions, unless they have them.
func (b *Bookmark) assignPositions(e *extent) {
	e.Line = cmp.Or(e.Line, e.stream.Progress.nextLine())
	e.First = cmp.Or(e.First, max(b.state.Next, e.Line))
	b.addOrigin(e)
}

// open begins to read an extent.
func (b *Bookmark) open(e *extent) (err error) {
	b.mu.Lock()
	b.assignPositions(e)
	offset := e.First - e.Line
	t := task{stream: e.stream, to: e.To, ending: paused}
	if e.Final {
		t.ending = final
	}
	b.mu.Unlock()

	skippedLines := max(b.skipTo, offset+1) - offset - 1
	if b.reading, err = b.read(t, b.Input, offset, skippedLines, &b.warnings); err != nil {
		return err
	}
	b.reading.onBlock = func() error {
		b.addPoint(b.reading.markReturned(), false)
		return nil
	}
	return nil
}

func (b *Bookmark) closeReading() {
	if b.reading != nil {
		b.records += b.reading.records.Count()
		b.reading.close()
		b.reading = nil
	}
}

// IsAppended reports whether the last record was written after this run began, so that no earlier run can have sent it.
func (b *Bookmark) IsAppended() bool { return b.current.appended }

// IsReplayed reports whether an earlier run may have read the line at a position.
func (b *Bookmark) IsReplayed(position uint64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	i := slices.IndexFunc(b.state.Extents, func(e *extent) bool { return !e.replayed })
	return i < 0 || b.state.Extents[i].First == 0 || position < b.state.Extents[i].First
}

func (b *Bookmark) addOrigin(e *extent) {
	b.origins.Lock()
	defer b.origins.Unlock()
	if n := len(b.origins.list); n == 0 || b.origins.list[n-1].first < e.First {
		b.origins.list = append(b.origins.list, origin{e.First, e.First - e.Line, b.selector.displayName(e.stream)})
	}
}

// LocationOf is input.Reader.LocationOf.
func (b *Bookmark) LocationOf(position uint64) input.RecordLocation {
	b.origins.Lock()
	defer b.origins.Unlock()

	at := b.location
	list := b.origins.list
	if len(list) == 0 {
		at.File = b.Files[0]
		return at
	}

	after := sort.Search(len(list), func(i int) bool { return list[i].first > position })
	o := list[max(after-1, 0)]
	at.File = o.name
	if at.Line > 0 {
		at.Line = max(position, o.first) - o.offset
	}
	return at
}

// BufferedRecords is input.Reader.BufferedRecords.
func (b *Bookmark) BufferedRecords(yield func(*omnibus.Record) bool) {
	if b.reading != nil {
		b.reading.records.BufferedRecords(yield)
	}
}

// Count is input.Reader.Count.
func (b *Bookmark) Count() uint64 {
	if b.reading == nil {
		return b.records
	}
	return b.records + b.reading.records.Count()
}

// SupportsFastPath is input.Reader.SupportsFastPath.
func (b *Bookmark) SupportsFastPath() bool { return b.plain }

// Progress is input.Reader.Progress, for the decompressed text.
func (b *Bookmark) Progress() (done, total int64) { return b.done.Load(), b.total }

// Warnings is input.Reader.Warnings.
func (b *Bookmark) Warnings() []input.Warning { return b.warnings.List() }

// IsTerminal returns false.
func (*Bookmark) IsTerminal() bool { return false }
