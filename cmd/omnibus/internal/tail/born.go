package tail

import "time"

// Born returns the creation time of a file, or zero if it is unknown.
func Born(path string) time.Time { return born(path) }
