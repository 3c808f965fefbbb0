package tail

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// A script that moves the sent files out of a spool may also move one that has just arrived. The new names of the sent files show
// where that is.

// outcomeNames are the usual names of a spool's subfolders and endings for sent and rejected files.
const outcomeNames = `done|processed|sent|completed?|finished|imported|uploaded|loaded|failed|errors?|rejected|bad|quarantine`

var (
	outcomeName   = regexp.MustCompile(`(?i)^[._]?(` + outcomeNames + `)$`)
	archiveFolder = regexp.MustCompile(`(?i)^[._]?(archives|backups|` + outcomeNames + `)$`)
)

// IsArchiveFolder reports whether a subfolder has a usual name for files that were handled.
func IsArchiveFolder(name string) bool { return archiveFolder.MatchString(name) }

// HasLogName reports whether a file is named like a log or its rotated file.
func HasLogName(path string) bool { return strings.Contains(filepath.Base(path), ".log") }

// mayBeInSpool reports whether the files at the path may be separate deliveries, and not those of one log.
func (f *Follower) mayBeInSpool() bool { return f.Neighbors != nil && !HasLogName(f.Path) }

// hasStatusSuffix reports whether a name like orders.csv.done or orders.csv.part says that a file is finished or not yet ready, and is not
// that of a rotation.
func (f *Follower) hasStatusSuffix(name string) bool {
	return f.Neighbors != nil && (f.mayBeInSpool() || f.Neighbors.Excludes(name)) && !hasCompressedSuffix(name) &&
		!f.belongsToLog(foundFile{name: name}) && !f.Neighbors.Selects(name)
}

// reportGrowthAfterRename warns if the saved file has such a name, and has got lines since it was read.
func (f *Follower) reportGrowthAfterRename(at foundFile, saved *SavedFile) {
	if at.target == "" && saved.Bytes > 0 && at.info.Size() > saved.Bytes && saved.precedesLastWrite(at) && f.hasStatusSuffix(at.name) {
		f.Notify(fmt.Sprintf("%s does not match, but was %s and has grown, so its new lines are sent: "+
			"move a finished file to another folder before you append to it", at.name, f.Path))
	}
}

// isOutcomeFolder reports whether a move to a subfolder is no rotation, whatever name the file gets there.
func (f *Follower) isOutcomeFolder(name string) bool {
	return f.mayBeInSpool() && outcomeName.MatchString(name)
}

// renaming is how a name like order1.txt has become one like 20260131_order1.done.
type renaming struct {
	before, after        int // the number of bytes around the stem
	oldEnding, newEnding string
}

// findRenamings returns the ways in which LogFolder.Removed have got their names in a folder.
func (s *relatedSearch) findRenamings(folder string, listing *DirListing) (found []renaming) {
	if len(s.Removed) == 0 {
		return nil
	}
	for _, entry := range listing.Entries {
		path, name := filepath.Join(folder, entry.Name()), trimCompressedSuffix(entry.Name())
		if entry.IsDir() || s.Selects(path) {
			continue
		}
		info, err := sysfile.Stat(path)
		if err != nil {
			continue
		}
		old, known := s.Removed[info.ModTime().UnixMicro()]
		before, after, named := strings.Cut(name, stemOf(trimCompressedSuffix(old)))
		how := renaming{len(before), len(after), strings.TrimPrefix(old, stemOf(trimCompressedSuffix(old))), filepath.Ext(after)}
		if known && named && !slices.Contains(found, how) {
			found = append(found, how)
		}
	}
	return found
}

// pathBefore returns the selected path that one of the renamings would give this name, or "".
func (s *relatedSearch) pathBefore(name string, renamings []renaming) string {
	for _, how := range renamings {
		if end := len(name) - how.after; end > how.before && strings.HasSuffix(name, how.newEnding) {
			if path := s.prefix + name[how.before:end] + how.oldEnding; s.IsList || s.Selects(path) {
				return path
			}
		}
	}
	return ""
}
