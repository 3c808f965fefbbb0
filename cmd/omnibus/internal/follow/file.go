package follow

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// errChanged means that a file is no longer as a snapshot has it. The next scan finds out what it is now.
var errChanged = errors.New("it was moved, truncated or overwritten while it was being read")

var errArchiveGrowing = errors.New("it is still being written")

// inode identifies a file while it exists.
type inode struct{ device, number uint64 }

// status is what polling compares. The zero value means that there is no such file.
type status struct {
	inode
	size, modified, changed int64
	regular, dir            bool
}

// content returns the part of a status that a rename keeps.
func (s status) content() status {
	s.changed = 0
	return s
}

// handle is an open file with several users. The follower's lock guards it.
type handle struct {
	*os.File
	users int
	count *int // of all open handles
}

func (h *handle) share() *handle {
	if h != nil {
		h.users++
	}
	return h
}

func (h *handle) release() {
	if h == nil {
		return
	}
	h.users--
	if h.users == 0 {
		h.Close()
		*h.count--
	}
}

// diskFile is a file of a snapshot. It remembers the sums of its text, so that a file that stays the same is read only once.
type diskFile struct {
	file
	reader *diskReader
	status status
	handle *handle // nil while it is closed
	sums   map[[2]int64]uint32
	err    error // a sum could not be read, so a decision must be dropped
}

// diskReader has what all files of a follower share.
type diskReader struct {
	ctx       context.Context
	keepsNULs bool
	keepsLive bool // the live file is never decompressed
	open      int  // the number of handles
	buffer    []byte

	keepsMatched bool // no file that the arguments select is decompressed
}

// mayUnpack reports whether the file's text is its decompressed content if it is compressed.
func (f *diskFile) mayUnpack() bool {
	if f.reader.keepsMatched && f.matched {
		return false
	}
	return !f.reader.keepsLive || f.role != live
}

func (r *diskReader) newFile(e entry, h *handle) *diskFile {
	f := &diskFile{reader: r, status: e.status, handle: h.share(), sums: make(map[[2]int64]uint32)}
	f.file = e.file()
	f.text = f
	return f
}

// withOwnHandle returns a copy that is opened and closed independently.
func (f *diskFile) withOwnHandle() diskFile {
	own := *f
	own.handle = f.handle.share()
	return own
}

// open opens the file, unless it is open. It returns errChanged if its path has another one now.
func (f *diskFile) open() error {
	if f.handle != nil {
		return nil
	}
	opened, err := sysfile.OpenFile(f.path, os.O_RDONLY|openFlags, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return errChanged
	} else if err != nil {
		return err
	}
	if statOpen(opened).inode != f.status.inode {
		opened.Close()
		return errChanged
	}
	f.handle = &handle{File: opened, users: 1, count: &f.reader.open}
	f.reader.open++
	return nil
}

func (f *diskFile) close() {
	f.handle.release()
	f.handle = nil
}

// from returns the text from a position on. The file must be open.
func (f *diskFile) from(at int64) (io.ReadCloser, error) {
	if !f.Packed {
		return io.NopCloser(io.NewSectionReader(f.handle, at, f.Len-at)), nil
	}
	text := decompress(io.NewSectionReader(f.handle, 0, f.Size), f.path)
	_, err := f.reader.copy(io.Discard, io.LimitReader(text, at))
	return text, err
}

// copy is io.Copy with the shared buffer. A signal ends it.
func (r *diskReader) copy(to io.Writer, from io.Reader) (total int64, err error) {
	for err == nil && r.ctx.Err() == nil {
		var n int
		n, err = from.Read(r.buffer)
		to.Write(r.buffer[:n])
		total += int64(n)
	}
	if err == io.EOF {
		return total, nil
	} else if err == nil {
		err = errChanged
	}
	return total, err
}

// summer is a sum as an io.Writer.
type summer struct{ sum }

func (s *summer) Write(p []byte) (int, error) {
	s.sum = s.add(p)
	return len(p), nil
}

// readSum reads a part of the text. The result is shorter if the file is.
func (f *diskFile) readSum(from, to int64) (sum, error) {
	if err := f.open(); err != nil {
		return sum{}, err
	}
	text, err := f.from(from)
	var s summer
	if err == nil {
		_, err = f.reader.copy(&s, io.LimitReader(text, to-from))
	}
	text.Close() // it exists after an error too
	return s.sum, err
}

// crc implements text.
func (f *diskFile) crc(from, to int64) (uint32, bool) {
	if crc, known := f.sums[[2]int64{from, to}]; known {
		return crc, true
	}
	s, err := f.readSum(from, to)
	if err == nil && s.N < to-from {
		err = errChanged
	}
	if err != nil {
		f.err = err
		return 0, false
	}
	f.sums[[2]int64{from, to}] = s.CRC
	return s.CRC, true
}

// probe finds the file's version, or why it is broken. known has versions of archives, which need not be read again. It fails only
// with errChanged.
func (f *diskFile) probe(known []version, wasGrowing bool) error {
	f.Packed = archiveEnding(f.path) != "" && f.mayUnpack()
	err := f.open()
	if err == nil {
		err = f.readVersion(known, wasGrowing)
	}
	if err == errChanged {
		return err
	}
	f.broken = err
	f.sums[[2]int64{0, f.Head.N}] = f.Head.CRC
	f.sums[[2]int64{f.Len - f.End.N, f.Len}] = f.End.CRC
	return nil
}

