package journal

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sim/disk"
)

// except are marks that count all records as finished, except one.
type except uint64

func (e except) Finished(position uint64, _ *Record) bool { return position != uint64(e) }
func (e except) AllFinished(first, last uint64) bool      { return uint64(e) < first || uint64(e) > last }

// allFinished returns marks with which the CompletedSet decides.
func allFinished([]byte) (SavedCheckpoint, error) { return except(0), nil }

// pass stores records whose value is their position, and notes an outcome for those that do not wait.
func pass(t *testing.T, l *Log, records int, waits func(position uint64) bool) (waiting []uint64) {
	t.Helper()
	for range records {
		position := l.NextPosition()
		mustStore(t, l, fmt.Sprintf("%0100d", position))
		if waits(position) {
			waiting = append(waiting, position)
		} else {
			l.Completed().Add(1, func(int) uint64 { return position })
		}
	}
	return waiting
}

// compactAll saves marks and compacts for long enough.
func compactAll(t *testing.T, l *Log, before uint64, saved func([]byte) (SavedCheckpoint, error)) {
	t.Helper()
	if err := l.Save([]byte(`{"sent":1}`), before); err != nil {
		t.Fatal(err)
	}
	for range 4 {
		if _, err := l.Compact(saved); err != nil {
			t.Fatal(err)
		}
		time.Sleep(compactAfter)
	}
}

// positionsIn returns the positions of all records, after it has compared their values with those of pass.
func positionsIn(t *testing.T, l *Log) (positions []uint64) {
	t.Helper()
	r := l.Reader(0)
	for {
		record, position, ok, err := r.TryNext()
		if err != nil && !errors.Is(err, l.Err()) {
			t.Fatal(err)
		}
		if !ok {
			return positions
		}
		if value, _ := strconv.ParseUint(string(record.Value), 10, 64); value != position {
			t.Fatalf("record %d has the value %s", position, record.Value)
		}
		positions = append(positions, position)
	}
}

func simulated(seed uint64) Options {
	return Options{SegmentBytes: 4000, TailBytes: 8000, Generations: true, Files: disk.New(rand.New(rand.NewPCG(seed, 0)))}
}

func TestCompact_ATrickleOfWaitingRecordsHoldsOnlyItsOwnBytes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := simulated(1)
		o.SegmentBytes = 40_000
		l := mustOpen(t, "journal", o)
		var waiting []uint64
		for range 40 {
			waiting = append(waiting, pass(t, l, 1000, func(position uint64) bool { return position%200 == 1 })...)
			compactAll(t, l, 1, allFinished)
		}
		segments := l.Segments()
		newest, bytes := segments[len(segments)-1], int64(0)
		for _, s := range segments[:len(segments)-1] {
			bytes += s.Bytes
		}
		if len(segments) > 8 || bytes > int64(len(waiting))*170 || len(l.completed.chunks) > 1 {
			t.Errorf("%d waiting records take %d bytes in %d files, and %d chunks", len(waiting), bytes, len(segments), len(l.completed.chunks))
		}
		want := slices.DeleteFunc(waiting, func(position uint64) bool { return position >= newest.First })
		for position := newest.First; position <= newest.Last; position++ {
			want = append(want, position)
		}
		for range 2 {
			if got := positionsIn(t, l); !slices.Equal(got, want) || l.Count(0) != int64(len(want)) || !l.Has(201) || l.Has(202) {
				t.Errorf("the log counts %d records and has %d, want %d", l.Count(0), got, want)
			}
			l.Close()
			l = mustOpen(t, "journal", o)
		}
		l.Completed().Add(len(want), func(i int) uint64 { return want[i] })
		if err := l.Save(nil, l.NextPosition()); err != nil || len(l.Segments()) != 1 || l.MissingPositions() != nil {
			t.Errorf("when all are finished: %v, %+v, missing %d", err, l.Segments(), l.MissingPositions())
		}
	})
}

