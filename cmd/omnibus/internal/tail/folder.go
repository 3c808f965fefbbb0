package tail

import (
	"cmp"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// Begin returns a Part that identifies the file at the path by its first text, before any of it is sent.
func Begin(config Config) (part Part, err error) {
	f := newFollower(config)
	return f.identify(found{name: f.Path})
}

// Begin returns the Part of the file that will be opened first.
func (f *Follower) Begin() (part Part, err error) { return f.identify(f.next[0]) }

func (f *Follower) identify(at found) (part Part, err error) {
	file, err := sysfile.Open(at.name)
	if err != nil {
		return part, err
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return part, err
	}
	part.Hints = f.hints(&identity{info: info, target: cmp.Or(at.target, f.linkTarget()), born: bornOpen(file), since: info.ModTime()})
	part.Order = f.orderOf(info, f.last)
	part.Sum, _, err = headOf(textOf(file, at.name))
	if part.Bytes == 0 { // an empty file is identified by a time after the last change of all other files
		for _, at := range f.rotated() {
			part.Since = latest(part.Since, at.info.ModTime())
		}
		part.Since = part.Since.Add(1)
	}
	return part, err
}

func latest(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

var errNone = errors.New("there is no such file")

// find finds the file that begins with the text read. It looks at the path, among the rotated files, and then among the
// other files in the folder that may hold it. Several files may begin with the same text, as tables do. Then it returns the
// oldest one that changed after part.Since. It never returns the file cut, which lost its text.
//
// It returns ErrRotating if a rotation may have hidden the right file, which would then be taken for gone, or for another one
// with the same text.
func (f *Follower) find(part *Part, cut os.FileInfo) (found, error) {
	sum := &part.Sum
	f.unsure = nil
	newest, _ := sysfile.Stat(f.Path)
	rotated := f.rotated()
	if sum.Bytes <= headBytes { // several files may begin with the text
		if f.guessOlddir(rotated, sum, part.Since) {
			rotated = f.rotated()
		}
		rotated, _ = f.arrange(rotated, "", part.identity())
	}
	incomplete := f.unsure == ErrRotating
	candidates := f.candidates(part, rotated, found{name: f.Path, info: newest})
	for _, at := range candidates {
		if sealed(at.name) || cut != nil && os.SameFile(cut, at.info) || !compressed(at.name) && at.info.Size() < sum.Bytes {
			continue
		}
		if at.begins(sum) && (f.isOwn(at) || !incomplete) {
			if cut == nil && part.End == 0 { // the log does not continue a file that has ended
				at = f.original(at, newest)
			}
			at.guessed = f.isGuess(at, part, candidates)
			return at, nil
		}
		if (f.isOwn(at) || part.is(at)) && at.moved() {
			return found{}, ErrRotating
		}
	}
	if incomplete {
		return found{}, ErrRotating
	}
	if sum.Bytes > 0 && f.findOlddir(func(at found) bool { return at.begins(sum) }) {
		return f.find(part, cut)
	}
	if f.unsure == ErrRotating {
		return found{}, ErrRotating
	}
	for _, at := range candidates { // it may be one that this user cannot read
		if !f.isOwn(at) {
			continue
		}
		file, err := sysfile.Open(at.name)
		if errors.Is(err, fs.ErrPermission) {
			return found{}, err
		}
		file.Close()
	}
	return found{}, errNone
}

// candidates returns the files that may be the part's, the most likely first. log is the file at the path, if it has an info.
func (f *Follower) candidates(part *Part, own []found, log found) []found {
	others := slices.DeleteFunc(f.beside(func(string) bool { return true }), func(at found) bool { return f.isOwn(at) || !f.mayHold(at, log, part) })
	if log.info != nil {
		own = append(own, log)
	}
	renamed := slices.IndexFunc(others, func(at found) bool {
		return part.is(at) && !os.SameFile(at.info, log.info) && (!part.Born.IsZero() || at.name == f.Path+copyEnding) // inode numbers are reused
	})
	exists := renamed >= 0 || slices.ContainsFunc(own, part.is)
	changed := slices.DeleteFunc(slices.Clone(own), func(at found) bool {
		return part.Since.IsZero() || at.info.Size() == 0 || at.info.ModTime().Before(part.Since) ||
			at.info.ModTime().Equal(part.Since) && exists && !part.is(at) // the file before it, ended in the same tick of the clock
	})
	if part.Untimed && part.Bytes <= headBytes {
		heads := f.headsOf(changed)
		changed = slices.DeleteFunc(changed, func(at found) bool { return at.name != f.Path && slices.Contains(part.Older, heads[at.name].crc) })
	}
	if renamed >= 0 {
		before := 0
		for before < len(changed) && changed[before].name != f.Path && changed[before].info.ModTime().Before(others[renamed].info.ModTime()) {
			before++
		}
		changed = slices.Insert(changed, before, others[renamed])
	}
	switch slices.Reverse(own); {
	case part.Bytes > 0:
		return slices.Concat(changed, own, others)
	case log.info != nil:
		return append(changed, log)
	}
	return changed
}

// isOwn reports whether a file is the log or one of its rotated files.
func (f *Follower) isOwn(at found) bool {
	return at.name == f.Path || f.isRotated(filepath.Base(at.name))
}

// moved reports whether the file was renamed or deleted since it was found.
func (at *found) moved() bool {
	now, err := sysfile.Stat(at.name)
	return err != nil || !at.isStill(now, func() time.Time { return born(at.name) })
}

// isStill reports whether a file is the one that was found. Its inode number may have been reused: then it was created after
// the last change of that one.
func (at *found) isStill(now os.FileInfo, born func() time.Time) bool {
	return os.SameFile(now, at.info) && (unchanged(now, at.info) || !born().After(at.info.ModTime()))
}

// begins reports whether the file begins with the text read.
func (at *found) begins(sum *Sum) (begins bool) {
	at.read(func(text io.Reader) error {
		begins = sum.begins(text)
		return nil
	})
	return begins
}

// read calls f with the file's text, decompressed. It returns errMoved if the name has become that of another file.
func (at *found) read(f func(text io.Reader) error) error {
	file, err := sysfile.Open(at.name)
	if err != nil {
		return err
	}
	defer file.Close()
	at.born = bornOpen(file)
	if info, err := file.Stat(); err == nil && at.info != nil && !at.isStill(info, func() time.Time { return at.born }) {
		return errMoved
	}
	return f(textOf(file, at.name))
}

// errPacking means that the next file is still being compressed or copied.
var errPacking = errors.New("a rotated file is being compressed or copied")

// successor finds the file that followed another one. A successor must not be empty. If there may be one that cannot be
// told yet, it sets f.unsure.
func (f *Follower) successor(of identity) (found, bool) {
	f.unsure = nil
	newest, err := sysfile.Stat(f.Path)
	f.note(&f.missing, err)
	same := err == nil && isFile(found{name: f.Path, info: newest}, of.info, of.born)
	f.watched.note(same)
	if same {
		return found{}, false
	}
	copying := f.hasTemporary(of)
	list := f.following(of) // after os.Stat: a file renamed in between is in at least one of the results
	if err == nil {
		list = slices.Concat(f.missed(of, newest, list), list, []found{{name: f.Path, info: newest}})
	}
	if f.note(&f.unlisted, f.unsure); f.unsure != nil {
		return found{}, false
	}
	if (copying || f.hasTemporary(of)) && f.awaitsCopy(list) {
		f.unsure = errPacking
		return found{}, false
	}
	list = slices.DeleteFunc(list, func(at found) bool { return at.info.Size() == 0 })
	i := slices.IndexFunc(list, func(at found) bool { return !sealed(at.name) })
	if i < 0 {
		return found{}, false
	}
	if f.packing.goesOn(list[:i+1]) {
		f.unsure = errPacking
		return found{}, false
	}
	list[i].passed = list[:i]
	return list[i], true
}

// following returns the rotated files that followed another file.
func (f *Follower) following(of identity) []found {
	if f.isBeingCopied(of) { // before the listing, which may have an incomplete copy
		return nil
	}
	list := f.rotated()
	own := nameAt(list, index(list, of))
	if own != "" {
		_, behind := f.added(filepath.Base(own))
		list = slices.DeleteFunc(list, func(at found) bool { // app-2.log does not follow app.log.1
			_, other := f.added(filepath.Base(at.name))
			return other != behind
		})
	}
	list, guessed := f.arrange(list, own, &of)
	if slices.ContainsFunc(list, func(at found) bool { return f.heads[at.name].failed && at.moved() }) {
		f.unsure = ErrRotating
	} else if f.unsure == nil {
		f.tellOrder(own, guessed)
	}
	if own != "" {
		return list[indexOfName(list, own)+1:]
	}
	if f.sought != of.sum {
		if f.findOlddir(func(at found) bool { return isFile(at, of.info, of.born) || at.isCopy(of) }) {
			return f.following(of)
		}
		if f.unsure == nil {
			f.sought = of.sum
		}
	}
	return slices.DeleteFunc(list, func(at found) bool { return !at.info.ModTime().After(of.info.ModTime()) })
}

// isFile reports whether a file has this inode number and creation time. The number alone is not enough, because the number
// of a deleted file is reused at once.
func isFile(at found, info os.FileInfo, begun time.Time) bool {
	if !os.SameFile(at.info, info) {
		return false
	}
	if begun.IsZero() || begun.Equal(born(at.name)) {
		return true
	}
	return at.moved() // then the creation time is that of the next file
}

// index returns the index of a file in a list, or the index of its copy or compressed form. It returns -1 if there is none.
func index(list []found, of identity) int {
	if i := slices.IndexFunc(list, func(at found) bool { return isFile(at, of.info, of.born) }); i >= 0 {
		return i
	}
	if i := slices.IndexFunc(list, func(at found) bool { return at.isCopy(of) }); i >= 0 {
		return i
	}
	return slices.IndexFunc(list, func(at found) bool { return at.sealedFrom(of) })
}

// rotated returns the rotated files, the oldest first.
func (f *Follower) rotated() []found {
	f.resolve()
	all := f.rotatedIn(filepath.Dir(f.resolved))
	for _, folder := range f.olddirs() { // chosen because its files were beside the log before
		all = append(all, f.rotatedIn(folder)...)
	}
	return all
}

func (f *Follower) rotatedIn(folder string) []found {
	list := f.withoutOthers(f.list(folder, func(string) bool { return true }))
	plain := make(map[string]bool)
	for _, at := range list {
		plain[at.name] = true
	}
	list = slices.DeleteFunc(list, func(at found) bool { // while a file is being compressed, both forms exist
		return compressed(at.name) && plain[uncompressed(at.name)]
	})
	return f.sort(list)
}

// beside returns the files in the log's folder with a wanted name.
func (f *Follower) beside(wanted func(name string) bool) []found {
	return f.list(filepath.Dir(f.resolved), wanted)
}

// listRounds is how often a folder is listed at most, until two listings agree.
const listRounds = 10

// ErrRotating means that rotated files were renamed during a search, or during each listing of their folder.
var ErrRotating = errors.New("the rotated files keep changing their names")

// list returns the files in a folder with a wanted name. It repeats the listing until no file was renamed in between. If the
// result may lack a rotated file, it sets f.unsure.
func (f *Follower) list(folder string, wanted func(name string) bool) (list []found) {
	var before []found
	for round := range listRounds {
		before, list = list, nil
		entries, err := f.readDir(folder)
		if err != nil {
			if !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, fs.ErrPermission) { // a log may be readable in a folder that is not
				f.unsure = err
			}
			return nil
		}
		for _, entry := range entries {
			name := filepath.Join(folder, entry.Name())
			// Not entry.Info: on Windows its size may be outdated, and some volumes give it no identity.
			if info, err := sysfile.Lstat(name); err == nil && info.Mode().IsRegular() && wanted(entry.Name()) {
				list = append(list, found{name: name, info: info})
			}
		}
		if round > 0 && slices.EqualFunc(before, list, func(a, b found) bool {
			return a.name == b.name && a.isStill(b.info, func() time.Time { return born(b.name) })
		}) {
			return list
		}
	}
	foreign := func(at found) bool { return !f.isRotated(filepath.Base(at.name)) }
	if !sameFiles(slices.DeleteFunc(before, foreign), slices.DeleteFunc(slices.Clone(list), foreign)) {
		f.unsure = ErrRotating
	}
	return list
}

func sameFiles(a, b []found) bool {
	return slices.EqualFunc(a, b, func(a, b found) bool { return a.name == b.name && os.SameFile(a.info, b.info) })
}

// resolve follows the symbolic links in the path. The logs of containers are read through such links.
func (f *Follower) resolve() {
	target, err := filepath.EvalSymlinks(f.Path)
	if err == nil {
		f.resolved = target
	} else if f.resolved == "" {
		f.resolved = f.Path
	}
}

var digits = regexp.MustCompile(`[0-9]+`)

// numbersIn returns the numbers in a name. They may form a date and time.
func numbersIn(text string) (list []int) {
	for _, text := range digits.FindAllString(text, -1) {
		n, _ := strconv.Atoi(text) // the largest int if out of range
		list = append(list, n)
	}
	return list
}
