package tail

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// A logger that does not reopen its log keeps writing to the old file, even after that is deleted. A follower watches the files that it
// has opened itself. This file finds those that were deleted before the process started, so that an Inventory can check them.

// UnlinkedFile is a deleted file that a process has open for writing.
type UnlinkedFile struct {
	pid        int
	descriptor string // a path that opens the file
	path       string // its last path, as that process sees it
	root       string // that process's root folder, which differs in a container
}

// searchUnlinked adds the related files that were deleted from a folder.
func (s *relatedSearch) searchUnlinked(folder string, own bool) {
	for i, file := range s.Unlinked {
		name := filepath.Base(file.path)
		log := s.logOf(name, false, own)
		if log == "" || hasCompressedSuffix(name) || stateName.MatchString(name) || s.Excludes(filepath.Join(folder, name)) {
			continue
		}
		// renamecopy deletes the log under the name app.log.tmp.
		if auxiliaryEnding.MatchString(name) && name != filepath.Base(log)+".tmp" {
			continue
		}
		if info := file.statIn(folder); info != nil {
			s.found = append(s.found, RelatedFile{foundFile{name: file.descriptor, info: info}, log, &s.Unlinked[i]})
		}
	}
}

// statIn returns the state of the file if it was in the folder, is still open, and is not empty. Otherwise it returns nil.
func (u *UnlinkedFile) statIn(folder string) os.FileInfo {
	parent, err := sysfile.Stat(filepath.Join(u.root, filepath.Dir(u.path)))
	if err != nil || !isFileAt(parent, folder) || unlinkedPath(u.descriptor) != u.path {
		return nil
	}
	info, err := sysfile.Stat(u.descriptor)
	if err != nil || !info.Mode().IsRegular() || !isDeleted(info) || info.Size() == 0 {
		return nil
	}
	return info
}

func (u *UnlinkedFile) warning(log string) string {
	return fmt.Sprintf("process %d writes to the deleted file %s, whose last lines are not sent: copy %s to another folder, "+
		"have the process reopen %s, and send the lines that the topic lacks in a separate run", u.pid, u.path, u.descriptor, log)
}
