package tail

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// The log of a second process, app-2.log, and its rotated files have names that a rotation of app.log could give too. This file
// tells them apart by two rules: a file that has rotated files of its own is a log, and one rotation names all files alike.

// excludeOtherLogs returns the rotated files of this log among the files of a folder. names also has those that other followers read.
func (f *Follower) excludeOtherLogs(folder []foundFile, names map[string]bool) []foundFile {
	other := make(map[string]bool)
	for name := range names {
		for _, source := range RotationSources(name) {
			text, behind := f.rotationSuffixOf(source.Name)
			if behind || len(numbersInName(text)) != 1 || !source.IsCertain() {
				continue
			}
			other[source.Name] = true
			if f.isKnownLog(filepath.Join(filepath.Dir(f.resolved), source.Name)) {
				other[name] = true
			}
		}
	}
	return slices.DeleteFunc(folder, func(at foundFile) bool {
		name := filepath.Base(at.name)
		return !f.isRotated(name) || other[name] || f.isNumbered(name) && f.hasRotatedFilesElsewhere(name)
	})
}

// isKnownLog reports whether a path has a file, or had a log that another follower has read.
func (f *Follower) isKnownLog(path string) bool {
	_, err := sysfile.Lstat(path)
	return err == nil || f.Neighbors != nil && f.Neighbors.Tracks(path)
}

// HasRotatedFilesElsewhere reports whether a file like app-2.log has rotated files in a subfolder, or in Config.Olddir.
func HasRotatedFilesElsewhere(config Config) bool {
	f := newFollower(config)
	f.resolved = f.Path
	name := filepath.Base(f.Path)
	return RotationSource{name, Infixed}.IsCertain() && f.hasRotatedFilesElsewhere(name)
}

func (f *Follower) hasRotatedFilesElsewhere(log string) bool {
	folders := slices.Concat(slices.Collect(maps.Values(f.subfolders()))...)
	if f.Olddir != "" {
		folders = []string{f.Olddir}
	}
	stem := strings.TrimSuffix(log, filepath.Ext(log))
	return slices.ContainsFunc(folders, func(folder string) bool {
		entries, _ := f.dirEntries(folder) // it may be any folder
		return slices.ContainsFunc(entries, func(entry os.DirEntry) bool {
			return strings.HasPrefix(entry.Name(), stem) && slices.ContainsFunc(RotationSources(entry.Name()), func(source RotationSource) bool {
				return source.Name == log && source.IsCertain()
			})
		})
	})
}

// IsCertain reports whether the file's name shows that the source is a log if it exists, although that has the name of a rotated
// file itself. app-2.log.1 and app-2-2026-01-31.log show it for app-2.log, but app-20260131-1.log does not for app-20260131.log.
func (s RotationSource) IsCertain() bool {
	return s.Relation == Suffixed || s.Relation == Infixed && slices.ContainsFunc(RotationSources(s.Name), func(outer RotationSource) bool {
		f := Follower{resolved: outer.Name}
		return f.isNumbered(s.Name) && !slices.ContainsFunc(numbersInName(s.Name[len(f.stem()):]), isYear)
	})
}

// isNumbered reports whether a name has a small number before the log's ending, and nothing else.
func (f *Follower) isNumbered(name string) bool {
	text, behind := f.rotationSuffixOf(name)
	numbers := numbersInName(text)
	return !behind && len(numbers) == 1 && numbers[0] < dateMin
}

func isYear(n int) bool { return n >= 1970 && n < 2100 }

// namingScheme is what the names that one rotation gives have in common. It is zero for all names like app.log.1, which belong to
// no other log.
type namingScheme struct {
	separator             byte
	hasDate, startsAsDate bool
}

func (f *Follower) namingSchemeOf(name string) namingScheme {
	text, behind := f.rotationSuffixOf(filepath.Base(name))
	if behind || text == "" {
		return namingScheme{}
	}
	numbers := numbersInName(text)
	isDate := func(n int) bool { return n >= dateMin || isYear(n) && len(numbers) > 1 }
	return namingScheme{text[0], slices.ContainsFunc(numbers, isDate), isDate(numbers[0])}
}

// namedLike returns the rotated files that have the naming scheme of own, or all if own is "".
func (f *Follower) namedLike(own string, list []foundFile) []foundFile {
	scheme := f.namingSchemeOf(own)
	return slices.DeleteFunc(slices.Clone(list), func(at foundFile) bool { return own != "" && f.namingSchemeOf(at.name) != scheme })
}

// ranBeside reports whether a numbered file existed at a time when another file was the log, and so cannot be its copy or successor.
// Known successors are excepted, because a logger may write to the old file after the next one was created.
func (f *Follower) ranBeside(at foundFile, when time.Time) bool {
	if !f.isNumbered(filepath.Base(at.name)) {
		return false
	}
	born := creationTime(at.name)
	return !born.IsZero() && born.Before(when) && !f.wasEmptyLog(at) && !slices.ContainsFunc(f.expected, at.isSameFile)
}

