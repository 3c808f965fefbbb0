package tail

import (
	"cmp"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// This file finds the files that an Inventory checks. It takes many more names than a follower does, because a mistake costs only a
// warning.

// RelatedFile is a file that is named after a log, and is not sent as a file of its own.
type RelatedFile struct {
	foundFile
	// Log is the path of that log. It need not exist, and may be empty for a file of WithMovedFiles.
	Log     string
	writer  *Writer // nil if the file was found in a folder
	earlier bool    // it is one of EarlierFiles
	// otherLog means that it belongs to another log. Its text is recorded, because that may not be apparent after the next rotation.
	otherLog bool
	// ofUnseenLog is set for a rotated file in a subfolder whose log is not known. Another log may have had the same text.
	ofUnseenLog bool
}

// Name returns the file's path.
func (f RelatedFile) Name() string { return f.name }

// HasOneOf reports whether the file has the length and beginning of one of the texts. For a compressed file its time is enough.
func (f RelatedFile) HasOneOf(texts []ReadText) bool {
	return slices.ContainsFunc(texts, func(text ReadText) bool {
		if !hasCompressedSuffix(f.name) {
			return f.info.Size() == text.Bytes && f.hasPrefix(new(text.head()))
		}
		if versionOf(f.info).hasTimeOf(text.known().fileVersion) {
			return true
		}
		if !f.hasPrefix(new(text.head())) {
			return false
		}
		more, err := f.bytesAfter(text.Bytes)
		return err == nil && more == 0
	})
}

// ModTime returns the file's modification time.
func (f RelatedFile) ModTime() time.Time { return f.info.ModTime() }

// ArrivedBefore reports whether the file had its text before a time. An upload may keep an old modification time. So does an archive,
// whose creation time says nothing about its text.
func (f RelatedFile) ArrivedBefore(t time.Time) bool {
	return f.ModTime().Before(t) && (lastChange(f.info) < t.UnixNano() || hasCompressedSuffix(f.name) || creationTime(f.name).Before(t))
}

// IsElsewhere reports whether the file is in another folder than its log.
func (f RelatedFile) IsElsewhere() bool {
	return f.writer == nil && filepath.Dir(f.name) != filepath.Dir(f.Log)
}

// IsFoundByWriter reports whether the file is deleted or moved away, and was found among the open files of another process.
func (f RelatedFile) IsFoundByWriter() bool { return f.writer != nil }

// HasGrown reports whether the file is longer than it was when it was listed.
func (f RelatedFile) HasGrown() bool {
	now, err := sysfile.Stat(f.name)
	return err == nil && now.Size() > f.info.Size()
}

// lastPath returns the path of the file, which is the same for all descriptors of an open one.
func (f RelatedFile) lastPath() string {
	if f.writer != nil {
		return f.writer.path
	}
	return f.name
}

// LogFolder describes the logs of one folder.
type LogFolder struct {
	Path string
	// Alias is the path that the user has given, if Path has its symbolic links resolved.
	Alias string
	// Since is InventoryState.Since.
	Since int64
	// Logs has the paths of the known logs by their names in this folder. The two differ for a symbolic link.
	Logs map[string]string
	// Removed has the names of the files that have left the folder, by their modification times in microseconds since 1970.
	Removed map[int64]string
	// Selects reports whether a file with this path would be sent. Excludes reports whether a file or folder is left out on purpose.
	Selects, Excludes func(path string) bool
	// Writers is the result of FindWriters.
	Writers []Writer
	// IsList means that Selects knows only the files that exist, so that any other name may have been selected.
	IsList bool
	// SharesOlddir means that another search covers the whole tree of olddir.
	SharesOlddir bool
}

var (
	// auxiliaryEnding matches the names of locks, positions, checksums and incomplete uploads.
	auxiliaryEnding = regexp.MustCompile(`(?i)\.(pid|lock|lck|sw[op]|pos|offset|idx|index|(md5|sha[0-9]*)(sum)?|crc|sig|asc|te?mp|(file)?part|partial|crdownload|inprogress|uploading|_copying_)$`)
	// tai64Name matches the names that svlogd, multilog and s6-log give their file current.
	tai64Name     = regexp.MustCompile(`^@[0-9a-f]{24}\.[su]$`)
	weekdayInName = regexp.MustCompile(`(?i)[-._](mon|tues?|wed(nes)?|thu(rs)?|fri|sat(ur)?|sun)(day)?\b`)
	dateInName    = regexp.MustCompile(`[-._]?[0-9]{4}[-._:TZ0-9]*[0-9]|[-._][0-9]+$`)
)

// LinkTargetName returns the folder of a link's target, and its name without a date or number, because the next target has another one.
func LinkTargetName(target string) (folder, name string) {
	folder, name = filepath.Dir(target), filepath.Base(target)
	if name = weekdayInName.ReplaceAllString(name, ""); dateInName.MatchString(name) {
		return folder, dateInName.ReplaceAllString(name, "")
	}
	return folder, cmp.Or(strings.TrimRight(stemOf(name), "-_.0123456789"), stemOf(name)) + filepath.Ext(name)
}

// RelatedFiles returns the related files in the folder, in olddir, and in the subfolders of both.
func (l *LogFolder) RelatedFiles(listings *DirCache, olddir string) []RelatedFile {
	l = l.withHardLinks(listings)
	s := relatedSearch{LogFolder: l, listings: listings, byStem: make(map[string]string), visited: make(map[string]bool)}
	s.prefix = strings.TrimSuffix(filepath.Join(l.Path, "x"), "x")
	for name := range l.Logs {
		s.byStem[stemOf(name)] = max(name, s.byStem[stemOf(name)])
	}
	if olddir != "" && !isSameFolder(olddir, l.Path) {
		s.search(filepath.Clean(olddir), 0, !l.SharesOlddir)
	}
	s.search(l.Path, 0, false)
	if l.Since > 0 {
		s.searchFormerTargets()
		s.searchRenamedFolders()
	}
	s.searchDatedFolders()
	return s.found
}

type relatedSearch struct {
	*LogFolder
	prefix   string // of the paths in the folder
	listings *DirCache
	byStem   map[string]string // the names of Logs
	visited  map[string]bool
	found    []RelatedFile
}

// archiveDepthMax is the number of levels of an archive that are searched.
const archiveDepthMax = 8

// search checks a folder and its subfolders. Within an archive their names do not matter.
func (s *relatedSearch) search(folder string, depth int, inArchive bool) {
	listing, err := s.listings.Read(folder)
	if err != nil || s.visited[folder] { // see findDeniedFolder
		return
	}
	s.visited[folder] = true
	base := filepath.Base(folder)
	named := hasOnlyRotationWords(base) || archiveFolder.MatchString(base)
	inArchive = inArchive && folder != s.Path || named && depth == 1 && filepath.Dir(folder) == s.Path
	own := depth == 0 || named || inArchive
	renamings := sync.OnceValue(func() []renaming { return s.findRenamings(folder, listing) })
	for _, entry := range listing.Entries {
		name, path := entry.Name(), filepath.Join(folder, entry.Name())
		if entry.IsDir() || s.Selects(path) {
			continue
		}
		log := s.logOf(trimCompressedSuffix(name), hasCompressedSuffix(name), own)
		if log == "" {
			log = s.pathBefore(trimCompressedSuffix(name), renamings())
		}
		if folder != s.Path && log != "" && s.isSelectedLog(filepath.Join(folder, filepath.Base(log))) {
			continue // the search of that folder finds it
		}
		if log == "" || auxiliaryEnding.MatchString(name) || stateName.MatchString(name) {
			continue
		}
		// People exclude rotated files because they expect that their text was sent.
		excluded := s.Excludes(path) && !IsCopyName(name, log, false) && (!hasCompressedSuffix(name) || !IsLaterName(name, log))
		if !excluded && !mayBeUpload(path, log) || s.pathBefore(trimCompressedSuffix(name), renamings()) != "" {
			s.add(path, log, listing)
		}
	}
	s.searchDeletedFiles(folder, own)
	for _, entry := range listing.folders {
		path := filepath.Join(folder, entry.Name())
		archive := hasOnlyRotationWords(entry.Name()) || depth > 0 && own && s.byStem[entry.Name()] != ""
		wanted := depth == 0 && !s.Excludes(path) || depth > 0 && depth < archiveDepthMax && inArchive && entry.IsDir() || depth <= datedFolderDepth && archive
		if wanted && !stateName.MatchString(entry.Name()) {
			s.search(path, depth+1, inArchive)
		}
	}
}

// add adds a file that is named after a log, unless it cannot have lines of it.
func (s *relatedSearch) add(path, log string, listing *DirListing) {
	// logrotate's *.log also matches the files that a logger has rotated. So such a name is another log's only if both are written to.
	mayBeLog := func(other os.FileInfo) bool { return DateOf(other.Name()) == "" && !isFileAt(other, log) }
	hasOtherName := func(other os.FileInfo) bool {
		_, series := LinkTargetName(targetOf(log))
		return mayBeLog(other) && !slices.ContainsFunc([]string{log, targetOf(log), series}, func(own string) bool {
			return IsLaterName(other.Name(), own) || IsBackupName(other.Name(), own)
		})
	}
	isActive := func(other os.FileInfo) bool {
		return mayBeLog(other) && other.Size() > 0 && other.ModTime().After(creationTime(log))
	}
	folder, name := filepath.Dir(path), filepath.Base(path)
	if s.belongsToUnsentLog(folder, name, listing, hasOtherName) {
		return
	}
	if info, err := sysfile.Stat(path); err == nil && info.Mode().IsRegular() && (path == log || !isFileAt(info, log)) &&
		(info.Size() > 0 || hasCompressedSuffix(name) || len(writersNamed(s.Writers, name)) > 0) {
		s.found = append(s.found, RelatedFile{
			foundFile: foundFile{name: path, info: info}, Log: log, otherLog: s.belongsToUnsentLog(folder, name, listing, isActive),
			ofUnseenLog: s.isOfUnseenLog(path, log),
		})
	}
}

// isOfUnseenLog reports whether a file is a rotated file of an unknown log, and not of one that may have been beside it.
func (s *relatedSearch) isOfUnseenLog(path, log string) bool {
	name := filepath.Base(log)
	return !s.IsList && s.Logs[name] == "" && HasLogName(log) && IsCopyName(path, log, false) && !s.Selects(filepath.Join(filepath.Dir(path), name))
}

// logOf returns the path of the log after which a file is named, or "". name has no ending of a compression. own reports whether
// its folder is that of the logs or of their archive.
func (s *relatedSearch) logOf(name string, compressed, own bool) (unseen string) {
	if tai64Name.MatchString(name) {
		return s.Logs["current"]
	}
	words := appendWords(make([]wordSpan, 0, 16), name)
	for i, first := range words {
		if i == 0 { // a log's name may begin with a dot
			first.from = 0
		}
		for _, last := range slices.Backward(words) {
			if last.to <= first.from {
				break
			}
			part, rest := name[first.from:last.to], name[last.to:]
			if log, known := s.Logs[part]; known && (filepath.Ext(part) != "" || strings.HasPrefix(rest, ".") || hasOnlyRotationWords(rest)) {
				return log
			}
			if log, known := s.byStem[part]; known && (part != name || compressed) &&
				(hasOnlyRotationWords(strings.Replace(rest, filepath.Ext(log), "", 1)) || strings.HasSuffix(rest, ".txt") && IsBackupName(name, log)) {
				return s.Logs[log]
			}
			if unseen == "" && i == 0 && isSeparated(rest) {
				unseen = s.unseenLog(part, rest, compressed, own)
			}
		}
		if !hasOnlyRotationWords(name[first.from:first.to]) {
			break
		}
	}
	if len(s.Logs) == 1 {
		for log, path := range s.Logs {
			if date, found := strings.CutSuffix(name, filepath.Ext(log)); found && datedFolder.MatchString(date) &&
				(dateInName.MatchString(date) || filepath.Dir(path) != s.Path && datedPath.MatchString(s.Path)) {
				return path
			}
		}
	}
	return cmp.Or(unseen, s.logOfOtherRestart(name))
}

// unseenLog is logOf for the logs that would be sent, but are not known. The file's name is part followed by rest.
func (s *relatedSearch) unseenLog(part, rest string, compressed, own bool) string {
	// In any other folder, the name must show a rotation.
	if (own || (rest != "" || compressed) && hasOnlyRotationWords(rest)) && s.Selects(s.prefix+part) {
		return s.prefix + part
	}
	ending := filepath.Ext(rest)
	if infix := strings.TrimSuffix(rest, ending); own && infix != "" && hasOnlyRotationWords(infix) && s.Selects(s.prefix+part+ending) {
		return s.prefix + part + ending
	}
	return ""
}

func (s *relatedSearch) isSelectedLog(path string) bool {
	if !s.Selects(path) {
		return false
	}
	_, err := sysfile.Lstat(path)
	return err == nil
}

func isFileAt(info os.FileInfo, path string) bool {
	other, err := sysfile.Stat(path)
	return err == nil && os.SameFile(info, other)
}

// uploadPauseMax is how long an upload may be without progress.
const uploadPauseMax = 10 * time.Minute

// mayBeUpload reports whether a file like orders.csv.Xa3fQz may yet be renamed to orders.csv.
func mayBeUpload(path, log string) bool {
	rest, found := strings.CutPrefix(filepath.Base(path), filepath.Base(log))
	if !found || filepath.Ext(log) == ".log" || hasCompressedSuffix(rest) || hasOnlyRotationWords(rest) || outcomeName.MatchString(rest) {
		return false
	}
	info, err := sysfile.Stat(path)
	return err == nil && time.Since(info.ModTime()).Abs() < uploadPauseMax
}

func isSeparated(rest string) bool { return rest == "" || strings.ContainsAny(rest[:1], ".-_~ ") }

// belongsToUnsentLog reports whether a file is one of a pair like app-2.log and app-2.log.1, and isLog accepts the first of them.
func (s *relatedSearch) belongsToUnsentLog(folder, name string, listing *DirListing, isLog func(os.FileInfo) bool) bool {
	isUnsentLog := func(path string) bool {
		info, err := sysfile.Lstat(path)
		return err == nil && !s.Selects(path) && isLog(info)
	}
	isOtherLog := func(source RotationSource) bool {
		_, own := s.Logs[source.Name]
		if folder == s.Path && own || s.Selects(filepath.Join(folder, source.Name)) || !source.IsCertain() || rotationSuffix.MatchString(filepath.Ext(source.Name)) {
			return false
		}
		return isUnsentLog(filepath.Join(folder, source.Name)) || !own && isUnsentLog(filepath.Join(s.Path, source.Name))
	}
	hasRotatedFile := slices.ContainsFunc([]string{".", "-", "_"}, func(separator string) bool {
		return slices.ContainsFunc(listing.WithPrefix(trimEnding(name)+separator), func(entry os.DirEntry) bool {
			return slices.ContainsFunc(RotationSources(entry.Name()), func(source RotationSource) bool { return source.Name == name && isOtherLog(source) })
		})
	})
	return hasRotatedFile || slices.ContainsFunc(RotationSources(name), isOtherLog)
}

// trimEnding returns app-2 for app-2.log, but app.log.2 as it is.
func trimEnding(name string) string {
	if rotationSuffix.MatchString(filepath.Ext(name)) {
		return name
	}
	return strings.TrimSuffix(name, filepath.Ext(name))
}
