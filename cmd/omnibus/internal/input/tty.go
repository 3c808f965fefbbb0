package input

import (
	"bytes"
	"fmt"
	"io"
	"os"

	"golang.org/x/term"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
)

// terminal is an input that is a terminal. It delivers input by line. If a line is longer than its buffer, it silently delivers only
// the beginning, so that a long pasted line would become a short record.
type terminal struct {
	name         string // name of the input
	lineBytesMax int    // maximum length of a line that the terminal delivers; 0 for no limit
	delimiter    []byte // between pieces; nil means a newline
	column       int    // bytes of the terminal's current line that were in earlier pieces

	isClosed func() bool
}

// findTerminal returns the input with this name, or nil if it is not a terminal.
func findTerminal(name string, stdin io.Reader) *terminal {
	t := examineInput(name, stdin)
	if t != nil {
		t.isClosed = func() bool { return examineInput(name, stdin) == nil } // a closed terminal rejects every ioctl
	}
	return t
}

func examineInput(name string, stdin io.Reader) *terminal {
	file, _ := stdin.(*os.File) // the methods of a nil file fail
	if name != stdinName {
		if info, err := os.Stat(name); err != nil || info.Mode()&os.ModeCharDevice == 0 {
			return nil
		}
		file, _ = os.Open(name) // such as /dev/stdin
		defer file.Close()
	}
	if info, err := file.Stat(); err != nil || info.Mode()&os.ModeCharDevice == 0 || !term.IsTerminal(int(file.Fd())) {
		return nil
	}
	return &terminal{name: displayName(name), lineBytesMax: lineBytesMax(int(file.Fd()))}
}

// checkTruncation returns an error if the piece has, or ends with, a line of exactly the maximum length. A complete line of that
// length looks the same, so it is rejected too.
func (t *terminal) checkTruncation(input string, piece []byte) error {
	if input != t.name || t.lineBytesMax == 0 {
		return nil
	}
	cut := false
	for {
		end := bytes.IndexByte(piece, '\n')
		if end < 0 {
			break
		}
		cut = cut || t.column+end == t.lineBytesMax
		piece = piece[end+1:]
		t.column = 0
	}
	t.column += len(piece)
	if len(t.delimiter) == 0 || bytes.HasSuffix(t.delimiter, []byte{'\n'}) {
		cut = cut || t.column == t.lineBytesMax
		t.column = 0
	} else {
		t.column += len(t.delimiter)
	}
	if !cut {
		return nil
	}
	return cli.BadInput(
		fmt.Sprintf("the line has %s bytes, the length at which a terminal truncates typed or pasted input", cli.FormatCount(uint64(t.lineBytesMax))),
		"put it in a file and give that after the topic, or pipe it in",
	)
}
