package folder

import (
	"cmp"
	"errors"
	"fmt"
	"hash/fnv"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// fileStat is the state of a file, as far as one system call shows it. It is zero for a missing file.
type fileStat struct {
	Inode    uint64 `json:"inode"`
	Size     int64  `json:"size"`
	Modified int64  `json:"modified"` // in nanoseconds since 1970
	// Changed is the inode's change time, or 0 on Windows. Unlike Modified it cannot be set, so it differs for a new file that has
	// the inode number, size and modification time of a deleted one.
	Changed int64 `json:"changed,omitempty"`
}

func fileStatOf(info os.FileInfo) fileStat {
	return fileStat{tail.Inode(info), info.Size(), info.ModTime().UnixNano(), tail.ChangeTime(info)}
}

func (s fileStat) time() time.Time { return time.Unix(0, s.Modified) }

// isOf reports whether this is a state of a file, and not of an earlier one with its inode number.
func (s fileStat) isOf(file tail.LocationHints) bool {
	return s.Inode == file.Inode && (s.Changed <= 0 || !time.Unix(0, s.Changed).Before(file.Born))
}

// hasCopiedTime reports whether the file has the modification time of an original. tar and scp -p keep only whole seconds.
func (s fileStat) hasCopiedTime(original time.Time) bool {
	return s.time().Equal(original) || s.time().Equal(original.Truncate(time.Second))
}

// file is a regular file in a folder that the patterns name.
type file struct {
	path string
	fileStat
	matched bool
	link    bool
	origins []rotationSource
}

// hasChanged reports whether the path no longer has the file as the snapshot shows it.
func (f *file) hasChanged() bool {
	info, err := sysfile.Stat(f.path)
	return err != nil || fileStatOf(info) != f.fileStat
}

// isReplacedBy reports whether a file with this state and creation time is another one. Inode numbers are reused.
func (f *file) isReplacedBy(now os.FileInfo, born time.Time) bool {
	return now == nil || tail.Inode(now) != f.Inode || fileStatOf(now) != f.fileStat && born.After(time.Unix(0, f.Changed))
}

// locate returns what identifies the file. It returns false if the path has another one by now.
func (f *file) locate() (_ tail.LocationHints, found bool) {
	born := sysfile.CreationTime(f.path)
	now, _ := sysfile.Stat(f.path)
	return tail.LocationHints{Since: f.time(), Inode: f.Inode, Born: born}, !f.isReplacedBy(now, born)
}

// rotationSource is a log of which a file has the name of a rotated file.
type rotationSource struct {
	log      string
	relation tail.RotationKind
}

func (f *file) relationTo(log string) (tail.RotationKind, bool) {
	i := slices.IndexFunc(f.origins, func(o rotationSource) bool { return o.log == log })
	if i < 0 {
		return 0, false
	}
	return f.origins[i].relation, true
}

// hasRelation reports whether the file's name has a relation to a log's.
func (f *file) hasRelation(relation tail.RotationKind, log string) bool {
	return slices.Contains(f.origins, rotationSource{log, relation})
}

// folderSnapshot is what the folders had at one time.
type folderSnapshot struct {
	taken    time.Time
	relisted map[string]*tail.DirListing // after their files were examined
	listings map[string]*tail.DirListing // of all folders that were searched; nil for one that cannot be listed
	matched  map[string]*file
	rotated  map[string][]*file // by the path of their log, which need not exist
	errors   map[string]error   // of the folders and files that cannot be examined
	missed   map[string]int64   // by log: the modification time of its oldest file that the snapshot lacks

	segments map[string][]string // for the files of each folder
	folders  map[string]folderID // those in segments
	inodes   map[uint64]string   // the paths of the files that do not match; nil until it is needed

	unmatched unmatchedFiles // empty until it is needed

	folderLinks []string // the links to folders that ** has not followed
	dangling    []string // the links without a target, which may appear without a change of their folder
}

// takeSnapshot lists the folders.
func (r *runner) takeSnapshot() *folderSnapshot {
	v := &folderSnapshot{
		taken: time.Now(), listings: make(map[string]*tail.DirListing), matched: make(map[string]*file), rotated: make(map[string][]*file),
		errors: make(map[string]error), segments: make(map[string][]string), folders: make(map[string]folderID), missed: make(map[string]int64),
		relisted: make(map[string]*tail.DirListing),
	}
	for _, p := range r.selection.patterns {
		if _, err := sysfile.Stat(p.root); err != nil {
			v.errors[p.root] = err
		}
		r.walk(v, p.root, p.segments)
	}
	if r.Olddir != "" {
		r.list(v, r.Olddir)
	}
	r.identifyFolders(v)
	for folder := range v.segments {
		for _, entry := range v.listings[folder].Entries {
			switch path := filepath.Join(folder, entry.Name()); {
			case entry.IsDir() || !v.matches(path):
			case r.selection.excludes(path):
				r.reportOutput(path)
			default:
				if f := v.statFile(path, entry); f != nil {
					f.matched, v.matched[path] = true, f
				}
			}
		}
	}
	added := r.findMissedFiles(v)
	r.dropDuplicateLinks(v)
	for folder, listing := range v.listings {
		if listing != nil && (v.segments[folder] != nil || folder == r.Olddir) {
			r.findRotated(v, folder, append(slices.Clip(listing.Entries), added[folder]...))
		}
	}
	return v
}

func (r *runner) list(v *folderSnapshot, folder string) []os.DirEntry {
	listing, known := v.listings[folder]
	if !known {
		var err error
		if listing, err = r.listings.Read(folder); err != nil && !errors.Is(err, fs.ErrNotExist) {
			v.errors[folder] = err
		}
		v.listings[folder] = listing
		v.recordDanglingLinks(folder, listing)
	}
	if listing == nil {
		return nil
	}
	return listing.Entries
}

func (v *folderSnapshot) recordDanglingLinks(folder string, listing *tail.DirListing) {
	if listing == nil {
		return
	}
	for _, entry := range listing.Entries {
		if entry.Type()&fs.ModeSymlink != 0 && !hasTarget(filepath.Join(folder, entry.Name())) {
			v.dangling = append(v.dangling, filepath.Join(folder, entry.Name()))
		}
	}
}

func hasTarget(link string) bool {
	_, err := os.Stat(link)
	return err == nil
}

// walk finds the folders whose files may match. Like a shell's, ** does not follow links.
func (r *runner) walk(v *folderSnapshot, folder string, segments []string) {
	entries := r.list(v, folder)
	if isJournal(entries) {
		v.errors[folder] = fmt.Errorf("%s has the journal of an omnibus command, so its files are not sent: add it to --exclude", folder)
		return
	}
	if len(segments) == 1 {
		if v.listings[folder] != nil {
			v.segments[folder] = append(v.segments[folder], segments[0])
		}
		return
	}
	if segments[0] == anyFolders {
		r.walk(v, folder, segments[1:])
	}
	for _, entry := range entries {
		link := entry.Type()&fs.ModeSymlink != 0
		if !entry.IsDir() && !link || !matchName(segments[0], entry.Name()) {
			continue
		}
		switch path := filepath.Join(folder, entry.Name()); {
		case r.selection.excludes(path):
		case segments[0] == anyFolders && !link:
			r.walk(v, path, segments)
		case segments[0] == anyFolders && mayBeFolder(path):
			v.folderLinks = append(v.folderLinks, path)
		case segments[0] != anyFolders && (!link || mayBeFolder(path)):
			r.walk(v, path, segments[1:])
		}
	}
}

// mayBeFolder reports whether a link leads to a folder, or to a place that this user may not examine.
func mayBeFolder(link string) bool {
	info, err := os.Stat(link)
	return err == nil && info.IsDir() || errors.Is(err, fs.ErrPermission)
}

// reportUnfollowedLinks names the links to folders that are not searched under any name.
func (r *runner) reportUnfollowedLinks(v *folderSnapshot) {
	if len(v.folderLinks) == 0 {
		return
	}
	resolve := func(path string) string {
		target, _ := filepath.EvalSymlinks(r.selection.absolute(path))
		return target
	}
	searched := make(map[string]bool)
	for folder := range v.listings {
		searched[resolve(folder)] = true
	}
	for _, link := range v.folderLinks {
		if !searched[resolve(link)] {
			r.notifyOnce(fmt.Sprintf("%s is a symbolic link, which ** does not follow: name it in a further pattern, or in --exclude", link))
		}
	}
}

// matches reports whether the patterns match a path in one of the snapshot's folders.
func (v *folderSnapshot) matches(path string) bool {
	name := filepath.Base(path)
	return slices.ContainsFunc(v.segments[filepath.Dir(path)], func(segment string) bool { return matchName(segment, name) })
}

// statFile returns nil for anything but a regular file, or a link to one.
func (v *folderSnapshot) statFile(path string, entry os.DirEntry) *file {
	info, err := sysfile.Stat(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		v.errors[path] = err
	}
	if err != nil || !info.Mode().IsRegular() {
		return nil
	}
	return &file{path: path, fileStat: fileStatOf(info), link: entry.Type()&fs.ModeSymlink != 0}
}

// dropDuplicateLinks keeps one name of each file: preferably one with an entry, and then one that is not a symbolic link.
func (r *runner) dropDuplicateLinks(v *folderSnapshot) {
	r.mu.Lock()
	defer r.mu.Unlock()
	rank := func(f *file) (rank int) {
		if e := r.byPath[f.path]; e == nil || e.dormant {
			rank = 2
		}
		if f.link {
			rank++
		}
		return rank
	}
	kept := make(map[uint64]*file, len(v.matched))
	for _, f := range v.matched {
		if other := kept[f.Inode]; other != nil && sameFile(f.path, other.path) {
			if cmp.Or(rank(other)-rank(f), strings.Compare(other.path, f.path)) < 0 {
				f, other = other, f
			}
			delete(v.matched, other.path)
			r.reportSecondName(other.path, f.path)
		}
		kept[f.Inode] = f
	}
}

func sameFile(a, b string) bool {
	one, err := sysfile.Stat(a)
	other, otherErr := sysfile.Stat(b)
	return err == nil && otherErr == nil && os.SameFile(one, other)
}

// findRotated finds the files of a folder that have the name of a rotated file of a log that would be sent.
func (r *runner) findRotated(v *folderSnapshot, folder string, entries []os.DirEntry) {
	logFolders := []string{folder, filepath.Dir(folder)}
	if r.isOlddir(folder) {
		logFolders = slices.Collect(maps.Keys(v.segments))
	}
	for _, entry := range entries {
		var origins []rotationSource
		for _, o := range tail.RotationSources(entry.Name()) {
			for _, logFolder := range logFolders {
				if log := filepath.Join(logFolder, o.Name); v.matches(log) && !slices.Contains(origins, rotationSource{log, o.Relation}) {
					origins = append(origins, rotationSource{log, o.Relation})
				}
			}
		}
		if len(origins) == 0 || entry.IsDir() {
			continue
		}
		path := filepath.Join(folder, entry.Name())
		f := v.matched[path]
		if f == nil {
			if f = v.statFile(path, entry); f == nil {
				continue
			}
		}
		f.origins = origins
		for _, o := range origins {
			v.rotated[o.log] = append(v.rotated[o.log], f)
		}
	}
}

func (r *runner) isOlddir(folder string) bool {
	return r.Olddir != "" && r.selection.absolute(folder) == r.selection.absolute(r.Olddir)
}

// rotatedDigest changes when the rotated files of a log do. It is 0 if there are none.
func (v *folderSnapshot) rotatedDigest(log string) (digest uint64) {
	for _, f := range v.rotated[log] {
		hash := fnv.New64a()
		fmt.Fprint(hash, f.path, f.fileStat)
		digest += hash.Sum64()
	}
	return digest
}

// matchesInode reports whether a matching file has this inode number.
func (v *folderSnapshot) matchesInode(inode uint64) bool {
	for _, f := range v.matched {
		if f.Inode == inode {
			return true
		}
	}
	return false
}

// unmatchedNameOf returns the name of a file if that does not match, or "". The archive of another log often reuses its inode number.
func (v *folderSnapshot) unmatchedNameOf(file tail.LocationHints) string {
	path := v.unmatchedPathOf(file.Inode)
	if path == "" || !file.IsSameFile(tail.LocationHints{Inode: file.Inode, Born: sysfile.CreationTime(path)}) ||
		file.Born.IsZero() && tail.HasCompressedName(path) {
		return ""
	}
	return filepath.Base(path)
}

// unmatchedPathOf returns the path of a file with this inode number that does not match, or "".
func (v *folderSnapshot) unmatchedPathOf(inode uint64) string {
	if v.inodes == nil {
		v.inodes = make(map[uint64]string)
		for folder := range v.segments {
			for _, entry := range v.listings[folder].Entries {
				if path := filepath.Join(folder, entry.Name()); entry.Type().IsRegular() && v.matched[path] == nil {
					if info, err := sysfile.Stat(path); err == nil {
						v.inodes[tail.Inode(info)] = path
					}
				}
			}
		}
	}
	return v.inodes[inode]
}

// mayBeIncompleteFor reports whether the snapshot may lack a path because of an error.
func (v *folderSnapshot) mayBeIncompleteFor(path string) bool {
	for ; len(v.errors) > 0; path = filepath.Dir(path) {
		if v.errors[path] != nil {
			return true
		}
		if path == filepath.Dir(path) {
			break
		}
	}
	return false
}

// isSnapshotStale reports whether a folder may have changed since the snapshot was taken.
func (r *runner) isSnapshotStale(v *folderSnapshot) bool {
	for folder, listing := range v.listings {
		if now, _ := r.listings.Read(folder); now != listing {
			return true
		}
	}
	return slices.ContainsFunc(v.dangling, hasTarget)
}

// listingWhileUnchanged returns tail.SiblingLogs.Snapshot for a file without rotated ones, and else nil.
func (v *folderSnapshot) listingWhileUnchanged(path string) func() *tail.DirListing {
	f, listing := v.matched[path], v.relisted[filepath.Dir(path)]
	if len(v.rotated[path]) > 0 || f != nil && f.link {
		return nil
	}
	return func() *tail.DirListing {
		if info, err := sysfile.Lstat(path); f == nil && errors.Is(err, fs.ErrNotExist) || f != nil && err == nil && fileStatOf(info) == f.fileStat {
			return listing
		}
		return nil
	}
}
