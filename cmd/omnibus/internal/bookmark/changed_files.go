package bookmark

import (
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// ChangedFiles returns the files that may have unread text at the end of a run, although a script may take them for finished.
func (f *File) ChangedFiles() (names []string) {
	f.writing.Lock()
	defer f.writing.Unlock()
	if follow := f.work.Follow; follow != nil {
		if !follow.ExitAtEnd && f.state.Inputs[len(f.state.Inputs)-1].differsFrom(f.work.Files[0]) {
			return f.work.Files
		}
		return nil
	}
	inputs := make(map[string]*inputFile)
	for _, in := range f.state.allInputs() {
		inputs[in.Name] = in
	}
	for _, file := range f.listed {
		if file.hasChanged(inputs[file.name]) {
			names = append(names, file.name)
		}
	}
	return names
}

// differsFrom reports whether a log has text, and other text than was read.
func (in *inputFile) differsFrom(log string) bool {
	info, err := sysfile.Stat(log)
	if err != nil {
		return false
	}
	end := tail.TextEnd(log, info.Size())
	return end > in.Bytes || end > 0 && (info.Size() < in.Bytes || !in.begins(log))
}

// begins reports whether a file has the first text of the input.
func (in *inputFile) begins(name string) bool {
	file, err := sysfile.Open(name)
	if err != nil {
		return false
	}
	defer file.Close()
	return in.LikelyPrefixOf(file)
}

// hasChanged reports whether a file differs from when it was listed. Added text does not count if it was read, or if the file has grown
// between runs before. in is nil for a file that was empty.
func (u *argumentFile) hasChanged(in *inputFile) bool {
	info, err := sysfile.Stat(u.name)
	switch {
	case err != nil || tail.Inode(info) != tail.Inode(u.info):
		return true
	case info.Size() == u.info.Size():
		return !info.ModTime().Equal(u.info.ModTime())
	case in == nil || info.Size() < in.Bytes || in.Skip == 0 && info.Size() > in.Bytes:
		return true
	}
	return !in.begins(u.name)
}
