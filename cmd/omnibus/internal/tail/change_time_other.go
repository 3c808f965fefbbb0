//go:build !unix

package tail

import "os"

// ChangeTime returns 0, because this system has no change time.
func ChangeTime(os.FileInfo) int64 { return 0 }