// ranBesideEmptyLog is ranBeside for a saved file without text. Its time is just after the last change of all files.
func (f *Follower) ranBesideEmptyLog(at, log foundFile, saved *SavedFile) bool {
	return saved.Bytes == 0 && saved.Inode != 0 && !saved.Untimed && !saved.hasInodeOf(at) &&
		(f.ranBeside(at, saved.Since.Add(-1)) || saved.hasStayedEmpty(log) && f.isSeparate(at.name, false))
}

// mayBeSelectedLog reports whether a file has the name of a second process's log, or of its rotated file, and that log is sent by itself.
// A follower does not guess that such a file is its own.
func (f *Follower) mayBeSelectedLog(at foundFile) bool {
	isLog := func(name string) bool {
		text, behind := f.rotationSuffixOf(name)
		return !behind && text != "" && isInstanceNumber(text) && !hasCompressedSuffix(name) && f.Neighbors.Selects(filepath.Join(filepath.Dir(at.name), name))
	}
	name := filepath.Base(at.name)
	return f.Neighbors != nil && (isLog(name) || slices.ContainsFunc(RotationSources(name), func(source RotationSource) bool {
		return (source.IsCertain() || f.Neighbors.Selects(at.name)) && isLog(source.Name) && !f.namingSchemeOf(name).hasDate
	}))
}

// skipExcludedLog reports whether a file has the name of a second process's log, and the user has excluded that. It warns unless the
// file already existed at a time when another one was the log.
func (f *Follower) skipExcludedLog(at foundFile, when time.Time) bool {
	if f.Neighbors == nil || !f.isNumbered(filepath.Base(at.name)) || !f.Neighbors.Excludes(trimCompressedSuffix(at.name)) {
		return false
	}
	if !f.ranBeside(at, when) {
		f.Notify(fmt.Sprintf("%s is not sent because of --exclude: if it is a rotated file of %s, send it in a separate run", at.name, f.Path))
	}
	return true
}

// reportDistantNumber warns if the next rotated file has a number that is more likely a port or a process id.
func (f *Follower) reportDistantNumber(last, next foundFile) {
	numbersOf := func(at foundFile) []int {
		text, _ := f.rotationSuffixOf(filepath.Base(at.name))
		return numbersInName(text)
	}
	if from, to := numbersOf(last), numbersOf(next); len(from) == 1 && len(to) == 1 && from[0] < counterMax && to[0] > from[0]+counterMax && DateOf(filepath.Base(next.name)) == "" {
		f.Notify(fmt.Sprintf("%s is sent as the rotated file after %s: if it is another log, rename it", next.name, last.name))
	}
}

// HasInstanceNumber reports whether a name is like app-2.log, which is more often a log than a rotated file.
func HasInstanceNumber(name string) bool {
	return !hasCompressedSuffix(name) && slices.ContainsFunc(RotationSources(name), func(source RotationSource) bool {
		text, _ := (&Follower{resolved: source.Name}).rotationSuffixOf(name)
		return source.Relation == Infixed && isInstanceNumber(text) && len(RotationSources(source.Name)) == 0
	})
}

// IsNumberedName reports whether a name is like app-2.log or app.2.log.
func IsNumberedName(name string) bool {
	return !hasCompressedSuffix(name) && slices.ContainsFunc(RotationSources(name), func(source RotationSource) bool {
		return source.Relation == Infixed && (&Follower{resolved: source.Name}).isNumbered(name) && len(RotationSources(source.Name)) == 0
	})
}

// reportGuessedOwner warns if a file that was never seen at the path is read as the log's, and its name is weak evidence for that.
func (r *reader) reportGuessedOwner() {
	own, before, saved := foundFile{name: r.file.Name(), info: r.info}, r.search.before, r.search.saved
	name := filepath.Base(own.name)
	if r.Neighbors == nil || r.known.Bytes > 0 || saved != nil && saved.hasInodeOf(own) || !r.isRotated(name) {
		return
	}
	_, absent := sysfile.Stat(r.Path)
	_, behind := r.rotationSuffixOf(name)
	isFirst := before == nil || before.sum.Bytes == 0
	hasID := !r.isNumbered(name) && DateOf(name) == ""
	mayBeOtherLog := r.isSelected(own) && !IsCopyName(name, r.resolved, false) && (isFirst || hasID)
	mayBeDelivery := r.mayBeInSpool() && (!behind && (absent != nil || r.isSelected(own)) || r.Neighbors.Excludes(filepath.Dir(own.name)))
	if mayBeOtherLog || mayBeDelivery {
		r.Notify(GuessedOwnerMessage(own.name, r.Path))
	}
}

// GuessedOwnerMessage returns the warning for a file that gets the path of a log, although it may be a separate one.
func GuessedOwnerMessage(name, log string) string {
	return fmt.Sprintf("%s counts as a rotated file of %s, so its lines are sent, with that path: if it is a separate file, give such files other names", name, log)
}
