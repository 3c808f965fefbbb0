package folder

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
)

// A note needs a record. What changes without one, such as the list of files, is in a file beside the journal's. Each known file
// has a slot: an index in that list, and the name of its note. The note holds if it is newer. Slots are reused, so notes do not
// accumulate.

const (
	stateName     = "files.json"
	stateFormat   = "omnibus-folder"
	formatVersion = 1
	// filesMax is the number of slots.
	filesMax = 100_000
)

// progress is how far a file is in the journal. It is the value of a note.
type progress struct {
	// Seq counts the notes of the slot.
	Seq uint64 `json:"seq,omitempty"`
	// Path is the path of the file, or of the log whose rotated file it is. It is empty in a free slot.
	Path string `json:"path,omitempty"`
	// Part identifies the file by the text that was read, which includes the stored lines.
	Part     tail.SavedFile `json:"file,omitzero"`
	Modified time.Time      `json:"modified,omitzero"`
	// Lines is the number of lines that are stored or skipped.
	Lines uint64 `json:"lines,omitempty"`
	// Unended is the last record if it had no end. It is sent again if it has grown.
	Unended unterminatedRecord `json:"unended,omitzero"`
	// From is the number of bytes that --from-end skips, until Lines counts them. FromCRC is the checksum of their end.
	From    int64  `json:"from,omitempty"`
	FromCRC uint32 `json:"from_sum,omitempty"`
	// PreviousKey is the escaped path that the last stored line has as its key or header, if the file was renamed since.
	PreviousKey string `json:"previous_key,omitempty"`
	// Pending reports whether the file had further text.
	Pending  bool           `json:"pending,omitempty"`
	Preamble input.Preamble `json:"preamble,omitzero"`
}

// withPaths returns a copy whose paths have passed through tail.EscapePath or tail.UnescapePath.
func (p progress) withPaths(convert func(string) string) progress {
	p.Path, p.Part.LinkTarget = convert(p.Path), convert(p.Part.LinkTarget)
	return p
}

// unterminatedRecord identifies a record by its first line and a checksum.
type unterminatedRecord struct {
	Line uint64 `json:"line"`
	CRC  uint32 `json:"sum"`
}

// savedFileState is all that is stored about a file.
type savedFileState struct {
	progress
	// Seen is the state of the path when all of its lines were stored.
	Seen pathState `json:"seen,omitzero"`
	// Grown is the end of the text that the scans have seen, as long as that is not read.
	Grown unreadEnd `json:"grown,omitzero"`
	// Compressed reports whether the file at Path is.
	Compressed bool `json:"compressed,omitempty"`
	// WasRenamed reports whether the file got the name of a rotated one after its last write.
	WasRenamed bool `json:"was_renamed,omitempty"`
	// Followed reports whether a run with --follow has had the file, so that it is expected to grow.
	Followed bool `json:"followed,omitempty"`
	// Stopped reports whether reading stopped at bad input or damaged text. StoredCRC is the checksum of the lines before that, or 0.
	Stopped   bool   `json:"stopped,omitempty"`
	StoredCRC uint32 `json:"stored_sum,omitempty"`
	// Gone is when the file was found to be no longer at Path. Closed is set once its remaining text was sent or reported.
	Gone   time.Time `json:"gone,omitzero"`
	Closed bool      `json:"closed,omitempty"`
	// Earlier has the log's earlier files, the oldest first. Late is tail.Config.Finished.
	Earlier []progress          `json:"earlier,omitempty"`
	Late    []tail.FinishedFile `json:"late,omitempty"`
	// Sample has the checksums of a few lines of the file that was read last, and EarlierSamples those of earlier files.
	Sample         []uint32   `json:"sample,omitempty"`
	EarlierSamples [][]uint32 `json:"earlier_samples,omitempty"`
}

// texts returns what was read of each of the log's files.
func (s *savedFileState) texts() []progress { return append(slices.Clip(s.Earlier), s.progress) }

// pathState is the state of a path and of its rotated files.
type pathState struct {
	fileStat
	Rotated uint64 `json:"rotated,omitempty"`
}

// unverified returns a state that differs from every real one, so that the log gets another session, which compares its text.
func (s pathState) unverified() pathState {
	s.Changed = -1
	return s
}

