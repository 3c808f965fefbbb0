package tail

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// keptBytes is the length of the last text read that is compared with the file. The comparison finds a file that was cut
// and has grown again.
const keptBytes = 256

// errMoved is returned if a name now belongs to another file than a moment ago.
var errMoved = errors.New("the name belongs to another file at each attempt to open it")

// reader reads one file. At the end it waits until the next file has begun.
type reader struct {
	*Follower
	identity
	file     *os.File
	plain    bool
	unpacked io.Reader // the decompressed text
	known    Sum       // the text that an earlier process read
	end      int64     // where the earlier process ended the file; 0 if it did not
	buffer   *buffer   // nil before the first Read

	cut   bool   // the file must be read again from its beginning
	kept  []byte // the last text read
	quiet time.Time

	search copySearch
	inCopy bool // the file is the copy of a log that counts as truncated
}

// open opens a file at its beginning.
func (f *Follower) open(at found) (*reader, error) {
	file, err := sysfile.Open(at.name)
	if err != nil {
		return nil, err
	}
	info, err := file.Stat()
	if err == nil && !at.isStill(info, func() time.Time { return bornOpen(file) }) {
		err = errMoved
	}
	if err != nil {
		file.Close()
		return nil, err
	}
	target := cmp.Or(at.target, f.linkTarget())
	if at.name == f.Path {
		if other, err := sysfile.Stat(target); err != nil || !os.SameFile(other, info) { // the link has changed
			file.Close()
			return nil, errMoved
		}
	}
	r := &reader{Follower: f, file: file, plain: !compressed(at.name), inCopy: at.doubted}
	r.identity = identity{info: info, sum: new(Sum), target: target, born: bornOpen(file), since: info.ModTime(), archive: new(archive)}
	r.search = copySearch{active: at.name == f.Path, known: &identity{since: r.since}}
	r.unpacked = textOf(file, at.name)
	if at.part != nil {
		r.known, r.end, r.reread = at.part.Sum, at.part.End, at.part.End > 0
	}
	if at.part != nil && !at.part.Since.IsZero() {
		r.search.known = at.part.identity()
		if at.part.Bytes > 0 {
			r.since = at.part.Since
		}
	}
	return r, nil
}

// Read reads text, and waits for more at the end of the file. It returns io.EOF once the next file has begun.
func (r *reader) Read(p []byte) (int, error) {
	for {
		n, err := r.written(p)
		switch {
		case err == nil:
			return n, nil
		case err == errCut:
			switch r.goOnInCopy() {
			case nil:
				continue
			case io.EOF:
				return 0, io.EOF
			}
		case err == errUnsettled:
		case !errors.Is(err, io.EOF):
			r.Follower.Close()
			return 0, err
		case r.end > 0 || r.left():
			return 0, io.EOF
		}
		if !r.wait() {
			return 0, r.cause
		}
	}
}

// took records that p was read.
func (r *reader) took(p []byte) {
	r.sum.Add(p)
	r.quiet = time.Time{}
	r.kept = keep(r.kept, p)
}

// keep returns the last keptBytes of kept and next together.
func keep(kept, next []byte) []byte {
	kept = append(kept, next[max(0, len(next)-keptBytes):]...)
	return append(kept[:0], kept[max(0, len(kept)-keptBytes):]...)
}

// whole reports whether the file still has the last text read, at the same position. If nothing was read yet, it checks the
// text that an earlier process read, because the file may have been opened long ago.
func (r *reader) whole() bool {
	if !r.plain {
		return true
	}
	if r.sum.Bytes == 0 {
		_, err := r.file.Seek(0, io.SeekStart)
		return err != nil || r.known.likelyBegins(r.file)
	}
	now := make([]byte, len(r.kept))
	_, err := r.file.ReadAt(now, r.sum.Bytes-int64(len(now)))
	if err != nil && !errors.Is(err, io.EOF) {
		return true // the next Read returns the error
	}
	return bytes.Equal(now, r.kept)
}

// left reports whether the next file has begun and this one no longer grows.
func (r *reader) left() bool {
	if r.plain {
		if info, err := r.file.Stat(); err == nil {
			r.info = info
		}
	}
	next, ok := r.successor(r.identity)
	if !ok {
		r.quiet = time.Time{}
		r.noSuccessor()
		return false
	}
	first := r.quiet.IsZero()
	if first {
		r.quiet = time.Now()
	}
	if r.sum.Bytes == 0 { // an empty file is replaced by the next one
		if first && r.plain {
			return false // text may have come between the last read and the rotation
		}
		if other, err := r.Follower.open(next); err == nil {
			r.tellPassed(next)
			r.search.reported = append(r.search.reported, next.passed...)
			r.become(other)
			r.quiet = time.Time{}
		}
		return false
	}
	if r.plain && (first || time.Since(r.quiet) < quietMin) && !r.longLeft(next) {
		return false
	}
	if r.replacedBy(next) {
		return false
	}
	return true // Open finds the next file again: this one may be deleted by then, and its inode number reused
}

