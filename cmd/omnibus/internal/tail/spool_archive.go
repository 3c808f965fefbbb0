package tail

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// A script that moves the sent files out of a spool may also move one that has just arrived. The new names of the sent files show
// where that is.

// archiveFolder matches the usual names of the subfolders for sent and rejected files.
var archiveFolder = regexp.MustCompile(`(?i)^[._]?(processed|sent|completed?|finished|imported|uploaded|loaded|archives|backups|failed|errors?|rejected|bad|quarantine)$`)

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
