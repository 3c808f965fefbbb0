package tail

import (
	"fmt"
	"path/filepath"
	"time"
)

// SavedFile is a file that an earlier process read, at least in part. Package bookmark stores it as JSON.
type SavedFile struct {
	Fingerprint
	LocationHints
	// End is the position at which the process continued with the next file. It is 0 if it had not done so.
	End int64 `json:"end"`
	// Done reports whether the file is finished. It is then needed only to find the next one.
	Done bool `json:"-"`
	// Completed is the modification time at which the file had exactly the text that was read. It is zero if that is unknown.
	Completed time.Time `json:"-"`
}

// LocationHints help to find a file again.
type LocationHints struct {
	// Since is the file's modification time when it was first opened, or zero. Files with an earlier time cannot be this file.
	Since time.Time `json:"since,omitzero"`
	// LinkTarget is the file to which the path was a link, relative to the path's folder. It is empty if the path was not a link.
	LinkTarget string `json:"led,omitempty"`
	// Folder is the target of the path's folder, if that has a symbolic link.
	Folder string `json:"folder,omitempty"`
	// Linked is when the last link on the way to the file was made.
	Linked time.Time `json:"linked,omitzero"`
	// Inode and Born are the file's inode number and creation time. They are zero if unknown.
	Inode uint64    `json:"inode,omitempty"`
	Born  time.Time `json:"born,omitzero"`
	// Length is the length of the text when the file was last opened, or 0 if unknown.
	Length int64 `json:"length,omitempty"`
	// LastRotation is when a rotated file had last been created or written, if this file was still the log when it was last opened.
	LastRotation time.Time `json:"last_rotation,omitzero"`
	RotationOrder
}

// IsSameFile reports whether other has the same inode, and not only its reused number.
func (h LocationHints) IsSameFile(other LocationHints) bool {
	return h.Inode == other.Inode && (h.Born.IsZero() || other.Born.IsZero() || h.Born.Equal(other.Born))
}

// FileGoneError is returned for a file that disappeared before it was read to its end.
type FileGoneError struct {
	Path string
	From int64
	// Part is the file's index among the saved files given to Follow.
	Part int
	// Unsupported is a file in the same folder that may be the missing one, but has an unsupported compression. It is empty if
	// there is none.
	Unsupported string
	// SamePrefix is a file in the same folder that begins with the same text, but may be another log. It is empty if there is none.
	SamePrefix string
	// Denied is the error of a folder that may have the file, but may not be listed. It is nil if there is none.
	Denied error
	// Writer is the warning about a process that still writes to the file. It is empty if none is known.
	Writer string
	// Expired reports whether the file was read to its end after its rotation, was not seen to grow since, and is nowhere nearby.
	// A rotation of empty logs deletes the last file with lines in this way.
	Expired bool
}

// Error returns a message with the file and the position.
func (e *FileGoneError) Error() string {
	if e.Expired {
		return fmt.Sprintf("a rotated file of %s was read to its end, and has since been deleted or moved away: if it got lines after its byte %d, "+
			"or later files were removed with it, those are missing", e.Path, e.From)
	}
	if e.Unsupported != "" {
		return fmt.Sprintf("the previous content of %s is not in any neighboring file that omnibus can read: "+
			"the lines after its byte %d may be in %s: decompress that file, and start again", e.Path, e.From, e.Unsupported)
	}
	if e.SamePrefix != "" {
		return fmt.Sprintf("the file that was read as %s is gone, and its lines after byte %d may be missing: %s begins with the same text, "+
			"but may be another log: if it is that file, rename it so that its name begins with %q, and start again", e.Path, e.From, e.SamePrefix, filepath.Base(e.Path)+".")
	}
	if e.Denied != nil {
		return fmt.Sprintf("%v: if rotated files are there, give this user read access, and start again; the previous content of %s is in no "+
			"other folder: the lines after its byte %d may be missing", e.Denied, e.Path, e.From)
	}
	return fmt.Sprintf("the previous content of %s is no longer in any neighboring file: the lines after its byte %d may be missing", e.Path, e.From)
}
