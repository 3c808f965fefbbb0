package follow

import (
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"testing"
	"time"
)

type memoryText string

func (t memoryText) crc(from, to int64) (uint32, bool) {
	return crc32.Checksum([]byte(t[from:to]), castagnoli), true
}

// fake is a file of the log app.log. Its inode is also its creation time, in seconds; 1901 is the inode 1, created anew at 19.
// Its name may begin with moved/, dormant/, matched/, or link/ for the target of the log. out.2 is the second target.
type fake struct {
	name  string
	inode uint64
	text  string
	at    int64 // modified, in seconds
}

func (f fake) file() *file {
	name, isMoved := strings.CutPrefix(f.name, "moved/")
	name, isDormant := strings.CutPrefix(name, "dormant/")
	name, isMatched := strings.CutPrefix(name, "matched/")
	name, isTarget := strings.CutPrefix(name, "link/")
	text := []byte(strings.TrimSuffix(f.text, "…"))
	made := &file{text: memoryText(f.text), path: name, stamp: stampOf(name, "app.log"), matched: isMatched || isTarget || name == "app.log"}
	made.version = version{
		ID: fileID{f.inode, int64(f.inode) * 1e9}, Size: int64(len(text)), Modified: f.at * 1e9, Packed: archiveEnding(name) != "",
		Len: int64(len(text)), Head: sum{}.add(text[:min(len(text), window)]), End: sum{}.add(text[max(0, len(text)-window):]),
	}
	fmt.Sscanf(name, "out.%d", &made.turn.number)
	if f.inode > 100 {
		made.ID = fileID{f.inode % 100, int64(f.inode/100) * 1e9}
	}
	switch {
	case isMoved:
		made.role = moved
	case isDormant:
		made.role = dormant
	case name == "app.log" || isTarget:
		made.role = live
	case strings.HasSuffix(name, tempSuffix):
		made.form = tempSuffix
	case isInstance(made.stamp):
		made.form = "-N"
	}
	if strings.HasSuffix(f.text, "…") {
		made.broken = errors.New("truncated")
	} else if f.text == "growing" {
		made.broken = errArchiveGrowing
	}
	return made
}

// step is a snapshot, and what is to be sent and said.
type step struct {
	files     []fake
	want      string        // the unsent texts in order, and the kinds of the messages
	lags      bool          // the texts are seen, but not sent
	stops     bool          // and the oldest of them begins with bad input
	matches   bool          // only a pattern selects the log
	postpones fake          // an archive that is left to a later look
	later     time.Duration // is added to the clock
}

// history is the steps of one log.
type history struct {
	situation
	steps []step
}

