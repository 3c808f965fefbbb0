package follow

// Rows and extents from bookmarks of versions 1 to 3, and from files.json of version 1. They identify a file by the length and the
// CRC-32C of the text that was read, and count lines instead of bytes. So their rows have no Start, and their first reading finds it.

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
	decoding "github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/text"
)

// oldFile is a file as the old formats identify it.
type oldFile struct {
	Bytes    int64     `json:"bytes"`
	Sum      uint32    `json:"sum"`
	Head     uint32    `json:"head"`
	End      int64     `json:"end"` // not 0 if it was read to its end
	Inode    uint64    `json:"inode"`
	Born     time.Time `json:"born"`
	Since    time.Time `json:"since"` // its modification time when it was first opened
	Led      string    `json:"led"`   // the target of a link, relative to its folder
	Skipped  bool      `json:"skipped"`
	Waiting  bool      `json:"waiting"`
	Length   int64     `json:"length"`
	Modified time.Time `json:"modified"`
}

// migration collects the rows of a table.
type migration struct{ table }

// add adds a row whose text is finished.
func (m *migration) add(log string, f oldFile, modified time.Time, r role) *row {
	read := sum{f.Bytes, f.Sum}
	seen := version{ID: fileID{f.Inode, nanos(f.Born)}, Size: f.Bytes, Modified: nanos(modified), Len: f.Bytes, End: read}
	if f.Bytes <= window {
		seen.Head = read
	} else if f.Head != 0 {
		seen.Head = sum{window, f.Head}
	}

	log = filepath.Clean(unescapePath(log))
	m.LastID++
	m.Rows = append(m.Rows, row{
		ID: m.LastID, Log: log, Path: log, Seen: seen, Role: r, Written: seen.Modified, Newest: r == live && f.Bytes > 0,
		Progress: progress{Sent: read, Skip: f.Bytes},
	})
	added := &m.Rows[len(m.Rows)-1]
	added.Origin = unescapePath(f.Led)
	if f.Led != "" && !filepath.IsAbs(added.Origin) {
		added.Origin = filepath.Join(filepath.Dir(log), added.Origin)
	}
	return added
}

// addCopy adds a finished text that only a file with exactly that text has.
func (m *migration) addCopy(log string, f oldFile) {
	r := m.add(log, oldFile{Bytes: f.Bytes, Sum: f.Sum, Head: f.Head}, time.Time{}, rotated)
	r.Copies = []version{r.Seen}
	r.Gone = time.Now().UnixNano()
}

// isSameStream reports whether two entries describe the same file.
func (f oldFile) isSameStream(later oldFile) bool {
	return f.Inode == later.Inode && f.Born.Equal(later.Born) && f.Bytes == later.Bytes && f.Sum == later.Sum
}

// oldProgress is a note of version 1, and a part of each slot.
type oldProgress struct {
	Seq      uint64         `json:"seq"`
	Path     string         `json:"path"`
	File     oldFile        `json:"file"`
	Modified time.Time      `json:"modified"`
	Lines    uint64         `json:"lines"`
	Unended  input.Unended  `json:"unended"`
	From     int64          `json:"from"`
	Pending  bool           `json:"pending"`
	Preamble input.Preamble `json:"preamble"`
}

// oldSlot is a log of files.json.
type oldSlot struct {
	oldProgress
	Earlier []oldProgress `json:"earlier"`
	Gone    time.Time     `json:"gone"`
	Closed  bool          `json:"closed"`
	Stopped bool          `json:"stopped"`
}

// migrateFolder returns the table for a files.json and its notes. notes may be nil.
func migrateFolder(ctx context.Context, text []byte, notes Journal) (table, error) {
	var old struct {
		Since   time.Time  `json:"since"`
		Files   []oldSlot  `json:"files"`
		Columns [][]string `json:"columns"`
	}
	if err := json.Unmarshal(text, &old); err != nil {
		return table{}, err
	}
	m := migration{table{Since: nanos(old.Since), Columns: old.Columns}}
	for i, slot := range old.Files {
		if err := slot.applyNote(ctx, notes, i); err != nil {
			return table{}, err
		}
		if slot.Path != "" {
			m.addSlot(slot)
		}
	}
	return m.table, nil
}

