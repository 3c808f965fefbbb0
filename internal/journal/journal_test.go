package journal

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sim/disk"
)

func mustOpen(t testing.TB, dir string, o Options) *Log {
	t.Helper()
	l, err := Open(dir, o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l
}

// mustStore appends records with these values, and waits until they are on the disk.
func mustStore(t *testing.T, l *Log, values ...string) {
	t.Helper()
	for _, value := range values {
		position, err := l.Append(&Record{Topic: "t", Value: []byte(value)})
		if err != nil {
			t.Fatal(err)
		}
		if err := l.WaitSynced(t.Context(), position); err != nil {
			t.Fatal(err)
		}
	}
}

// valuesFrom returns the values of all available records.
func valuesFrom(t *testing.T, r *Reader) []string {
	t.Helper()
	var values []string
	for {
		record, _, ok, err := r.TryNext()
		if err != nil {
			t.Fatal(err)
		}
		if !ok {
			return values
		}
		values = append(values, string(record.Value))
	}
}

func TestManyAppendAndOneReadsInOrder(t *testing.T) {
	const writers, each = 4, 2000
	l := mustOpen(t, t.TempDir(), Options{SegmentBytes: 100_000, TailBytes: 50_000})
	var appending sync.WaitGroup
	for w := range writers {
		appending.Go(func() {
			for i := range each {
				position, err := l.Append(&Record{Topic: "t", Tag: uint64(w), Timestamp: int64(i), Value: make([]byte, 100)})
				if err == nil && i%500 == 0 {
					err = l.WaitSynced(t.Context(), position)
				}
				if err != nil {
					t.Error(err)
				}
			}
		})
	}
	r := l.Reader(1)
	var seen [writers]int64
	for expected := uint64(1); expected <= writers*each; expected++ {
		record, position, err := r.Next(t.Context())
		if err != nil || position != expected || record.Timestamp != seen[record.Tag] {
			t.Fatalf("got record %+v at %d, want one of %v at %d: %v", record, position, seen, expected, err)
		}
		seen[record.Tag]++
		if first := l.Segments()[0]; first.Last+10 < position { // records that are read again must still exist
			if err := l.Remove(first.First); err != nil {
				t.Fatal(err)
			}
		}
		if position%1000 == 0 { // read the last records again
			r.Seek(position - 10)
			for range 11 {
				if record, _, err = r.Next(t.Context()); err != nil {
					t.Fatal(err)
				}
			}
			if record.Timestamp != seen[record.Tag]-1 {
				t.Fatalf("after going back: %d", record.Timestamp)
			}
		}
	}
	appending.Wait()
	if files, err := os.ReadDir(l.Dir()); err != nil || len(files) > 5 {
		t.Errorf("%d files are left: %v", len(files), err)
	}
}

func TestAFullLogNamesBothSizesAndTakesMoreOnceSomethingIsRemoved(t *testing.T) {
	l := mustOpen(t, t.TempDir(), Options{BytesMax: 2000, SegmentBytes: 10_000})
	var full *FullError
	fill := func() {
		for {
			if _, err := l.Append(&Record{Value: make([]byte, 400)}); errors.As(err, &full) {
				return
			} else if err != nil {
				t.Fatal(err)
			}
		}
	}
	fill()
	if text := full.Error(); !strings.Contains(text, fmt.Sprint(full.Bytes, " bytes of 2000")) {
		t.Error(text)
	}
	for len(l.Segments()) == 1 { // until the writer has begun another
		fill()
	}
	if err := l.Remove(1); err != nil {
		t.Fatal(err)
	}
	mustStore(t, l, "more")
}

func TestAnAppendWaitsWhileTheDiskIsBehind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, err := open("journal", Options{TailBytes: 1000, Files: disk.New(rand.New(rand.NewPCG(1, 2)))})
		if err != nil {
			t.Fatal(err)
		}
		l, r := w.log, &Record{Value: make([]byte, 600)}
		if _, err := l.Append(r); err != nil {
			t.Fatal(err)
		}
		impatient, cancel := context.WithCancelCause(t.Context())
		cancel(errors.New("enough"))
		if _, err := l.AppendContext(impatient, r); err == nil || err.Error() != "enough" {
			t.Errorf("got %v, want the context's cause", err)
		}
		done := make(chan uint64, 1)
		go func() {
			position, _ := l.Append(r)
			done <- position
		}()
		synctest.Wait()
		if len(done) > 0 {
			t.Error("nothing waited")
		}
		w.commitGroup()
		if position := <-done; position != 2 {
			t.Errorf("position %d", position)
		}
	})
}