func TestDecide(t *testing.T) {
	banner := strings.Repeat("#", window+100) + "\n"
	begun := step{files: []fake{{"app.log", 1, "a\n", 10}}, want: "a"}
	stopped := step{files: []fake{{"app.log", 1, "a\nbad\n", 11}}, want: "bad", lags: true, stops: true}
	for name, c := range map[string]history{
		"a log grows": {steps: []step{begun, {files: []fake{{"app.log", 1, "a\nb\n", 20}}, want: "b"}}},
		"old files are skipped": {steps: []step{
			{files: []fake{{"app.log.1", 1, "a\n", 5}, {"app.log", 6, "b\n", 10}}, want: "b [skipped]"},
			{files: []fake{{"app.log.2.gz", 15, "a\n", 5}, {"app.log.1", 6, "b\n", 10}, {"app.log", 16, "c\n", 20}}, want: "c"},
		}},
		"from the end": {situation{fromEnd: true}, []step{{files: begun.files}, {files: []fake{{"app.log", 1, "a\nb\n", 20}}, want: "b"}}},
		"two renames": {steps: []step{begun,
			{files: []fake{{"app.log", 30, "d\n", 31}, {"app.log.1", 20, "c\n", 21}, {"app.log.2.gz", 22, "a\nb\n", 11}}, want: "b c d"},
		}},
		"dates order files, whatever their times": {steps: []step{begun,
			{files: []fake{{"app.log-20260103", 3, "c\n", 20}, {"app.log-20260102.gz", 4, "b\n", 25}, {"app.log-20260101.gz", 5, "a\n", 26}}, want: "b c"},
		}},
		"an archive is being written": {steps: []step{begun,
			{files: []fake{{"app.log.1", 1, "a\nb\n", 11}, {"app.log.1.gz", 13, "a\n…", 99}, {"app.log", 12, "c\n", 13}}, want: "b c"},
			{files: []fake{{"app.log.1", 1, "a\nb\n", 11}, {"app.log.1.gz", 13, "a\nb\n", 99}, {"app.log", 12, "c\n", 13}}},
			{files: []fake{{"app.log.1.gz", 13, "a\nb\n", 99}, {"app.log", 12, "c\n", 13}}},
		}},
		"an archive has grown, and got an old time": {steps: []step{begun, {files: []fake{{"app.log.1.gz", 13, "growing", 20}}, want: "wait"}}},
		"a damaged archive":                         {steps: []step{begun, {files: []fake{{"app.log.1.gz", 13, "a\n…", 20}, {"app.log", 12, "c\n", 13}}, want: "c [unreadable]"}}},
		"copytruncate": {steps: []step{begun,
			{files: []fake{{"app.log", 1, "a\nb\n", 11}, {"app.log.1", 12, "a\n", 12}}, want: "b"},
			{files: []fake{{"app.log", 1, "d\n", 14}, {"app.log.1", 12, "a\nb\nc\n", 13}}, want: "c d [truncated]"},
		}},
		"a copy has the time of a log that was written at its creation": {steps: []step{
			{files: []fake{{"app.log", 10, "a\n", 10}}, want: "a"},
			{files: []fake{{"app.log", 10, "a\nb\n", 13}, {"app.log.1.gz", 12, "a\n", 10}}, want: "b"},
		}},
		"the reader was ahead of the copy": {steps: []step{begun,
			{files: []fake{{"app.log", 1, "a\nb\n", 13}, {"app.log.1", 12, "a\n", 12}}, want: "b"},
			{files: []fake{{"app.log", 1, "c\n", 14}, {"app.log.1.gz", 15, "a\n", 12}}, want: "c [truncated]"},
		}},
		"and that copy is being compressed": {steps: []step{begun,
			{files: []fake{{"app.log", 1, "a\nb\n", 13}, {"app.log.1", 12, "a\n", 12}}, want: "b"},
			{files: []fake{{"app.log", 1, "", 14}, {"app.log.1.gz", 15, "growing", 12}}, want: "wait"},
			{files: []fake{{"app.log", 1, "c\n", 14}, {"app.log.1.gz", 15, "a\n", 12}}, want: "c [truncated]"},
		}},
		"the copy of unsent text is being compressed": {steps: []step{{files: begun.files, want: "a", lags: true},
			{files: []fake{{"app.log", 1, "c\n", 14}, {"app.log.1.gz", 15, "growing", 12}}, want: "c wait", lags: true},
			{files: []fake{{"app.log", 1, "c\n", 14}, {"app.log.1.gz", 15, "a\n", 12}}, want: "a c [truncated]"},
		}},
		"a renamed file is copied, and the copy compressed": {steps: []step{begun,
			{files: []fake{{"moved/app.log", 1, "a\n", 10}, {"app.log.1", 12, "a\n", 12}, {"app.log.1.gz", 13, "a\n", 10}}},
		}},
		"the copy lacks lines that were seen": {steps: []step{begun,
			{files: []fake{{"app.log", 1, "a\nb\nc\n", 13}}, want: "b c", lags: true},
			{files: []fake{{"app.log", 1, "", 14}, {"app.log.1", 12, "a\nb\n", 12}}, want: "b [lost] [truncated]"},
		}},
		"a truncated log gets its banner again, twice": {steps: []step{
			{files: []fake{{"app.log", 1, banner, 10}}, want: "#"},
			{files: []fake{{"app.log.2", 11, banner + "a\n", 11}, {"app.log.1", 12, banner + "bbb\n", 12}, {"app.log", 1, banner + "c\n", 13}}, want: "a # bbb # c [truncated]"},
		}},
		"a pruned banner takes no other archive": {steps: []step{
			{files: []fake{{"app.log", 1, banner, 10}}, want: "#"},
			{files: []fake{{"app.log.1.gz", 11, banner, 10}, {"app.log", 12, banner + "a\n", 13}}, want: "# a"},
			{files: []fake{{"moved/app.log", 12, banner + "a\n", 13}, {"app.log.1.gz", 14, banner + "a\n", 13}, {"app.log", 15, "", 15}}},
		}},
		"a deleted file is written to after its archive was made": {steps: []step{begun,
			{files: []fake{{"moved/app.log", 1, "a\nb\n", 13}, {"app.log.1.gz", 12, "a\n", 10}, {"app.log", 11, "", 11}}, want: "b"},
			{files: []fake{{"app.log.1.gz", 12, "a\n", 10}, {"app.log", 11, "c\n", 20}}, want: "c"},
		}},
		"the file that was read last has expired": {steps: []step{begun,
			{files: []fake{{"app.log.1", 20, "c\n", 21}, {"app.log", 30, "d\n", 31}}, want: "c d [gap]"},
		}},
		"it expires while the log is empty": {steps: []step{begun,
			{files: []fake{{"moved/app.log", 1, "a\n", 10}, {"app.log.1.gz", 12, "a\n", 10}, {"app.log", 11, "", 11}}},
			{files: []fake{{"app.log.1.gz", 20, "c\n", 21}, {"app.log", 30, "d\n", 31}}, want: "c d [gap]"},
		}},
		"it has expired before": {steps: []step{begun,
			{files: []fake{{"app.log.1.gz", 12, "a\n", 10}, {"app.log", 11, "", 11}}},
			{files: []fake{{"app.log", 11, "", 11}}},
			{files: []fake{{"app.log.1.gz", 20, "c\n", 21}, {"app.log", 30, "d\n", 31}}, want: "c d [gap]"},
		}},
		"an archive has the time of its compression": {steps: []step{{files: begun.files, want: "a", lags: true},
			{files: []fake{{"app.log.2.gz", 14, "a\nb\n", 15}, {"app.log.1", 12, "c\n", 13}, {"app.log", 13, "", 13}}, want: "a b c"},
		}},
		"so has a new one": {steps: []step{begun,
			{files: []fake{{"app.log.3.gz", 12, "a\n", 12}, {"app.log.2.gz", 14, "b\n", 15}, {"app.log.1", 13, "c\n", 13}}, want: "b c", lags: true},
			{files: []fake{{"app.log.3.gz", 12, "a\n", 12}, {"app.log.2.gz", 14, "b\n", 15}, {"moved/app.log.1", 13, "c\n", 13}}, want: "b c"},
		}},
		"an unknown archive is being written": {steps: []step{{files: []fake{{"app.log", 1, banner + "a\n", 10}}, want: "# a"},
			{files: []fake{{"app.log.2", 1, banner + "a\n", 10}, {"app.log.1.gz", 14, banner + "…", 99}, {"app.log", 13, banner + "c\n", 13}}, want: "# c wait", lags: true},
		}},
		"an open file precedes later archives": {steps: []step{{files: []fake{{"app.log", 1, "", 10}}},
			{files: []fake{{"moved/app.log", 1, "a\n", 11}, {"app.log.2.gz", 12, "a\n", 11}, {"app.log.1.gz", 14, "b\n", 13}}, want: "a b"},
		}},
		"a copy outlasts the rotation of unsent text": {steps: []step{begun,
			{files: []fake{{"app.log", 1, "a\nb\nc\n", 13}, {"app.log.1", 12, "a\nb\n", 12}}, want: "b c", lags: true},
			{files: []fake{{"app.log.1", 1, "a\nb\nc\n", 13}, {"app.log.2", 12, "a\nb\n", 12}}, want: "b c"},
		}},
		"a copy is found after the file that follows it": {steps: []step{
			{files: []fake{{"app.log", 1, "", 10}}},
			{files: []fake{{"app.log.1", 12, "a\n", 12}, {"app.log", 1, "b\n", 13}}, want: "a b"},
			{files: []fake{{"app.log.2", 12, "a\nlate\n", 12}, {"app.log.1", 14, "b\nc\n", 14}, {"app.log", 1, "", 15}}, want: "late c [truncated]"},
		}},
		"the archive of a banner is not a longer file's": {steps: []step{
			{files: []fake{{"app.log", 1, banner + "a\n", 10}}, want: "# a"},
			{files: []fake{{"app.log.1", 1, banner + "a\n", 10}, {"app.log", 11, banner, 11}}, want: "#"},
			{files: []fake{{"moved/app.log.1", 1, banner + "a\n", 10}, {"moved/app.log", 11, banner, 11}, {"app.log.1.gz", 13, banner, 11}, {"app.log", 12, banner + "b\n", 14}}, want: "# b"},
		}},
		"a banner with the time of another file's copy does not take that": {steps: []step{
			{files: []fake{{"app.log", 1, banner + "a\n", 10}}, want: "# a"},
			{files: []fake{{"moved/app.log", 1, banner + "a\n", 10}, {"app.log.1", 12, banner + "a\n", 12}, {"app.log", 11, banner, 12}}, want: "#"},
			{files: []fake{{"moved/app.log", 1, banner + "a\n", 10}, {"app.log.2", 12, banner + "a\n", 12}, {"app.log.1", 14, banner, 14}}},
		}},
		"a banner keeps its place among later ones": {steps: []step{
			{files: []fake{{"app.log", 1, banner, 10}}, want: "#"},
			{files: []fake{{"app.log.3.gz", 12, banner, 12}, {"app.log.2.gz", 14, banner + "a\n", 14}, {"app.log.1", 13, banner, 15}}, want: "# a #"},
		}},
		"a pruned banner does not take the archive of the next": {steps: []step{
			{files: []fake{{"app.log", 1, banner, 10}}, want: "#"},
			{files: []fake{{"app.log.1.gz", 11, banner, 10}, {"app.log", 12, banner, 13}}, want: "#", lags: true},
			{files: []fake{{"moved/app.log", 12, banner, 13}, {"app.log.1.gz", 14, banner, 13}}, want: "#", lags: true},
			{files: []fake{{"app.log.1.gz", 14, banner, 13}}, want: "#"},
		}},
		"a banner's archive stays its copy beside a newer banner": {steps: []step{
			{files: []fake{{"app.log", 1, banner, 10}}, want: "#"},
			{files: []fake{{"moved/app.log", 1, banner, 10}, {"app.log.2.gz", 12, banner, 10}, {"app.log.1", 11, banner, 13}}, want: "#"},
			{files: []fake{{"moved/app.log", 1, banner, 10}, {"app.log.2.gz", 12, banner, 10}, {"app.log.1", 11, banner + "a\n", 14}}, want: "a"},
		}},
		"a log is compressed after a copy was made": {steps: []step{begun,
			{files: []fake{{"app.log", 1, "a\n", 10}, {"app.log.1", 12, "a\n", 12}}},
			{files: []fake{{"app.log.2", 12, "a\n", 12}, {"app.log.1.gz", 14, "a\nb\n", 13}}, want: "b"},
		}},
		"a file keeps its place while only its growing archive is left": {steps: []step{begun,
			{files: []fake{{"app.log.2", 1, "a\nb\n", 11}, {"app.log.1", 12, "c\n", 13}}, want: "b c", lags: true},
			{files: []fake{{"app.log.2", 1, "a\nb\n", 11}, {"app.log.1.gz", 14, "growing", 13}}, want: "b wait", lags: true},
			{files: []fake{{"app.log.2", 1, "a\nb\n", 11}, {"app.log.1.gz", 14, "c\n", 13}}, want: "b c"},
		}},
		"files expire within a short pause": {situation{watched: true}, []step{begun,
			{files: []fake{{"moved/app.log", 1, "a\n", 10}, {"app.log.1.gz", 20, "", 21}, {"app.log", 30, "d\n", 31}}, want: "d [gap]"},
		}},
		"a watched rename to another name": {situation{watched: true}, []step{begun,
			{files: []fake{{"moved/app.bak", 1, "a\nb\n", 11}, {"app.log", 12, "c\n", 13}}, want: "b c"},
		}},
		"an overwritten file":      {steps: []step{begun, {files: []fake{{"app.log", 1, "x\ny\n", 20}}, want: "x y [again]"}}},
		"an export repeats itself": {steps: []step{begun, {files: []fake{{"app.log", 19, "a\n", 20}}, want: "[same-text]"}}},
		"a log is replaced by a longer copy": {steps: []step{begun,
			{files: []fake{{"app.log", 19, "a\nb\n", 20}}, want: "b"},
		}},
		"a listed file is replaced, and kept under another name": {situation{list: true}, []step{begun,
			{files: []fake{{"dormant/app.log~", 1, "a\n", 10}, {"app.log", 19, "a\nb\n", 20}}, want: "b"},
		}},
		"a correction leaves a backup": {situation{list: true}, []step{begun, stopped,
			{files: []fake{{"dormant/app.log~", 1, "a\nbad\n", 11}, {"app.log", 19, "a\nb\n", 20}}, want: "b"},
		}},
		"a correction is written while the old file is open": {situation{watched: true}, []step{begun, stopped,
			{files: []fake{{"moved/app.log", 1, "a\nbad\n", 11}, {"app.log", 19, "a", 19}}, want: "bad", lags: true},
			{files: []fake{{"moved/app.log", 1, "a\nbad\n", 11}, {"app.log", 19, "a\nb\n", 20}}, want: "b"},
		}},
		"a rotated file is corrected": {steps: []step{begun, stopped,
			{files: []fake{{"app.log.1", 1, "a\nbad\n", 11}, {"app.log", 12, "c\n", 13}}, want: "bad c", lags: true},
			{files: []fake{{"app.log.1", 19, "a\nbetter\n", 20}, {"app.log", 12, "c\n", 13}}, want: "better c"},
		}},
		"a file is corrected elsewhere": {steps: []step{begun, stopped,
			{want: "[lost] [gap]"},
			{files: []fake{{"app.log", 19, "a\nb\n", 20}}, want: "b"},
		}},
		"another file replaces an open one with bad input": {situation{watched: true}, []step{begun, stopped,
			{files: []fake{{"moved/app.log", 1, "a\nbad\n", 11}, {"app.log", 19, "x\n", 20}}, want: "x [lost] [gap]"},
		}},
		"numbers order the files of a copy without times": {situation{copied: true}, []step{begun,
			{files: []fake{{"app.log.1", 21, "d\n", 21}, {"app.log.2", 22, "c\n", 22}, {"app.log.3", 23, "a\nb\n", 23}}, want: "b c d"},
		}},
		"times order those of a copy with them": {situation{copied: true}, []step{begun,
			{files: []fake{{"app.log.1", 21, "a\nb\n", 11}, {"app.log.2", 22, "c\n", 12}, {"app.log.3", 23, "d\n", 13}}, want: "b c d"},
		}},
		"a restore keeps the time":        {steps: []step{begun, {files: []fake{{"app.log", 19, "a\n", 10}}}}},
		"another log with a similar name": {steps: []step{begun, {files: []fake{{"app.log", 1, "a\n", 10}, {"app-2.log", 11, "x\n", 12}}}}},
		"the log moves to such a name": {steps: []step{begun,
			{files: []fake{{"app-1.log.gz", 11, "a\n", 10}, {"app-2.log.gz", 13, "b\n", 12}, {"app.log", 14, "c\n", 15}}, want: "b c"},
		}},
		"its archive proves such a name": {steps: []step{begun,
			{files: []fake{{"moved/app.log", 1, "a\n", 10}, {"app-1.log.gz", 11, "a\n", 10}, {"app-2.log.gz", 13, "bb\n", 12}, {"app.log", 14, "c\n", 15}}, want: "bb c"},
		}},
	} {
		t.Run(name, func(t *testing.T) { c.play(t) })
	}
}

