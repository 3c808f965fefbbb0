package follow

// Logs that are symbolic links: which are followed, and which files they have led to.

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

var errForeignLink = errors.New("a link of neither root nor its target's owner, and is followed only if an argument names it")

// resolveLinks returns the targets of the matching links. A link to a file that matches itself is no log.
func (l *listing) resolveLinks() map[string]string {
	targets := make(map[string]string)
	if len(l.links) == 0 {
		return targets
	}

	direct := make(map[inode]bool)
	for path := range l.matched {
		if _, isLink := l.links[path]; !isLink {
			s, _ := statPath(path)
			direct[s.inode] = true
		}
	}

	for _, link := range slices.Sorted(maps.Keys(l.links)) {
		if !l.matched[link] {
			continue
		}
		if direct[l.links[link]] {
			delete(l.home, link)
			continue
		}
		if target, ok := l.follow(link); ok {
			targets[link] = target
			l.addLinkHomes(link, target)
		}
	}
	return targets
}

// follow returns the target of a link, if it may be read. One that the user has not named must pass checkLink: whoever may write to a
// folder could otherwise have any file sent that this process can read.
func (l *listing) follow(link string) (target string, ok bool) {
	target, err := filepath.EvalSymlinks(link)
	if err == nil && !l.selector.isNamed(link) {
		err = checkLink(link, target)
	}

	if err == errForeignLink {
		l.failed[link] = fmt.Errorf("%s is %w", link, err)
	} else if err != nil { // it is being moved
		l.at = time.Time{}
	}
	return target, err == nil
}

// leadsToFolder reports whether a link within a pattern's path is to be searched.
func (l *listing) leadsToFolder(link string, now time.Time) bool {
	s, _ := statPath(link)
	if !s.dir {
		l.read(link, now) // it may become one
		return false
	}
	_, ok := l.follow(link)
	return ok
}

func (l *listing) addLinkHomes(link, target string) {
	for _, path := range []string{target, filepath.Join(filepath.Dir(target), filepath.Base(link))} {
		l.home[path] = cmp.Or(l.home[path], link)
	}
}

// announcedTarget returns the target of a link that leads to no file yet, or "". winston and pino-roll move the link before they create
// the file.
func (l *listing) announcedTarget(link string) string {
	if l.links[link] != (inode{}) {
		return ""
	}
	target, err := os.Readlink(link)
	if err != nil {
		return ""
	}
	if !filepath.IsAbs(target) {
		target = filepath.Join(resolveLinks(filepath.Dir(link)), target)
	}
	return filepath.Join(resolveLinks(filepath.Dir(target)), filepath.Base(target))
}

// noteLink records since when a log has had new files but no link to order them by.
func (l *log) noteLink(entries []entry, now time.Time) {
	showsLink := func(e entry) bool { return e.role == live || e.turn.link != "" }
	wasTarget := func(s *stream) bool { return s.Origin != "" }
	isNew := func(e entry) bool { return !l.holds(e.status.number) }

	isUnlinked := !slices.ContainsFunc(entries, showsLink) && slices.ContainsFunc(l.streams, wasTarget)
	if isUnlinked && slices.ContainsFunc(entries, isNew) {
		l.unlinked = cmp.Or(l.unlinked, now)
	} else {
		l.unlinked = time.Time{}
	}
}

// awaitsLink serves winston and pino-roll, which remove the link before they create it again.
func (l *log) awaitsLink(now time.Time) bool {
	return !l.unlinked.IsZero() && now.Sub(l.unlinked) < settle
}

// addTurns makes the files between a link's earlier targets and its present one its rotated files.
func (l *listing) addTurns(link, target string, now time.Time) {
	s := newSeries(l.known[link], target)
	if s.first == s.last {
		return
	}

	var paths []string
	dir := filepath.Dir(target)
	for _, e := range l.read(dir, now).entries {
		if e.Type().IsRegular() && s.has(dir, e.Name()) {
			paths = append(paths, filepath.Join(dir, uncompressedName(e.Name())))
		}
	}
	slices.SortFunc(paths, compareNatural)

	for i, path := range slices.Compact(paths) {
		t := turn{link: link, target: path}
		if s.rises {
			t.number = i + 1
		}
		l.turns[path] = t
		l.addLinkHomes(link, path)
	}
}

// series is the targets that a link has had in one folder, as far as their names differ only by a date or a number.
type series struct {
	shape       string // see withoutNumbers
	first, last string // the lowest and the highest name
	prefix      string // of both, without a part of a number
	rises       bool   // the present target is the highest, which dates like 31-01-2026 do not ensure
	since       int64  // no target between them was last written before that
}

func newSeries(known *log, target string) series {
	name := uncompressedName(filepath.Base(target))
	s := series{shape: withoutNumbers(name), first: name, last: name}
	if known == nil {
		return s
	}

	var written []int64
	for _, stream := range known.streams {
		earlier := uncompressedName(filepath.Base(stream.Origin))
		if stream.Origin == "" || filepath.Dir(stream.Origin) != filepath.Dir(target) || withoutNumbers(earlier) != s.shape {
			continue
		}
		if compareNatural(earlier, s.first) < 0 {
			s.first = earlier
		}
		if compareNatural(earlier, s.last) > 0 {
			s.last = earlier
		}
		written = append(written, stream.Written)
	}

	if len(written) > 0 {
		s.since = slices.Min(written) - int64(patience) // a logger may flush the old target after it has filled the next
	}
	s.prefix = commonPrefix(s.first, s.last)
	s.rises = s.last == name
	return s
}

// has reports whether a file lies between the targets: by its name if the names rise, and in any case by its time.
func (s series) has(dir, name string) bool {
	plain := uncompressedName(name)
	if !strings.HasPrefix(plain, s.prefix) || withoutNumbers(plain) != s.shape {
		return false
	}
	isBetween := compareNatural(s.first, plain) <= 0 && compareNatural(plain, s.last) <= 0
	if s.rises && !isBetween {
		return false
	}
	file, err := statPath(filepath.Join(dir, name))
	return err != nil || file.modified >= s.since // the look finds out what has become of a file that has vanished
}
