package tail

import (
	"fmt"
	"os"
	"slices"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// KeptFiles keeps the related files open that only a Writer leads to. Otherwise a program could add lines and close its file between two
// checks of an Inventory. The zero value is ready to use. It is not safe for concurrent use.
type KeptFiles struct {
	files []keptFile
}

type keptFile struct {
	RelatedFile // its name leads to file
	file        *os.File
}

// Len returns the number of open files.
func (k *KeptFiles) Len() int { return len(k.files) }

// Update returns the files of a new listing with the kept ones, of which there are at most limit. A file is kept until it has no writer
// and its text was checked, or until it is related under a name again or isSent.
func (k *KeptFiles) Update(files []RelatedFile, inventory *Inventory, isSent func(inode uint64) bool, limit int) []RelatedFile {
	k.files = slices.DeleteFunc(k.files, func(kept keptFile) bool {
		named := slices.ContainsFunc(files, func(f RelatedFile) bool { return f.writer == nil && os.SameFile(f.info, kept.info) })
		if named = named || isSent(inode(kept.info)); named {
			kept.file.Close()
		}
		return named
	})
	files = slices.DeleteFunc(files, func(f RelatedFile) bool { return f.writer != nil && k.keep(f, limit) })
	var checked *textIndex
	if len(k.files) > 0 {
		checked = indexTexts(inventory.State().Texts)
	}
	k.files = slices.DeleteFunc(k.files, func(kept keptFile) bool {
		mayGrow := kept.writer.hasOpen(kept.info) || hasWriter(kept.file) // before Stat, which then sees all text of a writer that is gone
		info, err := kept.file.Stat()
		if err != nil || !mayGrow && (info.Size() == 0 || checked.versions[versionOf(info)]) {
			kept.file.Close()
			return true
		}
		kept.info = info
		files = append(files, kept.RelatedFile)
		return false
	})
	return files
}

// keep reports whether the file is among the kept ones now.
func (k *KeptFiles) keep(f RelatedFile, limit int) bool {
	if slices.ContainsFunc(k.files, func(kept keptFile) bool { return os.SameFile(kept.info, f.info) }) {
		return true
	}
	if len(k.files) >= limit {
		return false
	}
	file, err := sysfile.Open(f.name)
	if err != nil {
		return false
	}
	if info, err := file.Stat(); err != nil || !os.SameFile(info, f.info) { // the descriptor was reused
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
