package tail

import (
	"fmt"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// recentWriteAge is the age up to which any file may have a writer that has not finished its last line.
const recentWriteAge = time.Minute

// MayStillGrow reports whether a writer may yet complete the last line of a file. One that buffers its output can pause for hours.
func MayStillGrow(path string, modified time.Time) bool {
	if time.Since(modified) < recentWriteAge || MayBeActiveLog(path, modified) {
		return true
	}
	file, err := sysfile.Open(path)
	if err != nil {
		return false
	}
	defer file.Close()
	return hasWriter(file)
}

// UnterminatedMessage returns the warning for a last line that is sent although its file may still grow.
func UnterminatedMessage(path string) string {
	return fmt.Sprintf("%s may still grow, and its last line is not terminated: it counts as a record, but may be incomplete; "+
		"--follow --exit-at-end sends only complete lines", path)
}
