package folder

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// A log is a name in a folder, whichever file has that name. So its entry follows the folder: when that is renamed, spelled in
// another way, or reached through another link.

// folderID identifies a folder. Born is zero if its file system has no creation times.
type folderID struct {
	Inode uint64    `json:"inode"`
	Born  time.Time `json:"born,omitzero"`
}

func (id folderID) equal(other folderID) bool {
	return id.Inode == other.Inode && id.Born.Equal(other.Born)
}

func identifyFolder(path string) (id folderID, found bool) {
	info, err := sysfile.Stat(path)
	if err != nil {
		return id, false
	}
	return folderID{tail.Inode(info), sysfile.CreationTime(path)}, true
}

// identifyFolders sets v.folders, and searches a folder with several names only under one of them: preferably the one of the last
// snapshot, and then one without a symbolic link.
func (r *runner) identifyFolders(v *folderSnapshot) {
	byInode := make(map[uint64][]string)
	for folder := range v.segments {
		if id, found := identifyFolder(folder); found {
			v.folders[folder], byInode[id.Inode] = id, append(byInode[id.Inode], folder)
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	rank := func(folder string) (rank int) {
		if known, ok := r.folders[folder]; !ok || !known.equal(v.folders[folder]) {
			rank = 2
		}
		if info, err := sysfile.Lstat(folder); err == nil && info.Mode()&os.ModeSymlink != 0 {
			rank++
		}
		return rank
	}
	for _, names := range byInode {
		slices.SortFunc(names, func(a, b string) int { return cmp.Or(rank(a)-rank(b), strings.Compare(a, b)) })
		for i, alias := range names {
			for _, first := range names[:i] {
				if sameFile(first, alias) {
					v.segments[alias] = slices.DeleteFunc(v.segments[alias], func(s string) bool { return slices.Contains(v.segments[first], s) })
				}
			}
			if len(v.segments[alias]) == 0 {
				delete(v.segments, alias)
				delete(v.folders, alias)
			}
		}
	}
}

// followMovedFolders gives entries the paths that their folders have in a snapshot. It returns false if a session must end first. It must be
// called with runner.mu held.
func (r *runner) followMovedFolders(v *folderSnapshot) (done bool) {
	moves := r.findMovedFolders(v)
	targets := make(map[*fileEntry]string)
	for _, e := range r.entries {
		if len(moves) == 0 || e.isFreeSlot() {
			continue
		}
		if to, moved := moves[filepath.Dir(e.Path)]; moved {
			if path := filepath.Join(to, filepath.Base(e.Path)); e.dormant || r.selection.includes(path) {
				targets[e] = path
			}
		}
	}
	done = true
	for e := range targets {
		done = r.requestPause(e) && done
	}
	if !done {
		return false
	}
	for e := range targets { // all of them first, because two folders may have exchanged their names
		if r.byPath[e.Path] == e {
			delete(r.byPath, e.Path)
		}
	}
	for e, path := range targets {
		if e.isAtPath() && r.byPath[path] == nil {
			r.attachToPath(e, path)
		} else if e.Path = path; e.isAtPath() {
			e.Gone = time.Now()
		}
		e.dormant = !r.selection.includes(path)
		r.changes++
	}
	r.reportReplacedFolder(v, moves)
	r.recordFolders(v)
	return true
}

// findMovedFolders returns the new names of the known folders that a snapshot has only under another name.
func (r *runner) findMovedFolders(v *folderSnapshot) map[string]string {
	moves := make(map[string]string)
	var byInode map[uint64][]string
	for from, id := range r.folders {
		if now, searched := v.folders[from]; searched && now.equal(id) {
			continue
		}
		if byInode == nil {
			byInode = make(map[uint64][]string)
			for _, folder := range slices.Sorted(maps.Keys(v.folders)) {
				byInode[v.folders[folder].Inode] = append(byInode[v.folders[folder].Inode], folder)
			}
		}
		for _, to := range byInode[id.Inode] {
			if v.folders[to].equal(id) && (!id.Born.IsZero() || sameFile(from, to)) { // inode numbers are reused
				moves[from] = to
				break
			}
		}
	}
	return moves
}

// reportReplacedFolder warns of the first name that leads to another folder now, if the previous one is no longer searched.
func (r *runner) reportReplacedFolder(v *folderSnapshot, moves map[string]string) {
	for _, folder := range slices.Sorted(maps.Keys(r.folders)) {
		before := r.folders[folder]
		now, searched := v.folders[folder]
		if searched && (now.Inode != before.Inode || !before.Born.IsZero() && !now.equal(before)) && moves[folder] == "" {
			r.Notify(fmt.Sprintf("%s is another folder than at the last scan: lines and files that the previous one has got since may be missing; "+
				"if it still exists, use a pattern that matches both, but not if this one is its copy: lines would be sent twice", folder))
			return
		}
	}
}

// recordFolders remembers the folders of a snapshot, and the others that have entries.
func (r *runner) recordFolders(v *folderSnapshot) {
	folders := maps.Clone(v.folders)
	for _, e := range r.entries {
		if e.isFreeSlot() {
			continue
		}
		folder := filepath.Dir(e.Path)
		if _, searched := folders[folder]; !searched {
			if id, known := r.folders[folder]; known {
				folders[folder] = id
			}
		}
	}
	if !maps.EqualFunc(folders, r.folders, folderID.equal) {
		r.changes, r.urgent = r.changes+1, true // other commands check them
	}
	r.folders = folders
}
