package tail

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// FindWriters returns the writers among the processes that this user may inspect; see proc_pid_fd(5). It does not access the
// files, because their file systems may not respond.
func FindWriters() (writers []Writer) {
	processes, _ := os.ReadDir("/proc")
	for _, process := range processes {
		if pid, err := strconv.Atoi(process.Name()); err == nil && pid != os.Getpid() {
			writers = append(writers, writersOf(pid)...)
		}
	}
	return writers
}

// writersOf uses few system calls, because a server may have many thousands of descriptors.
func writersOf(pid int) (writers []Writer) {
	process := "/proc/" + strconv.Itoa(pid)
	folder, err := os.Open(process + "/fd")
	if err != nil {
		return nil
	}
	defer folder.Close()
	names, _ := folder.Readdirnames(0)
	dir, root, buffer := int(folder.Fd()), process+"/root", make([]byte, unix.PathMax)
	for _, name := range names {
		n, _ := unix.Readlinkat(dir, name, buffer)
		path, deleted := strings.CutSuffix(string(buffer[:max(n, 0)]), deletedSuffix)
		if !mayBeLog(path) {
			continue
		}
		info := readDescriptorInfo(dir, name, buffer)
		if infoField(info, "flags")&unix.O_ACCMODE != unix.O_RDONLY { // ino is missing before Linux 5.14
			writers = append(writers, Writer{pid: pid, descriptor: process + "/fd/" + name, path: path, deleted: deleted, inode: infoField(info, "ino"), root: root})
		}
	}
	return writers
}

// mayBeLog is false for sockets, pipes, and files that never had a name.
func mayBeLog(target string) bool {
	return filepath.IsAbs(target) && !strings.HasPrefix(target, "/memfd:") && !strings.HasPrefix(filepath.Base(target), "#")
}

// readDescriptorInfo returns the text that proc_pid_fdinfo(5) describes, or "".
func readDescriptorInfo(dir int, name string, buffer []byte) string {
	file, err := unix.Openat(dir, "../fdinfo/"+name, unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return ""
	}
	defer unix.Close(file)
	n, _ := unix.Read(file, buffer)
	return string(buffer[:max(n, 0)])
}

// infoField returns a decimal or octal number of that text, or 0.
func infoField(info, name string) uint64 {
	_, value, _ := strings.Cut(info, "\n"+name+":\t")
	value, _, _ = strings.Cut(value, "\n")
	number, _ := strconv.ParseUint(value, 0, 64)
	return number
}
