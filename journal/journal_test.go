package journal

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestASecondProcessIsRefused(t *testing.T) {
	j := Dir(t.TempDir())
	log, err := j.Open()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := j.Open(); err == nil || !strings.Contains(err.Error(), j.Dir+" is in use by another process") {
		t.Errorf("got %v", err)
	}
	if err := log.Source.Close(); err != nil {
		t.Fatal(err)
	}
	if log, err = j.Open(); err != nil {
		t.Fatal(err)
	}
	log.Source.Close()
}

func TestOpen_KeepsOtherFilesWithItsNames(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "notes")
	for _, name := range []string{path, filepath.Join(dir, "2024.journal")} {
		if err := os.WriteFile(name, []byte("mine"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for range 2 { // the first attempt must not make the folder a journal
		if _, err := Dir(dir).Open(); err == nil || !strings.Contains(err.Error(), path) {
			t.Fatalf("got %v, want an error that names the file", err)
		}
	}
}
