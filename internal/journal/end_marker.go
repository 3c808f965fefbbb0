package journal

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"time"
)

// endDir is the subfolder of the end marker. A backup lists a small folder just before it copies it, so it seldom misses a renamed file.
const endDir = "end"

// endMarkerInterval is how often the writer renames the end marker at most.
const endMarkerInterval = time.Second

// endMarker is an empty file whose name is a recently stored position. A backup that is unpacked over the folder replaces all other
// files with a consistent older state, but cannot replace a name that it lacks.
//
// The marker is never ahead of what is on the disk, so it needs no sync. If it cannot be renamed, the next call tries again.
type endMarker struct {
	files FileSystem
	dir   string

	mu        sync.Mutex
	positions []uint64 // of the files in dir, sorted
	active    bool     // this process has saved a checkpoint; until then, the files are as it found them
	renamedAt time.Time
}

// loadEndMarker reads the marker of the log in dir.
func loadEndMarker(files FileSystem, dir string) *endMarker {
	m := &endMarker{files: files, dir: filepath.Join(dir, endDir)}
	names, _ := files.Names(m.dir) // earlier versions have no marker
	for _, name := range names {
		if position, err := strconv.ParseUint(name, 10, 64); err == nil && name == filepath.Base(m.path(position)) {
			m.positions = append(m.positions, position)
		}
	}
	slices.Sort(m.positions)
	return m
}

func (m *endMarker) path(position uint64) string {
	return filepath.Join(m.dir, fmt.Sprintf("%020d", position))
}

// showsOlderFiles reports whether the checkpoint or the segments are older than the marker, or a second marker came with them.
func (m *endMarker) showsOlderFiles(saved *segmentInventory, segments []*segment) bool {
	if len(m.positions) != 1 {
		return len(m.positions) > 1
	}
	position := m.positions[0]
	if saved.End == 0 || position < saved.End { // the inventory accounts for the position
		return false
	}
	stored := slices.ContainsFunc(segments, func(s *segment) bool { return s.first <= position && position <= s.last })
	return !stored || Generation(position) > Generation(saved.End)
}

// checkSingle returns an error if there are several markers. That explains damage: a backup of a running log has an unfinished segment.
func (m *endMarker) checkSingle() error {
	if len(m.positions) > 1 {
		return errors.New(OverwrittenWarning)
	}
	return nil
}

// checkpointSaved is called when a checkpoint is on the disk whose inventory ends with a position.
func (m *endMarker) checkpointSaved(position uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.active {
		m.active = m.resetLocked(position) == nil
		return
	}
	m.advanceLocked(position)
}

// recordsStored is called when the records up to a position are on the disk. final is set if no more records follow.
func (m *endMarker) recordsStored(position uint64, final bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.active && (final || time.Since(m.renamedAt) >= endMarkerInterval) && m.advanceLocked(position) {
		m.renamedAt = time.Now()
	}
}

func (m *endMarker) advanceLocked(position uint64) bool {
	if position <= m.positions[0] {
		return false
	}
	if m.files.Rename(m.path(m.positions[0]), m.path(position)) != nil {
		m.positions, m.active = loadEndMarker(m.files, filepath.Dir(m.dir)).positions, false // the file may have been deleted
		return false
	}
	m.positions[0] = position
	return true
}

// resetLocked leaves one file, with the name of a position.
func (m *endMarker) resetLocked(position uint64) error {
	for ; len(m.positions) > 1; m.positions = m.positions[1:] {
		if err := m.files.Remove(m.path(m.positions[0])); err != nil {
			return err
		}
	}
	if len(m.positions) == 0 {
		return m.createLocked(position)
	}
	if old := m.positions[0]; old != position {
		if err := m.files.Rename(m.path(old), m.path(position)); err != nil {
			return err
		}
	}
	m.positions[0] = position
	return nil
}

func (m *endMarker) createLocked(position uint64) error {
	if err := m.files.MakeDir(m.dir); err != nil {
		return err
	}
	f, err := m.files.Open(m.path(position), os.O_WRONLY|os.O_CREATE)
	if err != nil {
		return err
	}
	m.positions = []uint64{position}
	return f.Close()
}

// OverwrittenWarning says what WasOverwritten means for the user.
const OverwrittenWarning = "the journal's files are older than its last use, as after a restore over the folder: records that were " +
	"stored after the backup may be duplicated, or are lost if they were waiting in an overwritten file"

// WasOverwritten reports whether files of the log are older than its last use, as after a backup was unpacked over the folder. The
// next checkpoint removes the evidence.
func (l *Log) WasOverwritten() bool { return l.overwritten }
