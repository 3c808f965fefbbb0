package follow

import (
	"hash/crc32"
	"slices"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
)

// window is the length of a text's head and of its end.
const window = 4096

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// sum is the length and the CRC-32C of a text.
type sum struct {
	N   int64  `json:"n"`
	CRC uint32 `json:"crc"`
}

func (s sum) add(p []byte) sum { return sum{s.N + int64(len(p)), crc32.Update(s.CRC, castagnoli, p)} }

// fileID is an inode. Times are in nanoseconds since 1970; Born is 0 where the file system has no creation times.
type fileID struct {
	Inode uint64 `json:"inode"`
	Born  int64  `json:"born,omitempty"`
}

// isBornApartFrom reports whether two creation times are known and differ, as when an inode's number is used again.
func (id fileID) isBornApartFrom(other fileID) bool {
	return id.Born != other.Born && id.Born != 0 && other.Born != 0
}

// version is one state of a file.
type version struct {
	ID       fileID `json:"id"`
	Size     int64  `json:"size"`
	Modified int64  `json:"modified"`
	Packed   bool   `json:"packed,omitempty"`
	// Len is the length of the text. Head and End are the sums of its first and of its last bytes.
	Len  int64 `json:"len"`
	Head sum   `json:"head"`
	End  sum   `json:"end"`
}

// place is the end of a line.
type place struct {
	Text sum    `json:"text"`
	Line uint64 `json:"line"`
}

// progress is how much of a stream is finished: sent, or passed as bad input.
type progress struct {
	// Sent is the text of the Lines that are finished. With Pending it has further ones, because not every format shows where a line ends.
	Sent    sum    `json:"sent,omitzero"`
	Lines   uint64 `json:"lines,omitempty"`
	Pending bool   `json:"pending,omitempty"`
	// Start is where reading continues, at the end of Sent or before it. Preamble is what holds there.
	Start    place          `json:"start,omitzero"`
	Preamble input.Preamble `json:"preamble,omitzero"`
	// Unended is the last record if it had no end. It is sent again if it grows.
	Unended input.Unended `json:"unended,omitzero"`
	// Skip is the length of a text whose lines count as finished, until they are counted. Skipped is that length afterwards.
	Skip    int64 `json:"skip,omitempty"`
	Skipped int64 `json:"skipped,omitempty"`
}

// rewind forgets what was read, but not what was to be skipped.
func (p *progress) rewind() { *p = progress{Skip: max(p.Skip, p.Skipped)} }

// finishedBytes returns the length of the text that is known to be finished.
func (p *progress) finishedBytes() int64 {
	if p.Pending {
		return max(p.Start.Text.N, p.Skip)
	}
	return max(p.Sent.N, p.Skip)
}

// nextLine returns the first line that may become a record.
func (p *progress) nextLine() uint64 {
	if p.Unended.Line > 0 {
		return p.Unended.Line
	}
	return p.Lines + 1
}

// row is all that is known about a stream.
type row struct {
	// ID rises in the order in which streams were found. It is 0 until the row is in the table.
	ID int64 `json:"stream"`
	// Slot names the row's note in a journal, from 1, and Seq counts its notes.
	Slot int    `json:"slot,omitempty"`
	Seq  uint64 `json:"seq,omitempty"`
	// Log is the path that was named or has matched. Origin is its target if it was a link when it led to this stream.
	Log    string `json:"log"`
	Origin string `json:"origin,omitempty"`

	// Path, Seen, Stamp and Role describe the file that held the row last.
	Path  string  `json:"path"`
	Seen  version `json:"seen"`
	Stamp string  `json:"stamp,omitempty"`
	Role  role    `json:"role,omitempty"`
	// Form is the doubtful form of name that the stream has got, which proves it to be the log's.
	Form string `json:"form,omitempty"`
	// Written is the modification time when the text was last seen to grow, except in an archive, which may have the time of its compression.
	Written int64 `json:"written"`

	Progress progress `json:"progress,omitzero"`
	// Copies are the files that have a beginning of the stream.
	Copies []version `json:"copies,omitempty"`

	Newest  bool  `json:"newest,omitempty"`  // no later stream of the log has text
	Grew    bool  `json:"grew,omitempty"`    // it was seen to grow
	Growing bool  `json:"growing,omitempty"` // it had grown at the last look
	Stopped bool  `json:"stopped,omitempty"` // at bad input, so the user is expected to edit it
	Gone    int64 `json:"gone,omitempty"`    // since when no file has held it
}

// isUnfinished reports whether some of the text that was seen is not finished.
func (r *row) isUnfinished() bool { return r.Progress.finishedBytes() < r.Seen.Len }

// table is the stored form of the rows.
type table struct {
	// Since is the time of the first start, or 0 before it. Rotated files that are older and do not match are not sent.
	Since int64 `json:"since"`
	Rows  []row `json:"streams"`
	// LastID is the highest ID that a row has had.
	LastID int64 `json:"last_stream,omitempty"`
	// Columns has the column names of recent tables.
	Columns [][]string `json:"column_names,omitempty"`
}

// rewind is progress.rewind for each row.
func (t *table) rewind() {
	for i := range t.Rows {
		t.Rows[i].Progress.rewind()
	}
}

// withPaths returns a copy whose paths have passed through convert.
func (t table) withPaths(convert func(string) string) table {
	t.Rows = slices.Clone(t.Rows)
	for i := range t.Rows {
		r := &t.Rows[i]
		r.Log = convert(r.Log)
		r.Origin = convert(r.Origin)
		r.Path = convert(r.Path)
		r.Form = convert(r.Form)
	}
	return t
}
