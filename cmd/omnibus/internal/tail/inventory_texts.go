package tail

import (
	"slices"
	"time"
)

// textIndex finds known texts.
type textIndex struct {
	versions map[fileVersion]bool
	longest  map[uint32]int64      // by head
	growing  map[uint64]knownText  // by inode
	byTime   map[int64][]knownText // by the second of the modification time
}

func indexTexts(texts []knownText) *textIndex {
	index := &textIndex{make(map[fileVersion]bool), make(map[uint32]int64), make(map[uint64]knownText), make(map[int64][]knownText)}
	for _, text := range texts {
		index.add(text)
	}
	return index
}

func (x *textIndex) add(text knownText) {
	x.versions[text.fileVersion] = true
	x.longest[text.Head] = max(x.longest[text.Head], text.Bytes)
	if text.MayGrow {
		x.growing[text.Inode] = text
	}
	second := time.Unix(0, text.Modified).Unix()
	x.byTime[second] = append(x.byTime[second], text)
}

// covers reports whether a known text has the same head, and is at least as long. NULs at the end of head may have been read as text.
func (x *textIndex) covers(text knownText, head []byte) bool {
	return max(x.longest[text.Head], x.longest[headOf(head, headBytes)]) >= text.Bytes
}

// mayGrowTo reports whether a file was only appended to since it got knownText.MayGrow.
func (x *textIndex) mayGrowTo(text knownText, head []byte) bool {
	known, found := x.growing[text.Inode]
	return found && known.Size <= text.Size && known.Bytes > 0 && headOf(head, known.Bytes) == known.Head
}

// hasSourceOf reports whether a file that cannot be read has the modification time of a known text, and its length if that can be seen.
func (x *textIndex) hasSourceOf(at foundFile) bool {
	size := xzSize(at.name)
	if !hasCompressedSuffix(at.name) {
		size = at.info.Size()
	}
	modified := at.info.ModTime()
	return size == 0 || slices.ContainsFunc(x.byTime[modified.Unix()], func(text knownText) bool {
		if size > 0 && text.Bytes > 0 {
			return text.Bytes == size
		}
		return modified.Nanosecond() == 0 || modified.UnixMicro() == time.Unix(0, text.Modified).UnixMicro() // some compressors round it
	})
}

// update adds texts, and removes those that they replace. Beyond the capacity it also removes the oldest ones that no file has.
func (s *InventoryState) update(added []knownText, files []RelatedFile) {
	present, newer := make(map[fileVersion]bool, len(files)), indexTexts(added)
	for _, file := range files {
		present[versionOf(file.info)] = true
	}
	s.Texts = slices.DeleteFunc(s.Texts, func(text knownText) bool {
		return !present[text.fileVersion] && text.Bytes > 0 && newer.longest[text.Head] >= text.Bytes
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