func TestCompact_DropsOnlyWhatBothMarksAndTallyHave(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := mustOpen(t, "journal", simulated(1))
		pass(t, l, 200, func(position uint64) bool { return position == 5 })
		compactAll(t, l, 1, func([]byte) (SavedCheckpoint, error) { return except(70), nil })
		if got := positionsIn(t, l); got[0] != 5 || got[1] != 70 || got[2] < 150 {
			t.Errorf("the log has %d", got)
		}
		time.Sleep(rescanPauseMax)
		if compactAll(t, l, 1, allFinished); l.Has(70) || !l.Has(5) {
			t.Errorf("after the marks have caught up, the log has %d", positionsIn(t, l))
		}
	})
}

// TestCompact_SurvivesACrashAtEachWrite also lets single writes fail, and the disk be full.
func TestCompact_SurvivesACrashAtEachWrite(t *testing.T) {
	seeds := uint64(600)
	if testing.Short() {
		seeds = 100
	}
	for seed := range seeds {
		synctest.Test(t, func(t *testing.T) {
			o, random := simulated(seed), rand.New(rand.NewPCG(seed, 1))
			o.SegmentBytes, o.ReserveBytes = 500+random.Int64N(3000), 1000
			files, waiting := o.Files.(*disk.Disk), make(map[uint64]bool)
			for range 5 {
				w, err := open("journal", o)
				if err != nil {
					t.Fatalf("seed %d: %v", seed, err)
				}
				l := w.log
				there := positionsIn(t, l)
				for position := range waiting {
					if _, found := slices.BinarySearch(there, position); !found {
						t.Fatalf("seed %d: record %d is lost", seed, position)
					}
				}
				if n := l.CountLost(0, math.MaxUint64); n > 0 || !slices.IsSorted(there) || l.Count(0) != int64(len(there)) {
					t.Fatalf("seed %d: %d have vanished; the log counts %d of %d", seed, n, l.Count(0), there)
				}
				files.CutPowerAfter(random.IntN(300), func() {})
				switch random.IntN(4) {
				case 0:
					files.SetFaults(func() bool { return random.IntN(30) == 0 })
				case 1:
					files.SetCapacity(files.UsedBytes() + random.Int64N(6000))
				}
				compactAtRandom(w, random, waiting)
				files.SetFaults(func() bool { return false })
				if files.SetCapacity(-1); random.IntN(3) == 0 {
					files.KillProcess()
				} else {
					files.PowerFailure()
				}
			}
		})
	}
}

// compactAtRandom stores, finishes and compacts records, whatever fails. It keeps waiting up to date.
func compactAtRandom(w *writer, random *rand.Rand, waiting map[uint64]bool) {
	l, seen := w.log, uint64(0)
	full, stop := context.WithCancel(context.Background())
	stop()
	for range 12 {
		for range random.IntN(15) {
			l.AppendContext(full, &Record{Value: fmt.Appendf(nil, "%0100d", l.NextPosition())})
		}
		w.commitGroup()
		for r := l.Reader(seen + 1); ; {
			_, position, ok, _ := r.TryNext()
			if !ok {
				break
			}
			if seen = position; waiting[position] || position >= l.NextPosition()-15 && random.IntN(8) == 0 {
				waiting[position] = true
			} else {
				l.Completed().Add(1, func(int) uint64 { return position })
			}
		}
		before := seen + 1
		for _, position := range slices.Sorted(maps.Keys(waiting)) {
			if random.IntN(20) == 0 {
				delete(waiting, position)
				l.Completed().Add(1, func(int) uint64 { return position })
			} else {
				before = min(before, position)
			}
		}
		l.Save([]byte(`{"sent":1}`), before)
		l.Compact(allFinished)
		time.Sleep(time.Second)
	}
}

func TestInspect_FindsRecordsThatMoveWhileItReads(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("wine does not replace a file that is open")
	}
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		l := mustOpen(t, dir, Options{SegmentBytes: 2000})
		waiting := pass(t, l, 60, func(position uint64) bool { return position%20 == 1 })
		contents, err := Inspect(dir)
		if err != nil {
			t.Fatal(err)
		}
		var got []uint64
		err = contents.Read(func(position uint64, _ *Record) error {
			if got = append(got, position); position == 1 {
				compactAll(t, l, 1, allFinished)
			}
			return nil
		})
		missing := slices.DeleteFunc(waiting, func(position uint64) bool { return slices.Contains(got, position) })
		if err != nil || len(contents.Damage) > 0 || len(missing) > 0 || len(slices.Compact(slices.Sorted(slices.Values(got)))) != len(got) {
			t.Errorf("read %d without %d: %v, %v", got, missing, err, contents.Damage)
		}
	})
}

