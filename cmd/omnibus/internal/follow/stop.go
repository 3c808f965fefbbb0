package follow

import (
	"bufio"
	"bytes"
	"io"

	decoding "github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/text"
)

// stop records that a stream has stopped at bad input. A correction must keep the sent text, so that must end before the bad input.
// The caller holds the lock.
func (f *follower) stop(s *stream) {
	s.Stopped = true
	f.unsaved = urgent
	if !s.Progress.Pending || f.Input.Format != "json" || s.file == nil {
		return
	}

	disk := s.file.withOwnHandle()
	if disk.open() != nil {
		return
	}
	defer disk.close()
	text, _ := disk.from(0)
	defer text.Close()
	if sent, ok := sumOfValues(text, s.Progress.Lines); ok && disk.check() == nil {
		s.Progress.Sent = sent
	}
}

// sumOfValues returns the sum of the text that has the first n JSON values. ok is false if there are fewer, or the text is UTF-16.
func sumOfValues(text io.Reader, n uint64) (_ sum, ok bool) {
	buffered := bufio.NewReaderSize(text, window)
	if head, _ := buffered.Peek(window); hasWideCharacters(head) {
		return sum{}, false
	}
	var read summer
	limited := &io.LimitedReader{R: io.TeeReader(buffered, &read)}
	values := decoding.SplitJSON(limited, true)
	lines := make([]byte, blockBytes)
	for err := error(nil); n > 0 && err == nil; {
		var size int
		limited.N = int64(n) // a byte ends at most one value, so this reads nothing after the last
		size, err = values.Read(lines)
		n -= uint64(bytes.Count(lines[:size], []byte{'\n'}))
	}
	return read.sum, n == 0
}
