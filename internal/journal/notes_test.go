package journal

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sim/disk"
)

func groupWith(name, value string) RecordGroup {
	return RecordGroup{Records: []Record{{Topic: "t", Value: []byte(value)}}, Note: &Note{Name: name, Value: value}}
}

func mustStoreGroup(t *testing.T, l *Log, g RecordGroup) {
	t.Helper()
	position, err := l.AppendGroup(t.Context(), g)
	if err == nil {
		err = l.WaitSynced(t.Context(), position)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// TestGroup_SurvivesPowerFailureAtEveryWrite repeats one history, and cuts the power one operation later each time.
func TestGroup_SurvivesPowerFailureAtEveryWrite(t *testing.T) {
	for operations, cut := 0, true; cut; operations++ {
		h := newHistory(t, 1)
		h.options.SegmentBytes, h.options.TailBytes = 6000, 1<<20
		cut = false
		h.files.CutPowerAfter(operations, func() { cut = true })
		if w, err := open("journal", h.options); err == nil {
			for i := 0; i < 24 && !cut; i++ {
				g := RecordGroup{Records: []Record{h.some(), h.some()}, Note: &Note{Name: fmt.Sprint(i % 2), Value: fmt.Sprintf("%1500d", i)}}
				if _, err := w.log.AppendGroup(t.Context(), g); err != nil {
					t.Fatal(err)
				}
				h.records = append(h.records, g.Records...)
				h.groups = append(h.groups, appendedGroup{uint64(len(h.records)), g.Note})
				w.commitGroup()
				h.promised = w.log.SyncedPosition()
				h.removeOne(w.log)
			}
			if size := w.log.notes.size; !cut && (size == 0 || size > 24*1500-obsoleteNoteBytesMin) {
				t.Fatalf("the file notes has %d bytes: it was not written, or not rewritten", size)
			}
		}
		h.files.PowerFailure()
		w, err := open("journal", h.options)
		if err != nil {
			t.Fatal(operations, err)
		}
		h.check(w.log)
	}
}

func TestNote_WaitsForTheDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, err := open("journal", Options{Files: disk.New(rand.New(rand.NewPCG(1, 2)))})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := w.log.AppendGroup(t.Context(), groupWith("a", "1")); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		if value, found, err := w.log.Note(ctx, "a"); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("before the write: %q, %v, %v", value, found, err)
		}
		w.commitGroup()
		if value, _, err := w.log.Note(t.Context(), "a"); value != "1" || err != nil || len(w.log.mu.unsyncedNotes) > 0 {
			t.Errorf("after the write: %q, %v", value, err)
		}
	})
}

// A segment cannot be removed before its notes are saved, so they must fit when the records have filled the disk.
func TestNotes_AreSavedOnAFullDisk(t *testing.T) {
	files := disk.New(rand.New(rand.NewPCG(1, 2)))
	w, err := open("journal", Options{Files: files})
	if err != nil {
		t.Fatal(err)
	}
	for i := range 100 {
		if _, err := w.log.AppendGroup(t.Context(), groupWith(fmt.Sprint(i), strings.Repeat("x", 1000))); err != nil {
			t.Fatal(err)
		}
		w.commitGroup()
	}
	files.SetCapacity(files.UsedBytes())
	if err := w.log.notes.save(w.segment.last); err != nil {
		t.Error(err)
	}
}

func TestOpen_RejectsLostNotesUntilTheFileIsEmptied(t *testing.T) {
	for name, change := range map[string]func(path string) error{
		"missing":   os.Remove,
		"truncated": func(path string) error { return os.Truncate(path, 30) },
		"damaged":   func(path string) error { return os.WriteFile(path, make([]byte, 100), 0o600) },
	} {
		dir := t.TempDir()
		l := mustOpen(t, dir, Options{SegmentBytes: 1})
		mustStoreGroup(t, l, groupWith("a", "1"))
		mustStore(t, l, "in the next segment")
		if err := errors.Join(l.Save([]byte(`{"a":1}`), 0), l.Close(), change(filepath.Join(dir, notesName))); err != nil {
			t.Fatal(err)
		}
		if _, err := Open(dir, Options{}); err == nil || !strings.Contains(err.Error(), "replace it with an empty file") {
			t.Fatalf("%s: %v", name, err)
		}
		if err := os.WriteFile(filepath.Join(dir, notesName), nil, 0o600); err != nil {
			t.Fatal(err)
		}
		if l = mustOpen(t, dir, Options{}); !l.Verdict().Has(EmptiedNotes) {
			t.Errorf("%s: the loss is not reported", name)
		}
		mustStoreGroup(t, l, groupWith("a", "2"))
	}
}

// The marks do not know of the notes that were saved after them, as at every Close.
func TestOpen_ReadsLostNotesFromTheirSegments(t *testing.T) {
	for _, segmentBytes := range []int64{1, 1 << 20} {
		dir, options := t.TempDir(), Options{SegmentBytes: segmentBytes}
		l := mustOpen(t, dir, options)
		mustStoreGroup(t, l, groupWith("a", "1"))
		mustStore(t, l, "without a note")
		if err := errors.Join(l.Close(), os.Remove(filepath.Join(dir, notesName))); err != nil {
			t.Fatal(err)
		}
		l = mustOpen(t, dir, options)
		if value, _, err := l.Note(t.Context(), "a"); value != "1" || err != nil {
			t.Errorf("segments of %d bytes: got %q, %v", segmentBytes, value, err)
		}
		if saved := l.notes.through.Load(); saved != 2 {
			t.Errorf("segments of %d bytes: the file has the notes up to position %d", segmentBytes, saved)
		}
	}
}