// state is the content of the file.
type state struct {
	Format       string `json:"format"`
	Version      int    `json:"version"`
	OldestReader int    `json:"oldest_reader"`
	// Settings has Config.Fixed and Config.Syntax.
	Settings map[string]string `json:"settings"`
	// KeyFlags is Config.KeyFlags of the last run.
	KeyFlags string `json:"key_flags,omitempty"`
	// Encoding is --encoding of the last run.
	Encoding string `json:"encoding,omitempty"`
	// CRLFEndsLines is the opposite of input.Options.KeepPlainCRLF in the first run, and holds for all runs.
	CRLFEndsLines bool `json:"crlf_ends_lines,omitempty"`
	// Olddir is Config.Olddir of the last run.
	Olddir string `json:"olddir,omitempty"`
	// Since is when the first run began. Rotated files that are older and do not match are not sent.
	Since time.Time `json:"since"`
	// Forgotten is when the last file whose slot was freed was found to be gone. Older files may have been sent.
	Forgotten time.Time `json:"forgotten,omitzero"`
	// MatchedPatterns has the patterns of the last run that have matched files which are forgotten.
	MatchedPatterns []string `json:"matched_patterns,omitempty"`
	// Subfolders has the subfolders that were reported as omitted.
	Subfolders []string `json:"subfolders,omitempty"`
	// Checked has the files in archives that need no further check.
	Checked checkedFiles      `json:"checked,omitzero"`
	Slots   []*savedFileState `json:"files"`
	// Folders identifies the folders of the files.
	Folders map[string]folderID `json:"folders,omitempty"`
	// Copies has the matching files whose text was sent under another name, so that they are not compared again.
	Copies []knownCopy `json:"copies,omitempty"`
	// Unread has the files without a slot that wait, or have waited, for a log.
	Unread []unreadFile `json:"unread,omitempty"`
	// Columns has the column names of the tables so far.
	Columns [][]string `json:"columns,omitempty"`
	// Inventory has the texts of files that do not match, and need no warning.
	Inventory tail.InventoryState `json:"inventory,omitzero"`

	unreadable bool // see peekState
}

// convertPaths is like progress.withPaths. It changes the slots, but not the slices that they share with entries.
func (s *state) convertPaths(convert func(string) string) {
	for _, slot := range s.Slots {
		slot.progress, slot.Earlier, slot.Late = slot.withPaths(convert), slices.Clone(slot.Earlier), tail.ConvertPaths(slot.Late, convert)
		for i := range slot.Earlier {
			slot.Earlier[i] = slot.Earlier[i].withPaths(convert)
		}
	}
	folders := make(map[string]folderID, len(s.Folders))
	for path, id := range s.Folders {
		folders[convert(path)] = id
	}
	s.Folders = folders
}

// HasState reports whether a path is the folder of an earlier run.
func HasState(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, stateName))
	return err == nil
}

// isJournal reports whether a folder's entries are those of Config.Dir.
func isJournal(entries []os.DirEntry) bool {
	has := func(name string) bool {
		return slices.ContainsFunc(entries, func(entry os.DirEntry) bool { return entry.Name() == name })
	}
	return has("journal.lock") && has(stateName)
}

func journalNoteName(index int) string { return "file/" + strconv.Itoa(index) }

// readState returns the state without the notes, or nil before the first run.
func readState(c *Config) (*state, error) {
	path := filepath.Join(c.Dir, stateName)
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	s := new(state)
	if err := json.Unmarshal(text, s); err != nil || s.Format != stateFormat || slices.Contains(s.Slots, nil) {
		return nil, fmt.Errorf("%s is damaged, or was not written by omnibus: choose another folder with --resume=DIR, or delete the file, "+
			"after which lines may be sent twice", path)
	}
	if s.OldestReader > formatVersion {
		return nil, fmt.Errorf("%s was written by a newer omnibus (version %d, this one reads %d): use the newer omnibus", path, s.Version, formatVersion)
	}
	s.convertPaths(tail.UnescapePath)
	return s, s.checkSettings(c)
}

// checkSettings returns an error if Config.Fixed has changed. Config.Syntax may change until a line was read with it.
func (s *state) checkSettings(c *Config) error {
	fixed := c.Fixed
	if slices.ContainsFunc(s.Slots, (*savedFileState).dependsOnSyntax) {
		fixed = c.settings()
	}
	for _, name := range slices.Sorted(maps.Keys(fixed)) {
		if before, known := s.Settings[name]; known && before != fixed[name] {
			return fmt.Errorf("%s is %q, but was %q when %s was created: keep the old value, or choose another folder with --resume=DIR to send all files again; "+
				"move files that need the new value to a folder of their own, with its own journal",
				name, fixed[name], before, c.Dir)
		}
	}
	return nil
}

