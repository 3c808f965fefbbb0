package tail

import (
	"os"
	"reflect"
)

// inode returns the index of a file on its volume, or 0 if it is unknown. Package os has it for os.SameFile, but does not
// export it, and asking Windows again by name could find another file.
func inode(info os.FileInfo) uint64 {
	stat := reflect.Indirect(reflect.ValueOf(info))
	if stat.Kind() != reflect.Struct {
		return 0
	}
	high, low := stat.FieldByName("idxhi"), stat.FieldByName("idxlo")
	if !high.CanUint() || !low.CanUint() {
		return 0
	}
	return high.Uint()<<32 | low.Uint()
}

func isDeleted(os.FileInfo) bool { return false }

// HasSeveralNames reports whether a file is known to have further hard links.
func HasSeveralNames(os.FileInfo) bool { return false }
