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
