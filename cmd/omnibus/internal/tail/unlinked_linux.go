package tail

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// FindUnlinkedFiles returns the unlinked files of the processes that this user may inspect; see proc_pid_fd(5). It does not access the
// files, because their file systems may not respond.
func FindUnlinkedFiles() (files []UnlinkedFile) {
	processes, _ := os.ReadDir("/proc")
	for _, process := range processes {
		pid, err := strconv.Atoi(process.Name())
		if err != nil || pid == os.Getpid() {
			continue
		}
		folder := "/proc/" + process.Name()
		descriptors, _ := os.ReadDir(folder + "/fd")
		for _, entry := range descriptors {
			descriptor := folder + "/fd/" + entry.Name()
			if path := unlinkedPath(descriptor); path != "" {
				files = append(files, UnlinkedFile{pid: pid, descriptor: descriptor, path: path, root: folder + "/root"})
			}
		}
	}
	return files
}

// unlinkedPath returns the last path of a descriptor's file, or "" unless that is deleted and open for writing.
func unlinkedPath(descriptor string) string {
	target, _ := os.Readlink(descriptor)
	path, deleted := strings.CutSuffix(target, " (deleted)")
	if !deleted || strings.HasPrefix(path, "/memfd:") || strings.HasPrefix(filepath.Base(path), "#") { // these two never had a name
		return ""
	}
	if link, err := os.Lstat(descriptor); err != nil || link.Mode()&0o200 == 0 { // the link's permissions are the access mode
		return ""
	}
	return path
}
