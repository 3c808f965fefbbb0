package tail

import (
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"slices"
	"time"
)

// A file may lose unread text at its end, or be replaced by a shorter copy. This file checks that each end of a text that was seen is
// also reached. An end is a FinishedFile with a Length, so it is remembered over restarts.

// endOfText returns the end of a file that begins with head. It is zero if the file has no text, or has just been truncated.
func endOfText(file *os.File, size int64, head Fingerprint) FinishedFile {
	length := textEnd(file, size)
	if size-length >= bomBytesMax { // a line may be copied to preallocated space in any order
		text := make([]byte, min(length, recentBytes))
		if n, _ := file.ReadAt(text, length-int64(len(text))); slices.Contains(text[:n], 0) {
			return FinishedFile{}
		}
	}
	last, err := checksumBefore(file, length)
	if err != nil || head.Bytes == 0 || !head.isPrefixOf(io.NewSectionReader(file, 0, length)) {
		return FinishedFile{}
	}
	return FinishedFile{Fingerprint: head, Length: length, LastCRC: last}
}

func checksumBefore(file *os.File, end int64) (uint32, error) {
	last := make([]byte, min(end, recentBytes))
	_, err := file.ReadAt(last, end-int64(len(last)))
	return crc32.ChecksumIEEE(last), err
}

// recordEnd adds the end of a file that waits for its turn.
func (s *pathHistory) recordEnd(at foundFile) {
	at.withContent(func(text io.Reader) error {
		if file, plain := text.(*os.File); plain {
			head, _, _ := headFingerprintOf(file)
			s.mu.Lock()
			defer s.mu.Unlock()
			s.addEnd(endOfText(file, at.info.Size(), head))
		}
		return nil
	})
}

// endCheckInterval is the interval of recordOwnEnd.
const endCheckInterval = 200 * time.Millisecond

// recordOwnEnd adds the end of the file that is being read, which may have grown since it was last seen at the path.
func (r *reader) recordOwnEnd() {
	if !r.plain || r.end > 0 || !r.sum.IsDistinctive() || time.Since(r.endChecked) < endCheckInterval {
		return
	}
	r.endChecked = time.Now()
	info, err := r.file.Stat()
	if err != nil || info.Size() <= max(r.ownEnd.Length, r.sum.Bytes) || !r.hasEnd(r.ownEnd) {
		return
	}
	if end := endOfText(r.file, info.Size(), r.sum.head()); end.Length > r.ownEnd.Length {
		r.history.removeEnd(r.ownEnd)
		r.ownEnd = end
		r.history.mu.Lock()
		defer r.history.mu.Unlock()
		r.history.addEnd(end)
	}
}

// addEnd must be called with s.mu held.
func (s *pathHistory) addEnd(end FinishedFile) {
	if end.Length > 0 && !slices.ContainsFunc(s.ends, end.isSameEnd) {
		s.ends = append(s.ends, end)
	}
}

func (file *FinishedFile) isSameEnd(other FinishedFile) bool {
	return file.Fingerprint == other.Fingerprint && file.Length == other.Length && file.LastCRC == other.LastCRC
}

// unreachedEnds returns all ends, including that of the file at the path.
func (s *pathHistory) unreachedEnds() []FinishedFile {
	s.mu.Lock()
	defer s.mu.Unlock()
	ends := slices.Clone(s.ends)
	if s.logEnd.Length > 0 && !slices.ContainsFunc(ends, s.logEnd.isSameEnd) {
		ends = append(ends, s.logEnd)
	}
	return ends
}

func (s *pathHistory) removeEnd(end FinishedFile) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ends = slices.DeleteFunc(s.ends, end.isSameEnd); end.isSameEnd(s.logEnd) {
		s.logEnd = FinishedFile{}
	}
}

