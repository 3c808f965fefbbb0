// Package folder sends the files that match patterns, now or later, each line once and in the order of its file.
//
// The lines of many files have no order that a restart could repeat. So they go through a journal: each group of lines is stored
// with a note that identifies the file and counts its stored lines. A restart reads the notes, and the journal does the rest.
//
//	pattern.go, snapshot.go   which files match, and which have the name of another's rotated file
//	match.go              which known file each of them is, with folder_identity.go, moved.go, rotated.go and olddir.go
//	new_files.go          where an unknown file begins; missing_logs.go for a log of which only rotated files are left
//	late_logs.go          a log that appears after its rotated file
//	run.go                polls them, and starts a session for each file that has changed; idle_files.go for the others
//	session.go            one file or log, from where its entry says; file_reader.go stores its records
//	reports.go            what is said about files that are gone, or are sent again; history.go for new logs
//	unsent_files.go       checks that no file which is named after a log was left out
//	state.go              the notes, and the file that has what changed without a record
//
// A file that can grow is read by a tail.Follower, which knows its rotations. Invariants:
//
//  1. A matching file is sent whole, unless it begins with text that was sent, and there is evidence that it is that file: the same
//     inode, the name of a rotation's copy, or the same name and modification time. In doubt it is sent, with a message.
//  2. Progress never moves past a line that is not in the journal or reported. The state file is written after the journal is synced.
//  3. The error of a file ends only its own session.
//
// An idle file has no goroutine and no buffer. A new session reads the file from its beginning and skips the stored lines, as a
// bookmark's run does: that works for every format and encoding, and verifies the text. A session of a large file stays longer, so
// that this costs a small share of the time.
package folder
