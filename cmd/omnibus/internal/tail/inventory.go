package tail

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

const (
	// spareTexts is the least number of texts that are remembered although no file has them.
	spareTexts = 32
	// reportInterval is the least time between two warnings about one name.
	reportInterval = time.Hour
	messagesMax    = 1000
)

// Inventory checks the result of following, without relying on the order of files or on their modification times. Its invariant: each
// RelatedFile has text that was there at the first start, was read, or was reported. It is safe for concurrent use.
type Inventory struct {
	// Warning returns the message about a file that is named after a log.
	Warning func(name, log string) string
	notify  func(string)

	mu       sync.Mutex
	state    InventoryState
	messages []string             // since the last complete check
	earlier  []string             // those before it, which may have followed its listing
	reported map[string]time.Time // by name
	newest   int64                // the last modification time that Start has seen; a file server's clock may be ahead
}

// InventoryState is what the next process needs of an Inventory. It is stored as JSON, and is zero before the first start.
type InventoryState struct {
	// Since is the time of the first start, in nanoseconds since 1970. A file whose inode has not changed since is an old one.
	Since int64       `json:"since"`
	Texts []knownText `json:"texts,omitempty"`
	// Capacity is the number of texts that are kept. It never shrinks, because a folder may be absent for a while.
	Capacity int `json:"capacity"`
	// FolderChanged is the latest change time that CheckFolders has reported.
	FolderChanged int64 `json:"folder_changed,omitempty"`
	// ScopeReported is true after ReportScope.
	ScopeReported bool `json:"scope_reported,omitempty"`
}

// ScopeWarning describes the changes that leave no trace, or look exactly like ordinary ones, so that no check can report them afterwards.
const ScopeWarning = "some changes between two reads cannot be detected, and may get no further warning: " +
	"unread lines that are deleted, or moved to another name or folder, are skipped; " +
	"a file that is written again and begins with all of its old text counts as appended to, " +
	"and one that keeps its size and time may count as unchanged; " +
	"lines that are copied to a file that is read are sent again. " +
	"If files are rotated to another folder, name it with --olddir, which needs --follow or a pattern in quotes"

// ReportScope gives ScopeWarning once for each bookmark or journal.
func (s *InventoryState) ReportScope(notify func(string)) {
	if !s.ScopeReported {
		notify(ScopeWarning)
		s.ScopeReported = true
	}
}

// ReadText is the text that was read of a file, and the file's modification time.
type ReadText struct {
	Fingerprint
	Modified time.Time
}

func (t ReadText) known() knownText {
	return knownText{fileVersion: fileVersion{Modified: t.Modified.UnixNano()}, Fingerprint: t.Fingerprint}
}

// NewInventory continues with a stored state.
func NewInventory(state InventoryState, notify func(string)) *Inventory {
	state.Texts = slices.Clone(state.Texts)
	return &Inventory{Warning: unsentMessage, notify: notify, state: state, reported: make(map[string]time.Time)}
}

// State returns the state to store.
func (v *Inventory) State() InventoryState {
	v.mu.Lock()
	defer v.mu.Unlock()
	state := v.state
	state.Texts = slices.Clone(state.Texts)
	return state
}

// Notify passes on a message. The next check does not warn of the files that it names as unsent.
func (v *Inventory) Notify(message string) {
	if saysUnsent.MatchString(message) {
		v.mu.Lock()
		v.messages = append(v.messages[max(0, len(v.messages)-messagesMax):], message)
		v.mu.Unlock()
	}
	v.notify(message)
}

// NotifyOfOldText passes on a message about the text of the first start. The files that it names still get a warning if they grow.
func (v *Inventory) NotifyOfOldText(message string) { v.notify(message) }

var saysUnsent = regexp.MustCompile(`not sent|left out|separate run`)

// Record adds the text of a finished file.
func (v *Inventory) Record(text ReadText) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if text.Bytes > 0 {
		v.state.Texts = append(v.state.Texts, text.known())
	}
}

// RecordGone adds the text of a log that may have been moved away, so that WithMovedFiles finds it.
func (v *Inventory) RecordGone(log SavedFile) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if log.Bytes > 0 {
		v.state.Texts = append(v.state.Texts, knownText{fileVersion: fileVersion{Inode: log.Inode}, Fingerprint: log.Fingerprint})
	}
}

