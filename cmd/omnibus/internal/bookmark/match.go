package bookmark

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
)

// matching relates the inputs of a bookmark to the listed files. A file is recognized by its text, under any name.
type matching struct {
	of map[*input]*match
	// latest has the input with the most text of each recognized file.
	latest map[*listed]*input
	// like has, for other files, an input whose text they begin with although they are not that file.
	like map[*listed]*input
}

// known returns all inputs of the bookmark, the oldest first.
func (s *state) known() []*input {
	var all []*input
	for _, list := range [][]input{s.Earlier, s.Inputs} {
		for i := range list {
			all = append(all, &list[i])
		}
	}
	return all
}

// match finds the file of each input.
func (w *Work) match(s *state, files []*listed) (*matching, error) {
	found := &matching{of: make(map[*input]*match), latest: make(map[*listed]*input), like: make(map[*listed]*input)}
	byPath := make(map[string]*listed)
	for _, file := range files {
		byPath[pathOf(file.name)] = file
	}
	var others []*input
	for _, in := range slices.Backward(s.known()) {
		if file := byPath[pathOf(in.Name)]; file != nil && !in.Gone {
			m, err := w.compare(in, file)
			if err != nil {
				return nil, err
			}
			if m != nil {
				found.of[in], found.latest[file] = m, in
				continue
			}
			delete(byPath, pathOf(in.Name)) // older inputs of this name have less of the same text
		}
		if in.Bytes > 0 {
			others = append(others, in)
		}
	}
	slices.SortStableFunc(others, func(a, b *input) int { return cmp.Compare(b.Bytes, a.Bytes) }) // longer text is better evidence
	for _, is := range []func(*input, *match) bool{w.moved, inCopiedFolder} {
		for _, in := range others {
			if found.of[in] != nil {
				continue
			}
			if err := w.search(found, in, files, is); err != nil {
				return nil, err
			}
		}
	}
	for _, in := range s.known() {
		if m := found.of[in]; m != nil {
			found.latest[m.file] = in
		}
	}
	return found, nil
}

// search looks for the file of an input under another name. is decides about each file that begins with its text.
func (w *Work) search(found *matching, in *input, files []*listed, is func(*input, *match) bool) error {
	for _, file := range files {
		other := found.latest[file]
		if other != nil && (other.Name != in.Name || other.Gone != in.Gone) {
			continue
		}
		m, err := w.compare(in, file)
		switch {
		case err != nil:
			return err
		case m == nil:
		case other != nil || is(in, m):
			found.of[in], found.latest[file] = m, in
			return nil
		case found.like[file] == nil:
			found.like[file] = in
		}
	}
	return nil
}

// moved reports whether a file that begins with the text of an input is that input, and not a copy or a coincidence. Two files may
// well begin with the same few lines. So short text counts only for a file that existed when the input was listed, or if a
// rotation has replaced or compressed the input.
func (w *Work) moved(in *input, m *match) bool {
	file := m.file
	if old, err := w.look(in.Name); err == nil && !in.Gone {
		still, _ := w.compare(in, old)
		return still == nil || os.SameFile(old.info, file.info)
	}
	born := tail.Born(file.name)
	existed := !file.info.ModTime().After(in.Modified) || !born.IsZero() && !born.After(in.Modified)
	m.byText = !existed && !m.view.unpacked
	return existed || !in.short() || m.view.unpacked && strings.HasPrefix(filepath.Base(file.name), filepath.Base(in.Name))
}

// inCopiedFolder reports whether a file that begins with the text of an input has its name in another folder. It is asked only
// if the input's own file is not listed.
func inCopiedFolder(in *input, m *match) bool {
	m.byText = true
	return !in.Gone && filepath.Base(m.file.name) == filepath.Base(in.Name)
}