func (f *diskFile) readVersion(known []version, wasGrowing bool) error {
	f.status = statOpen(f.handle.File)
	f.Size = f.status.size
	f.Modified = f.status.modified
	f.ID.Born = nanos(sysfile.CreationTimeOfOpen(f.handle.File))

	for _, v := range known {
		unchanged := v.ID == f.ID && v.Size == f.Size && v.Modified == f.Modified
		if unchanged && v.Packed && f.mayUnpack() {
			f.version = v
			return nil
		}
	}

	head := f.reader.buffer[:min(window, f.Size)]
	if err := f.readAt(head, 0); err != nil {
		return err
	}
	if isCompressed(head) && f.mayUnpack() {
		f.Packed = true
	}
	if f.Packed {
		return f.readArchive(wasGrowing)
	}
	return f.readEnds(bytes.Clone(head))
}

// readEnds finds the length and the sums of a plain file that begins with head.
func (f *diskFile) readEnds(head []byte) error {
	f.Len = f.Size
	trims := !f.reader.keepsNULs && !hasWideCharacters(head)
	for size := int64(window); f.Len > 0; size = int64(len(f.reader.buffer)) { // NULs at the end are preallocated space
		end := head[:min(f.Len, window)]
		if f.Len > window {
			end = f.reader.buffer[:min(size, f.Len)]
			if err := f.readAt(end, f.Len-int64(len(end))); err != nil {
				return err
			}
		}
		if !trims || end[len(end)-1] != 0 {
			f.End = sum{}.add(end[max(0, len(end)-window):])
			break
		}
		f.Len -= int64(len(end) - len(bytes.TrimRight(end, "\x00")))
	}
	f.Head = sum{}.add(head[:min(f.Len, window)])
	return nil
}

func (f *diskFile) readAt(p []byte, at int64) error {
	_, err := f.handle.ReadAt(p, at)
	if err == io.EOF {
		return errChanged
	}
	return err
}

// hasWideCharacters reports whether a text with this beginning may be UTF-16, whose last byte can be a NUL.
func hasWideCharacters(head []byte) bool {
	return bytes.HasPrefix(head, []byte("\xff\xfe")) || bytes.IndexByte(bytes.Trim(head, "\x00"), 0) >= 0
}

// readArchive decompresses the file. Of one that is still growing it reads only the head.
func (f *diskFile) readArchive(growing bool) error {
	text, _ := f.from(0)
	defer text.Close()
	var ends textEnds
	var err error
	if growing {
		f.reader.copy(&ends, io.LimitReader(text, window))
		err = errArchiveGrowing
	} else {
		_, err = f.reader.copy(&ends, text)
	}

	f.Len = ends.all.N
	f.Head = ends.head
	f.End = sum{}.add(ends.last)
	f.sums[[2]int64{0, f.Len}] = ends.all.CRC
	return err
}

// textEnds is an io.Writer that keeps what a version needs.
type textEnds struct {
	all, head sum
	last      []byte
}

func (e *textEnds) Write(p []byte) (int, error) {
	e.all = e.all.add(p)
	e.head = e.head.add(p[:min(int64(len(p)), window-e.head.N)])
	e.last = append(e.last, p[max(0, len(p)-window):]...)
	e.last = append(e.last[:0], e.last[max(0, len(e.last)-window):]...)
	return len(p), nil
}

// isPreallocated reports whether the file ends with unused space. A write to that through mmap may change neither size nor times.
func (f *diskFile) isPreallocated() bool { return !f.Packed && f.broken == nil && f.Len < f.Size }

// check returns an error unless all that was read of the file is still true. It compares both ends, because heads may be equal banners.
func (f *diskFile) check() error {
	if f.err != nil || f.handle == nil || f.Packed || f.broken != nil || statOpen(f.handle.File) == f.status {
		return f.err
	}
	head, _ := f.readSum(0, f.Head.N)
	end, _ := f.readSum(f.Len-f.End.N, f.Len)
	if head != f.Head || end != f.End {
		return errChanged
	}
	return nil
}

// hasOtherSize reports whether the file has grown or shrunk since its snapshot.
func (f *diskFile) hasOtherSize() bool {
	if f.handle != nil {
		return statOpen(f.handle.File).size != f.status.size
	}
	now, _ := statPath(f.path)
	return now.inode == f.status.inode && now.size != f.status.size
}

// isStillTrue reports whether what was read of the file holds for one with a status. An archive may have been renamed since.
func (f *diskFile) isStillTrue(now status) bool {
	switch {
	case f == nil || f.err != nil || f.isPreallocated():
		return false
	case f.broken == nil && f.Packed:
		return f.status.content() == now.content()
	case f.broken == nil:
		return f.status == now
	default: // only a damaged archive stays so
		return f.status == now && f.Packed && f.broken != errArchiveGrowing
	}
}

func nanos(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.UnixNano()
}
