package tail

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/syserr"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

func latest(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

var errNotFound = errors.New("the file does not exist")

// findByFingerprint finds the file that begins with the text read. It looks at the path, among the rotated files, and then among the
// other files in the folder that may hold it. Several files may begin with the same text, as tables do. Then it returns the
// oldest one that changed after part.Since. It never returns the file cut, which lost its text.
//
// It returns ErrRotating if a rotation may have hidden the right file, which would then be taken for gone, or for another one
// with the same text.
func (f *Follower) findByFingerprint(saved *SavedFile, cut os.FileInfo) (at foundFile, err error) {
	if err := f.atomically(func() error { at, err = f.searchFingerprint(saved, cut); return err }); err != nil {
		return foundFile{}, err
	}
	return at, nil
}

func (f *Follower) searchFingerprint(saved *SavedFile, cut os.FileInfo) (foundFile, error) {
	sum := &saved.Fingerprint
	f.searchErr = nil
	newest, _ := sysfile.Stat(f.Path)
	log := foundFile{name: f.Path, info: newest}
	if cut == nil && saved.isUnmodified(log) && log.hasPrefix(sum) {
		return log, nil
	}
	rotated := f.listRotated()
	if sum.mayBeHeader() { // several files may begin with the text
		if f.guessOlddir(rotated, sum, saved.LocationHints) {
			rotated = f.listRotated()
		}
		rotated, _ = f.reorderRotated(rotated, "", saved.identity())
	}
	incomplete := f.searchErr == ErrRotating
	candidates := f.withoutSeparate(f.candidateFiles(saved, f.withoutPredecessors(slices.Clone(rotated), saved), log), saved, log)
	for _, at := range candidates {
		if isUnsupportedArchive(at.name) || cut != nil && os.SameFile(cut, at.info) || !hasCompressedSuffix(at.name) && at.info.Size() < sum.Bytes {
			continue
		}
		if sum.Bytes == 0 && at.name != f.Path { // any later file would match too
			if err := at.withContent(func(io.Reader) error { return nil }); errors.Is(err, fs.ErrPermission) {
				return foundFile{}, err
			}
		}
		if at.hasPrefix(sum) && (f.belongsToLog(at) || !incomplete) {
			if cut == nil && sum.Bytes > 0 && at.predates(saved.Born) && saved.hasInodeOf(log) && log.hasPrefix(sum) {
				continue
			}
			if cut == nil && saved.End == 0 { // the log does not continue a file that has ended
				if at = resolveBackup(at, log, saved, candidates); !f.wasTruncatedAfter(at, rotated, log) {
					at = f.resolveCopy(at, newest)
				}
			}
			at.guessed = f.isUncertainMatch(at, saved, candidates)
			return at, nil
		}
		if (f.belongsToLog(at) || saved.hasInodeOf(at)) && at.wasMovedOrDeleted() {
			return foundFile{}, ErrRotating
		}
	}
	if incomplete {
		return foundFile{}, ErrRotating
	}
	if sum.Bytes > 0 && f.findOlddir(func(at foundFile) bool { return at.hasPrefix(sum) }) {
		return f.findByFingerprint(saved, cut)
	}
	if f.searchErr == ErrRotating || syserr.IsOutOfResources(f.searchErr) {
		return foundFile{}, f.searchErr
	}
	for _, at := range candidates { // it may be one that cannot be read
		if !f.belongsToLog(at) {
			continue
		}
		file, err := sysfile.Open(at.name)
		if errors.Is(err, fs.ErrPermission) || syserr.IsOutOfResources(err) {
			return foundFile{}, err
		}
		file.Close()
	}
	return foundFile{}, errNotFound
}

// candidateFiles returns the files that may be the saved file's, the most likely first. log is the file at the path, if it has an info.
func (f *Follower) candidateFiles(saved *SavedFile, own []foundFile, log foundFile) []foundFile {
	others := slices.DeleteFunc(f.listSiblings(func(string) bool { return true }), func(at foundFile) bool { return f.belongsToLog(at) || !f.mayBeSavedFile(at, log, saved) })
	if log.info != nil {
		own = append(own, log)
	}
	renamed := slices.IndexFunc(others, func(at foundFile) bool {
		return saved.hasInodeOf(at) && !os.SameFile(at.info, log.info) && (!saved.Born.IsZero() || at.name == f.Path+copySuffix) // inode numbers are reused
	})
	exists := renamed >= 0 || slices.ContainsFunc(own, saved.hasInodeOf)
	if !exists && saved.Bytes == 0 && saved.Inode != 0 {
		renamed = slices.IndexFunc(others, func(at foundFile) bool { return f.isArchiveOfEmptyLog(at, saved) })
	}
	changed := slices.DeleteFunc(slices.Clone(own), func(at foundFile) bool {
		return saved.Since.IsZero() || at.info.ModTime().Before(saved.Since) && !saved.wasCompressedTo(at) || at.isEmpty() || f.ranBesideEmptyLog(at, log, saved) ||
			saved.Bytes == 0 && !saved.hasInodeOf(at) && (f.mayBeSelectedLog(at) || f.skipExcludedLog(at, saved.Since)) ||
			exists && saved.precededBy(at)
	})
	if i := slices.IndexFunc(own, saved.hasInodeOf); i >= 0 && len(changed) == 0 && log.info == nil && saved.Bytes == 0 && own[i].info.Size() == 0 {
		return own[i : i+1] // the program has no other file to write to
	}
	if saved.Untimed && saved.Bytes <= headBytes {
		heads := f.readFileHeads(changed)
		changed = slices.DeleteFunc(changed, func(at foundFile) bool { return at.name != f.Path && slices.Contains(saved.Older, heads[at.name].crc) })
	}
	if renamed >= 0 {
		before := 0
		for before < len(changed) && changed[before].name != f.Path && changed[before].info.ModTime().Before(others[renamed].info.ModTime()) {
			before++
		}
		changed = slices.Insert(changed, before, others[renamed])
	}
	switch slices.Reverse(own); {
	case saved.Bytes > 0:
		return slices.Concat(changed, own, others)
	case log.info != nil:
		return append(changed, log)
	}
	return changed
}

// wasCompressedTo reports whether a later archive has the time of a file that was saved empty, and text that no earlier file had. logrotate
// gives it the time from before its scripts, during which the program still writes.
func (p *SavedFile) wasCompressedTo(at foundFile) bool {
	if p.Bytes > 0 || p.Older == nil || p.Born.IsZero() || !hasCompressedSuffix(at.name) ||
		at.info.ModTime().Before(p.Born) || !creationTime(at.name).After(p.Since) {
		return false
	}
	head, err := at.headFingerprint()
	return err == nil && !slices.Contains(p.Older, head.Head)
}

// precededBy reports whether a file is the one before the saved file, and ended in the same tick of the clock. A copy that keeps the
// saved file's time is created later.
func (p *SavedFile) precededBy(at foundFile) bool {
	return at.info.ModTime().Equal(p.Since) && !p.hasInodeOf(at) && (p.Bytes == 0 || !creationTime(at.name).After(p.Since))
}

// belongsToLog reports whether a file is the log or one of its rotated files.
func (f *Follower) belongsToLog(at foundFile) bool {
	return at.name == f.Path || f.isRotated(filepath.Base(at.name))
}

// wasMovedOrDeleted reports whether the file was renamed or deleted since it was found.
func (at *foundFile) wasMovedOrDeleted() bool {
	now, err := sysfile.Stat(at.name)
	return err != nil || !at.isStillSameFile(now, func() time.Time { return creationTime(at.name) })
}

// isStillSameFile reports whether a file is the one that was found. Its inode number may have been reused: then it was created after
// the last change of that one.
func (at *foundFile) isStillSameFile(now os.FileInfo, born func() time.Time) bool {
	return os.SameFile(now, at.info) && (isFileUnchanged(now, at.info) || !born().After(at.info.ModTime()))
}

// hasPrefix reports whether the file begins with the text read.
func (at *foundFile) hasPrefix(sum *Fingerprint) (begins bool) {
	at.withContent(func(text io.Reader) error {
		begins = sum.isPrefixOf(text)
		return nil
	})
	return begins
}

// withContent calls f with the file's text, decompressed. It returns errMoved if the name has become that of another file.
func (at *foundFile) withContent(f func(text io.Reader) error) error {
	file, err := sysfile.Open(at.name)
	if err != nil {
		return err
	}
	defer file.Close()
	at.born = creationTimeOfOpen(file)
	if info, err := file.Stat(); err == nil && at.info != nil && !at.isStillSameFile(info, func() time.Time { return at.born }) {
		return errMoved
	}
	return f(decompress(file, at.name))
}

// errCompressing means that the next file is still being compressed or copied.
var errCompressing = errors.New("a rotated file is being compressed or copied")

// findNextFile finds the file that followed another one. A successor must not be empty. If there may be one that cannot be
// identified yet, it sets f.searchErr.
func (f *Follower) findNextFile(of fileIdentity) (foundFile, bool) {
	f.searchErr = nil
	reads := f.newReadSet()
	newest, err := reads.log.info, reads.missing
	f.trackError(&f.missing, err)
	same := err == nil && os.SameFile(newest, of.info) && (of.born.IsZero() || of.born.Equal(reads.log.born))
	f.watched.record(same)
	if same || err != nil && f.isAtLastTarget(of) {
		return foundFile{}, false
	}
	var list []foundFile
	var copying bool
	f.continueSearch(reads, func() error { // errors are in f.searchErr
		copying, list = f.hasTempCopyFile(of), f.rotatedSuccessors(of)
		if err == nil {
			list = slices.Concat(f.missedLinkTargets(of, newest, list), f.withoutCopiesOfNewLog(list, of, newest), []foundFile{reads.log})
		} else if errors.Is(err, fs.ErrNotExist) {
			list = append(list, f.successorAtLastTarget(of)...)
		}
		return nil
	})
	if f.trackError(&f.unlisted, f.searchErr); f.searchErr != nil {
		return foundFile{}, false
	}
	if (copying || f.hasTempCopyFile(of)) && f.isCopyPending() {
		f.searchErr = errCompressing
		return foundFile{}, false
	}
	i := slices.IndexFunc(list, func(at foundFile) bool {
		return !f.isEmpty(at) && !isUnsupportedArchive(at.name) && !f.isAbandonedArchive(at, of)
	})
	if i < 0 {
		return foundFile{reads: reads}, false
	}
	if f.compressing.checkIncomplete(list[:i+1]) || f.mayBeIncompleteCopy(list[i], of) {
		f.searchErr = errCompressing
		return foundFile{}, false
	}
	next, needsNoReport := list[i], func(at foundFile) bool { return f.isEmpty(at) || !isUnsupportedArchive(at.name) }
	next.skipped, next.later, next.reads = slices.DeleteFunc(list[:i], needsNoReport), slices.DeleteFunc(list[i+1:], f.isEmpty), reads
	return next, true
}

// reportDroppedSuccessors warns of rotated files that were to follow the last file, and no longer do: their order depends on the file
// that it is seen from. next is zero at the end of the log.
func (f *Follower) reportDroppedSuccessors(next foundFile) {
	expected := f.expected
	f.expected = next.later
	for _, at := range expected {
		kept := slices.ContainsFunc(slices.Concat(next.skipped, next.later, []foundFile{next, {info: f.last.info}}), at.isSameFile)
		if now, err := sysfile.Stat(at.name); !kept && at.name != f.Path && err == nil && isFileUnchanged(now, at.info) && !at.isEmpty() &&
			!f.isKnownText(at, []foundFile{{name: f.Path}}) {
			f.Notify(fmt.Sprintf("%s may be left out, because the order of the rotated files is ambiguous: if the topic lacks its lines, "+
				"send it in a separate run", at.name))
		}
	}
}

// rotatedSuccessors returns the rotated files that followed another file.
func (f *Follower) rotatedSuccessors(of fileIdentity) []foundFile {
	if f.isBeingCopied(of) { // before the listing, which may have an incomplete copy
		return nil
	}
	list := f.listRotated()
	own := nameAt(list, indexOfFile(list, of))
	if isUnsupportedArchive(own) && indexOfFile(f.listSiblings(func(name string) bool { return !isUnsupportedArchive(name) }), of) >= 0 {
		own = "" // the file has another name, and this one only has its size
	}
	list, guessed := f.reorderRotated(f.namedLike(own, list), own, &of)
	if slices.ContainsFunc(list, func(at foundFile) bool { return f.heads[at.name].failed && at.wasMovedOrDeleted() }) {
		f.searchErr = ErrRotating
	} else if f.searchErr == nil {
		f.reportGuessedOrder(own, guessed)
	}
	if own != "" {
		i := indexOfName(list, own)
		successors := slices.DeleteFunc(slices.Clone(list[i+1:]), func(at foundFile) bool {
			return f.wasSentBefore(at, list[i], of) || f.skipExcludedLog(at, of.since)
		})
		if f.searchErr == nil && !of.order.Untimed {
			f.reportContradictingTimes(successors)
			f.reportContradictingNames(list, i, successors, of)
		}
		return successors
	}
	if f.sought != of.sum {
		if f.findOlddir(func(at foundFile) bool { return hasInodeAndBirthTime(at, of.info, of.born) || at.isCopy(of) }) {
			return f.rotatedSuccessors(of)
		}
		if f.searchErr == nil {
			f.sought = of.sum
		}
	}
	if f.hasChangedSubfolder(of.info.ModTime()) && f.guessOlddir(list, new(Fingerprint), LocationHints{Since: of.info.ModTime()}) {
		return f.rotatedSuccessors(of)
	}
	return slices.DeleteFunc(list, func(at foundFile) bool {
		return !at.info.ModTime().After(of.info.ModTime()) || f.ranBeside(at, of.since) || f.mayBeSelectedLog(at) || f.skipExcludedLog(at, of.since) ||
			f.isArchiveOfFinished(at, of)
	})
}

// hasInodeAndBirthTime reports whether a file has this inode number and creation time. The number alone is not enough, because the number
// of a deleted file is reused at once.
func hasInodeAndBirthTime(at foundFile, info os.FileInfo, begun time.Time) bool {
	if !os.SameFile(at.info, info) {
		return false
	}
	if begun.IsZero() || begun.Equal(creationTime(at.name)) {
		return true
	}
	return at.wasMovedOrDeleted() // then the creation time is that of the next file
}

// matchesIdentity is hasInodeAndBirthTime for a file whose text is known. Without a creation time, only the text shows whether the inode number was
// reused.
func (at *foundFile) matchesIdentity(info os.FileInfo, begun time.Time, text *Fingerprint) bool {
	if same := hasInodeAndBirthTime(*at, info, begun); !same || !begun.IsZero() {
		return same
	}
	if text.Bytes == 0 {
		return hasCompressedSuffix(at.name) == hasCompressedSuffix(info.Name())
	}
	reused := false // a file that cannot be read counts as the same
	at.withContent(func(now io.Reader) error {
		reused = !text.likelyPrefixOf(now)
		return nil
	})
	return !reused
}

// indexOfFile returns the index of a file in a list, or the index of its copy or compressed form. It returns -1 if there is none.
func indexOfFile(list []foundFile, of fileIdentity) int {
	if i := slices.IndexFunc(list, func(at foundFile) bool { return at.matchesIdentity(of.info, of.born, of.sum) }); i >= 0 {
		return i
	}
	if i := slices.IndexFunc(list, func(at foundFile) bool { return at.isCopy(of) }); i >= 0 && !followsLaterLog(list[i], list, of) {
		return i
	}
	return slices.IndexFunc(list, func(at foundFile) bool { return at.isArchiveOf(of) })
}

// listRotated returns the rotated files, the oldest first.
func (f *Follower) listRotated() []foundFile { return f.withoutIncompleteCopy(f.listAllRotated()) }

// listAllRotated is listRotated with the copy that renamecopy may be writing.
func (f *Follower) listAllRotated() []foundFile {
	f.resolveSymlinks()
	beside := f.listRotatedIn(filepath.Dir(f.resolved))
	var moved []foundFile
	for _, folder := range f.olddirs() {
		moved = append(moved, f.listRotatedIn(folder)...)
	}
	// Files beside the log are from before the rotation had an olddir, unless a cleanup job moves the older ones away.
	if len(beside) > 0 && !slices.ContainsFunc(moved, func(at foundFile) bool { return !at.info.ModTime().Before(beside[0].info.ModTime()) }) {
		return append(moved, beside...)
	}
	return append(beside, moved...)
}

func (f *Follower) listRotatedIn(folder string) []foundFile {
	list := f.listRotatedNames(folder)
	f.reads.record(folder, list)
	return f.sortRotated(withoutCompressedForms(list))
}

func (f *Follower) listRotatedNames(folder string) []foundFile {
	names := make(map[string]bool)
	files := f.listMatching(folder, func(name string) bool { names[name] = true; return true })
	return f.excludeOtherLogs(files, names)
}

// listSiblings returns the files in the log's folder with a wanted name.
func (f *Follower) listSiblings(wanted func(name string) bool) []foundFile {
	return f.listMatching(filepath.Dir(f.resolved), wanted)
}

// listRounds is how often a folder is listed at most, until two listings agree.
const listRounds = 10

// ErrRotating means that rotated files were renamed during a search, or during each listing of their folder.
var ErrRotating = errors.New("the rotated files keep being renamed")

// listMatching returns the files in a folder with a wanted name. It repeats the listing until no file was renamed in between. If the
// result may lack a rotated file, it sets f.searchErr.
func (f *Follower) listMatching(folder string, wanted func(name string) bool) (list []foundFile) {
	var before []foundFile
	for round := range listRounds {
		before, list = list, nil
		entries, err := f.dirEntries(folder)
		if err != nil {
			if errors.Is(err, fs.ErrPermission) { // a log may be readable in a folder that is not
				f.denied = err
			} else if !errors.Is(err, fs.ErrNotExist) {
				f.searchErr = err
			}
			return nil
		}
		for _, entry := range entries {
			if !wanted(entry.Name()) {
				continue
			}
			name := filepath.Join(folder, entry.Name())
			// Not entry.Info: on Windows its size may be outdated, and some volumes give it no identity.
			if info, err := sysfile.Lstat(name); err == nil && info.Mode().IsRegular() && !f.belongsToOtherLog(name, info) {
				list = append(list, foundFile{name: name, info: info})
			}
		}
		if round > 0 && slices.EqualFunc(before, list, func(a, b foundFile) bool {
			return a.name == b.name && a.isStillSameFile(b.info, func() time.Time { return creationTime(b.name) })
		}) {
			return list
		}
	}
	foreign := func(at foundFile) bool { return !f.isRotated(filepath.Base(at.name)) }
	if !sameFiles(slices.DeleteFunc(before, foreign), slices.DeleteFunc(slices.Clone(list), foreign)) {
		f.searchErr = ErrRotating
	}
	return list
}

func sameFiles(a, b []foundFile) bool {
	return slices.EqualFunc(a, b, func(a, b foundFile) bool { return a.name == b.name && os.SameFile(a.info, b.info) })
}

var digits = regexp.MustCompile(`[0-9]+`)

// numbersInName returns the numbers in a name. They may form a date and time.
func numbersInName(text string) (list []int) {
	for _, text := range digits.FindAllString(text, -1) {
		n, _ := strconv.Atoi(text) // the largest int if out of range
		list = append(list, n)
	}
	return list
}