// play decides about each step, and returns the last plan.
func (h history) play(t *testing.T) (p plan) {
	var rows []*row
	var lastID int64
	for i, step := range h.steps {
		s := h.situation
		s.log, s.now, s.first, s.since = "app.log", time.Unix(100, 0).Add(step.later), i == 0, 1
		s.named = !step.matches
		if step.postpones.name != "" {
			s.postponed = step.postpones.file()
		}
		var files []*file
		for _, f := range step.files {
			files = append(files, f.file())
			if target, isTarget := strings.CutPrefix(f.name, "link/"); isTarget {
				s.origin = target
			}
		}

		before := fmt.Sprintf("%+v", derefAll(rows))
		p = decide(rows, files, s)
		if fmt.Sprintf("%+v", derefAll(rows)) != before {
			t.Errorf("step %d has changed the rows that it got", i)
		}

		var got string
		rows, got = carryOut(p, !step.lags, &lastID)
		if got != step.want {
			t.Fatalf("step %d: got %q, want %q", i, got, step.want)
		}
		if step.stops {
			rows[slices.IndexFunc(rows, (*row).isUnfinished)].Stopped = true
		}
	}
	return p
}

func derefAll(rows []*row) (all []row) {
	for _, r := range rows {
		all = append(all, *r)
	}
	return all
}

