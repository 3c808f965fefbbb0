package input

import (
	"fmt"
	"slices"
	"sync"
)

// Warning is a warning about input that became records nevertheless.
type Warning struct {
	// Class is one word for programs.
	Class string `json:"class"`
	// File and Line are the first place where this was found.
	File string `json:"file"`
	Line uint64 `json:"line"`
	// Text describes the problem and the fix.
	Text string `json:"text"`
}

// warningsMax limits the warnings that repeat a class.
const warningsMax = 1000

// WarningSet collects the warnings of one Reader or several. It is safe for concurrent use.
type WarningSet struct {
	mu   sync.Mutex
	list []Warning
}

// List returns the warnings so far. Later calls only add to the result.
func (n *WarningSet) List() []Warning {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Clip(n.list)
}

// Warnings returns warnings about the input read so far, in the order in which they were found.
func (r *Reader) Warnings() []Warning { return r.notes.List() }

// note adds the warning of a check about the line with a Seq, unless it repeats one.
func (r *Reader) note(class string, seq uint64, details ...any) {
	at := r.LocationOf(seq)
	c := checks[slices.IndexFunc(checks[:], func(c check) bool { return c.class == class })]

	n := r.notes
	n.mu.Lock()
	defer n.mu.Unlock()
	if !slices.ContainsFunc(n.list, func(w Warning) bool {
		return w.Class == class && (c.at&perFile == 0 || w.File == at.File || len(n.list) >= warningsMax)
	}) {
		n.list = append(n.list, Warning{class, at.File, at.Line, fmt.Sprintf(c.text, append([]any{at}, details...)...)})
	}
}
