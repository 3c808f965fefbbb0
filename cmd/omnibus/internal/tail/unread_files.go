package tail

import (
	"cmp"
	"fmt"
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// The search for the next file knows only some names and folders. This file checks its result by other means: a file that may
// have been the log between the last file and the next one, by its times and its name, is read or reported.

// reportUnreadFiles warns of files that may have been the log between the last file and next, and are not read.
func (f *Follower) reportUnreadFiles(next foundFile) {
	find := f.findUnreadFiles
	if saved := next.part; saved != nil && saved.Bytes == 0 && !saved.Since.IsZero() {
		find = f.findCopiesOfEmptyLog
	} else if f.last == nil || saved != nil || f.last.target != f.linkTarget() {
		return
	}
	defer func(unsure error) { f.searchErr = unsure }(f.searchErr)
	hasReplacedNext := func(name string) bool { return trimCompressedSuffix(name) == next.name && next.wasMovedOrDeleted() }
	if names := f.confirmMissingFiles(func() string { return strings.Join(slices.DeleteFunc(find(next), hasReplacedNext), " ") }); names != "" {
		f.Notify(fmt.Sprintf("these files look like rotated logs from before %s, but are not sent, because of their name, folder or format, or "+
			"because they are links or damaged; if they belong to the log, send the lines that the topic lacks in a separate run, without --follow and --resume: %s", next.name, names))
	}
}

// findUnreadFiles returns the names for reportUnreadFiles.
func (f *Follower) findUnreadFiles(next foundFile) (names []string) {
	gap := rotationGap{Follower: f, from: f.last.info.ModTime(), lastBorn: f.last.born, next: next}
	rotated, nearby := f.listRotated(), f.listNearby(gap.from)
	read := f.namedLike(nameAt(rotated, indexOfFile(rotated, *f.last)), rotated)
	links := f.listLinks(nearby)
	nearby = append(nearby, links...)
	known := append(slices.Clip(read), next, foundFile{name: f.Path})
	slices.SortStableFunc(nearby, func(a, b foundFile) int { return a.info.ModTime().Compare(b.info.ModTime()) })
	own := nameAt(nearby, indexOfFile(nearby, *f.last))
	if own != "" {
		gap.shape, known = f.nameShape(filepath.Base(own)), append(known, foundFile{name: own})
		unordered := !f.belongsToLog(foundFile{name: own})
		gap.copied = unordered && gap.shape != "" && creationTime(filepath.Dir(f.resolved)).After(f.last.since)
		if unordered && hasCompressedSuffix(own) && !gap.from.Before(creationTime(own)) {
			gap.from = f.last.since // it has the time of its compression
		}
	}
	for _, at := range nearby {
		plain := trimCompressedSuffix(at.name)
		switch {
		case at.name == own, !gap.mayHaveHad(at):
		case at.info.Size() == 0:
			if plain != at.name && indexOfName(nearby, plain) < 0 { // no compression leaves 0 bytes
				names = append(names, at.name)
			}
		case indexOfName(read, at.name) >= 0:
			if f.isPassedOver(at, next, f.last.order) && !f.isKnownText(at, withoutName(known, at.name)) {
				names = append(names, at.name)
			}
		case f.isRotated(filepath.Base(at.name)) && filepath.Dir(at.name) == filepath.Dir(f.resolved) && indexOfName(links, at.name) < 0 &&
			indexOfName(rotated, at.name) < 0:
			// excludeOtherLogs has ruled it out
		case at.name == f.Path+copySuffix: // isCopyPending reports it
		case f.Neighbors != nil && f.Neighbors.Selects(at.name), f.isOwnFile(at.name):
		case !f.resemblesRotated(filepath.Base(at.name)) && hasRotatedFileIn(nearby, at): // another log
		case !f.isKnownText(at, known):
			names = append(names, at.name)
		}
	}
	return names
}

// findCopiesOfEmptyLog is findUnreadFiles for a log that had no text so far. It finds files like app.log.bak that were written since.
func (f *Follower) findCopiesOfEmptyLog(next foundFile) (names []string) {
	gap := rotationGap{Follower: f, from: next.part.Since, next: next}
	rotated, nearby := f.listRotated(), f.listNearby(gap.from)
	for _, at := range nearby {
		switch {
		case f.isRotated(filepath.Base(at.name)) && (next.name == f.Path && indexOfName(rotated, at.name) >= 0 || !f.isPassedOver(at, next, next.part.RotationOrder)):
		case !strings.HasPrefix(at.name, f.resolved+".") && (!gap.mayHaveHad(at) || hasRotatedFileIn(nearby, at)):
		case at.info.ModTime().Before(next.part.Since), at.isSameFile(next), at.name == f.Path+copySuffix, f.isOwnFile(at.name):
		case f.Neighbors != nil && f.Neighbors.Selects(at.name):
		case !at.isEmpty() && !at.isPrefixOfAny([]foundFile{next, {name: f.Path}}):
			names = append(names, at.name)
		}
	}
	return names
}

// isPassedOver reports whether a rotated file ended before the next file, and is neither known, nor reported, nor about to be read.
// It does not rely on the order of the names.
func (f *Follower) isPassedOver(at, next foundFile, order RotationOrder) bool {
	separate := f.Neighbors != nil && (f.Neighbors.Selects(at.name) || f.mayBeSelectedLog(at) || HasInstanceNumber(filepath.Base(at.name)))
	if separate || order.Untimed || !at.info.ModTime().Before(next.info.ModTime()) ||
		slices.ContainsFunc(slices.Concat(next.skipped, next.later, f.reportedOrder), at.isSameFile) {
		return false
	}
	head, _ := at.headFingerprint()
	return !slices.Contains(order.Older, head.Head) &&
		!slices.ContainsFunc(f.finished.get(), func(file FinishedFile) bool { return file.isSameFile(at) || file.Bytes > 0 && file.matches(at) })
}

func withoutName(list []foundFile, name string) []foundFile {
	return slices.DeleteFunc(slices.Clone(list), func(at foundFile) bool { return at.name == name })
}

// rotationGap is the time between the end of the last file and the next file.
type rotationGap struct {
	*Follower
	from     time.Time
	lastBorn time.Time // zero if unknown
	next     foundFile
	shape    string // of the last file's present name, or ""
	// copied is set if that name has no order, and the folder was copied since the file was opened, perhaps without its times.
	copied bool
}

// mayHaveHad reports whether a file may have been the log in that time. The less its name shows, the more its times must.
func (g *rotationGap) mayHaveHad(at foundFile) bool {
	base, modified := filepath.Base(at.name), at.info.ModTime()
	rotated := g.resemblesRotated(base) || IsBackupName(base, g.resolved) || g.shape != "" && g.nameShape(base) == g.shape
	if at.name == g.resolved || !rotated && !strings.Contains(base, g.stem()) && !g.isOnlyADate(base) || g.isRotatedFileOfOtherLog(at.name) {
		return false
	}
	if g.copied && g.nameShape(base) == g.shape {
		return true
	}
	born := creationTime(at.name)
	if !rotated || base == filepath.Base(g.resolved) || HasInstanceNumber(base) && g.isNumbered(base) && g.nameShape(base) != g.shape && !born.IsZero() { // it must have begun and ended in the gap
		return born.After(g.from) && modified.After(g.from) && !modified.After(g.endFor(base))
	}
	compressedLater := (hasCompressedSuffix(base) || g.isConverted(at.name)) && g.next.name == g.Path
	afterCopy := g.lastBorn.Add(overlapMax).After(g.from) // if the last file is a copy, the log is older than that
	later := modified.After(g.from) && (born.IsZero() || afterCopy || born.Add(overlapMax).After(g.from)) ||
		!hasCompressedSuffix(base) && !g.lastBorn.IsZero() && born.After(g.lastBorn) // a modification time may have been set
	return later && (compressedLater || !modified.After(g.next.info.ModTime()))
}

// endFor returns the latest time at which a file with this name can have got the log's text. If it is a copy, the next file may have been
// truncated at any time since its creation.
func (g *rotationGap) endFor(name string) time.Time {
	if !slices.Contains(runtimeEndings, filepath.Ext(name)) && !g.isNumbered(name) {
		return g.next.info.ModTime()
	}
	return creationTime(g.next.name)
}

var (
	backupWord     = regexp.MustCompile(`(?i)(^|\PL)(bak|bkp?|backup|old|orig|copy|saved?|prev|archive)(\PL|$)`)
	runtimeEndings = []string{".pid", ".lock", ".lck", ".swp"}
)

// IsBackupName reports whether a name is like app.bak or old-app.log, for a log like app.log.
func IsBackupName(name, log string) bool {
	before, after, found := strings.Cut(name, stemOf(log))
	return found && backupWord.MatchString(before+"."+after)
}

// isConverted reports whether a file has replaced a rotated file under a further ending, such as app.log.1.enc.
func (f *Follower) isConverted(name string) bool {
	original := strings.TrimSuffix(name, filepath.Ext(name))
	if f.isRotated(filepath.Base(name)) || !f.isRotated(filepath.Base(original)) {
		return false
	}
	_, err := sysfile.Lstat(original)
	return err != nil
}

// listLinks returns the symbolic links in the log's folder that lead to other files than the listed ones.
func (f *Follower) listLinks(listed []foundFile) (links []foundFile) {
	folder := filepath.Dir(f.resolved)
	entries, _ := f.dirEntries(folder)
	for _, entry := range entries {
		if entry.Type()&fs.ModeSymlink == 0 {
			continue
		}
		name := filepath.Join(folder, entry.Name())
		info, err := sysfile.Stat(name)
		if link := (foundFile{name: name, info: info}); err == nil && info.Mode().IsRegular() && !slices.ContainsFunc(listed, link.isSameFile) {
			links = append(links, link)
		}
	}
	return links
}

var numberAtStart = regexp.MustCompile(`^[-._][0-9]`)

// resemblesRotated reports whether a name has any text after the log's, or a text that begins with a number before its ending.
func (f *Follower) resemblesRotated(name string) bool {
	rest, named := strings.CutPrefix(trimCompressedSuffix(name), f.stem())
	ending := filepath.Ext(f.resolved)
	return strings.HasPrefix(name, filepath.Base(f.resolved)) || named && numberAtStart.MatchString(rest) && strings.HasSuffix(rest, ending)
}

// isRotatedFileOfOtherLog reports whether a file may be a rotated file of another log, beside it or beside this one.
func (f *Follower) isRotatedFileOfOtherLog(name string) bool {
	return slices.ContainsFunc(RotationSources(filepath.Base(name)), func(source RotationSource) bool {
		return source.Relation != CompressedForm && slices.ContainsFunc([]string{filepath.Dir(name), filepath.Dir(f.resolved)}, func(folder string) bool {
			log := filepath.Join(folder, source.Name)
			_, err := sysfile.Lstat(log)
			followed := f.Neighbors != nil && source.Relation == Suffixed && source.Name != filepath.Base(f.resolved) && f.Neighbors.Selects(log)
			return err == nil && log != f.resolved || followed
		})
	})
}

// hasRotatedFileIn reports whether one of the files has the name of a log with a rotation's ending.
func hasRotatedFileIn(files []foundFile, log foundFile) bool {
	return slices.ContainsFunc(files, func(at foundFile) bool {
		return strings.HasPrefix(at.name, log.name) && slices.Contains(RotationSources(filepath.Base(at.name)), RotationSource{filepath.Base(log.name), Suffixed})
	})
}

// stateName matches the names of journals, of bookmarks and of the files beside them.
var stateName = regexp.MustCompile(`^\.omnibus|\.omnibus(\.lock|\.next)?$`)

// isOwnFile reports whether omnibus writes a file.
func (f *Follower) isOwnFile(name string) bool {
	return stateName.MatchString(filepath.Base(name)) || slices.ContainsFunc(f.Written, func(own string) bool {
		return own != "" && filepath.Base(own) == strings.TrimSuffix(filepath.Base(name), ".lock")
	})
}

// datedFolderDepth is the number of levels of dated folders, as in archive/2026/12/31.
const datedFolderDepth = 3

// listNearby returns the files of the log's folder and of its subfolders, of dated folders within these, and of Olddir with any date.
// It leaves out other folders than the log's if they have not changed since a time.
func (f *Follower) listNearby(since time.Time) []foundFile {
	var folders []string
	if f.Olddir != "" {
		folders, _ = filepath.Glob(datePart.ReplaceAllString(escapeGlob(filepath.Clean(f.Olddir)), "[0-9]*")) // the pattern is valid because of escapeGlob
		folders = slices.DeleteFunc(folders, f.belongsToOtherInstance)
	}
	for _, kind := range f.subfolders() {
		folders = append(folders, kind...)
	}
	for depth, from := 0, 0; depth < datedFolderDepth; depth++ {
		level := folders[from:]
		from = len(folders)
		for _, folder := range level {
			entries, _ := f.dirEntries(folder)
			for _, entry := range entries {
				if entry.IsDir() && datedFolder.MatchString(entry.Name()) {
					folders = append(folders, filepath.Join(folder, entry.Name()))
				}
			}
		}
	}
	slices.Sort(folders)
	list := f.listSiblings(func(string) bool { return true })
	for _, folder := range slices.Compact(folders) {
		if info, err := sysfile.Stat(folder); err == nil && !info.ModTime().Before(since) {
			list = append(list, f.listMatching(folder, func(name string) bool { return strings.Contains(name, f.stem()) || f.isOnlyADate(name) })...)
		}
	}
	return withoutCompressedForms(list)
}

// belongsToOtherInstance reports whether a folder that is named like Olddir is beside another log with this name, as shop-8081/old is
// for shop-8080/old.
func (f *Follower) belongsToOtherInstance(folder string) bool {
	parent := filepath.Dir(folder)
	_, err := sysfile.Lstat(filepath.Join(parent, filepath.Base(f.resolved)))
	return err == nil && DateOf(parent) == "" && parent != filepath.Dir(filepath.Clean(f.Olddir))
}

// datePart leaves out single digits, which may tell two programs apart, as in node1.
var datePart = regexp.MustCompile(`[0-9]{2,}`)

var datedFolder = regexp.MustCompile(`^[-._0-9]+$`)

// isOnlyADate reports whether a name is like 2026-01-31.log or 2026-01-31.log.gz, with the log's ending.
func (f *Follower) isOnlyADate(name string) bool {
	return datedFolder.MatchString(strings.TrimSuffix(trimCompressedSuffix(name), filepath.Ext(f.resolved)))
}

// isKnownText reports whether a file has no text, or that of the last file or of one of known.
func (f *Follower) isKnownText(at foundFile, known []foundFile) bool {
	if read := f.last.sum; read.Bytes > 0 && at.isCopy(*f.last) {
		if more, err := at.bytesAfter(read.Bytes); err != nil || more == 0 { // otherwise the last file was a backup of it
			return true
		}
	}
	return at.isPrefixOfAny(known)
}

// isPrefixOfAny reports whether one of the files begins with all the text of this one.
func (at *foundFile) isPrefixOfAny(known []foundFile) bool {
	head, err := at.headFingerprint()
	return err == nil && slices.ContainsFunc(known, func(other foundFile) bool {
		if !other.hasPrefix(&head) { // a cheap check before reading both
			return false
		}
		all, err := at.fingerprint()
		return err != nil || other.hasPrefix(&all) // an error may mean that it is being compressed
	})
}

// stem returns the log's name without its ending.
func (f *Follower) stem() string { return stemOf(f.resolved) }

func stemOf(log string) string {
	base := filepath.Base(log)
	return cmp.Or(strings.TrimSuffix(base, filepath.Ext(base)), base)
}

var wordRuns = regexp.MustCompile(`[\pL\pN]+`)

// nameShape returns what the names that one rotation gives the log have in common, such as 2026-Dec-31-app.log and
// 2027-Jan-01-app.log.gz. It is "" for the log's own name.
func (f *Follower) nameShape(name string) string {
	if name == filepath.Base(f.resolved) {
		return ""
	}
	return wordRuns.ReplaceAllString(strings.Replace(trimCompressedSuffix(name), f.stem(), "/", 1), "a")
}
