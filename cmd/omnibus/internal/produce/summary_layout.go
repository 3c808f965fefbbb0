package produce

import (
	"encoding/json"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/follow"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
)

// layout selects the parts of a summary that are shown to people, and to programs.
type layout struct {
	text func(*Summary) string
	json func(*Summary, *json.Encoder) error
}

var (
	sentLayout    = layout{(*Summary).sentText, (*Summary).encodeSent}
	storedLayout  = layout{(*Summary).storedText, (*Summary).encodeStored}
	folderLayout  = layout{(*Summary).folderText, (*Summary).encodeFolder}
	checkedLayout = layout{(*Summary).checkedText, (*Summary).encodeChecked}
)

// withCopy adds to the text what only a copy has.
func (l layout) withCopy() layout {
	return layout{func(s *Summary) string { return l.text(s) + s.CopySummary.text() }, l.json}
}

func (s *Summary) encodeSent(to *json.Encoder) error { return to.Encode(s) }

// storedJSON is the summary of records that went through a journal. Rejected and Waiting include the records of earlier runs.
type storedJSON struct {
	Read     uint64 `json:"read"`
	Skipped  uint64 `json:"skipped"`
	Stored   uint64 `json:"stored"`
	Earlier  int64  `json:"earlier"` // records that were in the journal at the start
	Rejected uint64 `json:"rejected"`
	Waiting  int64  `json:"waiting"`
	// LostByKafka is set if acknowledged records were found to be missing.
	LostByKafka bool `json:"lost_by_kafka,omitempty"`
	// LostByJournal is set if records of earlier runs are missing from the journal.
	LostByJournal bool `json:"lost_by_journal,omitempty"`
	// Created lists the topics that did not exist before the run.
	Created []string `json:"created_topics,omitempty"`
	*CopySummary
}

func (s *Summary) storedJSON() storedJSON {
	return storedJSON{
		Read: s.Read, Skipped: s.Skipped, Stored: s.journal.stored, Earlier: s.journal.earlier, Rejected: s.journal.rejected,
		Waiting: s.journal.waiting, LostByKafka: s.LostByKafka, LostByJournal: s.status.lostByJournal, Created: s.Created, CopySummary: s.CopySummary,
	}
}

func (s *Summary) encodeStored(to *json.Encoder) error { return to.Encode(s.storedJSON()) }

// folderJSON is the summary of folders and patterns.
type folderJSON struct {
	storedJSON
	Files   int           `json:"files"`
	Failed  []string      `json:"failed_files,omitempty"`
	Unsent  []string      `json:"unsent_files,omitempty"`
	Missing []follow.Loss `json:"missing,omitempty"`
	Gone    int           `json:"removed_files,omitempty"`
}

func (s *Summary) encodeFolder(to *json.Encoder) error {
	return to.Encode(folderJSON{
		storedJSON: s.storedJSON(), Files: s.files.Files, Failed: s.files.Failed, Unsent: s.files.Unsent, Missing: s.Missing, Gone: s.files.Gone,
	})
}

// checkedJSON is the summary of --dry-run. Read is Valid + Skipped.
type checkedJSON struct {
	Read     uint64          `json:"read"`
	Skipped  uint64          `json:"skipped"`
	Valid    uint64          `json:"valid"`
	Complete bool            `json:"complete"`
	Notes    []input.Warning `json:"notes,omitempty"`
	*CopySummary
}

func (s *Summary) encodeChecked(to *json.Encoder) error {
	return to.Encode(checkedJSON{Read: s.Read, Skipped: s.Skipped, Valid: s.Accepted, Complete: s.Complete, Notes: s.Notes, CopySummary: s.CopySummary})
}
