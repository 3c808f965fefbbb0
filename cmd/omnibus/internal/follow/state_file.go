package follow

import (
	"encoding/json"
	"fmt"
	"os"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// nextSuffix ends the name of a state file that is being written.
const nextSuffix = ".next"

// header begins a bookmark and the table of a journal.
type header struct {
	Format       string `json:"format"`
	Version      int    `json:"version"`
	OldestReader int    `json:"oldest_reader"`
}

// readStateFile reads a file of the given format into state. It also returns the text, from which an older version is migrated.
func readStateFile(path string, want header, state any) (text []byte, version int, err error) {
	if text, err = os.ReadFile(path); os.IsPermission(err) {
		return nil, 0, fmt.Errorf("%w: if another user has run the command, chown the file", err)
	} else if err != nil {
		return nil, 0, err
	}
	var h header
	if json.Unmarshal(text, &h) == nil && h.Format == want.Format && h.OldestReader > want.Version {
		return nil, 0, fmt.Errorf("%s was written by a newer omnibus (version %d, this one reads %d): use the newer omnibus", path, h.Version, want.Version)
	}
	if h.Format != want.Format || json.Unmarshal(text, state) != nil {
		return nil, 0, fmt.Errorf("%s is not an %s file: choose another path with --resume=PATH", path, want.Format)
	}
	return text, h.Version, nil
}

// isCopiedState reports whether a file is known to be another than the one to which its state was written, which had a creation time.
func isCopiedState(path string, created time.Time) bool {
	now := sysfile.CreationTime(path)
	return !now.IsZero() && !created.IsZero() && !now.Equal(created)
}

// writeStateFile replaces a file as a whole, so that a crash leaves the old or the new one. encode gets the new file, which is still empty.
func writeStateFile(path string, encode func(*os.File) ([]byte, error)) error {
	return sysfile.ReplaceFile(path, nextSuffix, func(file *os.File) error {
		text, err := encode(file)
		if err == nil {
			_, err = file.Write(append(text, '\n'))
		}
		return err
	})
}
