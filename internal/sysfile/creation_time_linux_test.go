package sysfile

import (
	"os"
	"path/filepath"
	"testing"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

func TestCreationTime_AgreesWithPackageUnix(t *testing.T) {
	var stat unix.Statx_t
	if sysStatx != unix.SYS_STATX || unsafe.Sizeof(statx{}) != unsafe.Sizeof(stat) {
		t.Fatalf("statx is call %d with %d bytes, want %d with %d", sysStatx, unsafe.Sizeof(statx{}), unix.SYS_STATX, unsafe.Sizeof(stat))
	}
	file, err := os.Create(filepath.Join(t.TempDir(), "file"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	if err := os.Chtimes(file.Name(), time.Unix(1, 0), time.Unix(2, 0)); err != nil {
		t.Fatal(err)
	}
	var want time.Time
	if unix.Statx(unix.AT_FDCWD, file.Name(), 0, unix.STATX_BTIME, &stat) == nil && stat.Mask&unix.STATX_BTIME != 0 {
		want = time.Unix(stat.Btime.Sec, int64(stat.Btime.Nsec))
	}
	if byName, open := CreationTime(file.Name()), CreationTimeOfOpen(file); !byName.Equal(want) || !open.Equal(want) {
		t.Errorf("got %v by name and %v for the open file, want %v", byName, open, want)
	}
	if got := CreationTime(file.Name() + ".missing"); !got.IsZero() {
		t.Errorf("got %v for a missing file", got)
	}
}
