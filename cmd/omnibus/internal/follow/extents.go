package follow

// The direct sink. Each line has a position, by which package checkpoint knows what the topic has. A restart must give each line the
// same position again. So the order of the extents is saved before their records are sent, and a restart reads the same extents first.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"sort"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
	decoding "github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/text"
)

// pointsMax limits the points that wait for acknowledgements.
const pointsMax = 1000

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

// point is a progress that may be saved once the records before its position have outcomes.
type point struct {
	position uint64
	last     map[int32]uint64 // the last position of each partition since the point before
	extent   *extent
	progress progress
	ends     bool // the extent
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

// restoreExtents finds the streams of the saved extents. One whose text is gone stops the start, and is dropped with --on-doubt again.
// The checkpoints then find out which records the topic has in its place.
func (b *Bookmark) restoreExtents() {
	s, byID := &b.state, make(map[int64]*stream)
	for _, l := range b.logs {
		for _, stream := range l.streams {
			byID[stream.ID] = stream
		}
	}
	if n := len(s.Extents); n > 0 && !s.Extents[n-1].Final {
		if e := s.Extents[n-1]; byID[e.Stream] != nil && !byID[e.Stream].altered {
			e.To, e.Final = max(e.To, byID[e.Stream].Seen.Len), b.needsWholeFile() || byID[e.Stream].Seen.Packed
		}
	}
	s.Extents = slices.DeleteFunc(s.Extents, func(e *extent) bool {
		stream := byID[e.Stream]
		if e.stream, e.replayed = stream, true; stream != nil && !stream.altered && stream.Role != dormant {
			stream.acked = new(stream.Progress)
			return false
		}
		s.Next, s.LettersFrom = max(s.Next, e.First, s.unusedPosition()), b.deadLetterBytes()
		switch {
		case e.To == 0, stream != nil && e.To <= stream.Progress.finishedBytes():
		case stream != nil && stream.Role == dormant:
			b.say(message{kindGap, stream.Path + " was not sent completely, and is not among the files: list it again, under any name", true})
		case stream != nil && !stream.lost:
			stream.lost = true
			b.reportLoss(lossOf(&stream.row, 0))
			fallthrough
		default:
			b.stops = true
		}
		return true
	})
	for _, e := range s.Extents {
		if e.First > 0 {
			b.addOrigin(e)
		}
	}
}

// openSource checks the files that were not begun, and plans the first extents.
func (b *Bookmark) openSource() error {
	empty, err := b.Input.Open(input.Sources{Stream: &input.Stream{Reader: strings.NewReader(""), Warnings: &b.warnings}})
	if err != nil {
		return err
	}
	b.plain, b.location, b.last, b.tagOf = empty.SupportsFastPath(), empty.LocationOf(1), make(map[int32]uint64), -1
	empty.Close()
	var errs []error
	for _, name := range slices.Sorted(maps.Keys(b.logs)) {
		for _, disk := range b.logs[name].files {
			if !b.Follow && disk.broken != nil && !disk.Packed {
				errs = append(errs, disk.broken)
			}
		}
		for _, s := range b.logs[name].streams {
			if b.hasWork(s) {
				b.total += s.Seen.Len - s.Progress.Start.Text.N
				errs = append(errs, b.checkIsText(s))
			}
		}
	}
	if b.Follow {
		b.total = -1
	}
	if len(b.state.Extents) == 0 {
		b.state.LettersFrom = b.deadLetterBytes()
		b.plan(b.collect(time.Now()))
	}
	if len(b.state.Extents) > 0 && b.state.Extents[0].stream.Progress.Skip == 0 { // a doubt about the checkpoints names this line
		b.assignPositions(b.state.Extents[0])
	}
	return errors.Join(errs...)
}

func (b *Bookmark) checkIsText(s *stream) error {
	if b.Follow || s.Progress.finishedBytes() > 0 {
		return nil
	}
	disk := *s.file
	if disk.handle = disk.handle.share(); disk.open() != nil {
		return nil // the reading reports it
	}
	defer disk.close()
	text, _ := disk.from(0)
	defer text.Close()
	if err := b.Input.CheckIsText(text, s.Progress.Preamble); err != nil {
		return fmt.Errorf("%s: %w", b.selector.displayName(s), err)
	}
	return nil
}

// plan adds the extents for tasks. It reports whether they must be saved before they are read.
func (b *Bookmark) plan(tasks []task) (changed bool) {
	s := &b.state
	for _, t := range tasks {
		if t.stream.acked == nil {
			t.stream.acked = new(t.stream.Progress)
		}
		t.stream.tried = attempt{t.seen, t.ending}
		if n := len(s.Extents); n > 0 && s.Extents[n-1].stream == t.stream && !s.Extents[n-1].Final && t.ending != final {
			e := s.Extents[n-1]
			e.To, e.read, e.appended = t.to, false, b.count > 1
			continue
		}
		s.Extents = append(s.Extents, &extent{Stream: t.stream.ID, To: t.to, Final: t.ending == final, stream: t.stream, appended: b.count > 1})
		changed = true
	}
	return changed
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
		if err != io.EOF && !(b.Follow && errors.Is(err, errChanged)) {
			b.failed = ctx.Err() == nil && !errors.Is(err, errChanged) && errors.As(err, new(*decoding.ReadError))
			return nil, err
		}
		if b.retrying = err != io.EOF; b.retrying {
			b.addPoint(b.reading.markReturned(), false)
		} else {
			b.addPoint(b.reading.markEnd(), true)
		}
		b.closeReading()
	}
}

