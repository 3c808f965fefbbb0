package journal

import (
	"errors"
	"os"
	"slices"
	"strings"
	"testing"
)

func TestLog_DoesNotKeepTheSizeOfAnOversizedSegment(t *testing.T) {
	const segmentBytes = 8 << 10
	dir, options := t.TempDir(), Options{SegmentBytes: segmentBytes, Generations: true}
	l := mustOpen(t, dir, options)
	mustStore(t, l, strings.Repeat("x", 10*segmentBytes), "a")
	if err := errors.Join(l.Remove(l.Segments()[0].First), l.Close()); err != nil {
		t.Fatal(err)
	}
	l = mustOpen(t, dir, options)
	mustStore(t, l, "b")
	for _, s := range l.Segments() {
		if file, err := os.ReadFile(s.Path); err != nil || len(file) > segmentBytes {
			t.Errorf("%s has %d bytes, want at most %d: %v", s.Path, len(file), segmentBytes, err)
		}
	}
	if got := valuesFrom(t, l.Reader(0)); !slices.Equal(got, []string{"a", "b"}) {
		t.Errorf("the log has %.20q", got)
	}
}
