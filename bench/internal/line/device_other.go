//go:build !linux

package line

import (
	"errors"
	"io"
	"os/exec"
)

var errNoLinux = errors.New("a line needs Linux")

// Isolate fails, because only Linux has network namespaces.
func Isolate(*exec.Cmd) error { return errNoLinux }

// Isolated returns false.
func Isolated() bool { return false }

func openDevice() (io.ReadWriteCloser, error) { return nil, errNoLinux }