func TestOpen_RejectsADamagedCompactedSegment(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		l := mustOpen(t, dir, Options{SegmentBytes: 2000})
		pass(t, l, 40, func(position uint64) bool { return position%20 == 1 })
		compactAll(t, l, 1, allFinished)
		l.Close()
		path := l.Segments()[0].Path
		whole, err := os.ReadFile(path)
		if err != nil || !l.mu.segments[0].compacted {
			t.Fatal(err, l.Segments())
		}
		for i := prefaceBytes; i < len(whole); i++ {
			changed := slices.Clone(whole)
			changed[i] ^= 1
			for _, b := range [][]byte{whole[:i], changed} {
				rewrite(t, path, func([]byte) []byte { return b })
				if _, damaged := errors.AsType[*DamageError](openAndRead(dir)); !damaged {
					t.Fatalf("no damage with %d of %d bytes, at byte %d", len(b), len(whole), i)
				}
			}
		}
	})
}

func TestVanished_CountsWhatTheMarksMayNeed(t *testing.T) {
	remove := func(t *testing.T, s Segment) {
		if err := os.Remove(s.Path); err != nil {
			t.Fatal(err)
		}
	}
	// The records 1 to 100 are stored, and the marks need those from 30 on. Each change returns a position that is gone.
	for name, change := range map[string]func(t *testing.T, l *Log) uint64{
		"nothing is changed": func(*testing.T, *Log) uint64 { return 0 },
		"a segment is deleted": func(t *testing.T, l *Log) uint64 {
			remove(t, l.Segments()[1])
			return l.Segments()[1].First
		},
		"the newest segment is deleted": func(t *testing.T, l *Log) uint64 {
			l.Close()
			remove(t, l.Segments()[len(l.Segments())-1])
			return 100
		},
		"the marks are older than a removal": func(t *testing.T, l *Log) uint64 {
			defer keepMarks(t, l)()
			pass(t, l, 100, func(uint64) bool { return false })
			l.Completed().Add(1, func(int) uint64 { return 30 })
			compactAll(t, l, 190, allFinished)
			return 150
		},
		"the marks are older than a compaction": func(t *testing.T, l *Log) uint64 {
			defer keepMarks(t, l)()
			compactAll(t, l, 30, allFinished)
			return 50
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				dir, o := t.TempDir(), Options{SegmentBytes: 2000, Generations: true}
				l := mustOpen(t, dir, o)
				pass(t, l, 100, func(position uint64) bool { return position == 30 })
				if err := l.Save([]byte(`{"sent":1}`), 30); err != nil {
					t.Fatal(err)
				}
				gone := change(t, l)
				for process := range 3 { // later marks still tell of the hole
					l.Close()
					l = mustOpen(t, dir, o)
					all, one := l.CountLost(0, math.MaxUint64), l.CountLost(gone, gone+1)
					if want := min(int(gone), 1); one != want || all > 200*want || l.Verdict().Has(MissingRecords) != (want > 0 && process == 0) {
						t.Errorf("process %d: %d have vanished, %d at %d", process, all, one, gone)
					}
					if err := l.Save([]byte(`{"sent":1}`), 30); err != nil {
						t.Fatal(err)
					}
				}
			})
		})
	}
}

// keepMarks returns a function that puts the current marks back.
func keepMarks(t *testing.T, l *Log) (restore func()) {
	path := filepath.Join(l.Dir(), checkpointName)
	old, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return func() { rewrite(t, path, func([]byte) []byte { return old }) }
}

// The marks would count new records as sent.
func TestOpen_DoesNotReuseThePositionsOfDeletedSegments(t *testing.T) {
	dir := t.TempDir()
	l := mustOpen(t, dir, Options{Generations: true})
	mustStore(t, l, "a", "b")
	if err := errors.Join(l.Save([]byte(`{"sent":1}`), 3), l.Close(), os.Remove(l.Segments()[0].Path)); err != nil {
		t.Fatal(err)
	}
	if next := mustOpen(t, dir, Options{Generations: true}).NextPosition(); next < 3 {
		t.Errorf("the next record gets position %d", next)
	}
}
