package journal

import (
	"os"
	"path/filepath"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// CopiedWarning says what WasCopied means for the user.
const CopiedWarning = "the journal was copied or restored: if its original was used after that copy was made, records may be duplicated, " +
	"and those that still waited in the original are not sent from here; if you return to the original, it cannot know what this copy has sent"

// WasCopied reports whether the log was opened from a copy of its files. The next checkpoint removes the evidence.
func (l *Log) WasCopied() bool { return l.copied }

// fileTimes are the times of a file, in Unix nanoseconds. A rename keeps both. A copy has a new creation time, where the system has
// one, and a new modification time unless the tool restores it.
type fileTimes struct {
	Created  int64 `json:"created,omitempty"`
	Modified int64 `json:"modified"`
}

// timesOf returns the times of a file, or the zero value if it does not exist.
func timesOf(path string) fileTimes {
	info, err := os.Stat(path)
	if err != nil {
		return fileTimes{}
	}
	times := fileTimes{Modified: info.ModTime().UnixNano()}
	if created := sysfile.CreationTime(path); !created.IsZero() {
		times.Created = created.UnixNano()
	}
	return times
}

// isCopy reports whether the checkpoint was saved beside another end marker file, or was itself written by a tool that restores
// modification times.
func isCopy(dir string, end *endMarker, saved *segmentInventory) bool {
	if saved.Marker != (fileTimes{}) && saved.Marker != end.times() {
		return true
	}
	checkpoint := timesOf(filepath.Join(dir, checkpointName))
	return checkpoint.Modified < checkpoint.Created
}
