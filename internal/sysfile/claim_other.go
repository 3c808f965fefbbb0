//go:build !linux

package sysfile

// ClaimDir does nothing: see the version for Linux. Windows does not delete an open lock file.
func ClaimDir(string) (release func(), ok bool) { return func() {}, true }
