package tail

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// Names and modification times can both mislead: a clock is set back, a year ends, a folder is copied. So each file keeps the
// checksums of the rotated files that were older when it was opened (RotationOrder.Older). This file checks the order against
// them. A rotated file that is not among them is read or reported.

// relativeAge is a rotated file's place relative to a file that was read.
type relativeAge int

const (
	ageOlder relativeAge = iota
	ageSame
	ageNewer
	ageUnknown
	ageUnlisted // it is not among the older files, although its modification time is older
	ageFinished // it begins like a finished file, so a late write may have set its modification time
)

// fileHead identifies a rotated file by its first text.
type fileHead struct {
	info   os.FileInfo
	crc    uint32 // 0 if the file is empty or cannot be read
	failed bool   // it could not be read
	whole  bool   // it has headBytes
	empty  bool
	text   Fingerprint // of all its text; zero until isArchiveOfFinished needs it
	first  []byte      // up to headBytes of its text; nil until mayBeginWith needs them
}

// readFileHeads returns the heads of files by their names. It reads only those that have changed since the last call.
func (f *Follower) readFileHeads(list []foundFile) map[string]fileHead {
	heads := make(map[string]fileHead, len(list))
	for _, at := range list {
		h := f.heads[at.name]
		if h.info == nil || h.failed || !isFileUnchanged(h.info, at.info) {
			h = fileHead{info: at.info, failed: true}
			if sum, err := at.headFingerprint(); err == nil {
				h = fileHead{info: at.info, crc: sum.Head, whole: sum.Bytes >= headBytes, empty: sum.Bytes == 0}
			}
		}
		heads[at.name] = h
	}
	f.heads = heads
	return heads
}

// isEmpty is foundFile.isEmpty, but does not read an archive again.
func (f *Follower) isEmpty(at foundFile) bool {
	if h := f.heads[at.name]; h.info != nil && !h.failed && isFileUnchanged(h.info, at.info) && hasCompressedSuffix(at.name) {
		return h.empty
	}
	return at.isEmpty()
}

// mayBeginWith is false if a file of the last readFileHeads does not begin with a text. It reads the file only once, because each
// archive of a backlog is compared again after each finished one.
func (f *Follower) mayBeginWith(at foundFile, text Fingerprint) bool {
	h := f.heads[at.name]
	if h.first == nil {
		if err := at.withContent(func(content io.Reader) (err error) {
			h.first, err = io.ReadAll(io.LimitReader(content, headBytes))
			return err
		}); err != nil {
			return true
		}
		f.heads[at.name] = h
	}
	return text.Head == 0 || new(text.head()).isPrefixOf(bytes.NewReader(h.first))
}

// RotationOrder is what is known about the rotated files before a file.
type RotationOrder struct {
	// Older has their Fingerprint.Head. It is nil if they are unknown.
	Older []uint32 `json:"older,omitzero"`
	// Untimed reports whether the modification times of the rotated files were found to be wrong.
	Untimed bool `json:"untimed,omitempty"`
	// FromZero reports whether the newest rotated file had the number 0, as with savelog.
	FromZero bool `json:"from_zero,omitempty"`
}

// identity returns what is known of the saved file without looking at it.
func (p *SavedFile) identity() *fileIdentity {
	return &fileIdentity{sum: &p.Fingerprint, since: p.Since, order: p.RotationOrder, reread: p.End > 0, archive: new(cachedCopy)}
}

// orderOf returns the RotationOrder for a file. known is the file before it, or nil.
func (f *Follower) orderOf(file os.FileInfo, known *fileIdentity) RotationOrder {
	all := f.listRotated()
	newest, _ := f.rotationSuffixOf(filepath.Base(nameAt(all, len(all)-1)))
	list := f.namedLike(nameAt(all, slices.IndexFunc(all, (&foundFile{info: file}).isSameFile)), all) // other names have no place in its order
	others := slices.DeleteFunc(all, func(at foundFile) bool {
		return indexOfName(list, at.name) >= 0 || at.info.ModTime().After(file.ModTime())
	})
	older, untimed := []uint32{}, false
	if known != nil {
		arranged, _ := f.reorderRotated(list, nameAt(list, indexOfFile(list, *known)), known)
		list, untimed = arranged, known.order.Untimed || !sameFiles(arranged, list) && countMtimeInversions(arranged) > 0
		if _, gone := known.info.(deletedFileInfo); !gone { // otherwise a file that begins like it has other text
			older = append(older, known.sum.Head) // it may be being compressed
		}
	}
	heads := f.readFileHeads(slices.Concat(list, others))
	if i := slices.IndexFunc(list, func(at foundFile) bool { return os.SameFile(at.info, file) }); i >= 0 {
		list = slices.DeleteFunc(list[:i], func(at foundFile) bool { // its name alone must not make an unread file an older one
			return known != nil && known.order.Older != nil && !untimed && at.info.ModTime().After(file.ModTime()) &&
				!slices.Contains(known.order.Older, heads[at.name].crc) && !known.hasGrownPredecessor(at)
		})
	} else {
		untimed = false // the files that follow it will have true times
	}
	for _, at := range slices.Concat(list, others) {
		older = append(older, heads[at.name].crc)
	}
	older = append(older, f.foreignHeads()...)
	slices.Sort(older)
	fromZero := newest == ".0" || known != nil && known.order.FromZero && !isFileAt(file, f.Path)
	return RotationOrder{slices.DeleteFunc(slices.Compact(older), func(crc uint32) bool { return crc == 0 }), untimed, fromZero}
}

