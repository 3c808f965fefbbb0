package folder_test

import (
	"os"
	"syscall"
	"testing"
)

// Only the first write to a mapped page changes the file's times.
func TestFollow_SendsLinesThatAreWrittenThroughMmap(t *testing.T) {
	s := newSite(t)
	file, err := os.Create(s.path("app.log"))
	s.must(err)
	defer file.Close()
	s.must(file.Truncate(4096))
	mapped, err := syscall.Mmap(int(file.Fd()), 0, 4096, syscall.PROT_WRITE, syscall.MAP_SHARED)
	s.must(err)
	defer syscall.Munmap(mapped)
	copy(mapped, "a1\n")
	s.must(os.Chtimes(file.Name(), s.clock, s.clock)) // so that it counts as idle
	s.send("*.log", catchUp...)
	copy(mapped[3:], "a2\n")
	stop := s.follow("*.log")
	s.await(2)
	s.awaitScans()
	copy(mapped[6:], "a3\n")
	s.await(5)
	stop()
	s.has("a1 a2 a3", "s1 s2")
}
