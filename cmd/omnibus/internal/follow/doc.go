// Package follow reads the files of `omnibus produce --resume`: a file, a list, a pattern or a folder, once or as they grow and rotate.
//
// A log is a path that is named or matches. A stream is one of its generations: a text that only grows, whatever file holds it now.
// Invariants:
//
//  1. A stream is an append-only text. A compressed file is its decompressed text. NULs at the end are not text.
//  2. One table has one row for each stream. At most one file holds a row, and a file holds at most one.
//  3. Names select files, and text identifies them. Names and times order files, and can veto a match of text.
//  4. Every selected file holds a row, is a proven copy, or is a new stream. So a wrong order cannot lose a file.
//  5. Lines and their row are committed together, and only if the file still had the snapshot's text after they were read.
//  6. A decision is a pure function of a log's rows and one snapshot. If files changed meanwhile, it is made again, but what was read
//     of unchanged files is kept. A start, a restart, cron and --follow run the same code, with either sink.
//
// The way of a line:
//
//	pattern.go, names.go, listing.go   which files belong to which log; links.go for links, moved.go for rows that change their log
//	snapshot.go, file.go               what their texts are now; growth.go and backlog.go keep a look short
//	decide.go                          which file holds which row of table.go, by the rules of holders.go, copies.go, order.go and report.go
//	scan.go, apply.go                  the loop that keeps the table up to date
//	round.go, ending.go                what is read next, and whether its last line is whole
//	reading.go, marks.go               text to records and progress, with package input; preambles.go for what a file passes on
//	journal.go                         one sink: records and progress are stored together
//	bookmark.go, extents.go            the other: records go to the producer, and points.go turns their outcomes into progress
//	restart.go                         its start, which reads the same extents again
//
// A journal lets lines outlive their files, but costs a bulk import six times the CPU time. So there are both sinks.
//
// The supported rotations (docs/files.md) and the messages (messages.go) are closed lists. A new case changes a rule, or gets nothing.
// There is no fsnotify, because polling would stay necessary.
package follow
