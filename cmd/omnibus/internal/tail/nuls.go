package tail

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// A log can have NULs that no program wrote:
//
//	at its beginning   copytruncate cut it, and the program goes on at its old position, since it does not append
//	at its end         room was allocated ahead, and text will come in its place
//	in the middle      a program died before it had used up such room, or the machine before the text was on the disk
//
// NULs at the end are ignored until text replaces them. The others are skipped: each run before a line, and each run of at
// least gapBytes within a line, which ends the line. Shorter runs within a line are text. These rules give the same lines
// each time that the file is read.

const (
	// bufferBytes is the size of a read.
	bufferBytes = 64 << 10
	// gapBytes is the size of a memory page. A crash loses whole pages.
	gapBytes = 4096
	// bomBytesMax is the length of the longest byte order mark. Some byte order marks begin with NULs.
	bomBytesMax = 4
)

var (
	// errTruncated is returned if the file no longer has the text that was read.
	errTruncated = errors.New("the file was truncated")
	// errWriteInProgress is returned for NULs before text that a program may still overwrite, and while a rotation may hide a
	// copy of the file.
	errWriteInProgress = errors.New("the file is still being written")
)

// readBuffer holds the text that was read but not returned yet.
type readBuffer struct {
	rest []byte // begins at byte sum.Bytes of the file
	text int    // length of the part of rest that is certainly text
	at   int64  // position of the next read

	begun        bool // the file's first text was seen
	keepNULs     bool // NULs are text, as in UTF-16
	preallocated bool // room was allocated ahead
	// ending must be returned next. It ends a line whose rest is missing.
	ending []byte

	room      [bufferBytes]byte
	unsettled struct { // NULs before text, in a file with allocated room
		at    int64
		since time.Time
	}
	blank [2]os.FileInfo // the file's state the last two times that it had no more text
}

// KeepNULs sets whether the text of the file that was opened last has NULs, as Config.NULs does for all files. It must be
// called before the first Read.
func (f *Follower) KeepNULs(keep bool) { f.keepNULs = keep }

// readSkippingNULs reads the text that programs wrote to the file. It returns io.EOF if there is no more for now.
func (r *reader) readSkippingNULs(p []byte) (int, error) {
	if r.buffer == nil {
		r.buffer = &readBuffer{keepNULs: bytes.IndexByte(r.Delimiter, 0) >= 0, at: r.sum.Bytes}
	}
	b := r.buffer
	for b.text == 0 && len(b.ending) == 0 {
		var err error
		if len(b.rest) == 0 {
			err = r.fillBuffer()
		}
		if b.text = r.textLen(); b.text == 0 && err == nil {
			err = r.skipNULs()
		}
		if err != nil {
			r.rewind() // these NULs may be replaced by text later
			return 0, err
		}
	}
	if len(b.ending) > 0 {
		n := copy(p, b.ending)
		b.ending = b.ending[n:]
		return n, nil
	}
	if r.recent == nil {
		r.reportGuessedOwner()
		r.reportResentLines(b.rest[:b.text])
	}
	n := copy(p, b.rest[:b.text])
	r.recordRead(b.rest[:n])
	b.rest, b.text = b.rest[n:], b.text-n
	return n, nil
}

// rewind discards the buffered text, so that it is read from the file again.
func (r *reader) rewind() {
	if b := r.buffer; b != nil {
		b.rest, b.text, b.at = nil, 0, r.sum.Bytes
	}
}

// fillBuffer reads more of the file into the buffer. The buffered text must be shorter than bufferBytes.
func (r *reader) fillBuffer() error {
	b := r.buffer
	had := copy(b.room[:], b.rest)
	free := b.room[had:]
	if r.end > 0 {
		free = free[:max(0, min(int64(len(free)), r.end-b.at))]
	}
	n, err := 0, io.EOF
	switch {
	case len(free) == 0:
	case r.plain:
		n, err = r.file.ReadAt(free, b.at)
	default:
		n, err = r.decompressed.Read(free)
	}
	if !r.isLastReadUnchanged() {
		return errTruncated
	}
	if err := r.checkCopies(countNULs(free[:n]) < n); err != nil {
		return err
	}
	b.rest, b.at = b.room[:had+n], b.at+int64(n)
	if n == 0 {
		return err
	}
	b.preallocated = r.plain && bytes.IndexByte(free[:n], 0) >= 0 && r.endsInNULs()
	if n == len(free) && !b.preallocated {
		r.recordOwnEnd()
	}
	return nil
}

// endsInNULs reports whether the file ends in more NULs than one UTF-16 character has.
func (r *reader) endsInNULs() bool {
	var last [bomBytesMax]byte
	info, err := r.file.Stat()
	if err != nil {
		return false
	}
	n, _ := r.file.ReadAt(last[:], max(0, info.Size()-bomBytesMax))
	return n == bomBytesMax && last == [bomBytesMax]byte{}
}

// TextEnd returns the position after the last byte that is not a NUL among the first size bytes of a file. It returns 0 if the file
// cannot be read, so that no text is skipped.
func TextEnd(path string, size int64) int64 {
	file, err := sysfile.Open(path)
	if err != nil {
		return 0
	}
	defer file.Close()
	return textEnd(file, size)
}

