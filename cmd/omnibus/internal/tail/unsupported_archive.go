package tail

import (
	"encoding/binary"
	"strings"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// isArchiveOf reports whether an unsupported compressed file was made from another file, which was read. Most programs keep
// the modification time, and xz files contain the uncompressed size.
func (at *foundFile) isArchiveOf(of fileIdentity) bool {
	if !isUnsupportedArchive(at.name) {
		return false
	}
	if size := xzSize(at.name); size >= 0 && of.sum != nil {
		return size == of.sum.Bytes && !at.isOlderThan(of.info.ModTime())
	}
	return at.info.ModTime().Sub(of.info.ModTime()).Abs() < time.Second
}

// findUnsupportedArchive returns the oldest file with an unsupported compression that may be the given part. It returns "" if there is
// none.
func (f *Follower) findUnsupportedArchive(saved *SavedFile) string {
	for _, at := range f.listRotated() {
		if isUnsupportedArchive(at.name) && !at.info.ModTime().Before(saved.Since.Truncate(time.Second)) {
			return at.name
		}
	}
	return ""
}

const (
	// xzFooterBytes is the length of an xz file's footer: a checksum, the length of the index before it, flags and the letters
	// YZ.
	xzFooterBytes = 12
	// xzIndexMax is the maximum length of an index that is read. It is enough for thousands of blocks.
	xzIndexMax = 1 << 20
)

// xzSize returns the uncompressed size of an xz file, or -1 if it is unknown.
func xzSize(name string) int64 {
	if !strings.HasSuffix(name, ".xz") {
		return -1
	}
	file, err := sysfile.Open(name)
	if err != nil {
		return -1
	}
	defer file.Close()
	info, err := file.Stat()
	footer := make([]byte, xzFooterBytes)
	if err != nil || info.Size() < 2*xzFooterBytes {
		return -1
	}
	if _, err := file.ReadAt(footer, info.Size()-xzFooterBytes); err != nil || string(footer[10:]) != "YZ" {
		return -1
	}
	length := 4 * (int64(binary.LittleEndian.Uint32(footer[4:])) + 1)
	if length > xzIndexMax || length > info.Size()-xzFooterBytes {
		return -1
	}
	index := make([]byte, length)
	if _, err := file.ReadAt(index, info.Size()-xzFooterBytes-length); err != nil {
		return -1
	}
	index = index[1:]
	whole := true
	next := func() uint64 {
		n, width := binary.Uvarint(index)
		whole = whole && width > 0
		index = index[max(width, 0):]
		return n
	}
	var size int64
	for blocks := next(); blocks > 0 && whole; blocks-- {
		next() // its compressed length
		size += int64(next())
	}
	if !whole {
		return -1
	}
	return size
}
