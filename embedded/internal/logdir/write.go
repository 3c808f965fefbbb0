package logdir

import (
	"bytes"
	"errors"
	"io"
	"os"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// temporarySuffix marks a file that is being written. kfake removes such files after a crash.
const temporarySuffix = ".tmp"

// replaceFrom replaces the content of a file atomically and durably.
// It closes from first, since Windows does not always replace a file that is open.
func replaceFrom(path string, from io.ReadCloser) error {
	return sysfile.ReplaceFile(path, temporarySuffix, func(file *os.File) error {
		_, err := io.Copy(file, from)
		return errors.Join(err, from.Close())
	})
}

// ReplaceFile replaces the content of a file atomically: after a power failure, the file has the old or the new content.
func ReplaceFile(path string, data []byte) error {
	return replaceFrom(path, io.NopCloser(bytes.NewReader(data)))
}

// truncateFile truncates the file.
func truncateFile(path string, end int64) error {
	file, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	return errors.Join(file.Truncate(end), file.Sync(), file.Close())
}

// syncFile makes all previous writes to the file durable, also those of other processes.
func syncFile(path string) error {
	file, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	return errors.Join(file.Sync(), file.Close())
}
