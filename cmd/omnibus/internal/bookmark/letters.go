package bookmark

import "os"

// lettersBytes returns the size of the dead-letter file, or 0 if there is none.
func (w *Work) lettersBytes() int64 {
	info, err := os.Stat(w.Letters)
	if err != nil {
		return 0
	}
	return info.Size()
}

// checkLetters records whether the dead-letter file has grown, or was emptied.
func (f *File) checkLetters() {
	if f.work.Letters == "" {
		return
	}
	s, size := &f.state, f.work.lettersBytes()
	if size < s.LettersFrom {
		s.LettersFrom = 0
	}
	s.Lettered = s.Lettered || size > s.LettersFrom
}

// forgetLetters is called when a file name and a line number no longer identify the line that an existing letter is about.
func (f *File) forgetLetters() {
	if f.work.Letters != "" {
		f.checkLetters()
		f.state.LettersFrom = f.work.lettersBytes()
	}
}

// LettersFrom returns the offset in the dead-letter file from which on letters are about lines that this run may read again.
func (f *File) LettersFrom() int64 { return f.state.LettersFrom }

// PassBadLine records a line of a followed file that became no record. If the run reaches End, later runs begin after it.
func (f *File) PassBadLine(position uint64) { f.badLine = position }

// skipBadLines applies PassBadLine. All records before that line have outcomes.
func (f *File) skipBadLines() {
	if f.badLine == 0 {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	for i, first := range f.mu.first() {
		if i += f.shift; i >= 0 && i < len(f.state.Inputs) && first <= f.badLine {
			f.state.Inputs[i].Skip = max(f.state.Inputs[i].Skip, f.badLine+1-first)
		}
	}
}