func TestALogGoesOnWhenTheDiskDoes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		files := disk.New(rand.New(rand.NewPCG(1, 2)))
		l := mustOpen(t, "journal", Options{Files: files, Lock: files.Lock})
		mustStore(t, l, "a")
		files.SetFaults(func() bool { return true })
		position, err := l.Append(&Record{Value: []byte("b")})
		if err != nil {
			t.Fatal(err)
		}
		aWhile := func() context.Context {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			t.Cleanup(cancel)
			return ctx
		}
		synctest.Wait()
		_, refused := l.AppendContext(aWhile(), &Record{})
		for _, err := range []error{l.WaitSynced(aWhile(), position), l.WaitForSpace(aWhile(), RecordGroup{Records: []Record{{}}}), refused} {
			if !errors.Is(err, context.DeadlineExceeded) || !errors.Is(err, syscall.EIO) {
				t.Errorf("got %v, want the end of the time and the cause", err)
			}
		}
		r := l.Reader(1)
		if values := valuesFrom(t, r); !slices.Equal(values, []string{"a"}) {
			t.Errorf("read %q", values)
		}
		files.SetFaults(func() bool { return false })
		mustStore(t, l, "c")
		if values := valuesFrom(t, r); !slices.Equal(values, []string{"b", "c"}) || l.Err() != nil {
			t.Errorf("then read %q: %v", values, l.Err())
		}
	})
}

func TestCloseSaysWhatTheDiskDidNotTake(t *testing.T) {
	files := disk.New(rand.New(rand.NewPCG(1, 2)))
	l := mustOpen(t, "journal", Options{Files: files, Lock: files.Lock})
	mustStore(t, l, "a")
	files.SetCapacity(0)
	if err := l.Close(); err != nil {
		t.Errorf("all was stored: %v", err)
	}
	files.SetCapacity(-1)
	l = mustOpen(t, "journal", Options{Files: files, Lock: files.Lock})
	files.SetCapacity(0)
	position, err := l.Append(&Record{Value: make([]byte, 1000)})
	if err != nil {
		t.Fatal(err)
	}
	closed := l.Close()
	for _, err := range []error{closed, l.WaitSynced(t.Context(), position), l.Err()} {
		if !errors.Is(err, syscall.ENOSPC) || !strings.Contains(err.Error(), "free some space there") {
			t.Errorf("got %v, want the cause and what to do", err)
		}
	}
}

func TestAfterCloseEverythingSaysSo(t *testing.T) {
	l := mustOpen(t, t.TempDir(), Options{})
	if _, err := l.Append(&Record{}); err != nil {
		t.Fatal(err)
	}
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	_, appended := l.Append(&Record{})
	_, _, read := l.Reader(1).Next(t.Context())
	for _, err := range []error{appended, read, l.WaitSynced(t.Context(), 2), l.SaveCheckpoint(nil), l.Err()} {
		if !errors.Is(err, ErrClosed) {
			t.Errorf("got %v", err)
		}
	}
	if err := l.WaitSynced(t.Context(), 1); err != nil {
		t.Errorf("what was stored: %v", err)
	}
}

// stored creates a log with two segments, closes it, and returns their paths.
func stored(t *testing.T) (dir string, paths []string) {
	t.Helper()
	dir = t.TempDir()
	l := mustOpen(t, dir, Options{SegmentBytes: 240})
	mustStore(t, l, "a", "b", "c", "d", "e", "f")
	for _, s := range l.Segments() {
		paths = append(paths, s.Path)
	}
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	return dir, paths
}

func rewrite(t *testing.T, path string, f func([]byte) []byte) {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, f(b), 0o600); err != nil {
		t.Fatal(err)
	}
}

// openAndRead returns the first error of opening and reading a log.
func openAndRead(dir string) error {
	l, err := Open(dir, Options{})
	if err != nil {
		return err
	}
	defer l.Close()
	for r := l.Reader(1); ; {
		if _, _, ok, err := r.TryNext(); !ok || err != nil {
			if _, appended := l.Append(&Record{}); !errors.Is(appended, err) {
				return fmt.Errorf("after %w an append: %w", err, appended)
			}
			return err
		}
	}
}

