package folder

// openFileLimits divides the descriptors of the process.
type openFileLimits struct{ sessions, lingering, idle int }

// limitsFor returns the limits for a number of descriptors. A session may need several of them, and the rest is for connections and
// the journal. On Windows no idle file is kept open, because its name may not be free for the next file.
func limitsFor(descriptors int) openFileLimits {
	l := openFileLimits{sessions: min(max(descriptors/8, 1), sessionsMax), lingering: min(descriptors/8, lingeringMax)}
	if !windows {
		l.idle = max(0, min(descriptors/2, filesMax)-2*l.sessions)
	}
	return l
}
