package tail

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"slices"
	"unicode"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// A restored backup or an excerpt looks like a new file of the log. This file checks each file that is read from its beginning, however
// it was found: its first distinctive line must be in no other file of the log.

const (
	// comparedFilesMax is the number of other files that are searched.
	comparedFilesMax = 8
	// The previous file is the likeliest source, so more of it is searched.
	previousBytesMax = 64 << 20
	otherBytesMax    = 256 << 10
)

// hasNumber is true for a line with a time or an id, but not for column names such as ipv4.
func hasNumber(line []byte) bool {
	previous := ' '
	for _, r := range string(line) {
		if unicode.IsDigit(r) && !unicode.IsLetter(previous) && previous != '_' {
			return true
		}
		previous = r
	}
	return false
}

// reportResentLines must be called with the first text that is read of a file.
func (r *reader) reportResentLines(text []byte) {
	if r.known.Bytes > 0 {
		return
	}
	if r.reportedCopy {
		r.reportedCopy = false
		return
	}
	own := foundFile{name: r.file.Name(), info: r.info}
	if message := cmp.Or(r.knownTextWarning(own), r.silentCopy().resentLinesWarning(own, text, r.order.Older)); message != "" {
		r.Notify(message)
	}
}

// knownTextWarning returns a warning if a rotated file has the text of an earlier one, which may be gone, and else "".
func (f *Follower) knownTextWarning(own foundFile) string {
	inventory := f.unsent.inventory
	if f.Neighbors != nil {
		inventory = f.Neighbors.Inventory
	}
	if inventory == nil || own.name == f.Path || !inventory.knowsText(own) {
		return ""
	}
	return own.name + " begins like a file that was read, or was there at the first start, but counts as a new one: " +
		"if it was touched or restored, its lines are out of order, and may be sent twice"
}

// ResentLines returns a warning if a new file begins with lines of another file of the log, and else "".
func ResentLines(config Config, name string) string {
	info, err := sysfile.Stat(name)
	if err != nil {
		return ""
	}
	own := foundFile{name: name, info: info}
	return newFollower(config).silentCopy().resentLinesWarning(own, own.firstBytes(bufferBytes), nil)
}

// resentLinesWarning searches for the first lines of a file. older is its RotationOrder.Older.
func (f *Follower) resentLinesWarning(own foundFile, text []byte, older []uint32) string {
	var lines []string
	found := make(map[string]*occurrences)
	for scanner := newLineScanner(bytes.NewReader(text), f.Delimiter); len(lines) < keptLinesMax && scanner.Scan(); {
		line := scanner.Text()
		found[line] = &occurrences{recurs: found[line] != nil || len(lines) == 0 && !hasNumber(scanner.Bytes())}
		lines = append(lines, line)
	}
	limit := int64(previousBytesMax)
	for _, other := range f.possibleSources(own, text, older) {
		f.findLines(other, limit, found)
		limit = otherBytesMax
	}
	i := slices.IndexFunc(lines, func(line string) bool { return !found[line].recurs })
	if i < 0 || found[lines[i]].file == "" {
		return ""
	}
	return fmt.Sprintf("%s is sent from its beginning, although its line %d is also in %s: if it is a restored backup or an excerpt, "+
		"lines are sent twice", own.name, i+1, found[lines[i]].file)
}

// occurrences tells where else a line is.
type occurrences struct {
	file   string
	recurs bool // it is a banner or a constant message, and no sign of a copy
}

func (f *Follower) findLines(at foundFile, limit int64, found map[string]*occurrences) {
	at.withContent(func(text io.Reader) error { // a file that cannot be read has no lines
		for scanner := newLineScanner(io.LimitReader(text, limit), f.Delimiter); scanner.Scan(); {
			if line := found[string(scanner.Bytes())]; line != nil {
				line.file, line.recurs = at.name, line.recurs || line.file != ""
			}
		}
		return nil
	})
}

// possibleSources returns the files from which one may have been made: those before it, the nearest first, and then those after it.
// It leaves out the copies that a rotation makes of that file or of the others.
func (f *Follower) possibleSources(own foundFile, text []byte, older []uint32) (sources []foundFile) {
	files := f.listRotated()
	if log := f.newReadSet().log; log.info != nil {
		files = append(files, log)
	}
	place := slices.IndexFunc(files, own.isSameFile)
	if place < 0 {
		place = len(files)
	}
	slices.Reverse(files[:place])
	var heads [][]byte
	for i, other := range files {
		if len(sources) == comparedFilesMax {
			break
		}
		head := other.firstBytes(headBytes)
		beginsAlike := func(text []byte) bool { return bytes.HasPrefix(text, head) || bytes.HasPrefix(head, text) }
		isEarlier := i < place && (older == nil || slices.Contains(older, headOf(head, headBytes)))
		if i != place && len(head) > 0 && (isEarlier || !beginsAlike(text)) &&
			!slices.ContainsFunc(heads, func(known []byte) bool { return bytes.HasPrefix(known, head) }) {
			sources, heads = append(sources, other), append(heads, head)
		}
	}
	return sources
}

// firstBytes returns up to n bytes of a file's text. A file that cannot be read has none.
func (at *foundFile) firstBytes(n int64) (text []byte) {
	at.withContent(func(content io.Reader) (err error) {
		text, err = io.ReadAll(io.LimitReader(content, n))
		return err
	})
	return text
}
