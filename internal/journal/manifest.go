package journal

import (
	"bytes"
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

// CountLost returns an upper bound for the number of positions in [from, to) whose records the log lacks, although the checkpoints that
// it was opened with may not count them as finished. It is 0 after a crash and after Close. The bound may be very large.
//
// It does not count records that a log that spills never wrote. Checkpoints of format 2 and older have no manifest, so with them only
// the gaps of later compactions are known.
func (l *Log) CountLost(from, to uint64) int {
	var count uint64
	for _, h := range l.holes {
		if first, end := max(h.First, from), min(h.Last+1, to); first < end {
			count += min(h.Count, end-first)
		}
	}
	return int(min(count, math.MaxInt32))
}

// CheckComplete returns an error if the folder lacks records that its checkpoints list, or those of its parent if it is a RefusedDir.
// It must be called after Read.
func (c *Contents) CheckComplete() error {
	segments := make([]*segment, len(c.Segments))
	for i, s := range c.Segments {
		segments[i] = &segment{first: s.First, last: s.Last}
	}
	now, _ := loadCheckpoint(c.folder) // if it has changed, a running process may have removed segments
	unchanged := bytes.Equal(now, c.Checkpoint) && slices.Equal(c.end.list(), c.end.names)
	switch {
	case unchanged && len(c.listed.missingIn(segments)) > 0, c.refusedThrough >= max(c.next, 1):
		return missingRecordsError(c.folder.dir)
	case c.foreign, unchanged && c.end.showsOlderFiles(&c.listed, segments):
		return fmt.Errorf("journal: %s: %s", c.folder.dir, Overwritten.Warning())
	}
	return nil
}

// CheckRefused returns an error if the folder's RefusedDir lacks records that its checkpoints list.
func (c *Contents) CheckRefused() error {
	last, err := lastRefused(c.folder)
	if err == nil && last < c.listed.Refused {
		return missingRecordsError(c.folder.path(RefusedDir))
	}
	return err
}

func missingRecordsError(dir string) error {
	return fmt.Errorf("journal: records are missing from %s: a file was truncated or deleted, or is an older copy", dir)
}

// checkNotReturned returns an error if a segment has records that were found to be lost. The checkpoints may have moved past them since,
// so they would be deleted as sent. If the segment was not read, only its first position is known.
func (v *manifest) checkNotReturned(s *segment, read bool) error {
	for _, h := range v.Holes {
		empty := h.Count == h.Last+1-h.First // other holes are within ranges that have records too
		if empty && (read && s.count(h.First) > s.count(h.Last+1) || !read && h.First <= s.first && s.first <= h.Last) {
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
	if n <= 2 || checkpoint[0] != '{' || checkpoint[n-1] != '}' {
		return checkpoint
	}
	text, _ := json.Marshal(v) // it has only numbers
	return slices.Concat(checkpoint[:n-1], []byte(`,"log":`), text, []byte("}"))
}

// buildManifest returns the manifest for checkpoints that need no record before a position, and the segments in it.
func (l *Log) buildManifest(before uint64) (manifest, []*segment) {
	process, inherited := l.end.owner()
	marker := l.end.times()
	l.mu.Lock()
	defer l.mu.Unlock()
	v := manifest{Serial: l.mu.serial + 1, Done: max(l.mu.done, before), Holes: l.holes, Notes: l.notes.through.Load(), Refused: l.mu.refused}
	v.Process, v.Inherited, v.Marker = process, inherited, marker
	for _, s := range l.mu.segments {
		v.End = s.last + 1
		switch n := len(v.Spans); {
		case s.last < max(s.first, v.Done):
		case n > 0 && v.Spans[n-1][1]+1 == s.first:
			v.Spans[n-1][1] = s.last
		default:
			v.Spans = append(v.Spans, [2]uint64{s.first, s.last})
		}
	}
	return v, slices.Clone(l.mu.segments)
}

// findLostRanges sets the log's holes from the manifest of its checkpoints and the segments that Open has found. It returns the new ones.
func (l *Log) findLostRanges(v *manifest) (holes []lostRange) {
	holes = v.missingIn(l.mu.segments)
	l.mu.serial, l.mu.done, l.mu.refused = v.Serial, v.Done, v.Refused
	for _, s := range l.mu.segments {
		if gaps := s.last + 1 - s.first - s.count(0); s.serial > v.Serial && gaps > 0 {
			holes = append(holes, lostRange{s.first, s.last, gaps})
		}
		l.mu.serial = max(l.mu.serial, s.serial)
	}
	if len(holes) > 0 {
		l.mu.serial++ // a compaction may cover the holes before they are saved: its gaps must then count as well
	}
	for l.holes = slices.Concat(v.Holes, holes); len(l.holes) > holesMax; l.holes = l.holes[1:] {
		a, b := l.holes[0], l.holes[1]
		l.holes[1] = lostRange{min(a.First, b.First), max(a.Last, b.Last), a.Count + b.Count}
	}
	return holes
}

// missingIn returns the positions from Done on that no segment covers, although they had records or may have got some since.
func (v *manifest) missingIn(segments []*segment) (holes []lostRange) {
	if v.End == 0 {
		return nil
	}
	add := func(first, end uint64) {
		if first = max(first, v.Done); first < end {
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
		if restarted := i > 0 && next >= v.End && s.first == NextGeneration(next); !restarted {
			add(max(next, v.End), s.first)
		}
		next = s.last + 1
	}
	addKnown(next, math.MaxUint64)
	return holes
}
