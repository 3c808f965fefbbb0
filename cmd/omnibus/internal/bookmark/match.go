package bookmark

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// inputMatches relates the inputs of a bookmark to the listed files. A file is recognized by its text, under any name.
type inputMatches struct {
	byInput map[*inputFile]*fileMatch
	// latest has the input with the most text of each recognized file.
	latest map[*argumentFile]*inputFile
	// samePrefix has, for other files, an input whose text they begin with although they are not that file.
	samePrefix map[*argumentFile]*inputFile
	// changed has the files that lack the text of the last input with their name. Older inputs of that name have less of the same text.
	changed map[*argumentFile]bool
}

// allInputs returns all inputs of the bookmark, the oldest first.
func (s *state) allInputs() []*inputFile {
	var all []*inputFile
	for _, list := range [][]inputFile{s.Earlier, s.Inputs} {
		for i := range list {
			all = append(all, &list[i])
		}
	}
	return all
}

// matchInputs finds the file of each input.
func (w *Job) matchInputs(s *state, files []*argumentFile) (*inputMatches, error) {
	found := &inputMatches{byInput: make(map[*inputFile]*fileMatch), latest: make(map[*argumentFile]*inputFile), samePrefix: make(map[*argumentFile]*inputFile)}
	found.changed = make(map[*argumentFile]bool)
	byPath := make(map[string]*argumentFile)
	for _, file := range files {
		byPath[canonicalPath(file.name)] = file
	}
	var others []*inputFile
	for _, in := range slices.Backward(s.allInputs()) {
		if file := byPath[canonicalPath(in.Name)]; file != nil && !in.Gone && !found.changed[file] {
			m, err := w.matchFile(in, file)
			if err != nil {
				return nil, err
			}
			if m != nil {
				m.byText = in.Emptied || in.Bytes > 0 && in.hasAmbiguousPrefix() && file.replaces(in)
				found.byInput[in], found.latest[file] = m, in
				continue
			}
			found.changed[file] = true
		}
		if in.Bytes > 0 {
			others = append(others, in)
		}
	}
	slices.SortStableFunc(others, func(a, b *inputFile) int { return cmp.Compare(b.Bytes, a.Bytes) }) // longer text is better evidence
	for _, is := range []func(*inputFile, *fileMatch) bool{w.isRenamedInput, isInCopiedFolder} {
		for _, in := range others {
			if found.byInput[in] != nil {
				continue
			}
			if err := w.findRenamed(found, in, files, is); err != nil {
				return nil, err
			}
		}
	}
	for _, in := range s.allInputs() {
		if m := found.byInput[in]; m != nil {
			found.latest[m.file] = in
		}
	}
	return found, nil
}

// replaces reports whether a file with the name of an input is known to be another file.
func (u *argumentFile) replaces(in *inputFile) bool {
	born := sysfile.CreationTime(u.name)
	if !born.IsZero() && !in.Listed.Born.IsZero() {
		return !born.Equal(in.Listed.Born)
	}
	return !in.Modified.IsZero() && !u.info.ModTime().Equal(in.Modified) && born.After(in.Modified)
}

// findRenamed looks for the file of an input under another name. is decides about each file that begins with its text.
func (w *Job) findRenamed(found *inputMatches, in *inputFile, files []*argumentFile, is func(*inputFile, *fileMatch) bool) error {
	for _, file := range files {
		other := found.latest[file]
		if other != nil && (other.Name != in.Name || other.Gone != in.Gone) ||
			found.changed[file] && canonicalPath(file.name) == canonicalPath(in.Name) && !in.Gone {
			continue
		}
		m, err := w.matchFile(in, file)
		switch {
		case err != nil:
			return err
		case m == nil:
		case other != nil || is(in, m):
			found.byInput[in], found.latest[file] = m, in
			return nil
		case found.samePrefix[file] == nil:
			found.samePrefix[file] = in
		}
	}
	return nil
}

// isRenamedInput reports whether a file that begins with the text of an input is that input, and not a copy or a coincidence. Two files may
// well begin with the same few lines. So short text counts only for the file that was listed, or if a
// rotation has replaced or compressed the input.
func (w *Job) isRenamedInput(in *inputFile, m *fileMatch) bool {
	file := m.file
	born, named := sysfile.CreationTime(file.name), tail.IsLaterName(file.name, in.Name)
	if old, err := w.inspectFile(in.Name); err == nil && !in.Gone {
		still, _ := w.matchFile(in, old)
		m.byText = still == nil && !named && !in.isSameInode(file.info, born)
		return still == nil || os.SameFile(old.info, file.info)
	}
	existed := !file.info.ModTime().After(in.Modified) || !born.IsZero() && !born.After(in.Modified)
	if !born.IsZero() && !in.Listed.Born.IsZero() && !m.view.unpacked { // files from one archive have the same modification time
		existed = in.isSameInode(file.info, born)
	}
	if m.byText = !existed; m.view.unpacked {
		m.byText = !named
	}
	return existed || !in.hasAmbiguousPrefix() || m.view.unpacked && strings.HasPrefix(filepath.Base(file.name), filepath.Base(in.Name))
}

// isInCopiedFolder reports whether a file that begins with the text of an input has its name in another folder. It is asked only
// if the input's own file is not listed.
func isInCopiedFolder(in *inputFile, m *fileMatch) bool {
	m.byText = true
	return !in.Gone && filepath.Base(m.file.name) == filepath.Base(in.Name)
}
