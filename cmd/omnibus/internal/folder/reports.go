package folder

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// textHead is the length and checksum of the first headBytes of a text.
type textHead struct {
	bytes int64
	crc   uint32
}

func headOfSum(sum tail.Fingerprint) textHead { return textHead{min(sum.Bytes, headBytes), sum.Head} }

// sentText is the text that was sent from an entry's file.
type sentText struct {
	entry *fileEntry
	path  string
	sum   tail.Fingerprint
	gone  bool
}

// reportRepeated warns if a new file may be an edited or copied one, whose lines are then sent twice.
func (a *fileMatcher) reportRepeated(added *fileEntry, f *file) {
	var message string
	if text, found := a.findSentText(f); found {
		if message = notACopyMessage(f.path, text.path, text.sum.Bytes); text.gone {
			text.entry.replaced, message = true, message+missingEnd(text.entry)
		}
	}
	for _, e := range a.family[f.path] {
		if e.Path != f.path || e.isAtPath() || e.Closed || e.replaced || e.Lines == 0 && e.From == 0 && !e.willBeFinished() {
			continue
		}
		if e.replaced = true; message != "" {
			message += missingEnd(e)
		} else if e.willBeFinished() {
			message = f.path + " was replaced before it was read to its end, and both files are sent: if it was edited, lines are sent twice"
		} else {
			message = fmt.Sprintf("%s no longer has the text that was read, and is sent from the beginning: if it was edited, lines are sent twice; "+
				"any lines that it had after line %d before may be missing; if it was rotated to another folder, add --olddir for later rotations, "+
				"and send from there only what the topic lacks", f.path, e.Lines)
		}
	}
	for _, e := range a.family[f.path] {
		if message == "" && e.Path == f.path && e.Closed && e.Stopped && e.Lines > 0 {
			e.Stopped = false
			message = fmt.Sprintf("an earlier %s had stopped at bad input: if this is its correction, up to %d lines are sent twice", f.path, e.Lines)
		}
		if message == "" && e.From > 0 && a.hasRotationRelation(e.Path, f.path, tail.CompressedForm) {
			message = fmt.Sprintf("%s may be the decompressed form of %s, which --from-end has skipped: it is sent from its beginning", f.path, e.Path)
		}
	}
	for _, e := range a.candidateLogsFor(f) {
		named := len(e.Earlier) > 0 && f.hasRelation(tail.Suffixed, e.Path) || e.Lines > 0 && f.hasRelation(tail.CompressedForm, e.Path)
		if message == "" && named && len(a.readFirstBytes(f)) > 0 {
			message = fmt.Sprintf("%s has the name of a rotated file of %s, but other text than was sent, so it is sent from its beginning: "+
				"if it was edited, lines are sent twice", f.path, e.Path)
		}
	}
	for _, e := range a.vanished {
		if message == "" && e.held != nil && e.Pending && e.isArchiveOf(f) {
			message = fmt.Sprintf("%s may be another form of %s, which is finished although it is deleted: if so, its lines are sent twice", f.path, e.Path)
		}
	}
	if renamed := a.movedFrom[f.path]; message == "" && renamed != nil && renamed.Lines > 0 {
		message = tail.EditedWithBackup(a.tailConfig(f.path, ""), renamed.Path)
	}
	if message == "" {
		message = cmp.Or(a.sameHeadWarning(f), a.backupNameWarning(f))
	}
	if edited := a.sampleNewFile(added, f); message == "" {
		message = cmp.Or(a.resentLinesWarning(f), edited, a.sameInodeWarning(added, f))
	}
	if message == "" && !a.fromEnd && a.hasBookmark(f.path) {
		message = fmt.Sprintf("%s has the bookmark of another command, and is sent from its beginning: if that command has the same topic, "+
			"lines are sent twice; put patterns in quotes, so that a command always gets the same arguments", f.path)
	}
	if message == "" && f.Size > 0 && f.time().Before(a.forgotten) {
		message = f.path + " is older than files that were gone for a day, and are forgotten: it is sent from its beginning; " +
			"if it is one of them, lines are sent twice"
	}
	if message != "" {
		a.Notify(message)
	} else {
		a.reportOwnKeys(f)
	}
}

