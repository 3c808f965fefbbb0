package javaconfig

import (
	"errors"
	"io/fs"
	"os"
	"strings"
	"unicode"
)

// missingNameMax is the number of bytes that a message shows of a name that does not exist.
const missingNameMax = 64

// ShownPath returns a path, or a list of them with commas, for a message. Users give a file's content in place of its name by mistake,
// and that may have a secret. So the part that does not exist is cut where it stops looking like a name.
func ShownPath(paths string) string {
	var shown []string
	for path := range strings.SplitSeq(paths, ",") {
		n := existingPrefix(path)
		n += namePrefix(path[n:])
		if n < len(path) {
			return strings.Join(append(shown, path[:n]+"…"), ",")
		}
		shown = append(shown, path)
	}
	return paths
}

// WithShownPath returns the error of a file with the path that ShownPath returns.
func WithShownPath(err error) error {
	if failed, ok := errors.AsType[*fs.PathError](err); ok && ShownPath(failed.Path) != failed.Path {
		return &fs.PathError{Op: failed.Op, Path: ShownPath(failed.Path), Err: failed.Err}
	}
	return err
}

// existingPrefix returns the length of a path that exists, or else of its last folder that does.
func existingPrefix(path string) (n int) {
	if _, err := os.Lstat(path); err == nil {
		return len(path)
	}
	for i := range len(path) {
		if !os.IsPathSeparator(path[i]) {
			continue
		}
		if _, err := os.Stat(path[:i+1]); err != nil {
			break
		}
		n = i + 1
	}
	return n
}

// namePrefix returns the length of the beginning of a text that has only the usual characters of paths.
func namePrefix(text string) int {
	for i, r := range text {
		isUsual := unicode.IsLetter(r) || unicode.IsDigit(r) || strings.ContainsRune(`._-~$%/\`, r)
		endsDrive := i == 1 && r == ':'
		if (!isUsual && !endsDrive) || i >= missingNameMax {
			return i
		}
	}
	return len(text)
}
