package folder

import (
	"fmt"
	"slices"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
)

// recordSample must be called with the first text of a file.
func (r *fileReader) recordSample(head []byte) {
	sample := tail.Sample(tail.LineChecksums(head, r.Input.Delimiter))
	r.mu.Lock()
	defer r.mu.Unlock()
	r.entry.Sample = sample
}

// reportCopiedText is reportRepeated for a file that was empty or short when it was found, as a copy is while it is written. It compares
// the first text, and the first headBytes. reportReturnedText checks rotated files, and a follower the first text of a log's next file.
func (r *fileReader) reportCopiedText() {
	at, before := r.file.Position(), r.compared
	r.compared = max(before, at.Bytes)
	r.mu.Lock()
	defer r.mu.Unlock()
	first, completed := before == 0 && len(r.entry.Earlier) == 0, before > 0 && at.IsDistinctive()
	if at.Inode != r.observed.Inode || !first && !completed {
		return
	}
	head := headOfSum(at.Fingerprint)
	isOriginal := func(text progress) bool { return text.Lines > 0 && headOfSum(text.Part.Fingerprint) == head }
	for _, e := range r.entries {
		if e != r.entry && isOriginal(e.progress) || slices.ContainsFunc(e.Earlier, isOriginal) {
			r.notifyOnce(notACopyMessage(r.at.Path, e.Path, head.bytes))
			return
		}
	}
}

func notACopyMessage(path, earlier string, bytes int64) string {
	if earlier == path {
		earlier = "the previous file with that name"
	}
	return tail.NotACopy(path, earlier, bytes)
}

// sameInodeWarning returns a warning if a new file is one that was read, so that it was edited in place, and else "".
func (a *fileMatcher) sameInodeWarning(added *fileEntry, f *file) string {
	for _, e := range a.byInode[f.Inode] {
		if e != added && e.Lines > 0 && f.Size > 0 && !e.Part.Born.IsZero() && e.Path != f.path && a.isEntryFile(e, f) {
			return fmt.Sprintf("%s was %s, but no longer has the text that was read, and is sent from the beginning: "+
				"if it was edited, lines are sent twice", f.path, e.Path)
		}
	}
	return ""
}

// keepSample must be called when a file is added to Earlier.
func (e *fileEntry) keepSample() {
	if len(e.Sample) > 0 {
		samples := append(slices.Clip(e.EarlierSamples), e.Sample)
		e.Sample, e.EarlierSamples = nil, samples[max(0, len(samples)-len(e.Earlier)):]
	}
}

// sampleNewFile records the sample of a new entry. It returns a warning if its file has lines of one that was or will be sent, and else "".
func (a *fileMatcher) sampleNewFile(e *fileEntry, f *file) string {
	if a.fromEnd || f.Size == 0 {
		return ""
	}
	if a.samples == nil {
		a.samples = make(tail.SampleIndex)
		for _, known := range a.entries {
			if known.Lines > 0 || known.Pending && known.isAtPath() {
				a.samples.Add(known.Path, known.Sample)
			}
			for _, sample := range known.EarlierSamples {
				a.samples.Add(known.Path, sample)
			}
		}
	}
	sums := tail.LineChecksums(a.readFirstBytes(f), a.Input.Delimiter)
	warning := a.samples.CopyWarning(f.path, sums)
	e.Sample = tail.Sample(sums)
	a.samples.Add(f.path, e.Sample)
	return warning
}
