package sysfile

import (
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestRenameWaitsForAReader(t *testing.T) {
	path, next := create(t, "old"), create(t, "new")
	synctest.Test(t, func(t *testing.T) {
		scanner, err := os.Open(path)
		check(t, err)
		if err := Rename(next, path); err == nil || !strings.Contains(err.Error(), "may have the file open") {
			t.Errorf("with a reader that stays: %v", err)
		}
		time.AfterFunc(inUseTimeout/2, func() { scanner.Close() })
		check(t, Rename(next, path))
	})
}

func TestMakeDirFailsOnAMissingDrive(t *testing.T) {
	for drive := 'Q'; drive < 'Z'; drive++ {
		root := string(drive) + `:\`
		if _, err := os.Stat(root); err == nil {
			continue
		}
		if err := MakeDir(root + `data\journal`); err == nil || !strings.Contains(err.Error(), "drive") {
			t.Errorf("%s: %v", root, err)
		}
		return
	}
	t.Skip("all drives from Q: to Y: exist")
}