// resentLinesWarning compares a new file with the other files of the log whose name it has, if some of that log was sent.
func (a *fileMatcher) resentLinesWarning(f *file) string {
	logs := slices.Concat(a.candidateLogsFor(f), a.family[f.path])
	i := slices.IndexFunc(logs, func(e *fileEntry) bool {
		return (e.Lines > 0 || len(e.Earlier) > 0) && (e.Path == f.path || tail.IsCopyName(f.path, e.Path, true))
	})
	if i < 0 {
		return ""
	}
	config := a.tailConfig(logs[i].Path, "")
	config.Neighbors.Snapshot = a.listingWhileUnchanged(config.Path)
	a.mu.Unlock()
	defer a.mu.Lock()
	return tail.ResentLines(config, f.path)
}

// missingEnd is the end of a message that replaces the one about a file that is gone.
func missingEnd(gone *fileEntry) string {
	return fmt.Sprintf("; any lines after line %d of the file that is gone may be missing", gone.Lines)
}

// sameHeadWarning returns a warning if a file begins with the same headBytes as one that was sent, and else "". It must follow findSentText.
func (a *fileMatcher) sameHeadWarning(f *file) string {
	if len(a.sent) == 0 || f.Size < headBytes && !tail.HasCompressedName(f.path) {
		return ""
	}
	var sum tail.Fingerprint
	sum.Add(a.readFirstBytes(f))
	if texts := a.sent[headOfSum(sum)]; len(texts) > 0 && sum.IsDistinctive() {
		return tail.NotACopy(f.path, texts[len(texts)-1].path, sum.Bytes)
	}
	return ""
}

// backupNameWarning returns a warning if a new file like app.log.old may belong to a log that was read. logrotate gives such a name to a
// log that the logger has recreated during a rotation. The same holds for a rotated file with another kind of name than the earlier ones.
func (a *fileMatcher) backupNameWarning(f *file) string {
	logs := slices.DeleteFunc(a.candidateLogsFor(f), func(log *fileEntry) bool { return len(log.Earlier) == 0 || !tail.IsCopyName(f.path, log.Path, true) })
	folder, name := filepath.Split(f.path)
	for end := len(name) - 1; end > 0; end-- {
		prefix := f.path[:len(folder)+end]
		log := a.byPath[prefix]
		if log == nil && name[end] == '.' && prefix+".log" != f.path { // app.1.log.backup
			log = a.byPath[prefix+".log"]
		}
		if log != nil && (log.Lines > 0 || len(log.Earlier) > 0) && tail.IsBackupName(name, name[:end]) {
			logs = append(logs, log)
		}
	}
	if f.Size == 0 || len(logs) == 0 {
		return ""
	}
	return fmt.Sprintf("%s is named after %s, but is sent as a separate file, with its own path: if it has lines of that file, "+
		"they may be out of order or sent twice; exclude such names if they are copies", f.path, logs[0].Path)
}

// reportAssumedCopy warns of a file that is skipped although no rotation of its log was seen. wget gives new files such names. An archive
// is expected of a log, and of any file whose whole text and time it has. length is that of its text.
func (a *fileMatcher) reportAssumedCopy(f *file, length int64, log *fileEntry) {
	if !tail.HasCompressedName(f.path) || !tail.HasLogName(log.Path) && (length < log.Part.Bytes || !f.hasCopiedTime(log.Modified)) {
		a.notifyOnce(fmt.Sprintf("%s has only lines of %s and the name of its copy, so they are sent once: "+
			"if they are new records, put them in a new file with another name", f.path, log.Path))
	}
}

// findSentText returns a text that was sent, and with which a file begins. Separate logs often begin with the same few lines, so these
// count only if their file has just vanished, or if the new file has nothing else or a name like app.log.bak.
func (a *fileMatcher) findSentText(f *file) (_ sentText, found bool) {
	if a.sent == nil {
		a.indexSentTexts()
	}
	if len(a.sent) == 0 || f.Size == 0 {
		return sentText{}, false
	}
	var sum tail.Fingerprint
	head := a.readFirstBytes(f)
	for line := range bytes.Lines(head) {
		sum.Add(line)
		texts := a.sent[headOfSum(sum)]
		for _, text := range texts[max(0, len(texts)-sentComparedMax):] {
			verdict, _ := a.compareContent(f, head, text.sum)
			if verdict == textEqual || verdict == textLonger && (text.gone || text.sum.IsDistinctive() || extendsName(f.path, text.path)) {
				return text, true
			}
		}
	}
	return sentText{}, false
}

