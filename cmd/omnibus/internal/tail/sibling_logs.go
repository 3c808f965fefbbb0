package tail

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// A folder may have thousands of logs, and each follower lists its folder often. So they share the listings, and each looks only
// at the names that begin like its log's.

// SiblingLogs is what a follower must know if other logs in its folder are followed too.
type SiblingLogs struct {
	Listings *DirCache
	// Inventory is that of all logs, or nil.
	Inventory *Inventory
	// Foreign reports whether a file with the name of a rotated one is sent as a file of its own. It must be safe for concurrent use.
	Foreign func(name string, info os.FileInfo) bool
	// Selects reports whether a file with this name is sent, unless it belongs to a log. It must be safe for concurrent use.
	Selects func(name string) bool
	// Excludes reports whether the user has excluded a name. It must be safe for concurrent use.
	Excludes func(name string) bool
	// Tracks reports whether a log with this name is followed, or was until it was deleted. It must be safe for concurrent use.
	Tracks func(name string) bool
	// OtherTexts, if not nil, returns what other readers have read under the names of the log and its rotated files. It must be safe for
	// concurrent use.
	OtherTexts func() []ReadText
	// Renamed, if not empty, is the unrelated name in the log's folder that the file which was read last has now.
	Renamed string
	// ObservedSince is the time since which the caller has polled the path without a pause.
	ObservedSince time.Time
	// Snapshot, if not nil, returns a listing of the log's folder if the log has not changed since, and else nil. A rotation would have
	// changed it. Without this, each search would list a busy spool folder many times.
	Snapshot func() *DirListing
}

// dirEntries returns the entries of a folder that may belong to the log, and its folders.
func (f *Follower) dirEntries(folder string) ([]os.DirEntry, error) {
	if f.Neighbors == nil {
		return f.readDir(folder)
	}
	listing, err := f.listFolder(folder)
	if err != nil {
		return nil, err
	}
	return f.relatedEntries(folder, listing), nil
}

// listFolder returns SiblingLogs.Snapshot if that has no file whose name could be outdated.
func (f *Follower) listFolder(folder string) (*DirListing, error) {
	if f.Neighbors.Snapshot != nil && folder == filepath.Dir(f.resolved) {
		if listing := f.Neighbors.Snapshot(); listing != nil && !slices.ContainsFunc(f.relatedEntries(folder, listing), func(entry os.DirEntry) bool {
			return !entry.IsDir() && entry.Name() != filepath.Base(f.resolved)
		}) {
			return listing, nil
		}
	}
	return f.Neighbors.Listings.Read(folder)
}

func (f *Follower) relatedEntries(folder string, listing *DirListing) []os.DirEntry {
	stem := trimEnding(filepath.Base(f.resolved))
	list := slices.Clone(listing.folders)
	add := func(entries []os.DirEntry) {
		for _, entry := range entries {
			if !isFolder(folder, entry) {
				list = append(list, entry)
			}
		}
	}
	add(listing.entriesNamed(stem))
	for _, separator := range []string{"-", ".", "_", "~"} {
		add(listing.WithPrefix(stem + separator))
	}
	if filepath.Base(f.resolved) == latestLog {
		add(listing.WithPrefix("2"))
	}
	listed := func(name string) bool {
		return slices.ContainsFunc(list, func(entry os.DirEntry) bool { return entry.Name() == name })
	}
	if renamed := f.Neighbors.Renamed; renamed != "" && !listed(renamed) { // later files may have been renamed in the same way
		shape := f.nameShape(renamed)
		for i, entry := range listing.Entries {
			if name := entry.Name(); name == renamed || f.nameShape(name) == shape && !f.Neighbors.Selects(filepath.Join(folder, name)) && !listed(name) {
				add(listing.Entries[i : i+1])
			}
		}
	}
	return list
}

// belongsToOtherLog reports whether a file is sent as one of its own, or is the compressed form of such a file.
func (f *Follower) belongsToOtherLog(name string, info os.FileInfo) bool {
	if f.Neighbors == nil || name == f.Path {
		return false
	}
	if f.Neighbors.Foreign(name, info) {
		return true
	}
	original := foundFile{name: trimCompressedSuffix(name)}
	if original.name != name {
		original.info, _ = sysfile.Lstat(original.name)
	}
	return original.info != nil && f.belongsToOtherLog(original.name, original.info) && (&foundFile{name: name, info: info}).mayBeCompressedFormOf(original)
}

