package tail

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// A folder that is copied without its modification times suggests any order. So each file keeps the checksums of the rotated
// files that were older when it was opened (Order.Older). This file checks the order against them.

// age is a rotated file's place relative to a file that was read.
type age int

const (
	ageOlder age = iota
	ageSame
	ageNewer
	ageUnknown
)

// head identifies a rotated file by its first text.
type head struct {
	info   os.FileInfo
	crc    uint32 // 0 if the file is empty or cannot be read
	failed bool   // it could not be read
	whole  bool   // it has headBytes
}

// headsOf returns the heads of files by their names. It reads only those that have changed since the last call.
func (f *Follower) headsOf(list []found) map[string]head {
	heads := make(map[string]head, len(list))
	for _, at := range list {
		h := f.heads[at.name]
		if h.info == nil || h.failed || !unchanged(h.info, at.info) {
			h = head{info: at.info, failed: true}
			if sum, err := at.head(); err == nil {
				h = head{info: at.info, crc: sum.Head, whole: sum.Bytes >= headBytes}
			}
		}
		heads[at.name] = h
	}
	f.heads = heads
	return heads
}

// Order is what is known about the rotated files before a file.
type Order struct {
	// Older has their Sum.Head. It is nil if they are unknown, or if their names allow only one order.
	Older []uint32 `json:"older,omitzero"`
	// Untimed reports whether the modification times of the rotated files were found to be wrong.
	Untimed bool `json:"untimed,omitempty"`
}

// orderAtOpen returns the Order for the file that is opened next.
func (f *Follower) orderAtOpen(at found, file os.FileInfo) Order {
	switch part := at.part; {
	case part == nil:
		return f.orderOf(file, f.last)
	case part.Older == nil && at.name == f.Path:
		return f.orderOf(file, nil)
	default:
		return part.Order
	}
}

// identity returns what is known of the part's file without looking at it.
func (p *Part) identity() *identity {
	return &identity{sum: &p.Sum, since: p.Since, order: p.Order, reread: p.End > 0, archive: new(archive)}
}

// orderOf returns the Order for a file. known is the file before it, or nil.
func (f *Follower) orderOf(file os.FileInfo, known *identity) Order {
	list := f.rotated()
	if folders := byFolder(list); len(folders) < len(list) && !slices.ContainsFunc(folders, f.isAmbiguous) {
		return Order{}
	}
	older, untimed := []uint32{}, false
	if known != nil {
		arranged, _ := f.arrange(list, nameAt(list, index(list, *known)), known)
		list, untimed = arranged, known.order.Untimed || !sameFiles(arranged, list)
		older = append(older, known.sum.Head) // it may be being compressed
	}
	heads := f.headsOf(list)
	if i := slices.IndexFunc(list, func(at found) bool { return os.SameFile(at.info, file) }); i >= 0 {
		list = list[:i]
	} else {
		untimed = false // the files that follow it will have true times
	}
	for _, at := range list {
		older = append(older, heads[at.name].crc)
	}
	slices.Sort(older)
	return Order{slices.DeleteFunc(slices.Compact(older), func(crc uint32) bool { return crc == 0 }), untimed}
}

func nameAt(list []found, i int) string {
	if i < 0 {
		return ""
	}
	return list[i].name
}

// byFolder splits a list of files where the folder changes.
func byFolder(list []found) (folders [][]found) {
	for begin, i := 0, 1; i <= len(list); i++ {
		if i == len(list) || filepath.Dir(list[i].name) != filepath.Dir(list[begin].name) {
			folders, begin = append(folders, list[begin:i]), i
		}
	}
	return folders
}

// isAmbiguous reports whether the names of a folder's files allow several orders.
func (f *Follower) isAmbiguous(list []found) bool {
	for sorted := range f.orderings(list) {
		if !sameFiles(sorted, list) {
			return true
		}
	}
	return false
}

