package tail

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// FindWriters returns the writers among the processes that this user may inspect; see proc_pid_fd(5). It does not access the
// files, because their file systems may not respond.
func FindWriters() (writers []Writer) {
	processes, _ := os.ReadDir("/proc")
	for _, process := range processes {
		pid, err := strconv.Atoi(process.Name())
		if err != nil || pid == os.Getpid() {
			continue
		}
		folder := "/proc/" + process.Name()
		descriptors, _ := os.ReadDir(folder + "/fd")
		for _, entry := range descriptors {
			w := Writer{pid: pid, descriptor: folder + "/fd/" + entry.Name(), root: folder + "/root"}
			target, _ := os.Readlink(w.descriptor)
			if w.path, w.deleted = strings.CutSuffix(target, deletedSuffix); mayBeLog(w.path) && isOpenForWriting(w.descriptor) {
				w.inode = descriptorInode(folder + "/fdinfo/" + entry.Name())
				writers = append(writers, w)
			}
		}
	}
	return writers
}

// mayBeLog is false for sockets, pipes, and files that never had a name.
func mayBeLog(target string) bool {
	return filepath.IsAbs(target) && !strings.HasPrefix(target, "/memfd:") && !strings.HasPrefix(filepath.Base(target), "#")
}

func isOpenForWriting(descriptor string) bool {
	link, err := os.Lstat(descriptor)
	return err == nil && link.Mode()&0o200 != 0 // the link's permissions are the access mode
}

// descriptorInode returns 0 before Linux 5.14.
func descriptorInode(fdinfo string) (inode uint64) {
	text, _ := os.ReadFile(fdinfo)
	_, value, _ := strings.Cut(string(text), "\nino:")
	fmt.Sscan(value, &inode)
	return inode
}
