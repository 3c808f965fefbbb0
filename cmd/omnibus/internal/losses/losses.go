// Package losses has what a run with a journal knows to be missing from its topic. It is a note of the journal, so a kill does not
// erase it. The run that exits with it clears it.
package losses

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/fetch"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/follow"
)

// formatVersion is the version of an encoded List.
const formatVersion = 1

// encodedBytesMax is the size of a journal's note.
const encodedBytesMax = 64 << 10

// List has the losses that no exit code has told yet.
type List struct {
	// Offsets were deleted from a copy's source before they were read. UnlistedOffsets counts those that had no room in the note.
	Offsets         []fetch.Loss `json:"offsets,omitempty"`
	UnlistedOffsets int64        `json:"unlisted_offsets,omitempty"`
	// Files has the text that was gone before it was read. Only the first have room in the note.
	Files []follow.Loss `json:"files,omitempty"`
	// SkippedInput is set if a position has passed bad input.
	SkippedInput bool `json:"skipped_input,omitempty"`
	// ByJournal and ByKafka are set if one of them has lost records that it had accepted.
	ByJournal bool `json:"by_journal,omitempty"`
	ByKafka   bool `json:"by_kafka,omitempty"`
	// ToldRejections is how many of the journal's rejected records an exit code has told. The others are losses.
	ToldRejections int64 `json:"told_rejections,omitempty"`
}

// AddOffsets adds a range. A run finds it again if the last one was killed before its position had passed it.
func (l *List) AddOffsets(loss fetch.Loss) {
	isSame := func(known fetch.Loss) bool {
		return known.Topic == loss.Topic && known.Partition == loss.Partition && known.FromOffset == loss.FromOffset
	}
	l.Offsets = append(slices.DeleteFunc(l.Offsets, isSame), loss)
}

// AddFile is like AddOffsets for a part of a file.
func (l *List) AddFile(loss follow.Loss) {
	if !slices.Contains(l.Files, loss) {
		l.Files = append(l.Files, loss)
	}
}

// OffsetCount returns the number of all lost offsets.
func (l *List) OffsetCount() int64 { return l.UnlistedOffsets + countOffsets(l.Offsets) }

func countOffsets(ranges []fetch.Loss) (count int64) {
	for _, loss := range ranges {
		count += loss.ToOffset - loss.FromOffset + 1
	}
	return count
}

type stored struct {
	Version int `json:"version"`
	List
}

// Encode returns the list as a note. It shortens what does not fit.
func (l *List) Encode() []byte {
	s := stored{Version: formatVersion, List: *l}
	for {
		encoded, _ := json.Marshal(s) // these types cannot fail
		if len(encoded) <= encodedBytesMax {
			return encoded
		}

		half := len(s.Offsets) / 2
		s.UnlistedOffsets += countOffsets(s.Offsets[half:])
		s.Offsets = s.Offsets[:half]
		s.Files = s.Files[:len(s.Files)/2]
	}
}

// Parse decodes the output of Encode.
func Parse(encoded []byte) (List, error) {
	var s stored
	if err := json.Unmarshal(encoded, &s); err != nil {
		return List{}, fmt.Errorf("the list of losses is damaged: %w", err)
	}
	if s.Version > formatVersion {
		return List{}, fmt.Errorf("the list of losses has format %d, and this omnibus reads up to %d: use a newer one", s.Version, formatVersion)
	}
	return s.List, nil
}
