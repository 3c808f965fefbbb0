package sysfile

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func create(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "app.log")
	check(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

func TestAnOpenFileCanBeRenamedAndRemoved(t *testing.T) {
	path := create(t, "text")
	file, err := Open(path)
	check(t, err)
	defer file.Close()
	check(t, os.Rename(path, path+".1"))
	check(t, os.Remove(path+".1"))
	if text, err := io.ReadAll(file); string(text) != "text" {
		t.Errorf("read %q, %v", text, err)
	}
}

func TestStatIdentifiesTheFileThatHadTheName(t *testing.T) {
	for _, stat := range []func(string) (fs.FileInfo, error){Stat, Lstat} {
		path := create(t, "old")
		before, err := stat(path)
		check(t, err)
		check(t, os.Rename(path, path+".1"))
		check(t, os.WriteFile(path, []byte("new"), 0o600))
		renamed, err := stat(path + ".1")
		check(t, err)
		next, err := stat(path)
		check(t, err)
		if !os.SameFile(before, renamed) || os.SameFile(before, next) {
			t.Errorf("same as the renamed file: %t; as the next one: %t", os.SameFile(before, renamed), os.SameFile(before, next))
		}
	}
}

func TestFlagsMeanWhatTheyMeanInPackageOS(t *testing.T) {
	for _, c := range []struct {
		flag int
		want string
		err  error
	}{
		{flag: os.O_RDWR, want: "Xld"},
		{flag: os.O_WRONLY | os.O_CREATE, want: "Xld"},
		{flag: os.O_RDWR | os.O_CREATE | os.O_APPEND, want: "oldX"},
		{flag: os.O_WRONLY | os.O_CREATE | os.O_TRUNC, want: "X"},
		{flag: os.O_WRONLY | os.O_CREATE | os.O_EXCL, want: "old", err: fs.ErrExist},
	} {
		path := create(t, "old")
		file, err := OpenFile(path, c.flag, 0o600)
		if err == nil {
			_, err = file.WriteString("X")
			err = errors.Join(err, Sync(file), file.Close())
		}
		if text, _ := os.ReadFile(path); string(text) != c.want || !errors.Is(err, c.err) {
			t.Errorf("flag %#x: %q and %v, want %q and %v", c.flag, text, err, c.want, c.err)
		}
	}
}

func TestMakeDirCreatesParentsAndRejectsAFile(t *testing.T) {
	file := create(t, "")
	dir := filepath.Join(filepath.Dir(file), "a", "b")
	check(t, MakeDir(dir))
	check(t, os.WriteFile(filepath.Join(dir, "c"), nil, 0o600))
	if MakeDir(file) == nil {
		t.Error("a file was accepted as a folder")
	}
}

func TestReplaceFile_KeepsTheOldContentAfterAnError(t *testing.T) {
	path, failure := filepath.Join(t.TempDir(), "state"), errors.New("failure")
	for _, step := range []struct {
		text, want string
		err        error
	}{{"first", "first", nil}, {"a longer second", "first", failure}, {"3", "3", nil}} {
		err := ReplaceFile(path, ".next", func(f *os.File) error {
			_, err := f.WriteString(step.text)
			return errors.Join(err, step.err)
		})
		if got, _ := os.ReadFile(path); !errors.Is(err, step.err) || string(got) != step.want {
			t.Errorf("after writing %q: %q, error %v", step.text, got, err)
		}
	}
}