func (s *oldSlot) applyNote(ctx context.Context, notes Journal, slot int) error {
	if notes == nil {
		return nil
	}
	var n oldProgress
	value, found, err := notes.Note(ctx, "file/"+strconv.Itoa(slot))
	if err == nil && found {
		err = json.Unmarshal(value, &n)
	}
	switch {
	case n.Seq == s.Seq:
	case n.Seq > s.Seq && n.Path == s.Path:
		s.oldProgress = n
		s.Stopped = false
	default:
		*s = oldSlot{oldProgress: n}
	}
	return err
}

func (m *migration) addSlot(s oldSlot) {
	for _, earlier := range s.Earlier {
		switch f := earlier.File; {
		case f.Bytes == 0 || f.isSameStream(s.File):
		case f.End == 0:
			m.addCopy(s.Path, f)
		default:
			m.add(s.Path, f, earlier.Modified, rotated).Progress.Preamble = earlier.Preamble
		}
	}
	r := m.add(s.Path, s.File, s.Modified, live)
	p := &r.Progress
	p.Preamble = s.Preamble
	r.Stopped = s.Stopped

	switch {
	case s.From > 0:
		*p = progress{Skip: s.From}
	case s.Pending || s.Unended.Line == 0 || s.File.Bytes == 0: // a finished record without an end gets its checksum when the lines are counted
		p.Skip = 0
		p.Lines = s.Lines
		p.Pending = s.Pending
		p.Unended = s.Unended
	}
	if s.Closed && !s.Gone.IsZero() {
		r.Gone = nanos(s.Gone)
		r.Newest = false
	}
}

// oldInput is an input of a bookmark. The position of its line n is First + n - 1.
type oldInput struct {
	oldFile
	Name     string `json:"name"`
	First    uint64 `json:"first"`
	Next     uint64 `json:"next"` // not 0 if a followed file is finished
	Skip     uint64 `json:"skip"`
	Lines    uint64 `json:"lines"`
	Complete bool   `json:"complete"`
	Gone     bool   `json:"gone"`
	Listed   struct {
		Inode uint64    `json:"inode"`
		Born  time.Time `json:"born"`
	} `json:"listed"`
}

// oldBookmark has the fields that version 4 lacks.
type oldBookmark struct {
	Inputs    []oldInput `json:"inputs"`
	Earlier   []oldInput `json:"earlier"`
	Rotated   []oldFile  `json:"rotated"`
	Start     uint64     `json:"start"`
	Columns   []string   `json:"columns"`
	Inventory struct {
		Since int64 `json:"since"`
		Texts []struct {
			Bytes     int64 `json:"bytes"`
			Sum, Head uint32
		} `json:"texts"`
	} `json:"inventory"`
	Preambles []struct {
		From uint64 `json:"from"`
		input.Preamble
	} `json:"preambles"`
}

// migrateBookmark adds the table and the extents to a state. The extents keep their positions, so that an unfinished run goes on exactly.
func migrateBookmark(ctx context.Context, text []byte, s *bookmarkState, c *Config) error {
	var old oldBookmark
	if err := json.Unmarshal(text, &old); err != nil {
		return err
	}
	m := migration{table{Since: cmp.Or(nanos(s.SavedAt), old.Inventory.Since, 1)}}
	if old.Columns != nil {
		m.Columns = [][]string{old.Columns}
	}
	s.Next = old.Start
	if s.Followed {
		m.addFollowed(&old, s)
	} else {
		m.addList(&old, s)
		m.unpackRows(ctx, s, c)
	}
	m.keepUnmarkedForms(ctx, c)
	if len(s.Extents) == 0 {
		s.Next = max(s.Next, s.unusedPosition())
	}
	s.Table = m.withPaths(escapePath)
	return ctx.Err()
}