func nameAt(list []foundFile, i int) string {
	if i < 0 {
		return ""
	}
	return list[i].name
}

// splitComparable splits a list of files where the folder or the naming scheme changes.
func (f *Follower) splitComparable(list []foundFile) (folders [][]foundFile) {
	for begin, i := 0, 1; i <= len(list); i++ {
		if i == len(list) || filepath.Dir(list[i].name) != filepath.Dir(list[begin].name) || f.namingSchemeOf(list[i].name) != f.namingSchemeOf(list[begin].name) {
			folders, begin = append(folders, list[begin:i]), i
		}
	}
	return folders
}

// hasAmbiguousOrder reports whether the names of a folder's files allow several orders.
func (f *Follower) hasAmbiguousOrder(list []foundFile) bool {
	for sorted := range f.candidateOrders(list) {
		if !sameFiles(sorted, list) {
			return true
		}
	}
	return false
}

// reorderRotated returns the rotated files in the order that agrees best with what is known of a file, whose name is now own, or ""
// if it is not among them. guessed has the files before it that may be newer.
func (f *Follower) reorderRotated(list []foundFile, own string, of *fileIdentity) (arranged, guessed []foundFile) {
	for _, folder := range f.splitComparable(list) {
		if of.order.Older == nil && !f.hasAmbiguousOrder(folder) {
			arranged = append(arranged, folder...)
			continue
		}
		ages := f.relativeAges(folder, own, of)
		best := f.bestOrder(folder, ages, of.order)
		// A subfolder may have been found only after the file was opened.
		listed := of.order.Older != nil && (filepath.Dir(folder[0].name) == filepath.Dir(f.resolved) ||
			slices.ContainsFunc(folder, func(at foundFile) bool { return ages[at.name] == ageOlder }))
		newer := slices.DeleteFunc(slices.Clone(best), func(at foundFile) bool { return ages[at.name] != ageNewer })
		if listed && !of.order.Untimed && (countInversions(best, ages) > 0 || countMtimeInversions(newer) > 0 && f.countsDownUnusually(best)) {
			best = sortByAge(best, ages, own)
		}
		arranged = append(arranged, best...)
		for _, at := range best[:max(0, indexOfName(best, own))] {
			switch age := ages[at.name]; {
			case f.heads[at.name].crc == 0 && !f.heads[at.name].failed: // it has no text
			case age == ageUnlisted && filepath.Dir(at.name) != filepath.Dir(f.resolved) && precedesOlderFile(at, best, ages):
			case age == ageNewer && (listed || f.mayFollow(folder, at.name, own)), age == ageUnlisted && listed,
				listed && !of.order.Untimed && f.heads[at.name].failed && at.info.ModTime().After(best[indexOfName(best, own)].info.ModTime()),
				age != ageOlder && indexOfName(folder, at.name) > indexOfName(folder, own):
				guessed = append(guessed, at)
			}
		}
	}
	return arranged, guessed
}

// precedesOlderFile reports whether both its name and its time place a file before one that is known to be older. RotationOrder.Older may
// have only the last files of a subfolder.
func precedesOlderFile(at foundFile, sorted []foundFile, ages map[string]relativeAge) bool {
	return slices.ContainsFunc(sorted[indexOfName(sorted, at.name)+1:], func(later foundFile) bool {
		return ages[later.name] == ageOlder && !later.info.ModTime().Before(at.info.ModTime())
	})
}

// countsDownUnusually reports whether the numbers of files descend although such names usually ascend. Hours that wrap look like that.
func (f *Follower) countsDownUnusually(list []foundFile) bool {
	for usual := range f.candidateOrders(list) {
		return !sameFiles(usual, list) && slices.IsSortedFunc(list, func(a, b foundFile) int {
			return slices.Compare(numbersInName(filepath.Base(b.name)), numbersInName(filepath.Base(a.name)))
		})
	}
	return false
}

