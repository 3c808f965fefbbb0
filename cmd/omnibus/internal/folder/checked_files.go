package folder

import (
	"fmt"
	"hash/crc32"
	"path/filepath"
	"slices"
	"strings"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
)

// checkedFiles is the sorted set of the related files that were there at the first start, or at a complete check. It tells them from a
// new file with old times, and needs only a number for each. It is nil before the first listing.
type checkedFiles []uint32

// checkedKey stays the same if a file is moved, compressed or gets another suffix.
func checkedKey(f tail.RelatedFile) uint32 {
	stem, _, _ := strings.Cut(filepath.Base(f.Name()), ".")
	return crc32.ChecksumIEEE(fmt.Append(nil, stem, "/", f.ModTime().Unix()))
}

func newCheckedFiles(files []tail.RelatedFile) checkedFiles {
	set := make(checkedFiles, len(files))
	for i, f := range files {
		set[i] = checkedKey(f)
	}
	slices.Sort(set)
	return slices.Compact(set)
}

func (c checkedFiles) has(f tail.RelatedFile) bool {
	_, found := slices.BinarySearch(c, checkedKey(f))
	return found
}

// with adds the present files. Absent ones stay until they outnumber these, because a folder may be missing for a while.
func (c checkedFiles) with(present checkedFiles) checkedFiles {
	if len(present) == 0 {
		return c
	}
	if len(c) > 2*len(present) {
		return present
	}
	all := slices.Concat(c, present)
	slices.Sort(all)
	return slices.Compact(all)
}