// Start records the files of the first start. It does nothing at later starts.
func (v *Inventory) Start(files []RelatedFile) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.state.Capacity > 0 {
		return
	}
	v.state.Since, v.state.Capacity = time.Now().UnixNano(), spareTexts
	for _, file := range files {
		v.state.Texts = append(v.state.Texts, readOldFile(file))
		v.newest = max(v.newest, file.info.ModTime().UnixNano())
	}
}

// knowsText reports whether a file that was modified after the first start begins like a known text.
func (v *Inventory) knowsText(at foundFile) bool {
	head := at.firstBytes(headBytes)
	crc := headOf(head, headBytes)
	v.mu.Lock()
	defer v.mu.Unlock()
	return hasNumber(head) && at.info.ModTime().UnixNano() > max(v.state.Since, v.newest) &&
		slices.ContainsFunc(v.state.Texts, func(known knownText) bool { return known.Head == crc && !known.MayGrow })
}

func lastChange(info os.FileInfo) int64 {
	if changed := ChangeTime(info); changed != 0 {
		return changed
	}
	return info.ModTime().UnixNano()
}

// readOldFile returns the text of a file from before the first start. One like app-2.log may be another program's log.
func readOldFile(file RelatedFile) knownText {
	text, _, _ := readText(file.foundFile, true, headBytes)
	text.MayGrow = file.name != file.Log && !IsCopyName(file.name, file.Log, false) && !IsBackupName(filepath.Base(file.name), file.Log)
	return text
}

// HasUnchecked reports whether Check would have to read one of the files.
func (v *Inventory) HasUnchecked(files []RelatedFile) bool {
	index := indexTexts(v.State().Texts)
	return slices.ContainsFunc(files, func(file RelatedFile) bool { return !index.versions[versionOf(file.info)] })
}