// addExtent makes the text of an input an extent of a row, unless the extent before it was not read to its end.
func addExtent(s *bookmarkState, r *row, in oldInput) {
	if n := len(s.Extents); n == 0 || s.Extents[n-1].Final {
		s.Extents = append(s.Extents, &extent{Stream: r.ID, To: in.Bytes, Final: in.End > 0 && in.End >= in.Bytes, First: in.First, Line: 1})
	}
}

func (m *migration) addFollowed(old *oldBookmark, s *bookmarkState) {
	if len(old.Inputs) == 0 { // the log did not exist yet
		m.Since = cmp.Or(old.Inventory.Since, m.Since)
		return
	}
	// The files before the first input are finished, or were never to be sent.
	m.Since = cmp.Or(nanos(old.Inputs[0].Since), old.Inventory.Since, m.Since)
	known := slices.Clone(old.Inputs)
	log := old.Inputs[len(old.Inputs)-1].Name
	for _, f := range slices.Backward(old.Rotated) {
		if !f.Skipped && !f.Waiting && f.Length == 0 && f.Bytes > 0 && !slices.ContainsFunc(known, func(in oldInput) bool { return f.isSameStream(in.oldFile) }) {
			known = slices.Insert(known, 0, oldInput{oldFile: f, Complete: true})
		}
	}
	for _, t := range old.Inventory.Texts {
		if t.Bytes > 0 && !slices.ContainsFunc(known, func(in oldInput) bool { return in.Bytes == t.Bytes && in.Sum == t.Sum }) {
			m.addCopy(log, oldFile{Bytes: t.Bytes, Sum: t.Sum, Head: t.Head})
		}
	}
	for i, in := range known {
		r := m.add(log, in.oldFile, in.Modified, rotated)
		if i == len(known)-1 {
			r.Role = live
			r.Newest = in.Bytes > 0
		}
		s.Next = max(s.Next, in.Next)
		if in.Complete || in.Next > 0 {
			continue
		}
		r.Progress = progress{Lines: in.Skip}
		for _, p := range old.Preambles {
			if in.First == 0 || p.From <= in.First {
				r.Progress.Preamble = p.Preamble
			}
		}
		addExtent(s, r, in)
	}
}

func (m *migration) addList(old *oldBookmark, s *bookmarkState) {
	byName := make(map[string]int)
	for i := 0; i < len(old.Inputs) && s.Version < 3; i++ { // these versions do not say which inputs are complete
		in := &old.Inputs[i]
		in.Complete = s.Finished && !exists(unescapePath(in.Name))
		if i+1 < len(old.Inputs) && old.Inputs[i+1].First > 0 {
			in.Lines = old.Inputs[i+1].First - in.First
		}
	}
	for _, in := range slices.Concat(old.Earlier, old.Inputs) {
		isPassed := in.First > 0 && in.Lines > 0 && s.isFinished(in.First+in.Lines)
		in.Complete = in.Complete || isPassed
		if in.Complete && in.First > 0 {
			s.Next = max(s.Next, in.First+in.Lines)
		}
		if in.Bytes == 0 {
			continue
		}

		in.Inode = cmp.Or(in.Listed.Inode, in.Inode)
		in.Born = cmp.Or(in.Listed.Born, in.Born)
		r := m.add(in.Name, in.oldFile, in.Modified, live)
		if !in.Complete {
			r.Progress = progress{Lines: in.Skip}
		}
		if at, again := byName[in.Name]; again && !in.Gone && m.Rows[at].Gone == 0 { // a file that has grown is an input once more
			m.Rows[at].Seen = r.Seen
			m.Rows = m.Rows[:len(m.Rows)-1]
			if in.Complete {
				m.Rows[at].Progress = r.Progress
			}
			r = &m.Rows[at]
		} else if in.Gone {
			r.Gone = time.Now().UnixNano()
			r.Newest = false
		} else {
			byName[in.Name] = len(m.Rows) - 1
		}
		if !in.Complete {
			addExtent(s, r, in)
		}
	}
}

