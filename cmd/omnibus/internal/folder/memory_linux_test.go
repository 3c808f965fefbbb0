package folder_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/folder"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
)

func TestRun_ReservesMemoryForItsFiles(t *testing.T) {
	const files = 700
	s, reserved := &site{T: t, dir: t.TempDir()}, int64(0)
	for i := range files {
		s.addNow(fmt.Sprint("file", i), "")
	}
	_, err := folder.Run(t.Context(), folder.Config{
		Patterns: []string{s.dir}, Dir: t.TempDir(), Started: time.Now(), Input: &input.Options{}, RecordBytesMax: 100, Output: new(memoryJournal),
		Notify: func(string) {}, Recover: func() {}, ReserveMemory: func(bytes int64) { reserved = bytes },
	})
	if err != nil || reserved < files*4096 || reserved > files*8192 {
		t.Errorf("got %v, and %d bytes at the end; want 4 to 8 KiB per file", err, reserved)
	}
}
