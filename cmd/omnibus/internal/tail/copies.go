package tail

import (
	"io"
	"os"
)

// logrotate can copy a log in place of renaming it:
//
//	copy         app.log ⇒ app.log.1, and app.log goes on
//	renamecopy   app.log → app.log.tmp ⇒ app.log.1, and app.log.tmp is removed
//
// This file distinguishes such a copy from the next log.

// copyEnding is the ending that renamecopy adds to the name of a log until the copy is complete.
const copyEnding = ".tmp"

// isBeingCopied reports whether the file has the temporary name that renamecopy gives it. All rotated files are older then.
func (f *Follower) isBeingCopied(of identity) bool {
	info, err := os.Stat(f.Path + copyEnding)
	return err == nil && isFile(found{name: f.Path + copyEnding, info: info}, of.info, of.born)
}

// has reports whether the file begins with the text that was read of another file. A short text, such as the column names
// of a table, may begin several files, so the file must then have no further text. A compressed file may have more, because
// only complete logs are compressed.
func (at *found) has(sum *Sum) bool {
	if sum.Bytes > headBytes || compressed(at.name) {
		return at.begins(sum)
	}
	head, err := at.head()
	return err == nil && head == *sum
}

func (at *found) head() (head Sum, err error) {
	err = at.read(func(text io.Reader) error {
		head, _, err = headOf(text)
		return err
	})
	return head, err
}

// original returns the file at the path if copied is a copy of its earlier content, and else copied. The copy must be the
// newer file.
func (f *Follower) original(copied found, newest os.FileInfo) found {
	at := found{name: f.Path, info: newest}
	begun := born(f.Path)
	if newest == nil || begun.IsZero() || !begun.Before(born(copied.name)) {
		return copied
	}
	head, err := copied.head()
	if err != nil || !at.begins(&head) { // a cheap check before reading the whole copy
		return copied
	}
	var all Sum
	err = copied.read(func(text io.Reader) error {
		return scan(text, func(p []byte, nuls int64) (more bool) {
			all.Add(p)
			all.addNULs(nuls)
			return true
		})
	})
	if err != nil || !at.begins(&all) {
		return copied
	}
	return at
}
