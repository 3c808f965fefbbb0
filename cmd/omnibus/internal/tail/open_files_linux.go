package tail

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// FindWriters returns the open files of the processes that this user may inspect, sorted by name; see proc_pid_fd(5). It does not
// access the files, because their file systems may not respond.
func FindWriters() (writers []Writer) {
	processes, _ := os.ReadDir("/proc")
	for _, process := range processes {
		if pid, err := strconv.Atoi(process.Name()); err == nil && pid != os.Getpid() {
			writers = append(writers, writersOf(pid)...)
		}
	}
	slices.SortStableFunc(writers, func(a, b Writer) int { return strings.Compare(a.name(), b.name()) })
	return writers
}

// findsWritersOf reports whether FindWriters may inspect the processes of a file's owner.
func findsWritersOf(info os.FileInfo) bool {
	stat, ok := info.Sys().(*syscall.Stat_t)
	return os.Geteuid() == 0 || ok && int(stat.Uid) == os.Geteuid()
}

// writersOf uses few system calls, because a server may have many thousands of descriptors.
func writersOf(pid int) (writers []Writer) {
	folder, err := os.Open("/proc/" + strconv.Itoa(pid) + "/fd")
	if err != nil {
		return nil
	}
	defer folder.Close()
	names, _ := folder.Readdirnames(0)
	dir, buffer := int(folder.Fd()), make([]byte, unix.PathMax)
	for _, name := range names {
		n, _ := unix.Readlinkat(dir, name, buffer)
		path, deleted := strings.CutSuffix(string(buffer[:max(n, 0)]), deletedSuffix)
		if descriptor, err := strconv.Atoi(name); err == nil && mayBeLog(path) {
			writers = append(writers, Writer{pid: int32(pid), descriptor: int32(descriptor), path: path, deleted: deleted})
		}
	}
	return writers
}

// mayBeLog is false for sockets, pipes, and files that never had a name.
func mayBeLog(target string) bool {
	return filepath.IsAbs(target) && !strings.HasPrefix(target, "/memfd:") && !strings.HasPrefix(filepath.Base(target), "#")
}

// readDescriptorInfo reads the file that proc_pid_fdinfo(5) describes. It has no inode before Linux 5.14.
func readDescriptorInfo(path string) (inode uint64, writable bool) {
	file, err := unix.Open(path, unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return 0, false
	}
	defer unix.Close(file)
	var buffer [256]byte
	n, _ := unix.Read(file, buffer[:])
	info := string(buffer[:max(n, 0)])
	return infoField(info, "ino"), infoField(info, "flags")&unix.O_ACCMODE != unix.O_RDONLY
}

// infoField returns a decimal or octal number of that file, or 0.
func infoField(info, name string) uint64 {
	_, value, _ := strings.Cut(info, "\n"+name+":\t")
	value, _, _ = strings.Cut(value, "\n")
	number, _ := strconv.ParseUint(value, 0, 64)
	return number
}
