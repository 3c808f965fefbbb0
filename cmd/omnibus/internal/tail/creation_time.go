package tail

import "github.com/omnibus-kafka/omnibus/internal/sysfile"

// Tests replace these, to simulate a file system without creation times.
var (
	creationTime       = sysfile.CreationTime
	creationTimeOfOpen = sysfile.CreationTimeOfOpen
)