// arrange returns the rotated files in the order that agrees best with what is known of a file, whose name is now own, or ""
// if it is not among them. guessed has the files before it that may be newer.
func (f *Follower) arrange(list []found, own string, of *identity) (arranged, guessed []found) {
	for _, folder := range byFolder(list) {
		if !f.isAmbiguous(folder) {
			arranged = append(arranged, folder...)
			continue
		}
		ages := f.ages(folder, own, of)
		best := f.bestOrder(folder, ages, of.order)
		arranged = append(arranged, best...)
		for _, at := range best[:max(0, indexOfName(best, own))] {
			if ages[at.name] == ageNewer && f.mayFollow(folder, at.name, own) || indexOfName(folder, at.name) > indexOfName(folder, own) && ages[at.name] != ageOlder {
				guessed = append(guessed, at)
			}
		}
	}
	return arranged, guessed
}

// bestOrder returns the files of a folder in the order that agrees best with their ages, and then with their modification
// times. Without both, that is the most common order.
func (f *Follower) bestOrder(list []found, ages map[string]age, known Order) (best []found) {
	var least []int
	for sorted := range f.orderings(list) {
		wrong := []int{0, 0}
		if known.Older != nil {
			wrong[0] = misplaced(sorted, ages)
		}
		if !known.Untimed {
			wrong[1] = contradictions(sorted)
		}
		if best == nil || slices.Compare(wrong, least) < 0 {
			best, least = sorted, wrong
		}
	}
	return best
}

// checkTimes returns the parts, with Untimed set if the folder was copied without modification times since they were read: the
// folder is newer than they are, and so are all rotated files.
func (f *Follower) checkTimes(parts ...Part) []Part {
	f.resolve()
	parts, created := slices.Clone(parts), born(filepath.Dir(f.resolved))
	for i, part := range parts {
		if !part.Untimed && !part.Since.IsZero() && created.After(latest(part.Since, part.Born)) {
			list := f.rotated()
			parts[i].Untimed = len(list) > 0 && !slices.ContainsFunc(list, func(at found) bool { return at.info.ModTime().Before(created) })
		}
	}
	return parts
}

func indexOfName(list []found, name string) int {
	return slices.IndexFunc(list, func(at found) bool { return at.name == name })
}

// mayFollow reports whether some order has one file after another.
func (f *Follower) mayFollow(list []found, name, other string) bool {
	for sorted := range f.orderings(list) {
		if indexOfName(sorted, name) > indexOfName(sorted, other) {
			return true
		}
	}
	return false
}

// ages returns the age of each file of a folder.
func (f *Follower) ages(list []found, own string, of *identity) map[string]age {
	heads, count := f.headsOf(list), make(map[uint32]int)
	listed := func(crc uint32) bool { return slices.Contains(of.order.Older, crc) }
	matches := 0
	for _, h := range heads {
		if count[h.crc]++; count[h.crc] == 1 && listed(h.crc) {
			matches++
		}
	}
	ages := make(map[string]age)
	for _, at := range list {
		switch h := heads[at.name]; {
		case at.name == own:
			ages[at.name] = ageSame
		case listed(h.crc) && count[h.crc] == 1 && !listed(heads[own].crc) && (h.whole || matches > 1 || of.order.Untimed): // a short log may recur
			ages[at.name] = ageOlder
		case h.crc == 0 || listed(h.crc) || !of.order.Untimed && !at.info.ModTime().After(of.since):
			ages[at.name] = ageUnknown
		default:
			ages[at.name] = ageNewer
		}
	}
	return ages
}

// misplaced returns the number of pairs of files in which the newer one comes first.
func misplaced(list []found, ages map[string]age) (n int) {
	var before [ageUnknown]int
	for _, at := range list {
		if a := ages[at.name]; a != ageUnknown {
			before[a]++
			for _, count := range before[a+1:] {
				n += count
			}
		}
	}
	return n
}

// tellOrder reports once each file that a guess of the order leaves out.
func (f *Follower) tellOrder(own string, guessed []found) {
	var names []string
	for _, at := range guessed {
		if !containsFile(f.toldOrder, at) {
			f.toldOrder, names = append(f.toldOrder, at), append(names, at.name)
		}
	}
	if len(names) > 0 {
		f.Tell(fmt.Sprintf("the order of the rotated files is in doubt, as after a copy without modification times: these are taken to be older than %s, "+
			"and are not sent; if they are newer, send them in a run of their own, without --follow and --resume: %s", own, strings.Join(names, " ")))
	}
}
