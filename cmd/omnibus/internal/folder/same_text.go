package folder

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"slices"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// This file compares a file that has the name of a rotated one with the texts that were read from its log.

// matchByContent reports whether a file has the text of a file of the logs. If it has more, it gets an entry for the rest.
func (a *fileMatcher) matchByContent(f *file, logs []*fileEntry) (found bool, err error) {
	var continued progress // the longest one, because another may have only a header
	head := a.readFirstBytes(f)
	for _, e := range logs {
		for _, text := range slices.Backward(e.textsFor(f)) {
			verdict, err := a.compareContent(f, head, text.Part.Fingerprint)
			switch {
			case err != nil:
				return false, err
			case text.Part.Bytes == 0 || verdict == textDiffers:
			case verdict == textEqual && f.hasChanged():
				return false, errChanged
			case !f.hasInodeOf(text) && !f.mayBeCopyOf(text, e):
			case verdict == textEqual && (!text.Pending || e.isAtPath()):
				a.recordCopy(f)
				a.reportSkippedCopy(f, text, e)
				return true, nil
			case verdict == textLonger && text.Part.End > continued.Part.End && (f.hasInodeOf(text) || text.Part.Identifies(head)):
				continued = text
				continued.Path = e.Path
			}
		}
	}
	if continued.Part.End > 0 {
		a.notifyOnce(tail.SentLateMessage(f.path, continued.Part.End)) // the follower does not check a file that has an entry
		a.trackLateLines(f, continued)
		return true, nil
	}
	return a.matchCopyOfLog(f, head, logs)
}

// textsFor returns the texts of a log that a file with the name of its rotated file may have. One like app-2.log is no copy of the
// present log, unless that was truncated.
func (e *fileEntry) textsFor(f *file) []progress {
	texts := slices.Clone(e.Earlier)
	if relation, _ := f.relationTo(e.Path); relation != tail.Infixed || e.Part.Inode != e.now.Inode || !e.isAtPath() || e.isShorterThan(e.progress) {
		texts = append(texts, e.progress)
	}
	return texts
}

// isShorterThan reports whether the file at the entry's path cannot have all of a text.
func (e *fileEntry) isShorterThan(text progress) bool {
	return !e.Compressed && e.now.Size < text.Part.Bytes
}

// hasInodeOf reports whether the text was read from this file.
func (f *file) hasInodeOf(text progress) bool {
	return text.Part.Inode == f.Inode && text.Part.Born.Equal(sysfile.CreationTime(f.path))
}

// mayBeCopyOf reports whether the file has the name or the modification time that a copy of a log's text would have.
func (f *file) mayBeCopyOf(text progress, log *fileEntry) bool {
	relation, _ := f.relationTo(log.Path)
	return relation == tail.Temporary || tail.IsCopyName(f.path, log.Path, log.wasTruncatedAfter(text)) || f.hasCopiedTime(text.Modified)
}

// wasTruncatedAfter reports whether a text was read from the file at the entry's path, which no longer has it.
func (e *fileEntry) wasTruncatedAfter(text progress) bool {
	forgotten := text.Part.Inode == 0 && !text.Part.Born.IsZero() // see forgetEarlierTextsOf
	return (text.Part.End > 0 || e.isShorterThan(text)) && (text.Part.Inode == e.now.Inode || forgotten) && text.Part.Born.Equal(sysfile.CreationTime(e.Path))
}

// hasTimeOrIsLong reports whether the first bytes of a file are unlikely to begin another log too.
func hasTimeOrIsLong(head []byte) bool {
	return (&tail.Fingerprint{Bytes: int64(len(head))}).Identifies(head)
}

// reportSkippedCopy warns of a file that has a text of a log, unless a rotation explains that.
func (a *fileMatcher) reportSkippedCopy(f *file, text progress, log *fileEntry) {
	relation, _ := f.relationTo(log.Path)
	older := relation == tail.CompressedForm && f.time().Before(text.Modified) // gzip -k cannot have made it
	wasRead := func(own progress) bool { return own.Part.Bytes == text.Part.Bytes && f.hasInodeOf(own) }
	switch {
	case f.hasInodeOf(text):
	case relation == tail.Infixed && !tail.IsCompressed(f.path):
		a.notifyOnce(fmt.Sprintf("%s has the text that was sent from %s, so it is treated as its rotated file: it is not sent", f.path, log.Path))
	case (a.matched[log.Path] == nil && !a.isBeingCompressed(f) || older) && tail.HasCompressedName(f.path) && !f.hasCopiedTime(text.Modified):
		a.notifyOnce(otherTimeMessage(f.path, log.Path))
	case text.Part.End == 0 && !slices.ContainsFunc(log.textsFor(f), wasRead):
		a.reportAssumedCopy(f, text.Part.Bytes, log)
	}
}

