package folder

// idleFiles has, by slot, the open files of the entries that need nothing until that file changes or the next snapshot is taken.
// Scans skip these entries, because loading thousands of them into the processor's cache costs as much as the system calls.
// Only the goroutine of Run uses it.
type idleFiles []idleFile

type idleFile struct {
	isIdle     bool
	descriptor uintptr // of fileEntry.held, which stays open while the entry is idle
	stat       fileStat
}

// isIdle reports whether all of the entry's open file is stored, and no session is due. Nothing but a snapshot changes such an entry.
func (e *fileEntry) isIdle() bool {
	return e.held != nil && e.heldStamp == e.now.fileStat && !e.heldDeleted && !e.link && e.isAtPath() &&
		e.Seen == e.now && e.Grown == unreadEnd{} && e.failure == "" && e.after == nil && !e.wake && !e.queued && !e.running
}

func (f *idleFiles) add(e *fileEntry) {
	for len(*f) <= e.index {
		*f = append(*f, idleFile{})
	}
	(*f)[e.index] = idleFile{true, e.held.Fd(), e.heldStamp}
}

func (f idleFiles) has(slot int) bool { return slot < len(f) && f[slot].isIdle }

// poll reports whether a slot is still idle, and otherwise removes it.
func (f idleFiles) poll(slot int) bool {
	if !f.has(slot) {
		return false
	}
	if now, exists := statOpenFile(f[slot].descriptor); !exists || now != f[slot].stat {
		f[slot] = idleFile{}
	}
	return f.has(slot)
}
