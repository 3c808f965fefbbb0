package journal

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// endDir is the subfolder of the end marker. A backup lists a small folder just before it copies it, so it seldom misses a renamed file.
const endDir = "end"

// endMarkerInterval is how often the writer renames the end marker at most.
const endMarkerInterval = time.Second

// markerName is a recently stored position, and the random id of the process that last used the folder.
type markerName struct {
	Position uint64 `json:"position"`
	Process  uint32 `json:"process"`
}

const markerFormat = "%020d-%08x"

func (n markerName) String() string { return fmt.Sprintf(markerFormat, n.Position, n.Process) }

// endMarker is an empty file with a markerName. A backup that is unpacked over the folder replaces all other files with a
// consistent older state, but cannot replace a name that it lacks. The name also ties the checkpoint to the folder: two copies of
// a folder use the same positions for different records.
//
// The position is never ahead of what is on the disk, so only a new process id is synced. If the file cannot be renamed, the next
// checkpoint tries again.
type endMarker struct {
	folder  folder
	process uint32

	mu        sync.Mutex
	names     []markerName // of the files in the folder, sorted
	active    bool         // the only file has the id of this process, durably
	inherited markerName   // the newest name that this process found
	renamedAt time.Time
}

// loadEndMarker reads the marker of the log in a folder.
func loadEndMarker(d folder) *endMarker {
	m := &endMarker{folder: d.sub(endDir), process: rand.Uint32() | 1}
	m.names = m.list()
	if len(m.names) > 0 {
		m.inherited = m.names[len(m.names)-1]
	}
	return m
}

func (m *endMarker) list() (names []markerName) {
	texts, _ := m.folder.names() // earlier versions have no marker
	for _, text := range texts {
		var n markerName
		_, err := fmt.Sscanf(text, markerFormat, &n.Position, &n.Process)
		if err == nil && n.String() == text {
			names = append(names, n)
		}
	}
	slices.SortFunc(names, func(a, b markerName) int { return cmp.Compare(a.Position, b.Position) })
	return names
}

// sync makes the names durable that an earlier process has left, so that a checkpoint can refer to them.
func (m *endMarker) sync() error {
	if len(m.names) == 0 {
		return nil
	}
	return m.folder.sync()
}

// owner returns what a checkpoint saves of the marker: this process, and the name that the marker has until it has that id.
func (m *endMarker) owner() (process uint32, inherited markerName) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.active {
		inherited = m.inherited
	}
	return m.process, inherited
}

// times returns those of the newest file, which is never written, and which takeOverLocked keeps.
func (m *endMarker) times() fileTimes {
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.names) == 0 {
		return fileTimes{}
	}
	return timesOf(m.folder.path(m.names[len(m.names)-1].String()))
}

// isForeign reports whether a checkpoint was saved by another process than the last one that used the folder. It then says nothing
// about these records.
func (m *endMarker) isForeign(saved *manifest) bool {
	if saved.Process == 0 || slices.Contains(m.names, saved.Inherited) {
		return false
	}
	return slices.ContainsFunc(m.names, func(n markerName) bool { return n.Process != saved.Process })
}

// showsOlderFiles reports whether the checkpoint and the segments are older than the marker, or a second marker came with them.
func (m *endMarker) showsOlderFiles(saved *manifest, segments []*segment) bool {
	if len(m.names) != 1 {
		return len(m.names) > 1
	}

	position := m.names[0].Position
	isAheadOfCheckpoint := saved.End > 0 && position >= saved.End
	coversPosition := func(s *segment) bool { return s.first <= position && position <= s.last }
	return isAheadOfCheckpoint && !slices.ContainsFunc(segments, coversPosition)
}

// checkSingle returns an error if there are several markers. That explains damage: a backup of a running log has an unfinished segment.
func (m *endMarker) checkSingle() error {
	if len(m.names) > 1 {
		return errors.New(Overwritten.Warning())
	}
	return nil
}

// checkpointSaved is called when a checkpoint is on the disk whose manifest ends with a position.
func (m *endMarker) checkpointSaved(position uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.active {
		m.advanceLocked(position)
		return
	}

	err := m.takeOverLocked(markerName{position, m.process})
	m.active = err == nil
}

// recordsStored is called when the records up to a position are on the disk. final is set if no more records follow.
func (m *endMarker) recordsStored(position uint64, final bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.active {
		return
	}

	isDue := final || time.Since(m.renamedAt) >= endMarkerInterval
	if !isDue {
		return
	}
	if renamed := m.advanceLocked(position); renamed {
		m.renamedAt = time.Now()
	}
}

func (m *endMarker) advanceLocked(position uint64) bool {
	if position <= m.names[0].Position {
		return false
	}

	name := markerName{position, m.process}
	if err := m.folder.rename(m.names[0].String(), name.String()); err != nil {
		m.names = m.list() // the file may have been deleted
		m.active = false
		return false
	}
	m.names[0] = name
	return true
}

// takeOverLocked leaves one file, with a name of this process.
func (m *endMarker) takeOverLocked(name markerName) error {
	for len(m.names) > 1 {
		if err := m.folder.remove(m.names[0].String()); err != nil {
			return err
		}
		m.names = m.names[1:]
	}

	var err error
	switch {
	case len(m.names) == 0:
		err = m.create(name)
	case m.names[0].Process != m.process:
		err = m.folder.rename(m.names[0].String(), name.String())
	default: // only the sync is missing
		name = m.names[0]
	}
	if err != nil {
		return err
	}

	m.names = []markerName{name}
	return m.folder.sync()
}

func (m *endMarker) create(name markerName) error {
	if err := m.folder.files.MakeDir(m.folder.dir); err != nil {
		return err
	}
	return m.folder.touch(name.String(), os.O_WRONLY|os.O_CREATE)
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
