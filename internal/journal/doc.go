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
// While the disk accepts no writes, readers continue with the stored records, and appends block. See reserve.go for a disk that
// the log itself has filled.
//
// With Options.SpillAfter readers get records before they are written, and most records never are: see spill.go.
//
// Several records and a note can be stored atomically: see RecordGroup, and notefile.go for how the note outlives them.
//
// A record that waits holds only its own bytes: see compact.go. Open compares the folder with the manifest
// that each checkpoint has, and gives one [Verdict].
//
// Rejected: one file that is used as a ring buffer, in which one partition that cannot be sent holds the space of all; appending
// waiting records again, because the checkpoints count the records of a partition in the order of their positions.
package journal
