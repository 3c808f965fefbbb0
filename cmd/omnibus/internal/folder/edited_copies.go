package folder

import (
	"fmt"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
)

// A corrected file has another fingerprint, and its original may be gone. So each entry remembers a few of its first lines.

const sampleLines = 4

// recordSample must be called with the first text of a file.
func (r *fileReader) recordSample(head []byte) {
	sums := tail.LineChecksums(head, r.Input.Delimiter)
	sample := make([]uint32, min(len(sums), sampleLines))
	for i := range sample {
		sample[i] = sums[i*len(sums)/len(sample)]
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.entry.Sample = sample
}

// editedCopyWarning returns a warning if a new file has half of an entry's sample, and else "". Lines that several entries have, such as
// a banner, count only for an entry with the file's name.
func (a *fileMatcher) editedCopyWarning(f *file) string {
	if a.sampled == nil {
		a.sampled = make(map[uint32][]*fileEntry)
		for _, e := range a.entries {
			for _, sum := range e.Sample {
				a.sampled[sum] = append(a.sampled[sum], e)
			}
		}
	}
	if len(a.sampled) == 0 {
		return ""
	}
	shared := make(map[*fileEntry]int)
	for _, sum := range tail.LineChecksums(a.readFirstBytes(f), a.Input.Delimiter) {
		entries := a.sampled[sum]
		for _, e := range entries[max(0, len(entries)-sentComparedMax):] {
			if e.Lines == 0 || len(entries) > 1 && e.Path != f.path {
				continue
			}
			if shared[e]++; 2*shared[e] >= len(e.Sample) {
				return fmt.Sprintf("%s has lines that were sent from the earlier %s, and is sent from its beginning: "+
					"if it is an edited copy, they are sent twice", f.path, e.Path)
			}
		}
	}
	return ""
}