// carryOut returns the rows after a plan, and what it sends and says.
func carryOut(p plan, sends bool, lastID *int64) (rows []*row, result string) {
	var words []string
	for _, s := range p.streams {
		if s.ID == 0 {
			*lastID++
			s.ID = *lastID
		}
		if rows = append(rows, &s.row); s.file == nil || s.queued {
			continue
		}
		text := string(s.file.text.(memoryText))
		for line := range strings.FieldsSeq(text[s.Progress.finishedBytes():]) {
			words = append(words, string(slices.CompactFunc([]byte(line), func(a, b byte) bool { return a == '#' && b == '#' })))
		}
		if sends && s.isUnfinished() {
			s.Progress = progress{Sent: sum{}.add([]byte(text))}
		}
	}
	if p.wait {
		words = append(words, "wait")
	}
	for range p.skipped {
		words = append(words, "[skipped]")
	}
	for range p.losses {
		words = append(words, "[lost]")
	}
	for _, m := range p.messages {
		words = append(words, "["+string(m.kind)+"]")
	}
	return rows, strings.Join(words, " ")
}

func TestBases(t *testing.T) {
	for name, want := range map[string]string{
		"app.log": "", "app.log.bak": "", "app.log.1": "app.log", "app.log.2.gz": "app.log.2 app.log", "app.log-20260131.zst": "app.log-20260131 app.log",
		"app-2026-01.log": "app-2026.log app.log", "app.log.tmp": "app.log", "0.log.20260131-060001.gz.tmp": "0.log.20260131-060001 0.log.20260131 0.log",
		"app-2026-01-31T06-00-01.000.log":  "app-2026-01-31T06-00-01.log app-2026-01-31T06-00.log app-2026-01-31T06.log app-2026-01.log app-2026.log app.log",
		"app.1.log1799426931485916584.tmp": "app.1.log app.log",
	} {
		var got []string
		for _, b := range bases(name) {
			got = append(got, b.name)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}

func TestCompareNatural(t *testing.T) {
	names := []string{"a", "part-2", "part-09", "part-10", "part-10.1", "part-a"}
	for i := range names[1:] {
		if compareNatural(names[i], names[i+1]) >= 0 || compareNatural(names[i+1], names[i]) <= 0 {
			t.Errorf("%s does not precede %s", names[i], names[i+1])
		}
	}
}

func TestIsDate(t *testing.T) {
	for stamp, want := range map[string]bool{
		"-202601": true, ".2026-01-31.2": true, "_2026_12": true, "-1767225600": true,
		"": false, ".1": false, "-2026": false, "-2026-1-3": false, "-2026-31": false, "-176722560": false, "-31-01-2026": false,
	} {
		if got := isDate(stamp); got != want {
			t.Errorf("isDate(%q) is %v", stamp, got)
		}
	}
}