func TestDamageIsRefusedAndNothingIsChanged(t *testing.T) {
	flip := func(offset int) func([]byte) []byte {
		return func(b []byte) []byte {
			b[offset] ^= 1
			return b
		}
	}
	cut := func(bytes int) func([]byte) []byte { return func(b []byte) []byte { return b[:len(b)-bytes] } }
	for name, c := range map[string]struct {
		segment     int
		change      func([]byte) []byte
		offset      int64
		first, last uint64
		left        string
	}{
		"a record":                    {0, flip(segmentHeaderBytes + 40), segmentHeaderBytes, 1, 1, "bcdef"},
		"a record of the last file":   {1, flip(segmentHeaderBytes + 40), segmentHeaderBytes, 5, 5, "abcdf"},
		"the last record":             {1, flip(segmentHeaderBytes + 100), 0, 6, 6, "abcde"},
		"a header":                    {0, flip(20), 0, 1, 0, "abcdef"},
		"a file without its end":      {0, cut(frameHeaderBytes), 0, 5, unboundedPosition, "abcdef"},
		"a file that ends too early":  {0, cut(frameHeaderBytes + 1), 0, 4, unboundedPosition, "abcef"},
		"a file that ends in nothing": {0, func(b []byte) []byte { return append(b, 0) }, 0, 5, unboundedPosition, "abcdef"},
		"an empty file":               {0, func(b []byte) []byte { return nil }, 0, 1, unboundedPosition, "ef"},
	} {
		t.Run(name, func(t *testing.T) {
			dir, paths := stored(t)
			rewrite(t, paths[c.segment], c.change)
			before, err := os.ReadFile(paths[c.segment])
			if err != nil {
				t.Fatal(err)
			}
			err = openAndRead(dir)
			var damage *DamageError
			if !errors.As(err, &damage) || damage.Path != paths[c.segment] || damage.First != c.first || damage.Last != c.last ||
				c.offset != 0 && damage.Offset != c.offset {
				t.Errorf("got %v", err)
			}
			left := ""
			contents, err := Inspect(dir)
			if err != nil {
				t.Fatal(err)
			}
			err = contents.Read(func(_ uint64, r *Record) error {
				left += string(r.Value)
				return nil
			})
			if err != nil || left != c.left || len(contents.Damage) == 0 || len(contents.Segments) != 2 {
				t.Errorf("%q can be read, want %q: %+v, %v", left, c.left, contents, err)
			}
			if after, err := os.ReadFile(paths[c.segment]); err != nil || string(after) != string(before) {
				t.Errorf("the file was changed: %v", err)
			}
		})
	}
}

func TestALogCanBeReadBesideWhoWritesIt(t *testing.T) {
	dir := t.TempDir()
	l := mustOpen(t, dir, Options{SegmentBytes: 240})
	mustStore(t, l, "a", "b", "c", "d", "e", "f")
	if err := l.SaveCheckpoint([]byte("{}")); err != nil {
		t.Fatal(err)
	}
	// A frame may be half written at any moment.
	rewrite(t, l.Segments()[1].Path, func(b []byte) []byte { return append(b, 1, 2, 3) })
	contents, err := Inspect(dir)
	if err != nil {
		t.Fatal(err)
	}
	var last uint64
	err = contents.Read(func(position uint64, _ *Record) error {
		last = position
		return nil
	})
	if err != nil || last != 6 || len(contents.Damage) > 0 || string(contents.Checkpoint) != "{}" ||
		contents.Segments[1].Last != 6 {
		t.Errorf("%d records, %+v: %v", last, contents, err)
	}
	enough := errors.New("enough")
	if contents, err = Inspect(dir); err != nil {
		t.Fatal(err)
	}
	if err := contents.Read(func(uint64, *Record) error { return enough }); !errors.Is(err, enough) {
		t.Errorf("got %v", err)
	}
	if _, err := Inspect(t.TempDir()); err == nil || !strings.Contains(err.Error(), "is not a journal") {
		t.Errorf("an empty folder: %v", err)
	}
}

