package tail

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
)

// Several files may begin with the same text, such as a banner or the column names of a table. This file decides whether a
// file that begins with the text read is the file that was read.

// is reports whether a file has the inode number and the creation time of the part's file.
func (p *Part) is(at found) bool {
	if at.info == nil || p.Inode == 0 || p.Inode != inode(at.info) {
		return false
	}
	return p.Born.IsZero() || p.Born.Equal(born(at.name)) || at.moved()
}

// mayHold reports whether a file without the name of a rotated file may be the part's file or its copy. log is the file at
// the path.
func (f *Follower) mayHold(at, log found, part *Part) bool {
	rest, named := strings.CutPrefix(filepath.Base(at.name), filepath.Base(f.resolved))
	switch {
	case part.Inode == 0, part.is(at), named && strings.IndexAny(rest, ".~") == 0:
		return true
	case part.is(log): // it was truncated, and its copy was created after it was read
		created := born(at.name)
		return created.IsZero() || !created.Before(part.Since)
	}
	return false
}

// isGuess reports whether only a text that other files may have too shows that at is the part's file.
func (f *Follower) isGuess(at found, part *Part, candidates []found) bool {
	switch {
	case part.Bytes == 0 || part.is(at):
		return false
	case !f.isOwn(at):
		return true
	case part.Inode == 0 || part.Bytes > headBytes:
		return false
	}
	return at.name == f.Path || slices.ContainsFunc(candidates, func(other found) bool {
		return other.name != at.name && f.isOwn(other) && other.begins(&part.Sum)
	})
}

func (f *Follower) tellGuess(at found, part *Part) {
	f.tellRefilled(at)
	if at.guessed && !at.doubted {
		f.Tell(fmt.Sprintf("%s begins with the %d bytes that were read of %s, and is taken for the same log, although it is another file: "+
			"if it is not, the lines of that log after byte %[2]d are missing", at.name, part.Bytes, f.Path))
	}
}

// alike returns a file in the log's folder that begins with the part's text, or "".
func (f *Follower) alike(part *Part) string {
	for _, at := range f.beside(func(string) bool { return true }) {
		if at.begins(&part.Sum) {
			return at.name
		}
	}
	return ""
}
