//go:build !linux

package tail

// FindWriters returns nil, because no portable call lists the open files of other processes.
func FindWriters() []Writer { return nil }
