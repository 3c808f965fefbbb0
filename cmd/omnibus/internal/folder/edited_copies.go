package folder

import (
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

// reportCopiedText is reportRepeated for a file that was empty when it was found. head is its first text. reportReturnedText checks
// rotated files.
func (r *fileReader) reportCopiedText(head []byte) {
	if r.file.Position().Inode != r.observed.Inode {
		return
	}
	var sum tail.Fingerprint
	sum.Add(head)
	isOriginal := func(text progress) bool { return text.Lines > 0 && headOfSum(text.Part.Fingerprint) == headOfSum(sum) }
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, e := range r.entries {
		if e != r.entry && (isOriginal(e.progress) || slices.ContainsFunc(e.Earlier, isOriginal)) {
			r.notifyOnce(notACopyMessage(r.at.Path, e.Path, sum.Bytes))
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
