//go:build !unix && !windows

package tail

import "os"

func inode(os.FileInfo) uint64 { return 0 }

func isDeleted(os.FileInfo) bool { return false }

// HasSeveralNames reports whether a file is known to have further hard links.
func HasSeveralNames(os.FileInfo) bool { return false }
