package tail

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

func TestRelatedFiles(t *testing.T) {
	want := map[string]string{
		"app.log": "", "app.log.Mon": "app.log", "app.log~": "app.log", "app.gz": "app.log", "app1.log": "app.log",
		"2026-Dec-31-app.log": "app.log", "2026-12-31.log": "app.log", "old/app.log": "app.log", "old/2026/12/app.bak": "app.log",
		"new.csv.old": "new.csv", "new.csv.Xa3fQz": "", "old/new.csv.1": "new.csv", "new.csv": "", "incoming/next.csv": "", "done/next.csv": "next.csv",
		"backup-app.txt": "app.log", "app": "", "app.conf": "", "apple.log.1": "", "app-error.log": "", "app.log.pid": "", "app.log.omnibus": "",
		"processed/next.csv": "next.csv", "old/app/app.log.1": "app.log",
		"app-2.log": "app.log", "app-2.log.1": "app.log", "app2.log": "", "app2.log.1": "",
		"web/app.log": "", "web/app.log.1": "", "old/web/app.log.1": "app.log", "excluded/app.log.1": "",
	}
	dir := t.TempDir()
	for name := range want {
		path := filepath.Join(dir, name)
		os.MkdirAll(filepath.Dir(path), 0o700)
		if err := os.WriteFile(path, []byte("text"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	logs := LogFolder{
		Path: dir, Logs: map[string]string{"app.log": filepath.Join(dir, "app.log")},
		Selects: func(path string) bool {
			return filepath.Dir(path) == dir && (filepath.Ext(path) == ".csv" || filepath.Base(path) == "app.log")
		},
		Excludes: func(path string) bool { return filepath.Base(path) == "excluded" },
	}
	got := make(map[string]string)
	for _, file := range logs.RelatedFiles(new(DirCache), "") {
		got[file.name] = filepath.Base(file.Log)
	}
	for name, log := range want {
		if got := got[filepath.Join(dir, name)]; got != log {
			t.Errorf("%s is related to %q, want %q", name, got, log)
		}
	}
}

func TestInventory_KeepsOnlyTheLastTextsThatNoFileHas(t *testing.T) {
	inventory := NewInventory(InventoryState{}, nil)
	inventory.Start(nil)
	var text ReadText
	for i := range 10 * spareTexts {
		fmt.Fprintln(&text, i)
		inventory.Record(text)
		inventory.Check(nil, nil, nil)
	}
	if texts := inventory.State().Texts; len(texts) != spareTexts || texts[spareTexts-1] != text.known() {
		t.Errorf("kept %v", texts)
	}
}

func TestInventory_ACopyMayBeIncompleteWhenItIsListed(t *testing.T) {
	f := newFolder(t)
	f.must(os.WriteFile(f.path+".1", []byte("1\n"), 0o600))
	info, err := os.Stat(f.path + ".1")
	f.must(err)
	f.appendTo(f.path+".1", "2\n")
	var read ReadText
	read.Add([]byte("1\n2\n"))
	inventory := NewInventory(InventoryState{}, func(text string) { t.Error(text) })
	inventory.Check([]RelatedFile{{foundFile: foundFile{name: f.path + ".1", info: info}, Log: f.path}}, []ReadText{read}, func(RelatedFile) bool { return true })
}

func TestInventory_NamesAnArchiveWithoutBytesOnce(t *testing.T) {
	f := newFolder(t)
	archive, old := f.path+".1.gz", time.Now().Add(-time.Hour)
	f.must(os.WriteFile(archive, nil, 0o600))
	f.must(os.Chtimes(archive, old, old))
	none := func(string) bool { return false }
	logs := LogFolder{Path: filepath.Dir(f.path), Logs: map[string]string{filepath.Base(f.path): f.path}, Selects: none, Excludes: none}
	var warnings []string
	var state InventoryState
	for range 2 {
		inventory := NewInventory(state, func(text string) { warnings = append(warnings, text) })
		inventory.Check(logs.RelatedFiles(new(DirCache), ""), nil, func(RelatedFile) bool { return true })
		state = inventory.State()
	}
	if len(warnings) != 1 || !namesFile(warnings[0], archive) {
		t.Errorf("got %q", warnings)
	}
}

func TestSiblingLogs_ASnapshotReplacesListingsUnlessItHasRotatedFiles(t *testing.T) {
	f := newFolder(t)
	f.write(1)
	for listings, other := range []string{"other.log", "app.log.1"} {
		f.must(os.WriteFile(filepath.Join(filepath.Dir(f.path), other), nil, 0o600))
		snapshot, err := new(DirCache).Read(filepath.Dir(f.path))
		f.must(err)
		follower := newFollower(Config{Path: f.path, Neighbors: &SiblingLogs{Listings: new(DirCache), Snapshot: func() *DirListing { return snapshot }}})
		follower.resolved = f.path
		_, err = follower.dirEntries(filepath.Dir(f.path))
		if got := len(follower.Neighbors.Listings.byFolder); got != listings || err != nil {
			t.Errorf("beside %s: %d listings, want %d (%v)", other, got, listings, err)
		}
	}
}

func TestInventory_ComparesTheWholeOfALargeFileWithAnotherTime(t *testing.T) {
	f := newFolder(t)
	text := bytes.Repeat([]byte("a line\n"), comparedBytesMax/6)
	read := ReadText{Modified: time.Now().Add(-time.Hour)}
	read.Add(text)
	var warnings []string
	inventory := NewInventory(InventoryState{}, func(text string) { warnings = append(warnings, text) })
	inventory.Record(read)
	var files []RelatedFile
	check := func(suffix string, modified time.Time, want int) {
		t.Helper()
		f.must(os.WriteFile(f.path+suffix, text, 0o600))
		f.must(os.Chtimes(f.path+suffix, modified, modified))
		info, err := sysfile.Stat(f.path + suffix)
		f.must(err)
		files = append(files, RelatedFile{foundFile: foundFile{name: f.path + suffix, info: info}, Log: f.path})
		if inventory.Check(files, nil, func(RelatedFile) bool { return true }); len(warnings) != want {
			t.Fatalf("after %s: %q, want %d warnings", suffix, warnings, want)
		}
	}
	check(".moved", read.Modified, 0)
	check(".copied", read.Modified.Add(time.Minute), 0)
	text[len(text)-2] = '1'
	check(".other", read.Modified.Add(2*time.Minute), 1)
	text[len(text)-2] = '2'
	check(".third", read.Modified.Add(3*time.Minute), 2)
}
