package tail

import (
	"fmt"
	"slices"
)

// An operator may edit a rotated file, or copy the log to a name like a rotated file's. Such a file is then newer than the log that
// follows it. This file keeps it from being sent again, or reports that it may be.

// wasSentBefore reports whether a file is a finished one, or a copy that was made while own was still written. own is the present form of
// the file that was read.
func (f *Follower) wasSentBefore(at, own foundFile, of fileIdentity) bool {
	if slices.ContainsFunc(f.finished.get(), func(file FinishedFile) bool { return !file.Skipped && file.isSameFile(at) }) && !of.reread {
		return true
	}
	sameState := at.info.ModTime().Equal(own.info.ModTime()) && at.info.Size() == own.info.Size() &&
		!creationTime(at.name).Equal(creationTime(own.name))
	if of.order.Untimed || at.info.Size() == 0 || !sameState && !at.info.ModTime().Before(own.info.ModTime()) {
		return false
	}
	head, err := at.leadingFingerprint()
	copied := err == nil && head.Bytes > 0 && own.hasPrefix(&head)
	if copied && !containsFile(f.reportedOrder, at) {
		f.reportedOrder = append(f.reportedOrder, at)
		f.Notify(fmt.Sprintf("%s begins like %s and was not written after it, so it counts as a copy: if it has other lines, send them in a "+
			"separate run, without --follow and --resume", at.name, own.name))
	}
	return copied
}

// isArchiveOfFinished reports whether a file has exactly the text of one that was finished before another. It may have the time of its
// compression.
func (f *Follower) isArchiveOfFinished(at foundFile, of fileIdentity) bool {
	head := f.heads[at.name]
	if of.reread || !head.whole || !isFileUnchanged(head.info, at.info) || head.crc == of.sum.Head || !slices.Contains(of.order.Older, head.crc) {
		return false
	}
	if head.text.Bytes == 0 {
		text, err := at.fingerprint()
		if err != nil {
			return false
		}
		head.text = text
		f.heads[at.name] = head
	}
	return slices.ContainsFunc(f.finished.get(), func(file FinishedFile) bool { return !file.Skipped && file.Fingerprint == head.text })
}

// reportContradictingNames warns once of each successor of list[own] that its name may place before that file, if the text of an older
// file is gone, or the successor existed before that file was rotated. If older files confirm the order of the list, the names are no
// evidence against it.
func (f *Follower) reportContradictingNames(list []foundFile, own int, successors []foundFile, of fileIdentity) {
	if len(successors) == 0 {
		return
	}
	heads := f.readFileHeads(list)
	if !slices.ContainsFunc(of.order.Older, func(crc uint32) bool {
		return !slices.ContainsFunc(list, func(at foundFile) bool { return heads[at.name].crc == crc })
	}) {
		successors = slices.DeleteFunc(slices.Clone(successors), func(at foundFile) bool {
			copiedIn := own > 0 && !creationTime(at.name).IsZero() &&
				creationTime(at.name).Add(creationDelay).UnixNano() < lastChange(list[own].info)
			return !copiedIn && !at.isOlderThan(list[own].info.ModTime())
		})
	}
	var usual []foundFile
	for sorted := range f.candidateOrders(list) {
		if usual == nil {
			usual = sorted
		}
		if own > 0 && sameFiles(sorted, list) {
			return
		}
	}
	for _, at := range successors {
		if indexOfName(usual, at.name) < indexOfName(usual, list[own].name) && !containsFile(f.reportedOrder, at) {
			f.reportedOrder = append(f.reportedOrder, at)
			f.Notify(fmt.Sprintf("%s is sent after %s because it has new text, although its name may be that of an older file: "+
				"if it was edited or restored, its lines are sent twice", at.name, list[own].name))
		}
	}
}

// reportOldRotatedFile warns if a log that was saved empty begins in a file from before that, to which its program has written since.
func (f *Follower) reportOldRotatedFile(at foundFile, saved *SavedFile) {
	if saved.Bytes > 0 || at.name == f.Path || saved.hasInodeOf(at) || saved.Born.IsZero() {
		return
	}
	born := creationTime(at.name)
	if !born.IsZero() && born.Before(saved.Born) || hasCompressedSuffix(at.name) && f.beginsWithOldText(at) {
		f.Notify(OldLinesMessage(at.name, f.Path))
	}
}

// OldLinesMessage returns the warning for a rotated file that is sent although it has lines from before the first start.
func OldLinesMessage(name, log string) string {
	return fmt.Sprintf("%s was rotated before omnibus first saw %s, and has changed since, so all of it is sent, also its old lines: "+
		"if these were sent before, they are sent twice", name, log)
}

// beginsWithOldText reports whether a file begins like one that was there at the first start.
func (f *Follower) beginsWithOldText(at foundFile) bool {
	inventory := f.unsent.inventory
	if f.Neighbors != nil {
		inventory = f.Neighbors.Inventory
	}
	_, head, err := readText(at, true, headBytes)
	if err != nil || inventory == nil {
		return false
	}
	state := inventory.State()
	return slices.ContainsFunc(state.Texts, func(text knownText) bool {
		return text.Modified < state.Since && text.Bytes > 0 && headOf(head, text.Bytes) == text.Head
	})
}
