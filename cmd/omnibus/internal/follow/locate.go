package follow

// The default place of the state depends on the arguments. This file finds the state of a command that named the same files in another way.

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// DefaultDir returns the folder of the journal for the files in root.
func DefaultDir(root, topic string) string { return filepath.Join(root, ".omnibus-"+topic) }

// Locate returns the path of the bookmark for a job that names none. The first file may be another one than when the bookmark was
// created. So this is the bookmark in the files' folders that knows some of them, and a new one beside the first file only if none does.
func Locate(ctx context.Context, c Config) (string, error) {
	usual := c.Files[0] + BookmarkSuffix
	paths := nearbyBookmarks(c.Files)
	if exists(usual) && (c.Follow || len(paths) == 1) {
		return usual, nil
	}
	known := make(map[string][]string) // the files that each bookmark knows
	var best string
	var bestAt time.Time
	for _, path := range paths {
		s, err := readBookmark(ctx, path, &c)
		if err != nil || s.Topic != c.Topic || !s.mayHaveSent() {
			continue // OpenBookmark reports the error of the usual one
		}
		known[path] = knownFiles(ctx, s.Table, c.Files, c.Input.NoDecompress || s.Options[RawKeepsBytes] != "")

		more := len(known[path]) - len(known[best])
		isLater := best != "" && s.SavedAt.After(bestAt)
		if more > 0 || (more == 0 && isLater) {
			best = path
			bestAt = s.SavedAt
		}
	}
	for _, path := range paths {
		if i := slices.IndexFunc(known[path], func(name string) bool { return !slices.Contains(known[best], name) }); i >= 0 {
			return "", fmt.Errorf("%s was sent with the bookmark %s, and %s with %s: send the files of each bookmark with a separate command",
				known[best][0], best, known[path][i], path)
		}
	}
	switch {
	case best == "" && !exists(usual):
		return usual, CheckNoOtherJournal(ctx, c)
	case best == "":
		return usual, nil
	case c.Follow:
		return "", fmt.Errorf("%s was sent with the bookmark %s: add --resume=%[2]s to follow it from there", c.Files[0], best)
	}
	return best, nil
}

// nearbyBookmarks returns the bookmarks beside the files and beside the targets of links.
func nearbyBookmarks(files []string) (paths []string) {
	seen := make(map[inode]bool)
	for _, name := range files {
		target, _ := filepath.EvalSymlinks(name)
		for _, dir := range []string{filepath.Dir(name), filepath.Dir(target)} {
			s, _ := statPath(dir)
			lacksTarget := target == "" && dir != filepath.Dir(name)
			if seen[s.inode] || lacksTarget {
				continue
			}
			seen[s.inode] = true
			entries, _ := os.ReadDir(dir) // a folder that cannot be listed may still have the usual bookmark
			for _, e := range entries {
				if strings.HasSuffix(e.Name(), BookmarkSuffix) && e.Type().IsRegular() {
					paths = append(paths, filepath.Join(dir, e.Name()))
				}
			}
		}
	}
	return paths
}

// knownFiles returns the files that have the name of a row, or its text and a sign of being its file.
func knownFiles(ctx context.Context, t table, names []string, keepsLive bool) (known []string) {
	byName := make(map[string]bool)
	byInode := make(map[uint64]*row)
	byHead := make(map[sum]*row)
	byFamily := make(map[string]*row)
	for i := range t.Rows {
		if r := &t.Rows[i]; r.Gone == 0 && r.Seen.Len > 0 {
			path, _ := filepath.Abs(uncompressedName(r.Path))
			byName[path] = true
			byInode[r.Seen.ID.Inode] = r
			byHead[r.Seen.Head] = r
			byFamily[family(r.Path)] = r
		}
	}

	isRenamed := func(f *diskFile, r *row) bool { return r != nil && f.isInode(r) && f.begins(r.Seen.Head) }
	isRotated := func(f *diskFile, r *row) bool { return r != nil && !exists(r.Path) && f.begins(r.Seen.Head) }
	isCopied := func(f *diskFile, r *row) bool {
		return r != nil && !exists(r.Path) && (f.hasTimeOf(r) || f.Head.N == window)
	}

	reader := &diskReader{ctx: ctx, keepsNULs: true, keepsLive: keepsLive, buffer: make([]byte, blockBytes)}
	for _, name := range names {
		if path, _ := filepath.Abs(uncompressedName(name)); byName[path] {
			known = append(known, name)
			continue
		}
		s, _ := statPath(name)
		f := reader.newFile(entry{path: name, role: live, status: s}, nil)
		if s.regular && f.probe(nil, true) == nil {
			if isRenamed(f, byInode[s.number]) || isRotated(f, byFamily[family(name)]) || isCopied(f, byHead[f.Head]) {
				known = append(known, name)
			}
		}
		f.close()
	}
	return known
}

// CheckNoOtherJournal returns an error if a default journal in or above the folders of the files has one of them, so that a new state
// would send it again.
func CheckNoOtherJournal(ctx context.Context, c Config) error {
	selector, err := newSelector(&c, false)
	if err != nil {
		return err
	}
	files := make(map[uint64]string)
	dirs := make(map[string]bool)
	for _, entries := range list(selector, nil, nil, time.Now()).logs {
		for _, e := range entries {
			files[e.status.number] = e.path
			for dir := selector.absolute(filepath.Dir(e.path)); !dirs[dir]; dir = filepath.Dir(dir) {
				dirs[dir] = true
			}
		}
	}
	for _, dir := range slices.Sorted(maps.Keys(dirs)) {
		other := DefaultDir(dir, c.Topic)
		if other == selector.absolute(c.State) {
			continue
		}
		s, _, _ := readJournalState(ctx, other, nil) // one that cannot be read is another user's
		for _, r := range s.Table.Rows {
			if path := files[r.Seen.ID.Inode]; path != "" && r.Gone == 0 && family(path) == family(r.Path) {
				return fmt.Errorf("%s was sent with the journal %s, and would be sent again: continue with --resume=%[2]s, or choose a new path with --resume=PATH", path, other)
			}
		}
	}
	return nil
}