func otherTimeMessage(name, log string) string {
	return fmt.Sprintf("%s has the text that was sent from %s, so it is not sent, although it has another modification time: "+
		"if these are new records, put them in a file with another name", name, log)
}

// trackLateLines adds an entry for the lines that a rotated file got after it was finished.
func (a *fileMatcher) trackLateLines(f *file, text progress) {
	location, found := f.locate()
	if !found {
		a.stale = true
		return
	}
	if a.sendsPaths() {
		text.PreviousKey = tail.EscapePath(text.Path)
	}
	text.Path, text.Part.End, text.Part.LocationHints = f.path, 0, location
	if e := a.addEntry(text); e != nil {
		e.Compressed = tail.IsCompressed(f.path)
		a.indexEntry(e)
	}
}

// matchCopyOfLog reports whether a file is the copy of the beginning of a log, which continued after it.
func (a *fileMatcher) matchCopyOfLog(f *file, head []byte, logs []*fileEntry) (found bool, err error) {
	var sum tail.Fingerprint
	for _, e := range logs {
		relation, _ := f.relationTo(e.Path)
		truncated := slices.ContainsFunc(e.texts(), e.wasTruncatedAfter)
		if relation == tail.Infixed && (!truncated || !hasTimeOrIsLong(head)) || relation >= tail.Suffixed && !tail.IsCopyName(f.path, e.Path, truncated) {
			continue
		}
		if sum.Bytes == 0 {
			if opened := a.withContent(f, func(text tail.File) { _, err = io.Copy(&sum, text) }); opened != nil || err != nil || sum.Bytes == 0 {
				return false, cmp.Or(opened, err)
			}
		}
		for _, original := range append([]*file{a.matched[e.Path]}, a.rotated[e.Path]...) {
			if !found && original != nil && original != f && original.Inode == e.Part.Inode {
				if err := a.withContent(original, func(text tail.File) { found = sum.IsPrefixOf(text) }); err != nil {
					return false, errChanged
				}
			}
		}
		assumed := !found && slices.ContainsFunc(e.texts(), func(text progress) bool { // the original is gone
			return sum.IsDistinctive() && sum.Bytes < text.Part.Bytes && text.Part.LikelyPrefixOf(bytes.NewReader(head)) &&
				!f.time().After(text.Modified)
		})
		if assumed {
			a.notifyOnce(fmt.Sprintf("%s begins like a longer file of %s that is gone, so it counts as its copy: if it has other lines, they are missing", f.path, e.Path))
		} else if found {
			a.reportAssumedCopy(f, sum.Bytes, e)
		}
		if found || assumed {
			a.recordCopy(f)
			e.Earlier = append(e.Earlier, progress{Part: tail.SavedFile{Fingerprint: sum}, Modified: f.time()})
			return true, nil
		}
	}
	return false, nil
}

// contentMatch is how a file's text compares with a text that was read.
type contentMatch int

const (
	textDiffers contentMatch = iota
	textEqual
	textLonger // it begins with that text
)

func (a *fileMatcher) readFirstBytes(f *file) []byte {
	head, n := make([]byte, headBytes), 0
	a.withContent(f, func(text tail.File) { n, _ = io.ReadFull(text, head) }) // compare returns the error
	return head[:n]
}

// compareContent compares a file, whose first bytes are head, with a text.
func (a *fileMatcher) compareContent(f *file, head []byte, known tail.Fingerprint) (v contentMatch, err error) {
	if len(bytes.Trim(head, "\x00")) > 0 && !known.LikelyPrefixOf(bytes.NewReader(head)) { // a head of NULs decides nothing
		return textDiffers, nil
	}
	opened := a.withContent(f, func(text tail.File) {
		var sum tail.Fingerprint
		if _, err = io.CopyN(&sum, text, known.Bytes); err != nil || sum.CRC != known.CRC {
			return
		}
		var rest []byte
		if rest, err = io.ReadAll(io.LimitReader(text, headBytes)); len(bytes.Trim(rest, "\x00")) > 0 {
			v = textLonger
		} else {
			v = textEqual
		}
	})
	if err == io.EOF {
		err = nil
	}
	return v, cmp.Or(opened, err)
}