func textEnd(file io.ReaderAt, size int64) int64 {
	chunk := make([]byte, min(size, bufferBytes))
	for end := size; end > 0; end -= bufferBytes {
		begin := max(0, end-bufferBytes)
		n, _ := file.ReadAt(chunk[:end-begin], begin)
		if countNULs(chunk[:n]) < n {
			return begin + int64(len(bytes.TrimRight(chunk[:n], "\x00")))
		}
	}
	return 0
}

// textLen returns how much of the buffer is certainly text.
func (r *reader) textLen() int {
	b := r.buffer
	if b.keepNULs {
		return len(b.rest)
	}
	for at := 0; b.begun; {
		begin := bytes.IndexByte(b.rest[at:], 0)
		if begin < 0 {
			return len(b.rest)
		}
		begin += at
		at = begin + countNULs(b.rest[begin:])
		if at == len(b.rest) || at-begin >= gapBytes || b.preallocated || r.endsLine(b.rest[:begin]) {
			return begin
		}
	}
	return 0
}

// endsLine reports whether text ends a line. text follows the text already returned.
func (r *reader) endsLine(text []byte) bool {
	if len(text) < len(r.Delimiter) {
		text = append(bytes.Clone(r.recent), text...)
	}
	return len(text) == 0 || bytes.HasSuffix(text, r.Delimiter)
}

// skipNULs skips the buffered NULs, unless they are text.
func (r *reader) skipNULs() error {
	b := r.buffer
	gone := int64(0) // skipped NULs that are no longer buffered
	run := 0         // buffered NULs
	info, _ := r.file.Stat()
	for {
		if run += countNULs(b.rest[run:]); run < len(b.rest) {
			break
		}
		if run == bufferBytes {
			gone, run, b.rest = gone+bufferBytes, 0, nil
			if b.hasOnlyNULsLeft(info) {
				return io.EOF
			}
			if r.plain {
				data := seekData(r.file, b.at)
				gone, b.at = gone+data-b.at, data
			}
		}
		if err := r.fillBuffer(); err != nil {
			if errors.Is(err, io.EOF) {
				b.blank = [2]os.FileInfo{b.blank[1], info}
			}
			return err
		}
	}
	if b.preallocated && !r.nulsAreSettled() {
		return errWriteInProgress
	}
	if !b.begun {
		if run+1 == len(b.rest) && run+1 < bufferBytes {
			if err := r.fillBuffer(); err == errTruncated || err == errWriteInProgress {
				return err
			}
		}
		run = b.handleFirstText(run, gone, r.NULs || r.keepNULs)
	}
	all := gone + int64(run)
	switch {
	case all == 0:
		return nil
	case all < gapBytes && !r.endsLine(nil):
		b.text = run
		return nil
	}
	r.reportNULs(all)
	if !r.endsLine(nil) {
		b.ending = r.Delimiter
	}
	r.sum.addNULs(all)
	r.recent = appendRecentBytes(r.recent, make([]byte, min(all, recentBytes)))
	b.rest = b.rest[run:]
	return nil
}

// hasOnlyNULsLeft reports whether the file had only NULs left the last two times and has not changed since. Then it need not be
// read to its end again. It takes two checks, because the modification time may lag behind a change by some milliseconds.
func (b *readBuffer) hasOnlyNULsLeft(info os.FileInfo) bool {
	return info != nil && b.blank[0] != nil && isFileUnchanged(b.blank[0], info) && isFileUnchanged(b.blank[1], info)
}

// handleFirstText handles the file's first text after the NULs at its beginning. It returns the number of buffered NULs that do not
// belong to the text.
func (b *readBuffer) handleFirstText(run int, gone int64, nuls bool) int {
	first := b.rest[run:]
	b.begun = true
	b.keepNULs = nuls || len(first) > 1 && first[1] == 0 || bytes.HasPrefix(first, []byte("\xff\xfe")) || bytes.HasPrefix(first, []byte("\xfe\xff"))
	switch all := gone + int64(run); {
	case !b.keepNULs:
		return run
	case all < bomBytesMax:
		return 0
	default:
		return run - int(all%2)
	}
}

// nulsAreSettled reports whether the NULs before text are old enough to be final. A program may write the end of a line before its
// beginning.
func (r *reader) nulsAreSettled() bool {
	u := &r.buffer.unsettled
	if u.since.IsZero() || u.at != r.sum.Bytes {
		u.at, u.since = r.sum.Bytes, time.Now()
	}
	return time.Since(u.since) >= quietMin
}

// reportNULs reports once that the log has NULs that no program wrote.
func (r *reader) reportNULs(count int64) {
	if r.reportedNULs {
		return
	}
	r.reportedNULs = true
	if r.sum.Bytes == 0 {
		r.Notify(fmt.Sprintf("%s begins with %d NULs, which are skipped: it was probably truncated while its program kept writing at the old "+
			"position. Make the program append to its log, as with >> in a shell", r.file.Name(), count))
		return
	}
	r.Notify(fmt.Sprintf("%s has %d NULs at byte %d that no program wrote: they are skipped", r.file.Name(), count, r.sum.Bytes))
}

// countNULs returns the number of NULs at the beginning of text.
func countNULs(text []byte) (n int) {
	for len(text)-n >= 8 && binary.LittleEndian.Uint64(text[n:]) == 0 {
		n += 8
	}
	for n < len(text) && text[n] == 0 {
		n++
	}
	return n
}
