package tail

import (
	"bytes"
	"errors"
	"hash/crc32"
	"io"
	"os"
)

// headBytes is the length of the text that distinguishes a file from most others.
const headBytes = 4096

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Fingerprint identifies a file by the text read from it, whatever the file's name is now.
type Fingerprint struct {
	// Bytes is the length of the text and CRC is its CRC-32C. Head is the CRC-32C of the first 4096 bytes, or 0 if unknown.
	Bytes int64  `json:"bytes"`
	CRC   uint32 `json:"sum"`
	Head  uint32 `json:"head,omitempty"`
}

// Add adds the next text read.
func (s *Fingerprint) Add(p []byte) {
	if s.Bytes < headBytes {
		s.Head = crc32.Update(s.Head, castagnoli, p[:min(int64(len(p)), headBytes-s.Bytes)])
	}
	s.Bytes += int64(len(p))
	s.CRC = crc32.Update(s.CRC, castagnoli, p)
}

// Write is Add as an io.Writer.
func (s *Fingerprint) Write(p []byte) (int, error) {
	s.Add(p)
	return len(p), nil
}

// addNULs adds n NULs. Its cost hardly depends on n.
func (s *Fingerprint) addNULs(n int64) {
	if s.Bytes < headBytes {
		s.Head = crcOfNULs(s.Head, min(n, headBytes-s.Bytes))
	}
	s.Bytes += n
	s.CRC = crcOfNULs(s.CRC, n)
}

// crcOfNULs returns crc32.Update for n NULs. Each NUL multiplies the remainder by x^8.
func crcOfNULs(sum uint32, n int64) uint32 {
	power := uint32(1) << (31 - 8) // the highest bit is x^0
	for sum = ^sum; n > 0; n >>= 1 {
		if n&1 == 1 {
			sum = multiplyModCRC(sum, power)
		}
		power = multiplyModCRC(power, power)
	}
	return ^sum
}

// multiplyModCRC multiplies two polynomials modulo the polynomial of the CRC.
func multiplyModCRC(a, b uint32) (product uint32) {
	for ; a != 0; a <<= 1 {
		if a>>31 == 1 {
			product ^= b
		}
		if b&1 == 1 {
			b = b>>1 ^ crc32.Castagnoli
		} else {
			b >>= 1
		}
	}
	return product
}

// isPrefixOf reports whether text begins with the text of the sum.
func (s *Fingerprint) isPrefixOf(text io.Reader) bool {
	var now Fingerprint
	if s.Bytes == 0 {
		return true
	}
	err := scanChunks(text, func(p []byte, nuls int64) (more bool) {
		now.Add(p[:min(int64(len(p)), s.Bytes-now.Bytes)])
		now.addNULs(min(nuls, s.Bytes-now.Bytes))
		return now.Bytes < s.Bytes && (now.Bytes < headBytes || s.Head == 0 || now.Head == s.Head)
	})
	return err == nil && now.Bytes == s.Bytes && now.CRC == s.CRC
}

// likelyPrefixOf is like isPrefixOf, but compares only the first 4096 bytes, because a log may have gigabytes. It compares the
// whole text if these bytes are all NULs.
func (s *Fingerprint) likelyPrefixOf(text io.Reader) bool {
	if s.Bytes > headBytes && s.Head != 0 && s.Head != crcOfNULs(0, headBytes) {
		s = new(s.head())
	}
	return s.isPrefixOf(text)
}

// head returns the sum of the first 4096 bytes.
func (s Fingerprint) head() Fingerprint {
	return Fingerprint{Bytes: min(s.Bytes, headBytes), CRC: s.Head, Head: s.Head}
}

// headFingerprintOf returns the sum of about the first 4096 bytes of text in a file, and of the NULs before them. whole is false if
// the file has less text.
func headFingerprintOf(text io.Reader) (head Fingerprint, whole bool, err error) {
	blank, begin := int64(0), int64(-1)
	err = scanChunks(text, func(p []byte, nuls int64) (more bool) {
		written := bytes.TrimRight(p, "\x00")
		if len(written) > 0 {
			head.addNULs(blank)
			blank = 0
			if begin < 0 {
				begin = head.Bytes + int64(countNULs(written))
			}
			head.Add(written)
		}
		blank += int64(len(p)-len(written)) + nuls
		whole = begin >= 0 && head.Bytes-begin >= headBytes
		return !whole && (begin < 0 || len(written) > 0)
	})
	return head, whole, err
}

// fingerprintOf returns the sum of a text without the NULs at its end, and their number.
func fingerprintOf(text io.Reader) (all Fingerprint, blank int64, err error) {
	err = scanChunks(text, func(p []byte, nuls int64) (more bool) {
		written := bytes.TrimRight(p, "\x00")
		if len(written) > 0 {
			all.addNULs(blank)
			all.Add(written)
			blank = 0
		}
		blank += int64(len(p)-len(written)) + nuls
		return true
	})
	return all, blank, err
}

// scanChunks calls take with pieces of the text until take returns false. For a hole in a file, take gets only the number of
// NULs.
func scanChunks(text io.Reader, take func(p []byte, nuls int64) (more bool)) error {
	piece := make([]byte, headBytes)
	for {
		n, err := text.Read(piece)
		hole := int64(0)
		if file, plain := text.(*os.File); plain && n > 0 && countNULs(piece[:n]) == n {
			at, _ := file.Seek(0, io.SeekCurrent)
			hole = seekData(file, at) - at
			file.Seek(at+hole, io.SeekStart)
		}
		more := take(piece[:n], hole)
		switch {
		case errors.Is(err, io.EOF) || !more:
			return nil
		case err != nil:
			return err
		}
	}
}
