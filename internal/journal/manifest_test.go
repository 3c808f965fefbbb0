package journal

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestOpen_RejectsASegmentThatIsBackAfterItsLoss(t *testing.T) {
	const message = "missing at an earlier start"
	dir, options := t.TempDir(), Options{SegmentBytes: 1}
	l := mustOpen(t, dir, options)
	mustStore(t, l, "lost", "second", "third")
	segment, away := l.mu.segments[0].path, filepath.Join(t.TempDir(), filepath.Base(l.mu.segments[0].path))
	if err := errors.Join(l.Save([]byte(`{"done":1}`), 1), l.Close(), os.Rename(segment, away)); err != nil {
		t.Fatal(err)
	}
	l = mustOpen(t, dir, options)
	if got, want := l.Verdict(), (Verdict{Altered: MissingRecords, First: 1, Last: 1}); got != want {
		t.Errorf("the verdict is %+v, want %+v", got, want)
	}
	if err := errors.Join(l.Save([]byte(`{"done":3}`), 3), l.Close(), os.Rename(away, segment)); err != nil {
		t.Fatal(err)
	}
	if _, err := Open(dir, options); err == nil || !strings.Contains(err.Error(), message) {
		t.Fatalf("Open: %v", err)
	}
	read := func(dir string) (values []string, damage error) {
		c, err := Inspect(dir)
		if err == nil {
			err = c.Read(func(_ uint64, r *Record) error {
				values = append(values, string(r.Value))
				return nil
			})
		}
		if err != nil {
			t.Fatal(err)
		}
		return values, errors.Join(c.Damage...)
	}
	if _, damage := read(dir); damage == nil || !strings.Contains(damage.Error(), message) {
		t.Errorf("Inspect: %v", damage)
	}

	// The advice of the message works.
	if err := os.Rename(segment, away); err != nil {
		t.Fatal(err)
	}
	if values, damage := read(filepath.Dir(away)); damage != nil || len(values) != 1 || values[0] != "lost" {
		t.Errorf("the moved file has %q, damage %v", values, damage)
	}
	mustStore(t, mustOpen(t, dir, options), "fourth")
}

func TestOpen_ReportsThatOnlyTheEndMarkerIsLeft(t *testing.T) {
	dir := t.TempDir()
	for i, want := range []bool{false, true, false} {
		l := mustOpen(t, dir, Options{})
		if l.Verdict().Has(Deleted) != want {
			t.Errorf("start %d: Deleted is %v", i, !want)
		}
		mustStore(t, l, "waiting")
		if err := errors.Join(l.Save([]byte(`{"done":1}`), 1), l.Close()); err != nil {
			t.Fatal(err)
		}
		if files, _ := filepath.Glob(filepath.Join(dir, "*")); i == 0 {
			for _, file := range files {
				os.Remove(file) // fails for the subfolder
			}
		}
	}
}
