package tail

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// KeptFiles keeps the files of logs open while they have a Writer. Otherwise a program could add lines to a deleted file and close it
// between two checks of an Inventory. It is not safe for concurrent use.
type KeptFiles struct {
	// Max is the number of files from which no further one is opened.
	Max   int
	files []keptFile
}

type keptFile struct {
	RelatedFile // its name leads to file
	file        *os.File
}

// Len returns the number of open files.
func (k *KeptFiles) Len() int { return len(k.files) }

// KeepIfWritten keeps a file of a log that has one of the writers, because the next rotation may delete it.
func (k *KeptFiles) KeepIfWritten(path, log string, writers []Writer) {
	if hasCompressedSuffix(path) {
		return
	}
	for _, w := range writersNamed(writers, filepath.Base(path)) {
		if info := w.stat(); info != nil && isFileAt(info, path) {
			k.keep(RelatedFile{foundFile: foundFile{name: path, info: info}, Log: log, writer: &w})
			return
		}
	}
}

// Update keeps the files of a new listing that have writers. It returns the listing with the kept files that it lacks, unless isSent
// reports that a follower finds them. A file is closed when it has no writer, and no check needs its descriptor.
func (k *KeptFiles) Update(files []RelatedFile, writers []Writer, inventory *Inventory, isSent func(inode uint64) bool) []RelatedFile {
	files = slices.DeleteFunc(files, func(f RelatedFile) bool { return f.writer != nil && k.keep(f) })
	for _, f := range files {
		if f.writer == nil && !f.otherLog && !f.earlier {
			k.KeepIfWritten(f.name, f.Log, writers)
		}
	}
	if len(k.files) == 0 {
		return files
	}
	checked := indexTexts(inventory.State().Texts).versions
	k.files = slices.DeleteFunc(k.files, func(kept keptFile) bool {
		mayGrow := kept.writer.hasOpen(kept.info) || hasWriter(kept.file) // before Stat, which then sees all text of a writer that is gone
		if info, err := kept.file.Stat(); err == nil {
			kept.info = info
		}
		named := !isDeleted(kept.info) &&
			(isSent(inode(kept.info)) || slices.ContainsFunc(files, func(f RelatedFile) bool { return os.SameFile(f.info, kept.info) }))
		if !mayGrow && (named || kept.info.Size() == 0 || checked[versionOf(kept.info)]) {
			kept.file.Close()
			return true
		}
		if !named {
			files = append(files, kept.RelatedFile)
		}
		return false
	})
	return files
}

// keep reports whether the file is among the kept ones now.
func (k *KeptFiles) keep(f RelatedFile) bool {
	f.writer = new(*f.writer) // the others can be collected
	if i := slices.IndexFunc(k.files, func(kept keptFile) bool { return os.SameFile(kept.info, f.info) }); i >= 0 {
		k.files[i].writer = f.writer
		return true
	}
	if len(k.files) >= k.Max {
		return false
	}
	file, err := sysfile.Open(f.name)
	if err != nil {
		return false
	}
	if info, err := file.Stat(); err != nil || !os.SameFile(info, f.info) { // its name or descriptor was reused
		file.Close()
		return false
	}
	f.name = fmt.Sprintf("/proc/self/fd/%d", file.Fd())
	k.files = append(k.files, keptFile{f, file})
	return true
}

// Close closes all files.
func (k *KeptFiles) Close() {
	for _, kept := range k.files {
		kept.file.Close()
	}
	k.files = nil
}
