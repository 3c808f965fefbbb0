package tail

import "time"

// isArchiveOf reports whether an unsupported compressed file may have been made from another file, which was read: most programs keep
// the modification time. That gives it a place in the order. It is no proof, so the Inventory still warns of it.
func (at *foundFile) isArchiveOf(of fileIdentity) bool {
	return isUnsupportedArchive(at.name) && at.info.ModTime().Sub(of.info.ModTime()).Abs() < time.Second
}

// findUnsupportedArchive returns the oldest file with an unsupported compression that may be the given part. It returns "" if there is
// none.
func (f *Follower) findUnsupportedArchive(saved *SavedFile) string {
	for _, at := range f.listRotated() {
		if isUnsupportedArchive(at.name) && !at.info.ModTime().Before(saved.Since.Truncate(time.Second)) {
			return at.name
		}
	}
	return ""
}
