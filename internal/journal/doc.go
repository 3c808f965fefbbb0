// Package journal is a queue of records on the disk, which survives crashes of the process and power failures.
//
// Many goroutines append; one goroutine writes. The writer takes all records that were appended since its last round, writes
// them, syncs once and wakes the waiters. Records that arrive meanwhile are the next group. The writer never waits for more
// records.
//
//	Append ──▶ blocks of memory ──▶ the writer ──▶ segments ──▶ Reader
//	                   └───────── the newest records ─────────────▲
//
// A folder has a file for each segment, named by the position of its first record, the checkpoints of the log's user, the notes, the lock,
// the end marker, a marker for own timestamps, and a spare file, which becomes the next segment. All numbers are little-endian.
//
//	segment   magic, format version, oldest reader, first position, CRC-32C; frames
//	frame     CRC-32C, length of the body, type, flags, count, first position, synced position; body
//	records   one after another, see appendRecord
//
// The checksums of a segment's frames continue the checksum of its first position, so that a frame of another segment is never
// taken for one of this segment.
//
// Invariants:
//
//  1. A group is written only when the previous group is on the disk, and a segment is begun only when the previous segment is.
//     Each frame has the last position that was synced when the frame was written, and so has the end of a finished file. That
//     distinguishes damage from an end that a power failure left unfinished: a later frame shows that the damaged part had been
//     synced. Open trusts the end of a finished file, so that it takes no longer with more records. It reads only a file
//     without such an end.
//  2. After a failed write or sync the file is truncated to its synced part, and the rest is written again from memory. A
//     kernel may mark pages as written that were not, so a later sync proves nothing about them. Open writes the last group
//     once more for the same reason.
//  3. Positions are never used again once they were synced: the last segment stays, even without records.
//
// A sync takes many times as long if the file has become longer. So the files of removed segments are used again, and small
// groups extend the file ahead of time. Bytes after the last frame of the newest segment have no meaning; the other segments
// end with their last frame.
//
// While the disk accepts no writes, readers continue with the stored records, and appends block. The spare file is the reserve for
// a disk that the log itself has filled.
//
// Rejected: one file that is used as a ring buffer, in which one partition that cannot be sent holds the space of all; appending
// waiting records again, because the checkpoints count the records of a partition in the order of their positions.
//
// These files have the methods of [Log]:
//
//	log.go         its state, its positions, and waiting for them
//	open.go        recovery, and the comparison of the folder with its manifest
//	append.go      storing several records and a note atomically
//	checkpoint.go  saving checkpoints, and removing the segments that they finish
//	compact.go     how a record that waits holds only its own bytes
//	shares.go      how topics share the room
//	spill.go       Options.SpillAfter: readers get records before they are written, and most records never are
//	refused.go     the log of rejected records
//
// The others have one part each:
//
//	writer.go, reader.go         the goroutine that writes; [Reader]
//	block.go                     the records in memory
//	segment.go, segment_scan.go  a file of records; finding its end, and its damage
//	format.go                    the bytes of headers, frames and records
//	notes.go, note_table.go      how a note outlives its records: on the disk; in memory
//	completed.go                 the positions that have an outcome
//	manifest.go, end_marker.go   the evidence for a [Verdict]
//	spare.go                     the spare file
//	folder.go                    the file system, and the names that a journal uses
//	inspect.go                   reading a folder without opening the log
package journal
