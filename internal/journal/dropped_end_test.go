package journal

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
)

func TestOpen_ReportsUnreadableRecordsAtTheEnd(t *testing.T) {
	const text = "the last record"
	running := mustOpen(t, t.TempDir(), Options{})
	mustStore(t, running, "the first record")
	mustStore(t, running, text)
	segment := running.Segments()[0].Path
	content, err := os.ReadFile(segment)
	if err != nil {
		t.Fatal(err)
	}
	for _, damaged := range []bool{false, true} {
		if damaged {
			content[bytes.Index(content, []byte(text))] ^= 1
		}
		dir := t.TempDir() // as after a kill
		if err := os.WriteFile(filepath.Join(dir, filepath.Base(segment)), content, 0o600); err != nil {
			t.Fatal(err)
		}
		if l := mustOpen(t, dir, Options{}); l.Verdict().Has(DroppedEnd) != damaged {
			t.Errorf("damaged is %v, and DroppedEnd is %v", damaged, l.Verdict().Has(DroppedEnd))
		}
	}
}
