//go:build !linux

package tail

import "os"

// FindWriters returns nil, because no portable call lists the open files of other processes.
func FindWriters() []Writer { return nil }

func findsWritersOf(os.FileInfo) bool { return false }

func readDescriptorInfo(string) (inode uint64, writable bool) { return 0, false }