// foreignFiles returns the files that have the names of rotated files, but are sent as files of their own. A rotated file with late lines
// is one of them until it is renamed or compressed.
func (f *Follower) foreignFiles() (files []foundFile) {
	if f.Neighbors == nil {
		return nil
	}
	folder := filepath.Dir(f.resolved)
	entries, _ := f.dirEntries(folder) // listRotated reports the error
	for _, entry := range entries {
		at := foundFile{name: filepath.Join(folder, entry.Name())}
		if !f.isRotated(entry.Name()) {
			continue
		}
		if at.info, _ = sysfile.Lstat(at.name); at.info != nil && f.belongsToOtherLog(at.name, at.info) {
			files = append(files, at)
		}
	}
	return files
}

// foreignHeads returns Fingerprint.Head of the foreignFiles.
func (f *Follower) foreignHeads() (heads []uint32) {
	for _, at := range f.foreignFiles() {
		sum, _ := at.headFingerprint()
		heads = append(heads, sum.Head)
	}
	return heads
}

// isSeparate reports whether a file must not count as a copy of the log, whatever text it begins with: it may be a new file, whose
// beginning would not be sent.
func (f *Follower) isSeparate(name string, truncated bool) bool {
	if f.Neighbors == nil {
		return false
	}
	return name == f.Path || !IsCopyName(name, f.resolved, truncated) && f.Neighbors.Selects(name)
}

// IsCopyName reports whether a name shows that a rotation has copied or compressed a log: app.log.1, app.log-20260131, app-1.log.gz.
// app.1.log and app-20260131.log show it only if the log was truncated. Separate files have names like app-2.log and app-2.
func IsCopyName(name, log string, truncated bool) bool {
	f := Follower{resolved: log}
	name = filepath.Base(name)
	text, behind := f.rotationSuffixOf(name)
	if hasCompressedSuffix(name) {
		return text != "" || trimCompressedSuffix(name) == filepath.Base(log)
	}
	return text != "" && !isInstanceNumber(text) && (behind || truncated)
}

// ShowsRotation reports whether the names alone show that a file is a log's rotated file. orders.1 may be a separate delivery.
func ShowsRotation(name, log string) bool { return HasLogName(log) && IsCopyName(name, log, true) }

// IsLaterName reports whether a rotation or a compression commonly gives a file this name in place of an earlier one: app.log or
// app.log.1 become app.log.2.gz, but part-1.txt does not become part-2.txt.gz.
func IsLaterName(name, earlier string) bool {
	earlier = filepath.Base(earlier)
	return slices.ContainsFunc(RotationSources(filepath.Base(name)), func(source RotationSource) bool {
		return source.Name == earlier || source.Relation == Suffixed && filepath.Ext(source.Name) != "" && slices.Contains(RotationSources(earlier), source)
	})
}

// isInstanceNumber reports whether a rotationSuffix may also number processes or separate files, like -2.
func isInstanceNumber(suffix string) bool {
	numbers := numbersInName(suffix)
	return suffix[0] != '.' && len(numbers) == 1 && numbers[0] < dateMin
}

// DirCache lists folders, again only after they have changed. It is safe for concurrent use. The zero value is ready.
type DirCache struct {
	mu       sync.Mutex
	byFolder map[string]*DirListing
}

// DirListing is the content of a folder. It does not change.
type DirListing struct {
	// Entries is sorted by name.
	Entries []os.DirEntry

	folders []os.DirEntry
	info    os.FileInfo // of the folder, before it was listed
	first   time.Time   // when the folder was first seen in that state
	final   bool        // any later change gives the folder another modification time
}

