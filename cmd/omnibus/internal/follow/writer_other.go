//go:build !linux

package follow

import "os"

// hasWriter reports false, because no portable call finds the writers of a file.
func hasWriter(*os.File) bool { return false }