func (s *savedFileState) dependsOnSyntax() bool {
	return s.Lines > 0 || len(s.Earlier) > 0 || s.Preamble.Table != nil
}

// forgetEmptyResult has a file read again that had text but no lines, because another syntax may find some.
func (s *savedFileState) forgetEmptyResult() {
	if s.Lines == 0 && s.Seen.Size > 0 {
		s.Seen = s.Seen.unverified()
	}
}

// load reads the state and the notes. first reports whether there was neither.
func (r *runner) load(ctx context.Context) (first bool, err error) {
	s, err := readState(&r.Config)
	if err != nil {
		return false, err
	}
	if first = s == nil; first {
		s = &state{Since: r.Started, CRLFEndsLines: !r.Input.KeepPlainCRLF}
	}
	r.Input.KeepPlainCRLF = !s.CRLFEndsLines
	rewound, unread := false, r.Output.NoteCount()
	for i := 0; i < len(s.Slots) || unread > 0 && i < filesMax; i++ { // the file may be an older copy
		value, found, err := r.Output.Note(ctx, journalNoteName(i))
		if err != nil {
			return false, err
		}
		if !found && i >= len(s.Slots) {
			continue
		}
		var note progress
		if found {
			unread--
			if err := json.Unmarshal(value, &note); err != nil {
				return false, fmt.Errorf("%s: the note %s is damaged: %w", r.Dir, journalNoteName(i), err)
			}
			for first = false; len(s.Slots) <= i; {
				s.Slots = append(s.Slots, new(savedFileState))
			}
		}
		rewound = rewound || note.Seq < s.Slots[i].Seq
		s.Slots[i].applyProgressNote(note.withPaths(tail.UnescapePath))
	}
	if err := s.checkSettings(&r.Config); err != nil { // only the notes may show that lines were read
		return false, err
	}
	if !maps.Equal(s.Settings, r.settings()) {
		r.changes, r.urgent = r.changes+1, true
		for _, slot := range s.Slots {
			slot.forgetEmptyResult()
		}
	}
	if rewound {
		r.Notify(fmt.Sprintf("the journal in %s is older than its file %s, as in a backup: continuing from the journal, so lines may be sent twice", r.Dir, stateName))
	}
	r.applyEncoding(s)
	if s.KeyFlags != r.KeyFlags {
		if r.changes++; s.KeyFlags != "" && r.Output.NoteCount() > 0 {
			r.Notify(fmt.Sprintf("the last run had %s, and this one has %s: further lines get other keys, and may overtake earlier ones", s.KeyFlags, r.KeyFlags))
		}
	}
	if s.Olddir != tail.EscapePath(r.Olddir) {
		r.changes, s.Checked = r.changes+1, nil
		s.skipEarlierRotations()
		r.reportSentFilesInOlddir(s.Slots)
	}
	r.since, r.forgotten, r.checked, r.folders, r.columns = s.Since, s.Forgotten, s.Checked, s.Folders, s.Columns
	r.matchedPatterns = slices.DeleteFunc(s.MatchedPatterns, func(p string) bool { return !slices.Contains(r.Patterns, tail.UnescapePath(p)) })
	r.subfolders.paths = s.Subfolders
	s.Inventory.ReportScope(r.Notify)
	r.inventory = tail.NewInventory(s.Inventory, r.Notify)
	r.Notify = r.inventory.Notify
	for i, saved := range s.Slots {
		r.restoreEntry(&fileEntry{savedFileState: *saved, index: i, last: saved.Grown.fileStat})
	}
	for _, copied := range s.Copies {
		r.copies[copied.fileStat] = copied
	}
	r.restoreUnreadFiles(s.Unread)
	return first, nil
}

// applyProgressNote makes the slot agree with its note.
func (s *savedFileState) applyProgressNote(note progress) {
	switch {
	case note.Seq == s.Seq:
	case note.Seq > s.Seq && note.Path == s.Path:
		s.progress, s.Stopped = note, false
	default:
		*s = savedFileState{progress: note}
	}
}
