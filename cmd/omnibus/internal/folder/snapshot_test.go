package folder

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// snapshotOf creates files, the oldest first, in the working folder, and takes a snapshot for *.txt.
func snapshotOf(t *testing.T, names ...string) (*runner, *folderSnapshot) {
	t.Chdir(t.TempDir())
	for i, name := range names {
		if err := os.WriteFile(name, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Chtimes(name, time.Time{}, time.Now().Add(time.Duration(i-len(names))*time.Minute)); err != nil {
			t.Fatal(err)
		}
	}
	r := &runner{Config: Config{Patterns: []string{"*.txt"}, Ordered: true}}
	var err error
	if r.selection, err = newPathSelector(&r.Config); err != nil {
		t.Fatal(err)
	}
	return r, r.takeSnapshot()
}

func TestFindMissedFiles_AddsThoseThatWouldBeOvertaken(t *testing.T) {
	r, v := snapshotOf(t, "a.txt", "b.txt", "c.txt")
	delete(v.matched, "a.txt")
	delete(v.matched, "c.txt")
	r.listings.Clear()
	r.findMissedFiles(v)
	if got := slices.Sorted(maps.Keys(v.matched)); !slices.Equal(got, []string{"a.txt", "b.txt"}) {
		t.Errorf("got %q", got)
	}
}

func TestUnmatchedNameOf_IgnoresAReusedInodeNumber(t *testing.T) {
	_, v := snapshotOf(t, "other.old")
	info, err := sysfile.Stat("other.old")
	if err != nil {
		t.Fatal(err)
	}
	born := sysfile.CreationTime("other.old")
	if born.IsZero() {
		t.Skip("it needs creation times")
	}
	for want, born := range map[string]time.Time{"other.old": born, "": born.Add(-time.Hour)} {
		if got := v.unmatchedNameOf(tail.LocationHints{Inode: tail.Inode(info), Born: born}); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestRecordGrowth_IgnoresANewFileWithTheInodeNumberOfADeletedOne(t *testing.T) {
	path := filepath.Join(t.TempDir(), "app.log")
	if err := os.WriteFile(path, []byte("1\n2\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	info, err := sysfile.Stat(path)
	born := sysfile.CreationTime(path)
	if err != nil || born.IsZero() {
		t.Skip("without creation times, reused inode numbers are not recognized")
	}
	for created, want := range map[time.Time]bool{born: true, born.Add(-time.Hour): false} {
		e := new(fileEntry)
		e.Path, e.Part.Bytes, e.Part.Inode, e.Part.Born = path, 2, tail.Inode(info), created
		e.recordPathState(pathState{fileStat: fileStatOf(info)})
		if new(runner).recordGrowth(e); e.hadUnreadText() != want || (e.Grown.Length > 0) != want {
			t.Errorf("the same file: %t, but got %+v", want, e.Grown)
		}
	}
}

func TestFindMissedFiles_NoticesARotationDuringTheListing(t *testing.T) {
	r, v := snapshotOf(t, "a-2.txt", "b-2.txt")
	if err := os.WriteFile("a-2.txt.1", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	r.listings.Clear()
	if r.findMissedFiles(v); !v.wasRotatedDuringListing("a-2.txt") || v.wasRotatedDuringListing("b-2.txt") {
		t.Error("want only a-2.txt to count as rotated")
	}
}

func TestRemoveCyclicWaits_FreesOnlyTheOldestOfACycle(t *testing.T) {
	a := &fileMatcher{runner: new(runner)}
	for i := range 5 {
		a.entries = append(a.entries, new(fileEntry))
		a.entries[i].Modified = time.Unix(int64(i), 0)
	}
	for i, after := range []int{2, 3, 1, 2, 0} {
		a.entries[i].after = a.entries[after]
	}
	a.removeCyclicWaits()
	for i, e := range a.entries {
		if (e.after == nil) != (i == 1) {
			t.Errorf("entry %d waits: %t", i, e.after != nil)
		}
	}
}