// Check warns of the files that break the invariant. reading has the texts that were read but not recorded. isRead reports whether a file's
// log was read to its end after the files were listed. complete is false if some file must be checked again.
func (v *Inventory) Check(files []RelatedFile, reading []ReadText, isRead func(RelatedFile) bool) (complete bool) {
	state := v.State()
	index := indexTexts(state.Texts)
	for _, text := range reading {
		index.add(text.known())
	}
	var added []knownText
	complete = true
	for _, file := range files {
		if index.versions[versionOf(file.info)] {
			continue
		}
		text, decided := knownText{}, true
		if file.otherLog {
			text = readOldFile(file)
			text.MayGrow = true
		} else if lastChange(file.info) < state.Since && file.name != file.Log {
			text = readOldFile(file)
			text.MayGrow = text.MayGrow && len(index.byHead[text.Head]) == 0 // a file that was read is no other log
		} else if text, decided = v.checkFile(file, files, index, isRead); !decided {
			complete = false
			continue
		}
		index.add(text)
		added = append(added, text)
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	if complete {
		v.earlier, v.messages = v.messages, nil
	}
	v.state.update(added, files)
	return complete
}

// checkFile warns unless the text of a file is known.
func (v *Inventory) checkFile(file RelatedFile, all []RelatedFile, index *textIndex, isRead func(RelatedFile) bool) (text knownText, decided bool) {
	text, head, err := index.readText(file.foundFile, true)
	if now, statErr := sysfile.Stat(file.name); statErr != nil || file.wasMovedOrDeleted() || now.Size() < text.Size {
		return text, false
	}
	// The warning about an open file is repeated, because its text may be lost when its writer ends.
	text.MayGrow = index.mayGrowTo(text, head) && (file.writer == nil || v.wasJustReported(file))
	known := err == nil && index.contains(text, head) && (!file.ofUnseenLog || index.hasTimeOf(text))
	switch {
	case err == nil && text.Bytes > 0 && file.isHiddenByNamesake():
		v.notify(fmt.Sprintf("%s begins like %s, so it counts as its archive, although it has another modification time: "+
			"if they are from different rotations, its lines may be missing", file.name, trimCompressedSuffix(file.name)))
		return text, true
	case text.MayGrow, known, err != nil && (index.hasVersionOf(file.foundFile) || isBeingCompressed(file.foundFile)):
		return text, true
	case err != nil && mayBeIncomplete(file.foundFile, err), !isRead(file):
		return text, false
	case wasSentCompressed(file.foundFile, index):
		return text, true
	case err == nil && isBeginningOfAnother(file, text.Fingerprint, all):
		if file.IsElsewhere() && ShowsRotation(file.name, file.Log) && !hasTime(head) { // a follower may not look there
			v.notify(fmt.Sprintf("%s is the beginning of a later file of %s, so it counts as a copy: "+
				"if the log got the same lines twice, send it in a separate run", file.name, file.Log))
		}
		return text, true
	}
	if hasGrownToKnownText(file.foundFile, index) {
		return text, false
	}
	text.MayGrow = true
	return text, v.report(file)
}

// hasGrownToKnownText reports whether a file was an incomplete copy when it was listed, or is one that is being read while it grows.
func hasGrownToKnownText(at foundFile, index *textIndex) bool {
	now, err := sysfile.Stat(at.name)
	if err != nil || now.Size() <= at.info.Size() {
		return false
	}
	text, head, err := index.readText(foundFile{name: at.name, info: now}, true)
	return err == nil && (index.contains(text, head) || slices.ContainsFunc(index.byHead[text.Head], func(known knownText) bool {
		return known.IsDistinctive() && known.Bytes >= at.info.Size()
	}))
}

// isBeingCompressed reports whether an archive's original still exists, and is checked in its place.
func isBeingCompressed(at foundFile) bool {
	original, err := sysfile.Lstat(trimCompressedSuffix(at.name))
	return err == nil && hasCompressedSuffix(at.name) && !isUnsupportedArchive(at.name) && !at.isOlderThan(original.ModTime())
}

// mayBeIncomplete reports whether a file that cannot be read may be an archive that is being written.
func mayBeIncomplete(at foundFile, readErr error) bool {
	pauseMax := archiveQuietTime
	if errors.Is(readErr, io.ErrUnexpectedEOF) || at.info.Size() == 0 {
		pauseMax = CopyTimeout
	}
	_, err := sysfile.Lstat(trimCompressedSuffix(at.name))
	return hasCompressedSuffix(at.name) && (err == nil || !isUnsupportedArchive(at.name)) && time.Since(at.info.ModTime()).Abs() < pauseMax
}

// isBeginningOfAnother reports whether the text of a file begins the log, or a longer related file, as that of a copy does.
func isBeginningOfAnother(file RelatedFile, text Fingerprint, all []RelatedFile) bool {
	if text.CRC == 0 {
		text, _ = file.fingerprint()
	}
	begins := func(name string) bool { return file.name != name && (&foundFile{name: name}).hasPrefix(&text) }
	return begins(file.Log) || begins(file.Log+copySuffix) || slices.ContainsFunc(all, func(other RelatedFile) bool {
		if other.Log != file.Log || other.name == file.name || !other.hasPrefix(&text) {
			return false
		}
		more, _ := other.bytesAfter(text.Bytes)
		return more > 0
	})
}

// wasSentCompressed reports whether the compressed bytes of a file are a known text.
func wasSentCompressed(at foundFile, index *textIndex) bool {
	if !hasCompressedSuffix(at.name) {
		return false
	}
	text, head, err := index.readText(at, false)
	return err == nil && index.contains(text, head)
}

// report warns of a file unless a recent message has named it. It returns false if the warning must wait.
func (v *Inventory) report(file RelatedFile) bool {
	v.mu.Lock()
	named := slices.ContainsFunc(slices.Concat(v.earlier, v.messages), func(message string) bool { return namesFile(message, file.name) })
	due := !named && time.Since(v.reported[file.lastPath()]) > reportInterval
	if due {
		if len(v.reported) == messagesMax {
			clear(v.reported)
		}
		v.reported[file.lastPath()] = time.Now()
	}
	v.mu.Unlock()
	switch {
	case !due:
	case file.writer != nil:
		v.notify(file.writer.warning(file.foundFile))
	case file.earlier:
		v.notify(EarlierFileMessage(file.name))
	default:
		v.notify(v.Warning(file.name, file.Log))
	}
	return named || due
}

func (v *Inventory) wasJustReported(file RelatedFile) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	return time.Since(v.reported[file.lastPath()]) <= reportInterval
}

func unsentMessage(name, log string) string {
	if name == log {
		return name + " has text that no run has read, and is not among the files: if it should be sent, list it too, or use a pattern in quotes"
	}
	return fmt.Sprintf("%s may have lines of %s, and is not sent, because no rotation leads to it: if the topic lacks them, move it elsewhere, "+
		"and send the missing ones in a separate run; if the logger continues in new files, use a pattern that matches all of them", name, log)
}

func namesFile(message, path string) bool {
	return slices.ContainsFunc([]string{" ", ",", ":", ";"}, func(end string) bool { return strings.Contains(" "+message+" ", " "+filepath.Clean(path)+end) })
}
