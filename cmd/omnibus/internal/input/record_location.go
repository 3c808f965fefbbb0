package input

import "fmt"

// RecordLocation is the place of a record in the input.
type RecordLocation struct {
	// File is the name of the input as the user gave it, or "standard input".
	File string
	// Line is the record's first line in the file, from 1. It is 0 if the record is the whole file.
	Line uint64
	// ofValues reports whether Line counts the file's values instead.
	ofValues bool
}

// String returns "file:line", as compilers print it.
func (o RecordLocation) String() string {
	switch {
	case o.Line == 0:
		return o.File
	case o.ofValues:
		return fmt.Sprintf("%s, value %d", o.File, o.Line)
	}
	return fmt.Sprintf("%s:%d", o.File, o.Line)
}
