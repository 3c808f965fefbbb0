package journal

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

func TestWhatIsReleasedIsNeverWrittenAndTheRestAtTheEnd(t *testing.T) {
	dir := t.TempDir()
	o := Options{SpillAfter: time.Hour, TailBytes: 1000}
	l := mustOpen(t, dir, o)
	r := l.Reader(0)
	var positions []uint64
	for i := range 100 {
		position, err := l.Append(&Record{Value: fmt.Appendf(nil, "%0100d", i)})
		if err != nil {
			t.Fatal(err)
		}
		positions = append(positions, position)
		if i < 99 {
			l.Completed().Add(1, func(int) uint64 { return position })
		}
		if record, at, ok, err := r.TryNext(); !ok || err != nil || at != position || string(record.Value) != fmt.Sprintf("%0100d", i) {
			t.Fatalf("record %d: %v at %d, %v", i, record, at, err)
		}
		if i > 0 && i%3 == 0 { // the first records may be written, because they directly follow those on the disk
			l.ReleaseBefore(position)
			l.StartSpill() // has no effect, because no saved marks allow it
		}
	}
	if n := l.Count(0); n != 1 {
		t.Errorf("%d records are left", n)
	}
	l.setCheckpointPosition(positions[99])
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	l = mustOpen(t, dir, o)
	if values := valuesFrom(t, l.Reader(0)); !slices.Equal(values, []string{fmt.Sprintf("%0100d", 99)}) {
		t.Errorf("%d records: %q", len(values), values)
	}
	if next := l.NextPosition(); Generation(next) != Generation(positions[0])+1 {
		t.Errorf("positions go on at %x", next)
	}
}