// checkEnds reports the ends of the reader's text that no file has. It must be called at the end of the file.
func (r *reader) checkEnds() {
	for _, end := range r.history.unreachedEnds() {
		own := r.beginsWith(end.Fingerprint)
		switch {
		case own && r.hasEnd(end):
		case !r.isLastReadUnchanged(): // the copy is checked instead
			return
		case own:
			if slices.ContainsFunc(r.history.unreachedEnds(), end.isSameEnd) && !r.reportMissingEnd(end) { // a loss removes further ends
				continue
			}
		case !r.search.active || !r.isAtPath(&r.fileIdentity) || r.sum.Bytes == 0: // it may be that of a later file
			continue
		}
		r.history.removeEnd(end)
	}
}

func (r *reader) beginsWith(head Fingerprint) bool {
	if r.plain {
		return head.isPrefixOf(io.NewSectionReader(r.file, 0, r.sum.Bytes))
	}
	return head.Head == r.sum.Head
}

func (r *reader) hasEnd(end FinishedFile) bool {
	if last, err := checksumBefore(r.file, end.Length); r.plain && err == nil {
		return last == end.LastCRC
	}
	return r.sum.Bytes >= end.Length
}

// reportMissingEnd reports an end unless another file has it, as a log with the same header may. It returns false if that is not known yet.
func (r *reader) reportMissingEnd(end FinishedFile) bool {
	search, found := r.silentCopy(), false
	search.untilUndisturbed(func() error { // errors are in searchErr
		search.searchErr = nil
		found = slices.ContainsFunc(append(search.listRotated(), search.checkedFiles(search.listNearby(time.Time{}))...), end.isEndOf)
		return nil
	})
	switch {
	case found || search.searchErr != nil:
		return found
	case r.sum.Bytes < end.Length:
		r.reportShortenedTo(r.sum.Bytes, end.Length)
	default:
		r.Notify(fmt.Sprintf("the text before byte %d of %s has changed since it was first seen: if lines were removed, they may be missing", end.Length, r.file.Name()))
	}
	return true
}

// isEndOf reports whether a file has the beginning and the end of the text.
func (file *FinishedFile) isEndOf(at foundFile) bool {
	last, begin := crc32.NewIEEE(), max(0, file.Length-recentBytes)
	return at.hasPrefix(&file.Fingerprint) && at.withContent(func(text io.Reader) error {
		if _, err := io.CopyN(io.Discard, text, begin); err != nil {
			return err
		}
		_, err := io.CopyN(last, text, file.Length-begin)
		return err
	}) == nil && last.Sum32() == file.LastCRC
}

// forgetEnds removes the ends of a text whose loss was reported.
func (s *pathHistory) forgetEnds(text *Fingerprint) {
	for _, end := range s.unreachedEnds() {
		if end.Head == text.Head {
			s.removeEnd(end)
		}
	}
}

// reportTruncationWithoutCopy reports a loss if the file had more unread text than it has room for now. Otherwise it only warns.
func (r *reader) reportTruncationWithoutCopy() {
	text, length := r.longestFingerprint(), r.length
	for _, end := range r.history.unreachedEnds() {
		if end.Head == text.Head && !text.mayBeHeader() {
			length = max(length, end.Length)
		}
	}
	from := r.sum.Bytes // not what is known of the file, which may not have been sent
	if now, err := r.file.Stat(); err == nil && now.Size() < length-text.Bytes &&
		!slices.ContainsFunc(r.silentCopy().listNearby(time.Time{}), func(at foundFile) bool { return at.hasPrefix(text) }) {
		r.reportLoss(DataLoss{File: r.file.Name(), From: from, Bytes: length - from, Why: "deleted before it was read"},
			fmt.Sprintf("%s was truncated when %d of its %d bytes were read: the removed lines after those are not sent, and a record may be "+
				"incomplete; lines that it has kept may be sent twice", r.file.Name(), from, length))
		return
	}
	r.Notify(fmt.Sprintf("%s was truncated, and is read again from the beginning: lines written after byte %d before the truncation may be missing, "+
		"and any that it has kept are sent twice", r.Path, from))
}
