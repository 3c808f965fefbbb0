package journal

import (
	"encoding/json"
	"fmt"
	"math"
	"slices"
)

// manifest is what the log had when checkpoints were saved. Open compares it with the folder, to find records that are gone although
// these checkpoints may need them: the checkpoints are an older copy, or a segment was deleted.
//
// It is the member "log" of the checkpoints, which are a JSON object, so that versions without it can read them.
type manifest struct {
	// Serial counts the saves. A compacted segment has the number of the save that allowed its gaps.
	Serial uint64 `json:"serial"`
	// Done is the position before which no record is needed.
	Done uint64 `json:"done"`
	// Spans are the positions that segments cover. End is the position after the last stored record.
	Spans [][2]uint64 `json:"spans,omitempty"`
	End   uint64      `json:"end"`
	// Notes is the position up to which the notes file has all notes.
	Notes uint64 `json:"notes,omitempty"`
	// Refused is the last position that RefusedDir is known to have.
	Refused uint64 `json:"refused,omitempty"`
	// Process and Inherited tie the checkpoints to the folder: see endMarker.owner.
	Process   uint32     `json:"process,omitempty"`
	Inherited markerName `json:"inherited,omitzero"`
	// Marker has the times of the end marker's file: see isCopy.
	Marker fileTimes `json:"marker,omitzero"`
	// Holes were found by this process or an earlier one. They stay, because the checkpoint of a partition may lie before them for long.
	Holes []lostRange `json:"holes,omitempty"`
}

// lostRange is a range of positions, both ends included, of which at most Count have vanished.
type lostRange struct {
	First uint64 `json:"first"`
	Last  uint64 `json:"last"`
	Count uint64 `json:"count"`
}

// holesMax limits the size of the checkpoints. Further holes are joined.
const holesMax = 16

// checkNotReturned returns an error if a segment has records that were found to be lost. The checkpoints may have moved past them since,
// so they would be deleted as sent. If the segment was not read, only its first position is known.
func (v *manifest) checkNotReturned(s *segment, read bool) error {
	for _, h := range v.Holes {
		isEmpty := h.Count == h.Last+1-h.First
		if !isEmpty { // such a hole is within a range that has records too
			continue
		}

		var hasReturned bool
		if read {
			hasReturned = s.count(h.First) > s.count(h.Last+1)
		} else {
			hasReturned = h.First <= s.first && s.first <= h.Last
		}
		if hasReturned {
			return fmt.Errorf("journal: %s has records that were missing at an earlier start, and cannot be sent in their order any more: "+
				"move the file to an empty folder, and send them with omnibus journal export and omnibus replay", s.path)
		}
	}
	return nil
}

// parseManifest returns the manifest in saved checkpoints, or the zero value.
func parseManifest(checkpoint []byte) manifest {
	var object struct{ Log manifest }
	if json.Unmarshal(checkpoint, &object) != nil {
		return manifest{}
	}
	return object.Log
}

// addTo returns the checkpoints with the manifest. Checkpoints that are not a JSON object with members stay as they are.
func (v *manifest) addTo(checkpoint []byte) []byte {
	n := len(checkpoint)
	hasMembers := n > 2 && checkpoint[0] == '{' && checkpoint[n-1] == '}'
	if !hasMembers {
		return checkpoint
	}
	text, _ := json.Marshal(v) // it has only numbers
	return slices.Concat(checkpoint[:n-1], []byte(`,"log":`), text, []byte("}"))
}

// missingIn returns the positions from Done on that no segment covers, although they had records or may have got some since.
func (v *manifest) missingIn(segments []*segment) (holes []lostRange) {
	if v.End == 0 {
		return nil
	}

	add := func(first, end uint64) {
		first = max(first, v.Done)
		if first < end {
			holes = append(holes, lostRange{first, end - 1, end - first})
		}
	}
	addKnown := func(first, end uint64) {
		for _, had := range v.Spans {
			add(max(first, had[0]), min(end, had[1]+1))
		}
	}

	next := uint64(0)
	for i, s := range segments {
		addKnown(next, s.first)
		restarted := i > 0 && next >= v.End && s.first == NextGeneration(next)
		if !restarted {
			add(max(next, v.End), s.first)
		}
		next = s.last + 1
	}
	addKnown(next, math.MaxUint64)
	return holes
}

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
