package tail

import (
	"archive/zip"
	"bufio"
	"compress/bzip2"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/pierrec/lz4/v4"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/text"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// unpackers has a decompressor for each ending that logrotate, log4j2 and logback use. It is nil for formats that are not
// supported. Files of those formats are reported to the user when it would be their turn.
var unpackers = map[string]func(*os.File) io.Reader{
	".gz": byContent, ".zst": byContent, ".zip": unzipped, ".xz": nil, ".lzma": nil, ".Z": nil,
	".bz2": func(file *os.File) io.Reader { return bzip2.NewReader(bufio.NewReader(file)) },
	".lz4": func(file *os.File) io.Reader { return lz4.NewReader(file) },
}

func compressed(name string) bool { return uncompressed(name) != name }

func uncompressed(name string) string {
	ending := filepath.Ext(name)
	if _, known := unpackers[ending]; known {
		return strings.TrimSuffix(name, ending)
	}
	return name
}

// sealed reports whether a file has an unsupported compression.
func sealed(name string) bool {
	unpack, known := unpackers[filepath.Ext(name)]
	return known && unpack == nil
}

// textOf returns the decompressed text of the file.
func textOf(file *os.File, name string) io.Reader {
	switch {
	case sealed(name):
		return failing{fmt.Errorf("%s cannot be read here: decompress it", name)}
	case compressed(name):
		return unpackers[filepath.Ext(name)](file)
	}
	return file
}

func byContent(file *os.File) io.Reader {
	return text.NewContent(file, text.ContentConfig{Name: file.Name(), Binary: true})
}

// unzipped reads a zip archive with one file.
func unzipped(file *os.File) io.Reader {
	info, err := file.Stat()
	if err != nil {
		return failing{err}
	}
	archive, err := zip.NewReader(file, info.Size())
	if err == nil && len(archive.File) != 1 {
		err = fmt.Errorf("it holds %d files, want one", len(archive.File))
	}
	if err == nil {
		var text io.Reader
		if text, err = archive.File[0].Open(); err == nil {
			return text
		}
	}
	return failing{fmt.Errorf("%s: %w", file.Name(), err)}
}

// failing is a reader that always fails.
type failing struct{ err error }

// Read returns the error.
func (f failing) Read([]byte) (int, error) { return 0, f.err }

const (
	// packingMax is the age from which a compressed file counts as complete without further checks.
	packingMax = 5 * time.Second
	// packedAfter is how long a younger compressed file must stay unchanged to count as complete.
	packedAfter = time.Second
)

// packing holds the files that may be incomplete.
type packing struct {
	files []found
	since time.Time // since when they are unchanged
}

// goesOn reports whether one of the files may still be incomplete. Until it is complete, it cannot be compared with the
// last file. The modification time may come from another machine's clock, so goesOn also measures how long the files stay
// unchanged.
func (p *packing) goesOn(files []found) bool {
	young := slices.DeleteFunc(slices.Clone(files), func(at found) bool {
		return !compressed(at.name) || time.Since(at.info.ModTime()) > packingMax
	})
	return p.unchangedFor(young) < packedAfter && len(young) > 0
}

// unchangedFor returns how long each call has had the same files in the same state.
func (p *packing) unchangedFor(files []found) time.Duration {
	if !slices.EqualFunc(p.files, files, func(a, b found) bool { return unchanged(a.info, b.info) }) {
		*p = packing{files, time.Now()}
	}
	return time.Since(p.since)
}

func unchanged(a, b os.FileInfo) bool {
	return os.SameFile(a, b) && a.Size() == b.Size() && a.ModTime().Equal(b.ModTime())
}

// isPacking reports whether the next file is a compressed file that may be incomplete, and was partly read by an earlier
// process.
func (f *Follower) isPacking() bool {
	next := &f.next[0]
	if next.part == nil || !compressed(next.name) {
		return false
	}
	if info, err := sysfile.Stat(next.name); err == nil && os.SameFile(info, next.info) {
		next.info = info
	}
	return f.packing.goesOn(f.next[:1])
}

// archive is the copy or compressed form of a file. It is remembered, because reading it again at each check would keep a
// processor busy.
type archive struct {
	info os.FileInfo
	sum  Sum // the text by which it was recognized
}

// isCopy reports whether the file is the copy or compressed form of another one. It cannot be if it changed before the
// other one did. That check matters because older files may begin with the same text, and the other file may be empty.
func (at *found) isCopy(of identity) bool {
	if sealed(at.name) || at.info.ModTime().Before(of.info.ModTime().Truncate(time.Second)) {
		return false
	}
	if known := of.archive; known.info != nil && known.sum == *of.sum && unchanged(known.info, at.info) {
		return true
	}
	if !at.has(of.sum) {
		return false
	}
	*of.archive = archive{at.info, *of.sum}
	return true
}
