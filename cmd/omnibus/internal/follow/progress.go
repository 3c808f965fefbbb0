package follow

// Progress is what a run that follows files has yet to do.
type Progress struct {
	// UnreadBytes is the length of the text that was seen, and is not finished. An archive counts once it has been examined.
	UnreadBytes int64
	// Failed is Result.Failed.
	Failed []string
}

// reportProgress calls OnProgress, unless nothing can have changed since the last call. The caller holds the lock.
func (f *follower) reportProgress() {
	isIdle := f.calm != nil && f.calm.done
	if f.OnProgress == nil || isIdle && f.calm == f.reportedCalm {
		return
	}
	f.reportedCalm = f.calm

	p := Progress{Failed: f.failedPaths()}
	for _, l := range f.logs {
		for _, s := range l.streams {
			if f.hasWork(s) {
				p.UnreadBytes += max(s.Seen.Len-s.Progress.finishedBytes(), 0)
			}
		}
	}
	f.OnProgress(p)
}
