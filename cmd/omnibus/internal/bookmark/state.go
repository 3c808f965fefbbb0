package bookmark

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

const (
	format = "omnibus bookmark"
	// formatVersion is the version that this program writes. It can read files whose oldest_reader is not higher. Version 2
	// added followed files, and version 3 lists of files that change.
	formatVersion = 3
)

// state is the content of the file.
type state struct {
	Format       string                                   `json:"format"`
	Version      int                                      `json:"version"`
	OldestReader int                                      `json:"oldest_reader"`
	Topic        string                                   `json:"topic"`
	TopicID      checkpoint.TopicID                       `json:"topic_id"`
	Partitions   int32                                    `json:"partitions"`
	Rule         string                                   `json:"rule,omitempty"`
	Options      map[string]string                        `json:"options"`
	Inputs       []inputFile                              `json:"inputs"`
	Marks        map[int32]checkpoint.PartitionCheckpoint `json:"marks"`
	// Earlier has the inputs that are complete and have no positions any more. Start is the lowest position that a new input may
	// get.
	Earlier []inputFile `json:"earlier,omitempty"`
	Start   uint64      `json:"start,omitempty"`
	// Empty has the listed logs that had no text.
	Empty []inputFile `json:"empty,omitempty"`
	// Columns has the column names of the last table of a list.
	Columns []string `json:"columns,omitempty"`
	// LettersFrom is the offset in the dead-letter file before which no dead letter is about a line that may be read again. Lettered is
	// set once a dead letter was written.
	LettersFrom int64 `json:"letters_from,omitempty"`
	Lettered    bool  `json:"lettered,omitempty"`
	// Kept has the values that File.PinSetting returned last.
	Kept map[string]string `json:"kept,omitempty"`
	// Schemas are the schemas that keys and values were written with, by position.
	Schemas map[string][]schemaAtPosition `json:"schemas,omitempty"`
	SavedAt time.Time                     `json:"saved_at"`
	// Created is the creation time of the file that this state was written to, or zero. A copy has another one.
	Created time.Time `json:"created,omitzero"`
	// Finished is set when all of the input is in the topic or was rejected.
	Finished bool `json:"finished"`
	// Settled is set when each record handed over is in the topic or was rejected. Half is then the position of the last
	// record if its delimiter was missing, else 0.
	Settled bool   `json:"settled,omitempty"`
	Half    uint64 `json:"half,omitempty"`
	// ReadAhead is set if a followed file was read further since Settled was set. No checkpoint resets that during an outage.
	ReadAhead bool `json:"read_ahead,omitempty"`
	// BufferBytesMin is the buffer.memory that holds every record that was handed over since the bookmark was last settled.
	BufferBytesMin int64 `json:"buffer_bytes_min,omitempty"`
	// Followed reports whether the inputs are one file over its rotations.
	Followed bool `json:"followed,omitempty"`
	// Sent is the position up to which all records of a followed file are in the topic or were rejected. It is 0 if unknown.
	Sent uint64 `json:"sent,omitempty"`
	// Rotated has the last followed files that were read to their ends, so that text added to them is reported.
	Rotated []tail.FinishedFile `json:"rotated,omitempty"`
	// Inventory has the texts near a followed file that need no warning.
	Inventory tail.InventoryState `json:"inventory,omitzero"`
	// Preambles has what the beginnings of followed files have shown.
	Preambles preambles `json:"preambles,omitempty"`
}

// read reads the state from a file.
func (s *state) read(path string) error {
	text, err := os.ReadFile(path)
	if os.IsPermission(err) {
		return fmt.Errorf("%w: if another user has run the command, chown the bookmark", err)
	} else if err != nil {
		return err
	}
	if err := json.Unmarshal(text, s); err != nil || s.Format != format {
		return fmt.Errorf("%s is not an omnibus bookmark: choose another file with --resume=FILE", path)
	}
	if s.OldestReader > formatVersion {
		return fmt.Errorf("%s was written by a newer omnibus (version %d, this one reads %d): use the newer omnibus", path, s.Version, formatVersion)
	}
	*s = s.withPaths(tail.UnescapePath)
	return nil
}

// withPaths returns a copy whose paths have passed through convert.
func (s state) withPaths(convert func(string) string) state {
	s.Inputs, s.Earlier, s.Rotated = slices.Clone(s.Inputs), slices.Clone(s.Earlier), tail.ConvertPaths(s.Rotated, convert)
	s.Empty = slices.Clone(s.Empty)
	for _, inputs := range [][]inputFile{s.Inputs, s.Earlier, s.Empty} {
		for i := range inputs {
			inputs[i].Name, inputs[i].LinkTarget = convert(inputs[i].Name), convert(inputs[i].LinkTarget)
		}
	}
	return s
}

// mayHaveSent reports whether a record may have been sent.
func (s *state) mayHaveSent() bool {
	for _, m := range s.Marks {
		if m.Started() {
			return true
		}
	}
	return false
}

func (f *File) writeOrStopFollower() {
	f.writing.Lock()
	defer f.writing.Unlock()
	if err := f.write(); err != nil && f.follower != nil {
		f.follower.Fail(fmt.Errorf("the bookmark cannot be written: %w", err))
	} // the next Save returns the error
}

// errClosed is the error of a reader that continues after the end of its run.
var errClosed = errors.New("the bookmark was closed")

// write updates the state from what was read, and saves it.
func (f *File) write() error {
	if f.closed {
		return errClosed
	}
	f.mu.Lock()
	for i, read := range f.mu.read {
		i += f.shift
		if i == len(f.state.Inputs) && read.Bytes > 0 {
			f.state.Inputs = append(f.state.Inputs, inputFile{Name: f.work.Files[0]})
		}
		if i < 0 || i >= len(f.state.Inputs) {
			continue
		}
		if in := &f.state.Inputs[i]; read.Bytes >= in.Bytes {
			if read.Bytes > in.Bytes && f.state.Followed && f.state.Settled {
				f.state.ReadAhead = true
			}
			in.Fingerprint, in.End = read.Fingerprint, max(in.End, read.End)
			if !read.Since.IsZero() {
				in.LocationHints = read.LocationHints
			}
		}
	}
	if f.mu.preambles != nil {
		f.state.Preambles = f.mu.preambles()
	}
	if f.mu.first != nil {
		for i, first := range f.mu.first() {
			if i += f.shift; i >= 0 && i < len(f.state.Inputs) {
				f.state.Inputs[i].First = first
			}
		}
	}
	f.mu.Unlock()
	if f.follower != nil {
		f.state.Rotated, f.state.Inventory = f.follower.FinishedFiles(), f.follower.InventoryState()
		f.recordFollowedStat()
	}
	return f.replaceFile()
}

func (f *File) replaceFile() error {
	if err := f.checkLock(); err != nil {
		return err
	}
	f.written = time.Now()
	next := f.path + nextSuffix
	if err := writeSynced(next, f.state.withPaths(tail.EscapePath)); err != nil {
		return err
	}
	if err := sysfile.Rename(next, f.path); err != nil {
		return err
	}
	return sysfile.SyncDir(filepath.Dir(f.path))
}

func writeSynced(path string, s state) error {
	file, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	s.Created = sysfile.CreationTimeOfOpen(file)
	text, err := json.Marshal(&s)
	if err == nil {
		_, err = file.Write(append(text, '\n'))
	}
	return errors.Join(err, file.Sync(), file.Close())
}
