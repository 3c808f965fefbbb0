package tail

import (
	"cmp"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/text"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// File is an open file that knows how far it was read.
type File interface {
	io.ReadCloser
	// Position must not be called during a Read, except by Config.Linger.
	Position() Position
}

// Position is how far a file was read.
type Position struct {
	SavedFile
	// Info is the file's present state, or nil if it is unknown.
	Info os.FileInfo
	// More reports whether the file is known to be longer.
	More bool
}

// OpenFile is Open for callers that keep the position.
func (f *Follower) OpenFile() (File, error) {
	file, err := f.Open()
	if err != nil {
		return nil, err
	}
	return file.(*reader), nil
}

// Position implements File.
func (r *reader) Position() Position {
	info := r.stat()
	atPadding := r.buffer != nil && r.buffer.preallocated && r.buffer.text == 0
	more := r.plain && cmp.Or(info, r.info).Size() > r.sum.Bytes && !atPadding
	return Position{SavedFile{Fingerprint: *r.sum, LocationHints: r.hints(&r.fileIdentity)}, info, more}
}

// CloseFromReader is Close for the reading goroutine, after its last file was closed. It also closes the file that is checked for late text.
func (f *Follower) CloseFromReader() {
	f.Close()
	f.closeWatches()
}

// IdentifyOldestSince is like IdentifyByContent, but returns the Part of the log's oldest file that has changed since a time.
// replaced are earlier files at the path. If the log is a copy of one, the files before that one do not count, whatever their times are.
// With ErrCopyPending, the result has only the time, by which Follow finds that file.
func IdentifyOldestSince(config Config, since time.Time, replaced ...SavedFile) (SavedFile, error) {
	f := newFollower(config)
	saved, err := f.identifyResult(func() (foundFile, error) {
		hints, log := LocationHints{Since: since}, foundFile{name: f.Path}
		for _, original := range replaced {
			distinct := len(original.Older) > 0 && !slices.Contains(original.Older, original.Head) // otherwise new files may begin like old ones
			if original.Bytes > 0 && distinct && log.hasPrefix(&original.Fingerprint) {
				hints.Older, hints.Untimed = append(hints.Older, original.Older...), true
			}
		}
		at, err := f.findSavedFile(&SavedFile{LocationHints: hints})
		inSubfolder := f.oldKind != "" && filepath.Dir(at.name) != filepath.Dir(f.Path)
		if err == nil && f.Neighbors != nil && (inSubfolder || at.name != f.Path && f.isSelected(at) && !ShowsRotation(at.name, f.Path)) {
			f.Notify(GuessedOwnerMessage(at.name, f.Path))
		}
		return at, err
	})
	if saved.Bytes == 0 && since.Before(saved.Since) || err == ErrCopyPending { // it may have been filled and rotated meanwhile
		saved.Since = since
	}
	return saved, err
}

// Inode returns the inode number of a file, or 0 if it is unknown.
func Inode(info os.FileInfo) uint64 { return inode(info) }

// HasCompressedName reports whether a name has the ending of a compression.
func HasCompressedName(name string) bool { return hasCompressedSuffix(name) }

// IsCompressed reports whether a file has the name or the first bytes of a compressed one.
func IsCompressed(name string) bool {
	if hasCompressedSuffix(name) {
		return true
	}
	file, err := sysfile.Open(name)
	if err != nil {
		return false
	}
	defer file.Close()
	var head [4]byte
	n, _ := io.ReadFull(file, head[:])
	return text.IsCompressed(head[:n])
}

// staticFileReader is a file that is read to its end, without regard to rotations.
type staticFileReader struct {
	file            *os.File
	text            io.Reader
	part            SavedFile
	unpacked, ended bool
}

// OpenStatic returns the text of an open file from its beginning. If unpack is set, it is decompressed as its name says. Close closes
// the file.
func OpenStatic(file *os.File, unpack bool) File {
	o := &staticFileReader{file: file, text: AppendOnly(file)}
	file.Seek(0, io.SeekStart)
	if unpack && hasCompressedSuffix(file.Name()) {
		o.text, o.unpacked = decompress(file, file.Name()), true
	}
	if info, err := file.Stat(); err == nil {
		o.part.LocationHints = LocationHints{Since: info.ModTime(), Inode: inode(info), Born: creationTimeOfOpen(file)}
	}
	return o
}

// Read reads the text.
func (o *staticFileReader) Read(p []byte) (int, error) {
	n, err := o.text.Read(p)
	o.part.Add(p[:n])
	o.ended = o.unpacked && err == io.EOF // package zip does not move the offset
	return n, err
}

// Position implements File.
func (o *staticFileReader) Position() Position {
	info, _ := o.file.Stat()
	at, _ := o.file.Seek(0, io.SeekCurrent)
	return Position{o.part, info, info != nil && info.Size() > at && !o.ended}
}

// Close closes the file and its decompressor.
func (o *staticFileReader) Close() error {
	if content, ok := o.text.(*text.DecodingReader); ok {
		content.Close()
	}
	return o.file.Close()
}

// WithoutPadding returns the text of a file without the NULs of preallocation at its end.
func WithoutPadding(text File, file *os.File) File {
	info, err := file.Stat()
	if err != nil {
		return text
	}
	if end := textEnd(file, info.Size()); info.Size()-end >= bomBytesMax {
		return limitedFile{text, io.LimitReader(text, end)}
	}
	return text
}

type limitedFile struct {
	File
	text io.Reader
}

// Read reads up to the limit.
func (f limitedFile) Read(p []byte) (int, error) { return f.text.Read(p) }

// IsPrefixOf reports whether text begins with the text of the sum.
func (s *Fingerprint) IsPrefixOf(text io.Reader) bool { return s.isPrefixOf(text) }

// BeginsFile is IsPrefixOf for the decompressed text of a file.
func (s *Fingerprint) BeginsFile(name string) bool { return (&foundFile{name: name}).hasPrefix(s) }

// LikelyPrefixOf is like IsPrefixOf, but compares only the first 4096 bytes.
func (s *Fingerprint) LikelyPrefixOf(text io.Reader) bool { return s.likelyPrefixOf(text) }

// IsDistinctive reports whether the text is too long to begin another file by chance.
func (s *Fingerprint) IsDistinctive() bool { return s.Bytes >= headBytes }

// headerBytesMax is the length up to which a whole text may be the header of a wide table, or the banner of a program.
const headerBytesMax = 64 << 10

// mayBeHeader reports whether the other files of the same log may begin with all of the text.
func (s *Fingerprint) mayBeHeader() bool { return s.Bytes <= headerBytesMax }