// beginReading opens the next extent, and waits for one if there is none.
func (b *Bookmark) beginReading(ctx context.Context) error {
	for {
		e, err := b.nextExtent(ctx)
		if err != nil {
			return err
		}
		if err = b.countSkipped(ctx, e.stream); err == nil {
			err = b.open(e)
		}
		if b.retrying = b.Follow && errors.Is(err, errChanged); err == nil {
			return nil
		} else if !b.retrying {
			return &decoding.ReadError{Name: e.stream.Path, Err: err}
		}
	}
}

func (b *Bookmark) nextExtent(ctx context.Context) (*extent, error) {
	for {
		if b.retrying {
			if err := b.rescan(ctx); err != nil {
				return nil, err
			}
		}
		b.mu.Lock()
		i, _ := slices.BinarySearchFunc(b.state.Extents, false, func(e *extent, _ bool) int { return trueLast(!e.read, true) })
		if i < len(b.state.Extents) {
			b.current = b.state.Extents[i]
			b.mu.Unlock()
			return b.current, nil
		}
		b.mu.Unlock()
		tasks, err := b.next(ctx)
		if err != nil {
			return nil, err
		}
		b.mu.Lock()
		if b.plan(tasks) {
			err = b.write()
		}
		if b.mu.Unlock(); err != nil {
			return nil, err
		}
	}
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
	b.retrying, b.again = false, true
	if err := b.scan(); err != nil {
		return err
	}
	if s := e.stream; s.file == nil || s.Seen.Len < e.To {
		e.To, e.Final, e.read, s.tried = s.Progress.Sent.N, true, true, attempt{}
		b.state.Next = max(b.state.Next, b.state.unusedPosition())
		b.points = append(b.points, point{position: b.state.Next, extent: e, progress: s.Progress, ends: true})
		return b.write()
	}
	return nil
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
	t, offset := task{stream: e.stream, to: e.To, ending: paused}, e.First-e.Line
	if b.mu.Unlock(); e.Final {
		t.ending = final
	}
	if b.reading, err = b.read(t, b.Input, offset, max(b.skipTo, offset+1)-offset-1, &b.warnings); err != nil {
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

// Assigned must be called with the partition of each record, whether or not it is sent.
func (b *Bookmark) Assigned(partition int32, position uint64) {
	if b.tagOf >= 0 {
		b.last[b.tagOf] = b.tag
	}
	b.tagOf, b.tag = partition, position
}

// addPoint commits a mark of the reading. The records before it have been handed to the producer.
func (b *Bookmark) addPoint(m mark, ends bool) {
	p := point{position: b.reading.offset + m.Lines + 1, extent: b.current, progress: m.progress, ends: ends}
	if b.tag < p.position {
		b.Assigned(-1, b.tag)
	}
	p.last, b.last = b.last, make(map[int32]uint64)
	b.done.Add(max(0, m.Sent.N-b.reading.from.Sent.N))
	b.mu.Lock()
	defer b.mu.Unlock()
	b.reading.commit(m)
	b.state.Next, b.current.read = max(b.state.Next, p.position), ends
	if n := len(b.points); n >= pointsMax && b.points[n-1].extent == p.extent {
		maps.Copy(b.points[n-1].last, p.last)
		p.last, b.points = b.points[n-1].last, b.points[:n-1]
	}
	b.points = append(b.points, p)
}

// finishedPoints returns the number of points before which the checkpoints have an outcome for each record.
func (b *Bookmark) finishedPoints() int {
	marks, open := b.state.Marks, ^uint64(0)
	for _, m := range marks {
		for _, rejected := range m.Rejected { // not finished until it is in the dead-letter file
			open = min(open, rejected)
		}
	}
	for i, p := range b.points {
		for partition, last := range p.last {
			if marks[partition].From <= last {
				return i
			}
		}
		if p.position > open {
			return i
		}
	}
	return len(b.points)
}

// acknowledge makes the first n points the progress that is saved, and drops the extents before them.
func (b *Bookmark) acknowledge(n int) {
	s, finished := &b.state, 0
	for _, p := range b.points[:n] {
		p.extent.stream.acked = new(p.progress)
	}
	if n > 0 {
		last := b.points[n-1]
		if finished = slices.Index(s.Extents, last.extent); last.ends && last.extent.Final {
			finished++
		}
	}
	if b.points = slices.Delete(b.points, 0, n); len(b.points) == 0 && len(s.Extents) == 1 && s.Extents[0].read && s.Extents[0].stream.Gone != 0 {
		finished = 1 // it cannot grow any more
	}
	b.dropExtents(finished)
}

// dropExtents removes the first n extents. A stream without any then saves its own progress.
func (b *Bookmark) dropExtents(n int) {
	s, dropped := &b.state, make(map[*stream]bool)
	for _, e := range s.Extents[:n] {
		dropped[e.stream] = true
	}
	s.Extents = slices.Delete(s.Extents, 0, n)
	for _, e := range s.Extents {
		delete(dropped, e.stream)
	}
	for stream := range dropped {
		stream.acked = nil
	}
}

// End describes how a run has ended in which every record that was handed over has its outcome.
type End struct {
	// Complete reports whether all of the input was read. Stopped reports whether bad input has ended the run.
	Complete, Stopped bool
	// Accepted is the position of the last record that the producer has accepted.
	Accepted uint64
	// CaughtUp reports whether no earlier run has sent a record from a position on.
	CaughtUp func(position uint64) bool
}

// Settle records such an end. The extents that were not sent are forgotten, so that the files may change until the next run.
func (b *Bookmark) Settle(end End) error {
	if r := b.reading; r != nil && b.tag > r.offset+r.from.Lines {
		if b.tag == end.Accepted && r.records.Unended().Line == 0 {
			b.addPoint(r.markReturned(), false)
		} else {
			b.addPoint(r.markBefore(b.tag), false)
		}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	s, n := &b.state, b.finishedPoints()
	if end.Complete {
		n = len(b.points)
	}
	if b.acknowledge(n); end.Complete || len(b.points) == 0 && s.unusedPosition() <= s.Next && end.CaughtUp(s.Next) && !b.isBehind() {
		b.dropExtents(len(s.Extents))
		s.LettersFrom = b.deadLetterBytes()
	}
	if (end.Stopped || b.failed) && b.current != nil {
		b.stop(b.current.stream)
	}
	s.Settled, s.Finished = true, end.Complete
	return b.write()
}

// isBehind reports whether this run has not read again all that an earlier one had.
func (b *Bookmark) isBehind() bool {
	if b.current == nil {
		return slices.ContainsFunc(b.state.Extents, func(e *extent) bool { return e.replayed })
	}
	return b.current.First+b.current.stream.Progress.Lines+1-b.current.Line < b.state.Next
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
	at, list := b.location, b.origins.list
	i := sort.Search(len(list), func(i int) bool { return list[i].first > position }) - 1
	if at.File = b.Files[0]; len(list) > 0 {
		o := list[max(i, 0)]
		if at.File = o.name; at.Line > 0 {
			at.Line = max(position, o.first) - o.offset
		}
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