// longLeft reports whether the next file was rotated too, and this one is read to its end and has not changed for a while.
// Then no program is about to add its last lines to this one.
func (r *reader) longLeft(next found) bool {
	current, err := sysfile.Stat(r.Path)
	if err != nil || os.SameFile(current, next.info) {
		return false
	}
	own, err := r.file.Stat() // not r.info, which may be from before the rotation
	return err == nil && own.Size() == r.sum.Bytes && time.Since(own.ModTime()) >= quietMin
}

// replacedBy continues in a file that replaced this one and begins with the same text. Editors replace files in this way.
// It also returns true if it cannot tell yet.
func (r *reader) replacedBy(next found) bool {
	if !r.plain || r.inCopy || next.name != r.Path || r.target != r.linkTarget() || next.info.Size() < r.sum.Bytes || !next.begins(r.sum) {
		return false
	}
	at, err := r.find(&Part{Sum: *r.sum, Hints: Hints{Since: r.info.ModTime()}}, nil)
	if err == ErrRotating {
		return true
	}
	r.tellRefilled(at)
	if err != nil || !os.SameFile(at.info, next.info) || r.goOnIn(at) != nil {
		return false // the old file still exists
	}
	r.Tell(fmt.Sprintf("%s was replaced by a file with the same text up to byte %d: going on there", r.Path, r.sum.Bytes))
	return true
}

// goOnInCopy continues in the copy of a file that was cut. If it finds no copy, it reports that text may be missing.
// Reading then starts at the beginning of the next copy, or of the file itself, and it returns io.EOF. After ErrRotating it must
// be called again.
func (r *reader) goOnInCopy() error {
	if at := r.search.copy; at != nil {
		r.search.copy = nil
		err := r.goOnIn(*at)
		if r.note(&r.shut, err); err != nil {
			return ErrRotating
		}
		r.inCopy = at.doubted
		r.tellRefilled(*at)
		return nil
	}
	sum := r.longestSum()
	part := &Part{Sum: *sum, Hints: r.hints(&r.identity)}
	switch at, err := r.findTarget(r.target, part, r.info); {
	case err == nil && r.goOnIn(at) == nil:
		r.inCopy = true
		r.tellGuess(at, part)
		return nil
	case err == ErrRotating || err == nil && at.moved():
		return ErrRotating
	}
	r.Tell(fmt.Sprintf("%s was cut off, and is read from its beginning again: what came to it behind byte %d before that may be missing",
		r.Path, sum.Bytes))
	r.cut, r.next = true, []found{{name: r.Path, info: r.info}}
	later := slices.DeleteFunc(r.following(r.identity), func(at found) bool { return sealed(at.name) || at.info.Size() == 0 })
	if len(later) > 0 { // the file was copied and cut again since
		r.next = later[:1]
	}
	return io.EOF
}

// longestSum returns the text that this process or an earlier one has read.
func (r *reader) longestSum() *Sum {
	if r.sum.Bytes < r.known.Bytes {
		return &r.known
	}
	return r.sum
}

// goOnIn continues in another file that begins with the text read.
func (r *reader) goOnIn(at found) error {
	other, err := r.Follower.open(at)
	if err != nil {
		return err
	}
	if !other.plain {
		if _, err := io.CopyN(io.Discard, other.unpacked, r.sum.Bytes); err != nil {
			other.file.Close()
			return err
		}
	}
	r.passed(at)
	r.become(other)
	return nil
}

// become replaces the open file by another one that is at the same position.
func (r *reader) become(other *reader) {
	r.file.Close()
	r.file, r.info, r.target, r.born, r.plain, r.unpacked = other.file, other.info, other.target, other.born, other.plain, other.unpacked
	r.search.active, r.search.checked = other.search.active, nil
	if r.longestSum().Bytes == 0 {
		r.since = other.since
	}
	r.rewind()
}

// Close closes the file. If more text may arrive, the Follower checks the file for some time before it closes it.
func (r *reader) Close() error {
	r.late.check(r.Follower)
	r.late.close()
	if !r.plain || r.end > 0 || r.cut || !keepsRotatedOpen {
		return r.file.Close()
	}
	r.late = &late{file: r.file, end: r.sum.Bytes, until: time.Now().Add(lateFor)}
	return nil
}