// extendsName reports whether a path is like app.log.bak or app.2.log.1 for the original app.log.
func extendsName(path, original string) bool {
	ending := filepath.Ext(original)
	rest, found := strings.CutPrefix(path, strings.TrimSuffix(original, ending))
	return found && strings.HasPrefix(rest, ".") && strings.Contains(rest, ending+".")
}

// sentComparedMax limits the texts with the same head that are compared with a new file. The result is only for a message.
const sentComparedMax = 4

func (a *fileMatcher) indexSentTexts() {
	a.sent = make(map[textHead][]sentText)
	var gone []sentText
	add := func(text sentText) { a.sent[headOfSum(text.sum)] = append(a.sent[headOfSum(text.sum)], text) }
	for _, e := range a.entries {
		for _, earlier := range e.Earlier {
			add(sentText{e, e.Path, earlier.Part.Fingerprint, false})
		}
		switch {
		case e.Lines == 0:
		case !e.Closed && (!e.isAtPath() || a.matched[e.Path] == nil):
			gone = append(gone, sentText{e, e.Path, e.Part.Fingerprint, true})
		default:
			add(sentText{e, e.Path, e.Part.Fingerprint, false})
		}
	}
	for _, text := range gone { // last, so that they are compared
		add(text)
	}
}

// reportSentByOtherEntry warns if a log's finished file was sent under another path, or has such a file's text. logback renames a log to a temporary
// name, which may match, before it compresses it. It must be called with runner.mu held.
func (s *readSession) reportSentByOtherEntry() {
	for _, e := range s.entries {
		returned := e.Closed && e.Part.Inode == s.at.Part.Inode && !e.Part.Born.IsZero() && e.Part.Born.Equal(s.at.Part.Born)
		if e.Path != s.at.Path && e.Lines > 0 && (returned || e.Part.Fingerprint == s.at.Part.Fingerprint && (e.Closed || s.view.matched[e.Path] == nil)) {
			s.notifyOnce(fmt.Sprintf("a rotated file of %s has the text of %s, which has disappeared: if it is that file, up to %d lines are sent twice", s.at.Path, e.Path, e.Lines))
			return
		}
	}
}

// reportGone says what is known about the end of a file that is gone, and could not be read once more.
func (s *readSession) reportGone() {
	_, absent := sysfile.Stat(s.at.Path)
	moved := s.findContinuation()
	updated := s.at.Pending && s.at.Part.Bytes > 0 && s.at.Part.BeginsFile(s.at.Path)
	mayHaveGrown := s.Follow || s.followed || tail.MayBeActiveLog(s.at.Path, s.at.Modified) && !tail.IsNearby(&s.listings, s.at.Path, s.Olddir, s.at.Part)
	s.mu.Lock()
	defer s.mu.Unlock()
	if mayHaveGrown && !s.single {
		s.inventory.RecordGone(s.at.Part)
	}
	switch e := s.entry; {
	case s.stopped && s.at.Lines == 0 && absent == nil:
		s.Notify(s.at.Path + " was replaced after it had stopped at its first record: unless the new file is its correction, its lines are missing")
		s.unchecked++
	case moved.Certain && s.at.Part.Bytes == 0 && s.isReadByNextEntry():
	case moved.Certain:
		s.Notify(fmt.Sprintf("%s has grown and was moved to %s, which does not match: %s are not sent", s.at.Path, moved.Name, linesAfter(s.at.Lines)))
		s.losses = append(s.losses, s.at.lossOfRest(moved.Name))
	case updated:
		s.Notify(s.at.Path + " was replaced before it was read to its end, by a file with the same beginning: lines that only the old file had are missing")
		s.unchecked++
	case s.at.Pending || s.stopped || absent != nil && e.hadUnreadText():
		message := fmt.Sprintf("%s was deleted, moved away or overwritten before it was read to its end: %s are not sent", s.at.Path, linesAfter(s.at.Lines))
		if s.stopped && s.at.Lines > 0 {
			message += "; if another file is its correction, they are sent from there, and the earlier ones twice"
		}
		s.Notify(message)
		s.losses = append(s.losses, s.at.lossOfRest(s.at.Path))
	case moved.Rewritten:
		s.Notify(tail.TouchedMessage(moved.Name))
		s.unchecked++
	case moved.Name != "":
		s.Notify(fmt.Sprintf("%s may have grown and become %s, which does not match: if so, %s are not sent", s.at.Path, moved.Name, linesAfter(s.at.Lines)))
		s.unchecked++
	case e.replaced || e.Seen != pathState{} && e.Seen.Inode != s.at.Part.Inode: // it was finished under another name
		s.reportLaterRotations()
	case s.at.Part.Bytes > 0 && !s.single && (mayHaveGrown || len(e.Earlier) > 0 || s.at.Modified.After(s.at.Part.Since)): // it was expected to grow, or has grown before
		s.Notify(tail.RemovedMessage(s.at.Path, s.at.Lines))
		s.unchecked++
	default:
		s.reportLaterRotations()
		s.unchecked++
	}
}