func TestASegmentThatIsRemovedWhileItIsReadIsNotDamaged(t *testing.T) {
	dir := t.TempDir()
	l := mustOpen(t, dir, Options{SegmentBytes: 2 * readChunkBytes})
	some := slices.Repeat([]string{strings.Repeat("x", readChunkBytes*2/3)}, 5)
	mustStore(t, l, some...)
	contents, err := Inspect(dir)
	if err != nil {
		t.Fatal(err)
	}
	err = contents.Read(func(position uint64, _ *Record) error {
		if position == 1 { // the file is used for other records before the rest is read
			if err := l.Remove(1); err != nil {
				t.Fatal(err)
			}
			mustStore(t, l, some...)
		}
		return nil
	})
	if err != nil || len(contents.Damage) > 0 {
		t.Errorf("%v, %v", contents.Damage, err)
	}
}

func TestAnotherFormatIsRefusedByVersion(t *testing.T) {
	newer := func(b []byte) []byte {
		binary.LittleEndian.PutUint32(b[8:], 7)
		binary.LittleEndian.PutUint32(b[12:], formatVersion+1)
		return b
	}
	dir, paths := stored(t)
	rewrite(t, paths[1], newer)
	want := paths[1] + " was written by a newer omnibus (format 7, this one reads 4)"
	if _, err := Open(dir, Options{}); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v", err)
	}
	dir = t.TempDir()
	l := mustOpen(t, dir, Options{})
	if err := l.SaveCheckpoint([]byte("{}")); err != nil {
		t.Fatal(err)
	}
	l.Close()
	rewrite(t, filepath.Join(dir, checkpointName), newer)
	if _, err := Open(dir, Options{}); err == nil || !strings.Contains(err.Error(), "newer omnibus") {
		t.Errorf("marks: got %v", err)
	}
}

func TestFramesOfLaterVersionsArePassedOverIfTheySaySo(t *testing.T) {
	for flags, want := range map[uint8]string{flagSkippable: "", 0: "newer omnibus (frames of type 9"} {
		dir := t.TempDir()
		l := mustOpen(t, dir, Options{})
		mustStore(t, l, "a")
		l.Close()
		s := l.mu.segments[0]
		rewrite(t, s.path, func(b []byte) []byte {
			later := append(make([]byte, frameHeaderBytes), "whatever"...)
			sealFrame(later, frameHeader{kind: 9, flags: flags, first: 2, synced: 1}, checksumSeed(s.first))
			return append(b, later...)
		})
		l, err := Open(dir, Options{})
		if want != "" {
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want %q", err, want)
			}
			continue
		}
		if err != nil {
			t.Fatal(err)
		}
		mustStore(t, l, "b")
		if values := valuesFrom(t, l.Reader(1)); !slices.Equal(values, []string{"a", "b"}) {
			t.Errorf("read %q", values)
		}
		l.Close()
	}
}

// TestLogsOfEachVersionOpen reads the logs of released versions.
func TestLogsOfEachVersionOpen(t *testing.T) {
	for version := 1; version <= formatVersion; version++ {
		dir := t.TempDir()
		if err := os.CopyFS(dir, os.DirFS(filepath.Join("testdata", fmt.Sprint("format-", version)))); err != nil {
			t.Fatal(err)
		}
		l := mustOpen(t, dir, Options{})
		if marks := string(l.Checkpoint()); marks != `{"sent":1}` {
			t.Errorf("marks %s", marks)
		}
		r, first := l.Reader(1), l.Segments()[0].First
		for i, want := range samples() {
			if got, position, ok, err := r.TryNext(); !ok || err != nil || position != first+uint64(i) || !same(got, &want) {
				t.Errorf("record %d: %+v, %v", i+1, got, err)
			}
		}
		if value, _, err := l.Note(t.Context(), "source"); version >= groupsVersion && value != "second" || err != nil {
			t.Errorf("note %q, %v", value, err)
		}
		mustStore(t, l, "more")
	}
}

// samples are the records in testdata.
func samples() []Record {
	return []Record{
		{Topic: "orders", Partition: -1, Timestamp: 1_750_000_000_000, Tag: 7, Key: []byte("42"), Value: []byte("a")},
		{
			Topic: "orders", Partition: 3, Timestamp: -1, Key: []byte{},
			Headers: []Header{{"h", nil}, {"", []byte{}}, {"h", []byte("v")}},
		},
		{Topic: "clicks", Partition: 0, Tag: 1 << 63, Value: []byte{}},
	}
}

