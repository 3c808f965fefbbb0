package input

import (
	"reflect"
	"slices"
	"sync"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/table"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/text"
)

// Preamble is what the beginning of a followed file has shown. It holds for the files after it until one shows otherwise.
// Package bookmark stores it as JSON.
type Preamble struct {
	// From is the tag of the file's first line, or of a later row with other column names.
	From uint64 `json:"from"`
	// Form is the encoding that a byte order mark or the text has shown.
	Form text.UnicodeForm `json:"encoding,omitempty"`
	// Table is nil unless the file is a table.
	Table *table.Preamble `json:"table,omitempty"`
}

// preambleList has the preambles of a followed log where they change, ordered by From.
type preambleList struct {
	checked uint64 // the tag of the last table preamble; only the reading goroutine uses it

	mu struct {
		sync.Mutex
		list []Preamble
	}
}

// restore returns the preamble that holds at a tag, and keeps it and the later ones of a saved list.
func (p *preambleList) restore(saved []Preamble, tag uint64) Preamble {
	n := countPreamblesUpTo(saved, tag)
	p.mu.list = slices.Clone(saved[max(0, n-1):])
	if n == 0 {
		return Preamble{}
	}
	return saved[n-1]
}

// countPreamblesUpTo returns the number of preambles that begin at a tag or before it.
func countPreamblesUpTo(list []Preamble, tag uint64) (n int) {
	for n < len(list) && list[n].From <= tag {
		n++
	}
	return n
}

// update changes the preamble of the file that begins at a tag.
func (p *preambleList) update(from uint64, change func(*Preamble)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	var before Preamble
	n := countPreamblesUpTo(p.mu.list, from)
	if n > 0 {
		before = p.mu.list[n-1]
	}
	now := before
	switch change(&now); {
	case reflect.DeepEqual(now, before):
	case n > 0 && before.From == from:
		p.mu.list[n-1] = now
	default:
		now.From = from
		p.mu.list = slices.Insert(p.mu.list, n, now)
	}
}

// Preambles returns Sources.Preambles for a later reading of the same log. It is safe for concurrent use.
func (r *Reader) Preambles() []Preamble {
	r.preambles.mu.Lock()
	defer r.preambles.mu.Unlock()
	return slices.Clone(r.preambles.mu.list)
}

func (r *Reader) recordEncoding(first uint64, form text.UnicodeForm) {
	r.preambles.update(first, func(p *Preamble) { p.Form = form })
}

func (r *Reader) recordTablePreamble(first uint64, learned *table.Preamble) {
	var firstNames bool
	r.preambles.update(first, func(p *Preamble) {
		firstNames = learned.Names != nil && p.Table == nil
		p.Table = learned
	})
	if firstNames && r.otherHeader != nil {
		if name := r.otherHeader(); name != "" {
			r.notes.add(noteOtherNames, r.LocationOf(first), "the row at %s counts as column names, but "+escapePercent(name)+" begins with another one: "+
				"if the rotation has removed the header, that row is not sent and the records have wrong names, so give the log a header and a new --resume path")
		}
	}
	isNewFile := first > r.preambles.checked && first >= r.from
	if r.preambles.checked = first; learned.Inherited && isNewFile {
		r.notes.addAgain(noteNamesKept, r.LocationOf(first), "the first row at %s differs from the log's column names, so it counts as data: using those of the previous file; "+
			"if it is another table, its records are wrong, so give each table its own file name")
	}
}