// isFinished reports whether the checkpoints of all partitions have passed a position.
func (s *bookmarkState) isFinished(position uint64) bool {
	for _, m := range s.Marks {
		if m.From < position || len(m.Rejected) > 0 {
			return false
		}
	}
	return len(s.Marks) > 0
}

// unpackRows converts the rows of a list that have the sums of compressed bytes.
func (m *migration) unpackRows(ctx context.Context, s *bookmarkState, c *Config) {
	reader := &diskReader{ctx: ctx, keepsNULs: true, buffer: make([]byte, blockBytes)}
	names := slices.Clone(c.Files)
	byHead := make(map[sum][]*row)
	for i := range m.Rows {
		r := &m.Rows[i]
		names = append(names, r.Path)
		byHead[r.Seen.Head] = append(byHead[r.Seen.Head], r)
	}
	for _, name := range names {
		status, _ := statPath(name)
		f := reader.newFile(entry{path: name, role: live, status: status}, nil)
		if c.Input.NoDecompress || !status.regular || f.open() != nil {
			continue
		}
		raw := reader.newFile(entry{path: name, status: status}, f.handle)
		raw.Len = status.size
		head := make([]byte, min(window, status.size))
		if _, err := raw.handle.ReadAt(head, 0); (err == nil || errors.Is(err, io.EOF)) && isCompressed(head) {
			rows := slices.Concat(byHead[sum{}.add(head)], byHead[sum{}])
			if i := slices.IndexFunc(rows, func(r *row) bool { return !r.Seen.Packed && raw.has(r.Seen) }); i >= 0 && f.probe(nil, false) == nil && f.broken == nil {
				rows[i].unpack(f.version, s.Extents)
			}
		}
		raw.close()
		f.close()
	}
}

// keepUnmarkedForms stores how a file with NULs near its beginning was read. Earlier versions recognized UTF-16 without a byte order mark,
// and took other such files as bytes. Now they need --encoding, which the job does not have.
func (t *table) keepUnmarkedForms(ctx context.Context, c *Config) {
	if c.Input.AllowsNULs() {
		return
	}
	reader := &diskReader{ctx: ctx, keepsNULs: true, buffer: make([]byte, blockBytes)}
	for i := range t.Rows {
		r := &t.Rows[i]
		status, _ := statPath(r.Path)
		f := reader.newFile(entry{path: r.Path, role: live, status: status}, nil)
		if r.Progress.Preamble.Form != "" || !status.regular || f.open() != nil {
			continue
		}
		text := decoding.NewDecodingReader(io.NewSectionReader(f.handle, 0, status.size), decoding.DecodingConfig{Binary: true, NoDecompress: c.Input.NoDecompress})
		head, _ := io.ReadAll(io.LimitReader(text, 512))
		r.Progress.Preamble.Form = unmarkedForm(head)
		text.Close()
		f.close()
	}
}

// unmarkedForm tells UTF-16 by the high bytes of its ASCII characters. A byte order mark holds against the result.
func unmarkedForm(head []byte) decoding.UnicodeForm {
	var nuls [2]int
	for i, b := range head {
		if b == 0 {
			nuls[i%2]++
		}
	}
	switch {
	case nuls[1] > 2*nuls[0] && bytes.Contains(head, []byte("\n\x00")), nuls[1] > len(head)/3 && nuls[0] == 0:
		return decoding.UTF16LE
	case nuls[0] > 2*nuls[1] && bytes.Contains(head, []byte("\x00\n")), nuls[0] > len(head)/3 && nuls[1] == 0:
		return decoding.UTF16BE
	case nuls != [2]int{}:
		return decoding.AnyBytes
	}
	return ""
}

func (r *row) unpack(v version, extents []*extent) {
	r.Seen = v
	if r.Progress.Skip > 0 {
		r.Progress = progress{Skip: v.Len}
	}
	for _, e := range extents {
		if e.Stream == r.ID {
			e.To = v.Len
		}
	}
}