// A backup of a running journal can copy the segments before a group is stored, and the notes after it.
func TestOpen_RejectsNotesThatAreNewerThanTheSegments(t *testing.T) {
	dir, backup := t.TempDir(), t.TempDir()
	l := mustOpen(t, dir, Options{SegmentBytes: 1})
	mustStoreGroup(t, l, groupWith("a", "1"))
	if err := errors.Join(l.Close(), os.CopyFS(backup, os.DirFS(dir))); err != nil {
		t.Fatal(err)
	}
	l = mustOpen(t, dir, Options{SegmentBytes: 1})
	mustStoreGroup(t, l, groupWith("a", "2"))
	mustStore(t, l, "in the next segment")
	notes := filepath.Join(backup, notesName)
	if err := errors.Join(l.Close(), os.Rename(filepath.Join(dir, notesName), notes)); err != nil {
		t.Fatal(err)
	}
	if _, err := Open(backup, Options{}); err == nil || !strings.Contains(err.Error(), "notes for records that are missing from the folder") {
		t.Fatalf("Open: %v", err)
	}
	if err := os.WriteFile(notes, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	mustStoreGroup(t, mustOpen(t, backup, Options{}), groupWith("a", "2"))
}

func TestNoteTable_ExpiresAndEvictsTheOldest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		table, start := newNoteTable(), time.Now()
		table.limit = 100
		table.put(Note{Name: "permanent", Written: start.UnixMilli()})
		for i := range 101 {
			now := time.Now()
			table.put(Note{Name: fmt.Sprint(i), Written: now.UnixMilli(), Expires: now.Add(time.Hour).UnixMilli()})
			time.Sleep(time.Second)
		}
		_, evicted := table.get("10")
		_, kept := table.get("11")
		if s := table.stats(); evicted || !kept || s.Count != 91 || s.Evicted != 11 || s.Age != 90*time.Second {
			t.Errorf("found 10: %v, 11: %v; %+v", evicted, kept, s)
		}
		time.Sleep(time.Hour)
		_, expired := table.get("100")
		_, kept = table.get("permanent")
		if s := table.stats(); expired || !kept || s.Count != 1 || s.Age != 0 {
			t.Errorf("found the expired note: %v, the permanent one: %v; %+v", expired, kept, s)
		}
	})
}

func TestNoteTable_EvictsOnlyNotesOfTheSameLifetime(t *testing.T) {
	for _, lives := range [][2]time.Duration{{7 * shortLife, shortLife}, {shortLife, 7 * shortLife}} {
		synctest.Test(t, func(t *testing.T) {
			table := newNoteTable()
			table.limit = 100
			put := func(name string, life time.Duration) {
				table.put(Note{Name: name, Written: time.Now().UnixMilli(), Expires: time.Now().Add(life).UnixMilli()})
				time.Sleep(time.Second)
			}
			put("quiet", lives[0])
			for i := range 101 {
				put(fmt.Sprint(i), lives[1])
			}
			_, kept := table.get("quiet")
			if s := table.stats(); !kept || s.Count != 91 || s.Evicted != 11 {
				t.Errorf("lives of %v: kept the oldest note: %v; %+v", lives, kept, s)
			}
		})
	}
}

func TestNoteTable_FreesTheMemoryOfReplacedNotes(t *testing.T) {
	table, want := newNoteTable(), make(map[string]string)
	for i := range 20_000 {
		name := fmt.Sprint(i % (1 + i/100))
		want[name] = fmt.Sprintf("%0*d", i%50, i)
		table.put(Note{Name: name, Value: want[name]})
	}
	got := make(map[string]string)
	table.forEach(func(n *Note) error {
		got[n.Name] = n.Value
		return nil
	})
	if value, _ := table.get("7"); value != want["7"] || !maps.Equal(got, want) || len(table.texts) > 2*unusedTextBytesMin {
		t.Errorf("got %v in %d bytes", got, len(table.texts))
	}
}

// Each life ends with a power failure. The first ones have no record, so the note is all that the folder has.
func TestSaveNote_KeepsItsPlaceAmongTheGroups(t *testing.T) {
	files := disk.New(rand.New(rand.NewPCG(1, 2)))
	want := ""
	for life, steps := range []string{"n", "n", "gn", "ng", "n", "gng", ""} {
		l, err := Open("journal", Options{Files: files, Generations: true})
		if err != nil {
			t.Fatal(life, err)
		}
		if got, _, err := l.Note(t.Context(), "a"); got != want || err != nil {
			t.Fatalf("life %d: got %q, %v, want %q", life, got, err, want)
		}

		for i, step := range steps {
			want = fmt.Sprint(life, i)
			if step == 'g' {
				_, err = l.AppendGroup(t.Context(), groupWith("a", want))
			} else {
				err = l.SaveNote(t.Context(), Note{Name: "a", Value: want})
			}
			if err != nil {
				t.Fatal(life, err)
			}
		}
		if err := l.WaitWritten(t.Context()); err != nil {
			t.Fatal(life, err)
		}
		files.PowerFailure()
		l.Close()
	}
}
