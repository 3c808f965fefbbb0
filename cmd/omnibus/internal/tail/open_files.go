package tail

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sort"
	"strings"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// A logger that does not reopen its log keeps writing to the old file, even after that is deleted or moved away. A follower watches the
// files that it has opened itself. This file finds all that a process still has open, so that an Inventory can check them.

// Writer is a descriptor with which another process may write to a file. It is small, because a check has one for each open
// file of the host. It is not safe for concurrent use.
type Writer struct {
	pid, descriptor int32
	path            string // the file's last path, as that process sees it
	deleted         bool

	hasDetails, writable bool
	inode                uint64
}

// descriptorPath returns a path that opens the file.
func (w *Writer) descriptorPath() string { return fmt.Sprintf("/proc/%d/fd/%d", w.pid, w.descriptor) }

func (w *Writer) name() string { return filepath.Base(w.path) }

// writersNamed returns the part of a result of FindWriters whose files have a name, in any folder.
func writersNamed(writers []Writer, name string) []Writer {
	from := sort.Search(len(writers), func(i int) bool { return writers[i].name() >= name })
	to := sort.Search(len(writers), func(i int) bool { return writers[i].name() > name })
	return writers[from:to]
}

// details takes further system calls, so it is called only when needed. inode is 0 if unknown.
func (w *Writer) details() (inode uint64, writable bool) {
	if !w.hasDetails {
		w.inode, w.writable = readDescriptorInfo(fmt.Sprintf("/proc/%d/fdinfo/%d", w.pid, w.descriptor))
		w.hasDetails = true
	}
	return w.inode, w.writable
}

const deletedSuffix = " (deleted)"

// searchDeletedFiles adds the related files that were deleted from a folder.
func (s *relatedSearch) searchDeletedFiles(folder string, own bool) {
	for i := range s.Writers {
		w := &s.Writers[i]
		if !w.deleted {
			continue
		}
		if log := s.logOfOpenFile(w, folder, own); log != "" && w.wasIn(folder) {
			if info := w.stat(); info != nil && isDeleted(info) {
				s.found = append(s.found, RelatedFile{foundFile: foundFile{name: w.descriptorPath(), info: info}, Log: log, writer: w})
			}
		}
	}
}

// logOfOpenFile returns the log after which a writer's file is named, or "".
func (s *relatedSearch) logOfOpenFile(w *Writer, folder string, own bool) string {
	name := w.name()
	log := s.logOf(name, false, own)
	if log == "" || hasCompressedSuffix(name) || stateName.MatchString(name) || s.Excludes(filepath.Join(folder, name)) {
		return ""
	}
	// renamecopy deletes the log under the name app.log.tmp.
	if auxiliaryEnding.MatchString(name) && name != filepath.Base(log)+".tmp" {
		return ""
	}
	return log
}

// ReadFile is a file of a log that was read, and may have left its path since.
type ReadFile struct {
	Log   string
	Inode uint64
	// Existed is a time at which the file existed, or zero. It identifies one that had no text.
	Existed time.Time
	Fingerprint
}

// is reports whether a file with the same inode number is this one.
func (f ReadFile) is(at foundFile) bool {
	if f.Bytes == 0 {
		born := creationTime(at.name)
		return !born.IsZero() && !born.After(f.Existed)
	}
	return at.hasPrefix(new(f.head()))
}

// WithMovedFiles adds the open files that were related files once or were read, and are now elsewhere. isSent reports whether the file with
// an inode number is still being sent.
func (v *Inventory) WithMovedFiles(files []RelatedFile, writers []Writer, isSent func(inode uint64) bool, read ...ReadFile) []RelatedFile {
	known := make(map[uint64][]ReadFile) // inode numbers are reused
	for _, text := range v.State().Texts {
		file := ReadFile{Inode: text.Inode, Fingerprint: text.Fingerprint}
		if text.Size == 0 {
			file.Existed = time.Unix(0, text.Modified)
		}
		read = append(read, file)
	}
	for _, file := range read {
		if file.Inode != 0 && (file.Bytes > 0 || !file.Existed.IsZero()) {
			known[file.Inode] = append(known[file.Inode], file)
		}
	}
	for _, file := range files {
		delete(known, inode(file.info))
	}
	if len(known) == 0 {
		return files
	}
	for i := range writers {
		w := &writers[i]
		number, _ := w.details()
		if len(known[number]) == 0 || isSent(number) {
			continue
		}
		at := foundFile{name: w.descriptorPath(), info: w.stat()}
		if j := slices.IndexFunc(known[number], func(file ReadFile) bool { return at.info != nil && file.is(at) }); j >= 0 {
			files = append(files, RelatedFile{foundFile: at, Log: known[number][j].Log, writer: w})
		}
	}
	return files
}

// describeWriterOf returns the warning about a process that has added text to a file that is gone, or "".
func (f *Follower) describeWriterOf(gone *SavedFile) string {
	for i := range f.unsent.writers {
		w := &f.unsent.writers[i]
		if number, _ := w.details(); number != gone.Inode && !w.deleted {
			continue
		}
		at := foundFile{name: w.descriptorPath(), info: w.stat()}
		if at.info != nil && gone.hasInodeOf(at) && at.info.Size() > gone.Bytes && at.hasPrefix(&gone.Fingerprint) {
			return w.warning(at)
		}
	}
	return ""
}

func (w *Writer) wasIn(folder string) bool {
	root := fmt.Sprintf("/proc/%d/root", w.pid) // it differs in a container
	parent, err := sysfile.Stat(filepath.Join(root, filepath.Dir(w.path)))
	return err == nil && isFileAt(parent, folder)
}

// stat returns the state of the file if it is still open for writing. Otherwise it returns nil.
func (w *Writer) stat() os.FileInfo {
	if _, writable := w.details(); !writable {
		return nil
	}
	if target, _ := os.Readlink(w.descriptorPath()); strings.TrimSuffix(target, deletedSuffix) != w.path {
		return nil
	}
	info, err := sysfile.Stat(w.descriptorPath())
	if err != nil || !info.Mode().IsRegular() {
		return nil
	}
	return info
}

// hasOpen reports whether the descriptor still leads to a file.
func (w *Writer) hasOpen(file os.FileInfo) bool { return isFileAt(file, w.descriptorPath()) }

// warning returns the message about the file, which may have been moved, deleted or closed since FindWriters.
func (w *Writer) warning(at foundFile) string {
	const advice = "have the process reopen its log, and send the lines that the topic lacks in a separate run"
	switch {
	case !w.deleted && !isDeleted(at.info):
		path, _ := os.Readlink(at.name)
		return fmt.Sprintf("process %d writes to a rotated file that was moved to %s, whose last lines are not sent: %s", w.pid, cmp.Or(path, w.path), advice)
	case w.hasOpen(at.info):
		return fmt.Sprintf("process %d writes to the deleted file %s, whose last lines are not sent: copy %s to another folder, %s", w.pid, w.path, w.descriptorPath(), advice)
	}
	return fmt.Sprintf("process %d wrote to the deleted file %s and has closed it, so its last lines are not sent: have the program reopen its log after each rotation", w.pid, w.path)
}