// isReadByNextEntry reports whether the next log at the session's path begins with the session's file, as its rotated file. It must be
// called with runner.mu held.
func (s *readSession) isReadByNextEntry() bool {
	next := s.byPath[s.at.Path]
	return next != nil && next.Part.IsSameFile(s.at.Part.LocationHints)
}

// lossOfRest returns the loss of the lines that are not stored.
func (p *progress) lossOfRest(path string) tail.DataLoss {
	loss := tail.DataLoss{File: path, From: p.Part.Bytes, FromLine: p.Lines + 1, Why: "deleted before it was read"}
	if p.Lines == 0 { // Part has only the text that identifies the file
		loss.From = p.From
	}
	return loss
}

func linesAfter(line uint64) string {
	if line == 0 {
		return "its lines"
	}
	return fmt.Sprint("its lines after line ", line)
}

// reportLaterRotations warns if a log was rotated after its file that is gone, because further files may have expired with that. It
// must be called with runner.mu held.
func (s *readSession) reportLaterRotations() {
	if !s.entry.replaced && slices.ContainsFunc(s.view.rotated[s.at.Path], func(f *file) bool {
		return f.time().After(s.at.Modified) && tail.IsCopyName(f.path, s.at.Path, true)
	}) {
		s.Notify(s.at.Path + " was rotated since it was last read, and the file of that time is gone: later ones may be missing too; " +
			"configure the logger to keep more files")
	}
}

// reportUnsavedRemovals names the files that were removed since the last save, because the next run may not know them.
func (r *runner) reportUnsavedRemovals() {
	for _, e := range r.entries {
		if e.isFreeSlot() || e.dormant || e.Part.Bytes == 0 {
			continue
		}
		if _, err := sysfile.Lstat(e.Path); e.isAtPath() && err != nil || e.Gone.After(r.saving.at) {
			r.Notify(e.Path + " was removed or renamed while the progress could not be saved: its lines may be missing")
		}
	}
}

// reportEmptyLogGone warns if a log that was empty has left its path without a rotation. It has no text by which it could be found.
func (a *fileMatcher) reportEmptyLogGone(e *fileEntry) {
	switch seen := e.Seen; {
	case e.running || e.single && !a.Once || seen.Inode == 0 || seen.Size > 0 || seen.Inode == e.now.Inode || seen.Rotated != e.now.Rotated:
	case !e.Followed && !tail.MayBeActiveLog(e.Path, seen.time()):
	case seen.Inode == e.Part.Inode && (e.held != nil || e.renamed != ""): // it will be read
	case seen.Inode != e.Part.Inode && e.now.Inode != 0: // the follower reports it
	case a.matchesInode(seen.Inode): // it is sent under its new name
	default:
		a.notifyOnce(tail.EmptyLogGoneMessage(e.Path))
	}
}

// reportOldFiles names the rotated files of the first start that do not match.
func (r *runner) reportOldFiles() {
	files := slices.DeleteFunc(r.relatedFiles(nil), func(f tail.RelatedFile) bool {
		e := r.byPath[f.Log]
		return !f.ModTime().Before(r.since) || e != nil && e.Part.Bytes > 0 && e.Part.Inode != e.now.Inode && !f.ModTime().Before(e.Part.Since) // these are sent
	})
	var links []string
	for path, e := range r.byPath {
		if e.link {
			links = append(links, path)
		}
	}
	if message := tail.OldFilesMessage(files, r.selection.includes, links...); message != "" {
		r.inventory.NotifyOfOldText(message)
	}
}