func TestAFrameOfAnotherSegmentIsNone(t *testing.T) {
	b := make([]byte, frameHeaderBytes)
	sealFrame(b, frameHeader{kind: syncedFrame, first: 5, synced: 4}, checksumSeed(1))
	if size, err := checkFrame(b, checksumSeed(1)); err != nil || size != frameHeaderBytes {
		t.Errorf("its own: %d, %v", size, err)
	}
	if _, err := checkFrame(b, checksumSeed(5)); !errors.Is(err, errInvalidFrame) {
		t.Errorf("another's: %v", err)
	}
}

// countingFiles counts the bytes that are read.
type countingFiles struct {
	FileSystem
	read *int64
}

type countingFile struct {
	File
	read *int64
}

func (c countingFiles) Open(path string, flag int) (File, error) {
	f, err := c.FileSystem.Open(path, flag)
	return countingFile{f, c.read}, err
}

func (c countingFile) ReadAt(b []byte, offset int64) (int, error) {
	n, err := c.File.ReadAt(b, offset)
	*c.read += int64(n)
	return n, err
}

func TestSmallRecordsGoIntoRoomThatWasWrittenAhead(t *testing.T) {
	dir := t.TempDir()
	l := mustOpen(t, dir, Options{})
	defer l.Close()
	sizes := make(map[int64]bool)
	for range 20 {
		mustStore(t, l, "small")
		info, err := os.Stat(newSegment(dir, 1).path)
		if err != nil {
			t.Fatal(err)
		}
		sizes[info.Size()] = true
	}
	if len(sizes) != 1 {
		t.Errorf("the file had %d sizes: each change of its size makes a sync slow", len(sizes))
	}
}

func TestOpeningReadsNoRecordsOfALogThatWasClosed(t *testing.T) {
	dir, value := t.TempDir(), strings.Repeat("x", 100_000)
	l := mustOpen(t, dir, Options{SegmentBytes: 4 << 20})
	mustStore(t, l, slices.Repeat([]string{value}, 100)...)
	l.Close()
	read := new(int64)
	l = mustOpen(t, dir, Options{Files: countingFiles{osFileSystem{}, read}})
	if *read > 1000 {
		t.Errorf("%d bytes were read", *read)
	}
	r := l.Reader(1)
	if n := len(valuesFrom(t, r)); n != 100 {
		t.Errorf("%d records", n)
	}
	*read = 0
	r.Seek(80)
	if _, position, _, err := r.TryNext(); position != 80 || err != nil || *read > 2*readChunkBytes {
		t.Errorf("record %d after %d bytes: %v", position, *read, err)
	}
}

// Next is TryNext, and waits until there is a record.
func (r *Reader) Next(ctx context.Context) (*Record, uint64, error) {
	for {
		record, position, ok, err := r.TryNext()
		if ok || err != nil {
			return record, position, err
		}
		if err := r.log.WaitReadable(ctx, r.next); err != nil {
			return nil, 0, err
		}
	}
}

func TestSave_FreesMemoryOnceAllRecordsAreFinished(t *testing.T) {
	l := mustOpen(t, t.TempDir(), Options{TailBytes: 4000})
	values := slices.Repeat([]string{strings.Repeat("x", 900)}, 4)
	mustStore(t, l, values...)
	for _, step := range []struct{ before, blocks int }{{4, 4}, {5, 1}} {
		if err := l.Save([]byte("{}"), uint64(step.before)); err != nil {
			t.Fatal(err)
		}
		if tail := &l.mu.tail; len(tail.blocks) != step.blocks || tail.bytes != int64(step.blocks)*1000 {
			t.Errorf("finished before %d: %d blocks with %d bytes, want %d", step.before, len(tail.blocks), tail.bytes, step.blocks)
		}
	}
	if mustStore(t, l, "next"); !slices.Equal(valuesFrom(t, l.Reader(1)), append(values, "next")) {
		t.Error("the records cannot be read again")
	}
}

func TestLimitCache_LimitsTheMemoryOfRecordsThatAreOnTheDisk(t *testing.T) {
	const cacheMax = 2000
	l := mustOpen(t, t.TempDir(), Options{TailBytes: 2 * cacheMax})
	l.LimitCache(cacheMax)
	values := slices.Repeat([]string{strings.Repeat("x", 400)}, 20)
	mustStore(t, l, values...)
	if got := valuesFrom(t, l.Reader(0)); !slices.Equal(got, values) || l.mu.tail.bytes != cacheMax {
		t.Errorf("read %d records; the tail has %d bytes, want %d", len(got), l.mu.tail.bytes, cacheMax)
	}
}
