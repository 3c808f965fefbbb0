package tail

import (
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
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
	info, err := sysfile.Stat(f.Path + copyEnding)
	return err == nil && isFile(found{name: f.Path + copyEnding, info: info}, of.info, of.born)
}

// hasTemporary reports whether a log that followed a file has the temporary name.
func (f *Follower) hasTemporary(of identity) bool {
	info, err := sysfile.Stat(f.Path + copyEnding)
	return err == nil && info.Size() > 0 && !info.ModTime().Before(of.since) && !f.isBeingCopied(of)
}

// copyPatience is how long a log may have the temporary name while no rotated file changes. logrotate runs its scripts
// before it copies.
const copyPatience = time.Minute

// awaitsCopy reports whether the copy of the log with the temporary name may still come or grow. Until it is complete, files
// lacks that log. files has the rotated files and the file at the path.
func (f *Follower) awaitsCopy(files []found) bool {
	name := f.Path + copyEnding
	info, err := sysfile.Stat(name)
	if err != nil { // it was removed after the listing
		return true
	}
	if containsFile(f.abandoned, found{info: info}) {
		return false
	}
	files = slices.DeleteFunc(slices.Clone(files), func(at found) bool { return at.name == f.Path })
	if f.copying.unchangedFor(append(files, found{info: info})) < copyPatience {
		return true
	}
	f.abandoned = append(f.abandoned, found{info: info})
	f.Tell(fmt.Sprintf("%s has the name that logrotate's renamecopy gives a log, but no copy of it is being made: it is not sent; "+
		"if it has lines of the log, send it in a run of its own, without --follow and --resume", name))
	return false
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
	verdict := f.compareWithPath(copied)
	if verdict == logContinued {
		f.tellContinued(copied)
		return at
	}
	copied.doubted = verdict == logInDoubt
	return copied
}
