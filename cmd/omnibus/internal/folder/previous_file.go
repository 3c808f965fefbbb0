package folder

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/table"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
)

// A log gets a new entry when its last text is gone, as after some rotations without a line. This file connects it with the earlier ones.

// inheritedPreamble returns the column names and the encoding for a new file, if it continues a log. A spool may reuse a name for another table.
func (a *fileMatcher) inheritedPreamble(path string) input.Preamble {
	var last *fileEntry
	for _, e := range a.family[path] {
		if e.Path == path && !e.isAtPath() && (last == nil || e.Gone.After(last.Gone)) {
			last = e
		}
	}
	if last == nil {
		return input.Preamble{}
	}
	emptied := !last.Closed && a.matched[path] != nil && a.matched[path].Size == 0
	rotated := len(last.Earlier) > 0 || last.Seen != pathState{} && last.Seen.Size == 0 || a.hasSuffixRotatedFile(path)
	if table := last.Preamble.Table; emptied || rotated || table != nil && table.Inherited {
		return last.Preamble
	}
	return input.Preamble{}
}

// reportInheritedSyntax warns at the first rotation that passes on what was detected in a file, unless that is named like a log. It must be
// called with runner.mu held.
func (s *readSession) reportInheritedSyntax() {
	hasDetected := func(at progress) bool {
		table := at.Preamble.Table
		return at.Preamble.Form != "" || table != nil && (table.Spaced || s.Fixed["--quotes"] == "" && (table.Quotes || table.Literal || table.Bare))
	}
	if !tail.HasLogName(s.at.Path) && hasDetected(s.at) && !slices.ContainsFunc(s.entry.Earlier, hasDetected) {
		s.notifyOnce(s.at.Path + " counts as a rotated log, so its later files are read with the encoding and quoting of the earlier ones: " +
			"if they come from different programs, give them different names")
	}
}

// reportReturnedText warns if a rotated file begins with the text of an earlier entry of its log. head is the first text that was read.
// reportRepeated checks the file at the path.
func (r *fileReader) reportReturnedText(head []byte) {
	if r.follower == nil || r.file.Position().Inode == r.observed.Inode {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, e := range r.family[r.at.Path] {
		if e == r.entry || e.Path != r.at.Path {
			continue
		}
		for _, text := range e.texts() {
			if text.Lines > 0 && text.Part.LikelyPrefixOf(bytes.NewReader(head)) {
				r.notifyOnce(fmt.Sprintf("a rotated file of %s begins like one that had disappeared: if it was restored or decompressed, "+
					"up to %d lines are sent twice", e.Path, text.Lines))
			}
		}
	}
}

// tablesMax is the number of different rows of column names that are remembered.
const tablesMax = 100

// swapColumnNames is input.Sources.SwapColumnNames. A folder may have several tables, so it returns nil for names that are known, and
// otherwise the most similar ones.
func (r *fileReader) swapColumnNames(names []string) (last []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if slices.ContainsFunc(r.columns, func(known []string) bool { return slices.Equal(known, names) }) {
		return nil
	}
	best := 0
	for _, known := range r.columns {
		similarity := 2 * table.ColumnNames(names).CountShared(known)
		if len(known) == len(names) {
			similarity++
		}
		if similarity >= best {
			last, best = known, similarity
		}
	}
	r.columns = append(r.columns[max(0, len(r.columns)+1-tablesMax):], names)
	return last
}
