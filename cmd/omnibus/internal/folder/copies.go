package folder

import (
	"hash/crc32"
	"io"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// A file whose text was sent under another name needs no entry. This file remembers such files, and notices if one gets other text.

// renamedComparedMax is the size up to which a renamed copy is read again. A rotation renames all archives of a log.
const renamedComparedMax = 1 << 20

// knownCopy is such a file.
type knownCopy struct {
	fileStat // its copyKey
	// Checked is the change time at which the file had the checksums of its bytes and its path. It is 0 until the file could be read.
	Checked int64  `json:"checked,omitempty"`
	CRC     uint32 `json:"sum,omitempty"`
	PathCRC uint32 `json:"path_sum,omitempty"`
}

// copyKey identifies a file in runner.copies. It has the creation time for the change time, which each rotation's rename sets.
func (f *file) copyKey() fileStat {
	key := f.fileStat
	if born := sysfile.CreationTime(f.path); !born.IsZero() {
		key.Changed = born.UnixNano()
	}
	return key
}

// recordCopy records that a file's text was sent.
func (a *fileMatcher) recordCopy(f *file) {
	known := knownCopy{fileStat: f.copyKey()}
	a.checkCopy(&known, f)
	a.copies[known.fileStat] = known
}

// isKnownCopy reports whether a file was recorded, and still has that text. It keeps the record for the next snapshot.
func (a *fileMatcher) isKnownCopy(f *file) bool {
	key := f.copyKey()
	known, found := a.copies[key]
	if !found {
		known, found = a.runner.copies[key]
	}
	if found = found && a.checkCopy(&known, f); found {
		a.copies[key] = known
	}
	return found
}

// checkCopy updates a record. It returns false if the file was overwritten, as cp -p does without a change of its key.
func (a *fileMatcher) checkCopy(known *knownCopy, f *file) (unchanged bool) {
	if known.Checked == f.Changed {
		return true
	}
	path := crc32.ChecksumIEEE([]byte(f.path))
	if known.Checked == 0 || known.PathCRC == path || f.Size <= renamedComparedMax {
		sum, ok := a.checksumOfBytes(f)
		if !ok {
			return true
		}
		if known.Checked != 0 && known.CRC != sum {
			return false
		}
		known.CRC = sum
	}
	known.Checked, known.PathCRC = f.Changed, path
	return true
}

// checksumOfBytes reads a file without decompressing it, and without runner.mu. It returns false if that fails, or the file has changed.
func (a *fileMatcher) checksumOfBytes(f *file) (crc uint32, ok bool) {
	a.mu.Unlock()
	defer a.mu.Lock()
	open, err := sysfile.Open(f.path)
	if err != nil {
		return 0, false
	}
	defer open.Close()
	var sum tail.Fingerprint
	_, err = io.Copy(&sum, open)
	return sum.CRC, err == nil && !f.hasChanged()
}
