//go:build unix

package folders

import (
	"slices"
	"strings"
)

// faults are the ways in which a topic differs from what was written. The numbers are those of lines.
type faults struct {
	missing, twice []int
	late           []int    // each follows a line that was written after it
	foreign        []string // nobody wrote them
}

// faultsOf compares records with the numbered lines up to last.
func (r *run) faultsOf(records []string, last int) (f faults) {
	seen, highest := make(map[int]bool), make(map[int]int)
	banner := strings.Split(r.logger.banner, "\n")
	for _, line := range records {
		n, stream := r.logger.numberOf(line), 0
		if r.has(spool) {
			stream, _ = slices.BinarySearch(r.logger.firsts, n+1)
		}
		switch {
		case n == 0 && line != "" && slices.Contains(banner, line):
		case n == 0:
			f.foreign = append(f.foreign, line)
		case seen[n]:
			f.twice = append(f.twice, n)
		case n < highest[stream]:
			f.late = append(f.late, n)
		}
		seen[n], highest[stream] = true, max(highest[stream], n)
	}
	for n := 1; n <= last; n++ {
		if !seen[n] {
			f.missing = append(f.missing, n)
		}
	}
	return f
}

func (f faults) count() int { return len(f.missing) + len(f.twice) + len(f.late) + len(f.foreign) }

// since returns the faults that were added to those of the topic's beginning. A line that was missing there may come late.
func (f faults) since(before faults) faults {
	return faults{
		missing: without(f.missing, before.missing),
		twice:   f.twice[len(before.twice):],
		late:    without(f.late[len(before.late):], before.missing),
		foreign: f.foreign[len(before.foreign):],
	}
}

func without[T comparable](list, unwanted []T) []T {
	return slices.DeleteFunc(slices.Clone(list), func(v T) bool { return slices.Contains(unwanted, v) })
}

// check fails the test unless the topic, the messages and the exit codes are what the manual promises.
func (r *run) check() {
	topic := r.readTopic()
	inherited := r.faultsOf(r.inherited.topic, r.inherited.highest)
	f := r.faultsOf(topic, r.logger.last()).since(inherited)
	said := strings.TrimPrefix(r.follower.said(), r.inherited.said)
	kinds, codes := []string{"skipped"}, []int{0}
	if r.logger.banner != "" {
		kinds = append(kinds, "same-text")
	}
	if r.has(truncating) {
		kinds = append(kinds, "truncated")
	}
	destroyed := r.has(truncating) && r.has(busy) && r.excuseTruncation(&f, said)
	if (destroyed || r.has(lossy)) && strings.Contains(said, "possibly duplicated") { // the user has chosen --on-doubt again
		f.twice = nil
	}

	switch {
	case r.has(lossy):
		r.excuseAnnounced(&f, said)
		codes = []int{0, 1, 4}
	case inherited.count() > 0, destroyed && hasMessage(said, "lost"): // the current command may report these
		codes = []int{0, 1, 4}
	default:
		r.checkBanners(topic)
		if needless := messagesBut(said, r.topic, kinds...); len(needless) > 0 {
			r.t.Errorf("%d messages in a healthy run, the first: %s", len(needless), needless[0])
		}
	}
	if wrong := without(r.codes, codes); len(wrong) > 0 {
		r.t.Errorf("exit codes %v, want one of %v", wrong, codes)
	}
	for what, lines := range map[string][]int{"missing": f.missing, "sent twice": f.twice, "out of order": f.late} {
		if len(lines) > 0 {
			r.t.Errorf("%d of %d lines are %s, and nothing excuses it: %s", len(lines), r.logger.last(), what, ranges(lines))
		}
	}
	if len(f.foreign) > 0 {
		r.t.Errorf("%d records that nobody wrote, the first: %q", len(f.foreign), f.foreign[0])
	}
}

// excuseAnnounced removes the faults of which the command has warned, and the losses that may be an earlier command's. The lines of the
// present log must arrive in any case.
func (r *run) excuseAnnounced(f *faults, said string) {
	present, warned := slices.Max(r.logger.firsts), hasMessage(said, "gap", "lost", "again")
	f.missing = slices.DeleteFunc(f.missing, func(n int) bool { return n < present && (warned || n <= r.inherited.written) })
	if hasMessage(said, "again") {
		f.twice = nil
	}
	if hasMessage(said, "again", "late") {
		f.late = nil
	}
}

// excuseTruncation removes the lines that were written between a copy and its truncation, and the half line that a copy may end with. It
// reports whether lines were destroyed.
func (r *run) excuseTruncation(f *faults, said string) bool {
	var kept []string
	for _, path := range r.glob(r.inLogs("*")) {
		kept = append(kept, strings.FieldsFunc(string(r.read(path)), func(c rune) bool { return c == '\n' })...)
	}
	destroyed := r.faultsOf(kept, r.logger.last()).missing
	f.foreign = without(f.foreign, kept)
	if hasMessage(said, "truncated", "lost") || r.inherited.said != "" {
		f.missing = without(f.missing, destroyed)
	}
	return len(destroyed) > 0
}

// checkBanners wants the banner once for each file. That of a file without other lines may be missing, because it looks like a copy.
func (r *run) checkBanners(topic []string) {
	files := r.logger.firsts
	withLines := len(without(slices.Compact(slices.Clone(files)), []int{r.logger.last() + 1}))
	counts := make(map[string]int)
	for _, line := range topic {
		counts[line]++
	}
	for line := range strings.Lines(r.logger.banner) {
		if n := counts[strings.TrimSpace(line)]; n > len(files) || n < withLines && r.inherited.topic == nil {
			r.t.Errorf("the topic has %q %d times; %d files began with it, of which %d had numbered lines", line, n, len(files), withLines)
			return
		}
	}
}
