package tail

import (
	"bytes"
	"io"
	"math"
	"os"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// comparedBytesMax is the length from which a file with the head and modification time of a known text is not read to its end.
const comparedBytesMax = 8 << 20

// knownText is a text that needs no warning, and the file that had it. Its Fingerprint is zero if the file cannot be read. If only its
// beginning was read, CRC is 0, and the Bytes of a compressed file are a lower limit.
type knownText struct {
	fileVersion
	Fingerprint
	// MayGrow means that further text in this file needs no warning either.
	MayGrow bool `json:"may_grow,omitempty"`
}

// fileVersion identifies a file as long as it is only renamed.
type fileVersion struct {
	Inode    uint64 `json:"inode,omitempty"`
	Size     int64  `json:"size,omitempty"`
	Modified int64  `json:"modified"`
}

func versionOf(info os.FileInfo) fileVersion {
	return fileVersion{inode(info), info.Size(), info.ModTime().UnixNano()}
}

// hasTimeOf reports whether a file may have kept the modification time of another. Some compressors round it.
func (v fileVersion) hasTimeOf(original fileVersion) bool {
	own, other := time.Unix(0, v.Modified), time.Unix(0, original.Modified)
	return own.UnixMicro() == other.UnixMicro() || own.Equal(other.Truncate(time.Second))
}

// readText returns the text of a file without the NULs at its end, and its first bytes. It reads at most limit bytes.
func readText(at foundFile, unpack bool, limit int64) (text knownText, head []byte, err error) {
	text.fileVersion = versionOf(at.info)
	if text.Size == 0 && hasCompressedSuffix(at.name) { // even the archive of an empty file has a header
		return text, nil, io.ErrUnexpectedEOF
	}
	file, err := sysfile.Open(at.name)
	if err != nil {
		return text, nil, err
	}
	content := OpenStatic(file, unpack)
	defer content.Close()
	if head, err = io.ReadAll(io.LimitReader(content, headBytes)); err != nil {
		return text, nil, err
	}
	length := limit
	if !unpack || !hasCompressedSuffix(at.name) {
		if length = textEnd(file, at.info.Size()); length >= limit {
			text.Fingerprint = Fingerprint{Bytes: length, Head: headOf(head, headBytes)}
			return text, head, nil
		}
	}
	sum, nuls, err := fingerprintOf(io.LimitReader(io.MultiReader(bytes.NewReader(head), content), length))
	if err != nil {
		return text, nil, err
	}
	if text.Fingerprint = sum; sum.Bytes+nuls == limit {
		text.CRC = 0
	}
	return text, head, nil
}

// headOf returns Fingerprint.Head of the first n bytes of a text.
func headOf(text []byte, n int64) uint32 {
	var sum Fingerprint
	sum.Add(text[:min(int64(len(text)), n)])
	return sum.Head
}

// textIndex finds known texts.
type textIndex struct {
	versions map[fileVersion]bool
	byHead   map[uint32][]knownText
	bySecond map[int64][]knownText // of the modification time
	growing  map[uint64]knownText  // by inode
}

func indexTexts(texts []knownText) *textIndex {
	index := &textIndex{make(map[fileVersion]bool), make(map[uint32][]knownText), make(map[int64][]knownText), make(map[uint64]knownText)}
	for _, text := range texts {
		index.add(text)
	}
	return index
}

func (x *textIndex) add(text knownText) {
	second := time.Unix(0, text.Modified).Unix()
	x.versions[text.fileVersion] = true
	x.byHead[text.Head] = append(x.byHead[text.Head], text)
	x.bySecond[second] = append(x.bySecond[second], text)
	if text.MayGrow {
		x.growing[text.Inode] = text
	}
}

// readText reads as much of a file as it takes to compare it with the known texts.
func (x *textIndex) readText(at foundFile, unpack bool) (text knownText, head []byte, err error) {
	text, head, err = readText(at, unpack, comparedBytesMax)
	if err != nil || text.Bytes == 0 || text.CRC != 0 || x.mayGrowTo(text, head) {
		return text, head, err
	}
	for _, known := range x.byHead[text.Head] {
		if text.hasTimeOf(known.fileVersion) && (known.CRC == 0 || known.Bytes >= text.Bytes) {
			if known.CRC != 0 {
				text.Fingerprint = known.Fingerprint
			}
			return text, head, nil
		}
	}
	return readText(at, unpack, math.MaxInt64)
}

// contains reports whether a text is empty or known. NULs at its end may have been read as text.
func (x *textIndex) contains(text knownText, head []byte) bool {
	return text.Bytes == 0 || slices.ContainsFunc(slices.Concat(x.byHead[text.Head], x.byHead[headOf(head, headBytes)]), func(known knownText) bool {
		switch {
		case known.CRC == 0 && text.hasTimeOf(known.fileVersion):
			return true
		case text.CRC == 0:
			return known.Bytes >= text.Bytes
		case known.CRC == 0:
			return known.Bytes == text.Bytes
		}
		return known.Bytes >= text.Bytes && crcOfNULs(text.CRC, known.Bytes-text.Bytes) == known.CRC
	})
}

// hasTimeOf reports whether a known text has the beginning and the modification time of a text.
func (x *textIndex) hasTimeOf(text knownText) bool {
	return text.Bytes == 0 || slices.ContainsFunc(x.byHead[text.Head], func(known knownText) bool { return text.hasTimeOf(known.fileVersion) })
}

// mayGrowTo reports whether a file was only appended to since it got knownText.MayGrow.
func (x *textIndex) mayGrowTo(text knownText, head []byte) bool {
	known, found := x.growing[text.Inode]
	return found && known.Size <= text.Size && known.Bytes > 0 && headOf(head, known.Bytes) == known.Head
}

// hasVersionOf reports whether a file that cannot be read has the modification time and length of a known text. An archive does not show
// the length of its text.
func (x *textIndex) hasVersionOf(at foundFile) bool {
	own := versionOf(at.info)
	return !hasCompressedSuffix(at.name) && (own.Size == 0 || slices.ContainsFunc(x.bySecond[at.info.ModTime().Unix()], func(known knownText) bool {
		return known.Modified == own.Modified && known.Bytes == own.Size
	}))
}

// update adds texts, and removes those that they replace. Beyond the capacity it also removes the oldest ones that no file has.
func (s *InventoryState) update(added []knownText, files []RelatedFile) {
	present, newer := make(map[fileVersion]bool, len(files)), indexTexts(added)
	for _, file := range files {
		present[versionOf(file.info)] = true
	}
	s.Texts = slices.DeleteFunc(s.Texts, func(text knownText) bool {
		return !present[text.fileVersion] && text.Bytes > 0 && slices.ContainsFunc(newer.byHead[text.Head], func(other knownText) bool {
			return other.Fingerprint == text.Fingerprint || other.MayGrow && other.Inode == text.Inode
		})
	})
	s.Capacity = max(s.Capacity, 2*len(files)+spareTexts)
	excess := len(s.Texts) + len(added) - s.Capacity
	s.Texts = append(slices.DeleteFunc(s.Texts, func(text knownText) bool {
		if excess <= 0 || present[text.fileVersion] {
			return false
		}
		excess--
		return true
	}), added...)
}