// reportContradictingTimes warns once of each file that is read after one with a later modification time.
func (f *Follower) reportContradictingTimes(successors []foundFile) {
	for i := 1; i < len(successors); i++ {
		if (countMtimeInversions(successors[i-1:i+1]) > 0 || precedesOtherSeries(successors[i-1], successors[i])) && !containsFile(f.reportedOrder, successors[i]) {
			f.reportedOrder = append(f.reportedOrder, successors[i])
			f.Notify(fmt.Sprintf("%s is sent after %s, as their names say, although it was modified earlier: their lines may be out of order",
				successors[i].name, successors[i-1].name))
		}
	}
}

// precedesOtherSeries reports whether an archive is newer than the next file, and uncompressed files were numbered separately.
func precedesOtherSeries(archive, next foundFile) bool {
	if !hasCompressedSuffix(archive.name) || next.info.Size() == 0 || !next.info.ModTime().Before(archive.info.ModTime()) {
		return false
	}
	return slices.ContainsFunc([]string{archive.name, next.name + filepath.Ext(archive.name)}, func(name string) bool {
		info, err := sysfile.Lstat(name)
		if err != nil {
			return false
		}
		_, found := (&foundFile{name: name, info: info}).findNamesake()
		return found
	})
}

// reportOlderSuccessor checks the order once more when a rotated file is opened.
func (f *Follower) reportOlderSuccessor(next foundFile) {
	if f.bytesRead() == 0 || next.part != nil || next.name == f.Path || f.last.order.Untimed && len(f.last.order.Older) > 0 {
		return
	}
	list := f.silentCopy().listRotated()
	if i := indexOfFile(list, *f.last); i >= 0 && !next.isEmpty() {
		f.reportContradictingTimes([]foundFile{list[i], next})
		f.reportDistantNumber(list[i], next)
	}
}

// reportEqualTimes warns if the modification times agree as well with an order of the names in which another file precedes the first.
func (f *Follower) reportEqualTimes(list []foundFile, first foundFile) {
	later := slices.DeleteFunc(slices.Clone(list[indexOfName(list, first.name)+1:]), func(at foundFile) bool {
		return !at.info.ModTime().Equal(first.info.ModTime()) || at.isEmpty()
	})
	if len(later) == 0 {
		return
	}
	for sorted := range f.candidateOrders(list) {
		if indexOfName(sorted, later[0].name) < indexOfName(sorted, first.name) && countMtimeInversions(sorted) <= countMtimeInversions(list) {
			f.Notify(EqualTimesMessage(later[0].name, first.name))
			return
		}
	}
}

// EqualTimesMessage returns the warning for two files whose order is a guess.
func EqualTimesMessage(name, previous string) string {
	return fmt.Sprintf("%s is sent after %s, which has the same modification time: if it was written first, their records are out of order", name, previous)
}

// OrderedByTimeMessage returns the warning for a rotated file whose name and modification time disagree.
func OrderedByTimeMessage(name string) string {
	return name + " is sent first because of its modification time, although its name may be that of a later file: " +
		"if the rotated files were copied, edited or touched, their lines may be out of order"
}

// reportOrderByTimes warns if no text is known that would show the order of the rotated files, and only their modification times
// put them in an unusual one, or these are equal. first is the file that is read first.
func (f *Follower) reportOrderByTimes(first foundFile, saved *SavedFile) {
	ordered := saved.Untimed || saved.Length > 0 && !first.guessed || len(saved.Older) > 0
	if ordered || first.name == f.Path {
		return
	}
	list := f.namedLike(first.name, f.silentCopy().listRotated())
	if saved.Bytes == 0 || first.guessed || saved.Since.Equal(first.info.ModTime()) { // otherwise it was identified as the log
		f.reportEqualTimes(list, first)
	}
	for usual := range f.candidateOrders(list) {
		if !sameFiles(usual, list) {
			f.Notify(OrderedByTimeMessage(first.name))
		} else {
			f.reportUntimedArchive(list[max(0, indexOfName(list, first.name)):])
		}
		return
	}
}

// sortByAge returns the files with the older ones before the file own, and the newer ones after it. The others stay on their
// side of it. Each side is sorted by modification time.
func sortByAge(list []foundFile, ages map[string]relativeAge, own string) []foundFile {
	var before, after []foundFile
	middle := indexOfName(list, own)
	for i, at := range list {
		switch age := ages[at.name]; {
		case i == middle:
		case age == ageOlder, age != ageNewer && i < middle:
			before = append(before, at)
		default:
			after = append(after, at)
		}
	}
	for _, side := range [][]foundFile{before, after} {
		slices.SortStableFunc(side, func(a, b foundFile) int { return a.info.ModTime().Compare(b.info.ModTime()) })
	}
	return slices.Concat(before, list[max(middle, 0):middle+1], after)
}