// Read returns the listing of a folder. It returns the same pointer as long as the folder is known to be unchanged.
func (l *DirCache) Read(folder string) (*DirListing, error) {
	info, err := sysfile.Stat(folder)
	if err != nil {
		return nil, err
	}
	l.mu.Lock()
	known := l.byFolder[folder]
	l.mu.Unlock()
	listing := &DirListing{info: info, first: time.Now()}
	if known != nil && isFileUnchanged(known.info, info) && ChangeTime(known.info) == ChangeTime(info) { // rsync and tar set the modification time back
		if known.final {
			return known, nil
		}
		listing.first = known.first
	}
	tick := mtimeResolution(info.ModTime())
	listing.final = time.Since(listing.first) > tick || time.Since(time.Unix(0, lastChange(info))) > time.Hour
	if listing.Entries, err = os.ReadDir(folder); err != nil {
		return nil, err
	}
	for _, entry := range listing.Entries {
		if isFolder(folder, entry) {
			listing.folders = append(listing.folders, entry)
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.byFolder == nil {
		l.byFolder = make(map[string]*DirListing)
	}
	l.byFolder[folder] = listing
	return listing, nil
}

// Clear makes Read list each folder again. Some file systems do not update the modification times of folders.
func (l *DirCache) Clear() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for folder, listing := range l.byFolder {
		if listing.Entries == nil {
			delete(l.byFolder, folder)
		} else {
			l.byFolder[folder] = &DirListing{info: listing.info, first: listing.first}
		}
	}
}

// mtimeResolution returns the time within which two changes may get the same modification time.
func mtimeResolution(modified time.Time) time.Duration {
	if modified.Nanosecond() == 0 {
		return 2 * time.Second // FAT
	}
	return 20 * time.Millisecond
}

// WithPrefix returns the entries whose names have a prefix.
func (l *DirListing) WithPrefix(prefix string) []os.DirEntry {
	from, _ := l.search(prefix)
	to := from
	for to < len(l.Entries) && strings.HasPrefix(l.Entries[to].Name(), prefix) {
		to++
	}
	return l.Entries[from:to]
}

// entriesNamed returns the entry with a name, or nothing.
func (l *DirListing) entriesNamed(name string) []os.DirEntry {
	if at, found := l.search(name); found {
		return l.Entries[at : at+1]
	}
	return nil
}

func (l *DirListing) search(name string) (at int, found bool) {
	return slices.BinarySearchFunc(l.Entries, name, func(entry os.DirEntry, name string) int { return strings.Compare(entry.Name(), name) })
}

// RotationKind is the way in which a rotation may have made a file's name from that of a log.
type RotationKind int

const (
	// CompressedForm is app.log.gz: only the ending of a compression was added.
	CompressedForm RotationKind = iota
	// Temporary is app.log.tmp, the name during renamecopy.
	Temporary
	// Suffixed is app.log.1 or app.log-20260131.gz.
	Suffixed
	// Infixed is app-1.log or app-2026-01-31.log.gz. Separate logs have such names too.
	Infixed
)

// RotationSource is a log of which a file may be a rotated file.
type RotationSource struct {
	Name     string
	Relation RotationKind
}

// RotationSources returns the logs of which a file may be a rotated file, by its name alone. Names have no folder.
func RotationSources(name string) (list []RotationSource) {
	plain := trimCompressedSuffix(name)
	if plain != name {
		list = append(list, RotationSource{plain, CompressedForm})
	}
	if log, ok := strings.CutSuffix(name, copySuffix); ok && log != "" {
		list = append(list, RotationSource{log, Temporary})
	}
	add := func(stem, ending string, relation RotationKind) {
		for i := len(stem) - 2; i > 0 && strings.IndexByte(rotationSuffixChars, stem[i]) >= 0; i-- {
			if rotationSuffix.MatchString(stem[i:]) {
				list = append(list, RotationSource{stem[:i] + ending, relation})
			}
		}
	}
	add(plain, "", Suffixed)
	if ending := filepath.Ext(plain); ending != "" && !rotationSuffix.MatchString(ending) {
		add(strings.TrimSuffix(plain, ending), ending, Infixed)
	}
	if rotatedLatestLog.MatchString(plain) {
		list = append(list, RotationSource{latestLog, Infixed})
	}
	return list
}

// rotationSuffixChars has the bytes of the expression rotationSuffix.
const rotationSuffixChars = "-._:TZ0123456789"
