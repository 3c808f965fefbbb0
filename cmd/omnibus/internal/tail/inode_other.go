//go:build !unix && !windows

package tail

import "os"

func inode(os.FileInfo) uint64 { return 0 }

func isDeleted(os.FileInfo) bool { return false }

func hasSeveralNames(os.FileInfo) bool { return false }