// reportOtherOwner checks the logs of the first start.
func (r *runner) reportOtherOwner() {
	logs := slices.DeleteFunc(slices.Sorted(maps.Keys(r.byPath)), func(path string) bool {
		return !r.Follow && !tail.MayBeActiveLog(path, r.byPath[path].now.time())
	})
	tail.ReportOtherOwner(logs, r.Notify)
}

// sendsPaths reports whether records have the path of their file.
func (r *runner) sendsPaths() bool { return r.PathKey || r.PathHeader != "" }

// reportChangedKey must be called before lines are stored.
func (s *readSession) reportChangedKey() {
	switch previous := tail.UnescapePath(s.at.PreviousKey); {
	case previous == "" || previous == s.at.Path:
	case s.PathKey:
		s.notifyOnce(fmt.Sprintf("%s was sent with the key %s, and its lines after line %d have another key: consumers may get them out of order",
			s.at.Path, previous, s.at.Lines))
	case s.PathHeader != "":
		s.notifyOnce(fmt.Sprintf("%s was renamed from %s, so its lines after line %d have the new path in their header", s.at.Path, previous, s.at.Lines))
	}
	s.at.PreviousKey = ""
}

// reportDecompressedRecord warns if a raw record is decompressed only because of its name. A list of files would send its bytes.
func (s *readSession) reportDecompressedRecord() {
	ending := filepath.Ext(s.at.Path)
	if s.Input.Format == "raw" && !s.Input.NoDecompress && s.at.Lines == 0 && tail.HasCompressedName(s.at.Path) && ending != ".gz" && ending != ".zst" {
		s.notifyOnce(ending + " files are decompressed before they are sent: to send their bytes, use --no-decompress and another --resume=DIR")
	}
}

// reportTouched warns if a file may have been overwritten with the same text.
func (s *readSession) reportTouched() {
	if s.touchedAt > 0 && s.touchedAt == s.at.Seq {
		s.Notify(tail.TouchedMessage(s.at.Path))
	}
}

// reportUnfollowedRotation warns of a rotated file that may have lines which were not read, for a format whose rotations are not followed.
// It must be called with runner.mu held.
func (r *runner) reportUnfollowedRotation(e *fileEntry) {
	for _, f := range r.view.rotated[e.Path] {
		if !f.matched && f.Size > 0 && f.time().After(e.Modified) && f.hasRelation(tail.Suffixed, e.Path) {
			r.notifyOnce(fmt.Sprintf("%s may have lines of %s that were not sent: with this format, rotations are not followed; "+
				"send only those lines of it in a separate run", f.path, e.Path))
		}
	}
}

// unsettledMax is how long a file that must be complete may keep changing before that is reported.
const unsettledMax = 10 * time.Second

// isSettled reports whether a file has stopped changing, and warns if it does not.
func (r *runner) isSettled(e *fileEntry) bool {
	settled := time.Since(e.changed) > settleTime || time.Since(e.now.time()) > settleTime
	if !settled && time.Since(e.changing) > unsettledMax {
		r.notifyOnce(fmt.Sprintf("%s keeps changing, and this format needs complete files: it is read when it has not changed for a second", e.Path))
	}
	return settled
}

// reportDanglingLinks names the matching links that have never had a target. It must be called with runner.mu held.
func (r *runner) reportDanglingLinks(v *folderSnapshot) {
	for _, link := range v.dangling {
		if v.matches(link) && !r.selection.excludes(link) && v.errors[link] == nil && len(r.family[link]) == 0 {
			r.notifyOnce(link + " is a symbolic link without a target: nothing is sent for it until that exists")
		}
	}
}

// reportChangeDuringScan warns if a new file has lost its text between the snapshot and its identification.
func (a *fileMatcher) reportChangeDuringScan(e *fileEntry, f *file) {
	now, err := sysfile.Stat(f.path)
	if err != nil || f.Size == 0 || a.fromEnd || tail.Inode(now) == f.Inode && now.Size() >= f.Size {
		return
	}
	if e.Part.Inode == tail.Inode(now) && (e.Part.Bytes == 0 || e.Part.BeginsFile(f.path)) {
		a.Notify(fmt.Sprintf("%s had %d bytes, and was truncated or replaced before it was opened: they may be missing", f.path, f.Size))
	}
}