// bestOrder returns the files of a folder in the order that agrees best with their ages, and then with their modification
// times. Without both, that is the most common order.
func (f *Follower) bestOrder(list []foundFile, ages map[string]relativeAge, known RotationOrder) (best []foundFile) {
	var least []int
	for sorted := range f.candidateOrders(list) {
		wrong := []int{0, 0}
		if known.Older != nil {
			wrong[0] = countInversions(sorted, ages)
		}
		if !known.Untimed {
			wrong[1] = countMtimeInversions(slices.DeleteFunc(slices.Clone(sorted), func(at foundFile) bool { return ages[at.name] == ageFinished }))
		}
		if best == nil || slices.Compare(wrong, least) < 0 {
			best, least = sorted, wrong
		}
	}
	return best
}

func indexOfName(list []foundFile, name string) int {
	return slices.IndexFunc(list, func(at foundFile) bool { return at.name == name })
}

// mayFollow reports whether some order has one file after another.
func (f *Follower) mayFollow(list []foundFile, name, other string) bool {
	for sorted := range f.candidateOrders(list) {
		if indexOfName(sorted, name) > indexOfName(sorted, other) {
			return true
		}
	}
	return false
}

// relativeAges returns the age of each file of a folder.
func (f *Follower) relativeAges(list []foundFile, own string, of *fileIdentity) map[string]relativeAge {
	heads, count := f.readFileHeads(list), make(map[uint32]int)
	listed := func(crc uint32) bool { return slices.Contains(of.order.Older, crc) }
	matches := 0
	for _, h := range heads {
		if count[h.crc]++; count[h.crc] == 1 && listed(h.crc) {
			matches++
		}
	}
	ages := make(map[string]relativeAge)
	for _, at := range list {
		switch h := heads[at.name]; {
		case at.name == own:
			ages[at.name] = ageSame
		case listed(h.crc) && count[h.crc] == 1 && !listed(heads[own].crc) && (h.whole || matches > 1 || of.order.Untimed), // a short log may recur
			listed(h.crc) && !of.order.Untimed && at.info.ModTime().Before(of.since):
			ages[at.name] = ageOlder
		case h.crc == 0 || listed(h.crc):
			ages[at.name] = ageUnknown
		case slices.ContainsFunc(f.finished.get(), func(file FinishedFile) bool { return file.isSameFile(at) }),
			of.hasGrownPredecessor(at):
			ages[at.name] = ageOlder
		case !of.order.Untimed && slices.ContainsFunc(f.finished.get(), func(file FinishedFile) bool {
			return f.mayBeginWith(at, file.Fingerprint) && file.mayHaveBecome(at, list)
		}):
			ages[at.name] = ageFinished
		case !of.order.Untimed && !at.info.ModTime().After(of.since):
			ages[at.name] = ageUnlisted
		default:
			ages[at.name] = ageNewer
		}
	}
	return ages
}

// hasGrownPredecessor reports whether at is one of the older files, whose head has changed because it was short and got late lines.
func (of *fileIdentity) hasGrownPredecessor(at foundFile) (grown bool) {
	if begun := creationTime(at.name); begun.IsZero() || !begun.Before(of.born) || !begun.Before(of.since) {
		return false
	}
	at.withContent(func(text io.Reader) error { // a file that cannot be read is not recognized
		var sum Fingerprint
		head, _ := io.ReadAll(io.LimitReader(text, headBytes))
		for line := range bytes.Lines(head) {
			sum.Add(line)
			grown = grown || slices.Contains(of.order.Older, sum.Head)
		}
		return nil
	})
	return grown
}

// countInversions returns the number of pairs of files in which the newer one comes first.
func countInversions(list []foundFile, ages map[string]relativeAge) (n int) {
	var before [ageUnknown]int
	for _, at := range list {
		if a := ages[at.name]; a < ageUnknown {
			before[a]++
			for _, count := range before[a+1:] {
				n += count
			}
		}
	}
	return n
}

// reportGuessedOrder reports once each file that a guess of the order leaves out.
func (f *Follower) reportGuessedOrder(own string, guessed []foundFile) {
	var names []string
	for _, at := range guessed {
		if f.Neighbors != nil && f.Neighbors.Selects(at.name) { // it is sent as a file of its own, unless its text was
			continue
		}
		if !containsFile(f.reportedOrder, at) {
			f.reportedOrder, names = append(f.reportedOrder, at), append(names, at.name)
		}
	}
	if len(names) > 0 {
		f.Notify(fmt.Sprintf("the order of the rotated files is uncertain, as after a copy without modification times or a change of the clock: "+
			"these are assumed to be older than %s, and are not sent; if they are newer, send them in a separate run, "+
			"without --follow and --resume: %s", own, strings.Join(names, " ")))
	}
}
