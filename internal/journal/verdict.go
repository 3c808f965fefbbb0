package journal

import (
	"os"
	"slices"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// Verdict is the result of Open's comparison of the folder with the manifest in its checkpoint. The zero value is a clean folder. The next
// checkpoint removes the evidence for all findings.
//
// A consistent older copy of the whole folder is a rewind. It is clean unless its file times show that it was copied.
type Verdict struct {
	// Crashed is set if the previous process did not close the log, which may then lack records that were only in memory.
	Crashed bool
	// Altered has the ways in which the folder differs from what that process wrote.
	Altered Alteration
	// First and Last are the range of positions that has the MissingRecords.
	First, Last uint64
	// LostRefused is the number of records that RefusedDir has lost. RefusedErr is why they could not be counted.
	LostRefused uint64
	RefusedErr  error
}

// Alteration is a set of changes that something else than the log has made to its folder.
type Alteration uint8

// The alterations.
const (
	MissingCheckpoint Alteration = 1 << iota // there are records, but no checkpoint
	MissingRecords                           // records have vanished since the checkpoint was saved
	Deleted                                  // only the end marker is left, as after rm DIR/*
	DroppedEnd                               // Open removed unreadable records, whose write was interrupted, or which were damaged after it
	EmptiedNotes                             // the notes file was emptied
	Overwritten                              // the files do not belong together, as after a backup was unpacked over the folder
	Copied                                   // the files are a copy
	MissingRefused                           // RefusedDir has lost records
)

var warnings = map[Alteration]string{
	MissingCheckpoint: "the journal has records, but its checkpoint file, named marks, is missing: sending all records, " +
		"which duplicates those that were already sent",
	MissingRecords: "records that the checkpoint does not count as sent are missing from the journal: the checkpoint file, named marks, is an older copy, " +
		"or a segment was deleted or truncated; if these records were not sent, they are lost, and their notes may stay: a retry with the same " +
		"idempotency key or sequence then counts as a repetition",
	Deleted: "the files of an earlier journal in this folder were deleted: its waiting records are lost, and retries of " +
		"its records are stored again",
	DroppedEnd: "unreadable records were dropped from the end of the journal: after a crash that is an unfinished write, " +
		"which was never confirmed; if the disk has damaged them instead, they are lost",
	EmptiedNotes: "the journal's file notes was emptied: records that it has stored before may be stored again",
	Overwritten: "the journal's files are from different times or copies, as after a restore over the folder: records may " +
		"be duplicated, or are lost if they were waiting in an overwritten file",
	Copied: "the journal was copied or restored: if its original was used after that copy was made, records may be duplicated, " +
		"and those that still waited in the original are not sent from here; if you return to the original, it cannot know what this copy has sent",
	MissingRefused: "rejected records are missing from the journal's subfolder refused: it is an older copy, or was deleted",
}

// Warning returns what a single alteration means for the user.
func (a Alteration) Warning() string { return warnings[a] }

// Verdict returns what Open has found.
func (l *Log) Verdict() Verdict { return l.verdict }

// Has reports whether the verdict has one of the alterations.
func (v Verdict) Has(a Alteration) bool { return v.Altered&a != 0 }

// Reportable returns the alterations that the user needs to know, one by one.
func (v Verdict) Reportable() (list []Alteration) {
	if v.Has(Overwritten) { // it explains these
		v.Altered &^= MissingCheckpoint | Copied
	}
	for a := Alteration(1); a != 0; a <<= 1 {
		if v.Has(a) {
			list = append(list, a)
		}
	}
	return list
}

func (v *Verdict) addIf(a Alteration, found bool) {
	if found {
		v.Altered |= a
	}
}

// judgeCheckpoint begins the verdict, and returns the manifest that applies to the folder. It drops a checkpoint that is about other records.
func (l *Log) judgeCheckpoint() manifest {
	m := parseManifest(l.mu.checkpoint)
	l.verdict.addIf(Copied, isCopy(l.folder, l.end, &m))
	if l.end.isForeign(&m) {
		l.verdict.Altered |= Overwritten
		l.mu.checkpoint, m = nil, manifest{}
	}
	return m
}

// judgeContents completes the verdict. last is the newest segment, or nil.
func (l *Log) judgeContents(m *manifest, last *segmentScan) {
	v, holes := &l.verdict, l.findLostRanges(m)
	for i, h := range holes {
		if v.Last = max(v.Last, h.Last); i == 0 || h.First < v.First {
			v.First = h.First
		}
	}
	v.Crashed = last != nil && !last.closed
	v.LostRefused, v.RefusedErr = l.countLostRefused()
	v.addIf(MissingCheckpoint, l.mu.checkpoint == nil && slices.ContainsFunc(l.mu.segments, func(s *segment) bool { return s.count(0) > 0 }))
	v.addIf(MissingRecords, len(holes) > 0)
	v.addIf(Deleted, last == nil && l.mu.checkpoint == nil && !v.Has(Overwritten) && l.end.inherited.Position > 0)
	v.addIf(DroppedEnd, last != nil && last.unfinished)
	v.addIf(EmptiedNotes, l.notes.emptied && m.Notes > 0)
	v.addIf(Overwritten, l.end.showsOlderFiles(m, l.mu.segments))
	v.addIf(Overwritten, last != nil && last.last+1 < m.End && len(holes) == 0) // the records that it lacks were sent, but their notes may be lost
	v.addIf(MissingRefused, v.LostRefused > 0)
}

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
func isCopy(d folder, end *endMarker, saved *manifest) bool {
	if saved.Marker != (fileTimes{}) && saved.Marker != end.times() {
		return true
	}
	checkpoint := timesOf(d.path(checkpointName))
	return checkpoint.Modified < checkpoint.Created
}
