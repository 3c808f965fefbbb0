package tail

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"path/filepath"
	"slices"
	"strings"
)

// An edited copy has another Fingerprint, and its original may be gone. A sample of the original's first lines still identifies it.

const (
	sampleLines = 4
	// listLinesMin is the number of different lines from which a text without numbers counts as data, and not as status messages.
	listLinesMin = 16
)

// LineChecksums returns the checksums of a text's first lines that have a number, and are not repeated. In a list with few numbers, all
// lines count.
func LineChecksums(text, delimiter []byte) []uint32 {
	sums := uniqueLineChecksums(text, delimiter, hasNumber)
	if len(sums) < sampleLines {
		if all := uniqueLineChecksums(text, delimiter, func(line []byte) bool { return len(line) > 0 }); len(all) >= listLinesMin {
			return all
		}
	}
	return sums
}

func uniqueLineChecksums(text, delimiter []byte, counts func(line []byte) bool) (sums []uint32) {
	if len(delimiter) == 0 {
		delimiter = []byte{'\n'}
	}
	count := make(map[uint32]int)
	for scanner := newLineScanner(bytes.NewReader(text), delimiter); scanner.Scan() && len(sums) < keptLinesMax; {
		if line := bytes.TrimSpace(scanner.Bytes()); counts(line) {
			sum := crc32.Checksum(line, castagnoli)
			sums, count[sum] = append(sums, sum), count[sum]+1
		}
	}
	return slices.DeleteFunc(sums, func(sum uint32) bool { return count[sum] > 1 })
}

// Sample returns a few evenly spaced LineChecksums.
func Sample(sums []uint32) []uint32 {
	sample := make([]uint32, min(len(sums), sampleLines))
	for i := range sample {
		sample[i] = sums[i*len(sums)/len(sample)]
	}
	return sample
}

// SampleIndex finds files by the lines of their samples.
type SampleIndex map[uint32][]*sampledFile

type sampledFile struct {
	path  string
	lines int
}

// Add adds the Sample of a file.
func (x SampleIndex) Add(path string, sample []uint32) {
	file := &sampledFile{path, len(sample)}
	for _, sum := range sample {
		x[sum] = append(x[sum], file)
	}
}

// CopyWarning returns a warning if the LineChecksums of a new file have half of a sample, and else "". Lines that several files have,
// such as a banner, count only for a file after which the new one is named.
func (x SampleIndex) CopyWarning(path string, sums []uint32) string {
	shared := make(map[*sampledFile]int)
	for _, sum := range sums {
		files := x[sum]
		for _, file := range files[max(0, len(files)-comparedFilesMax):] {
			if len(files) > 1 && !strings.HasPrefix(path, strings.TrimSuffix(file.path, filepath.Ext(file.path))) {
				continue
			}
			if shared[file]++; 2*shared[file] < file.lines {
				continue
			}
			other := file.path
			if other == path {
				other = "an earlier file with that name"
			}
			return fmt.Sprintf("%s has lines of %s, and is sent from its beginning: if it is a backup or an edited copy, they are sent twice", path, other)
		}
	}
	return ""
}
