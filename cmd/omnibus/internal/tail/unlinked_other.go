//go:build !linux

package tail

// FindUnlinkedFiles returns nil, because no portable call lists the open files of other processes.
func FindUnlinkedFiles() []UnlinkedFile { return nil }

func unlinkedPath(string) string { return "" }
