package folder

// openFileLimits divides the descriptors of the process.
type openFileLimits struct {
	sessions, lingering int
	// idle is for held files and watches. Only watches may take the last watchReserve, because their files cannot be opened again.
	idle, watchReserve int
}

// limitsFor returns the limits for a number of descriptors. A session may need several of them, and the rest is for connections and
// the journal. On Windows no idle file is kept open, because its name may not be free for the next file.
func limitsFor(descriptors int) openFileLimits {
	l := openFileLimits{sessions: min(max(descriptors/8, 1), sessionsMax), lingering: min(descriptors/8, lingeringMax)}
	if !windows {
		l.idle = max(0, min(descriptors/2, 2*filesMax)-2*l.sessions)
		l.watchReserve = l.idle / 8
	}
	return l
}

const descriptorsWarning = "ulimit -n is too low to keep all files open, so lines that a program writes to a deleted or compressed log " +
	"may be missing without a report: raise it to 1024, or ten times the number of files if that is more"

// hasDescriptor reports whether one more file may stay open besides a reserve, and warns otherwise. It must be called with runner.mu held.
func (r *runner) hasDescriptor(reserve int) bool {
	if r.descriptors <= reserve && !windows {
		r.notifyOnce(descriptorsWarning)
	}
	return r.descriptors > reserve
}

// These estimates include room for garbage. With a memory limit below what it needs, the collector would run all the time.
const (
	entryBytes   = 6 << 10
	sessionBytes = 128 << 10
	// reserveStep is the least change that is reported.
	reserveStep = 4 << 20
)

// reserveMemory calls Config.ReserveMemory. Only the goroutine of Run may call it, with runner.mu held.
func (r *runner) reserveMemory(files int) {
	bytes := (int64(files)*entryBytes + int64(r.running)*sessionBytes) / reserveStep * reserveStep
	if bytes != r.reserved && r.ReserveMemory != nil {
		r.reserved = bytes
		r.ReserveMemory(bytes)
	}
}
