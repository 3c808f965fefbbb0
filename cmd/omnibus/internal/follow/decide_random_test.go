package follow

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

var seeds = flag.Uint64("seeds", 300, "the number of seeds of each kind of rotation")

// node is a file of a world. It has no name once it is deleted.
type node struct {
	fake
	born int64
}

// world is a log that is written, rotated and followed. The follower may look between any two steps of a rotation, and the clock is
// coarse, so that different files get the same times.
type world struct {
	situation
	random *rand.Rand
	banner string
	clock  int64
	nodes  []*node
	writer *node
	lines  int
	// truncates excuses the message of that name.
	truncates bool
	// matchesAll means that the pattern selects rotated files too, as that of a whole folder does.
	matchesAll bool

	rows   []*row
	open   []uint64 // the inodes that the follower keeps open
	lastID int64
	sent   int             // the last numbered line
	steps  []func() string // formatted only after a fault
	fault  string
}

func TestDecide_SendsEachLineOnceAndInOrder(t *testing.T) {
	for name, rotate := range map[string]func(*world){
		"create":   func(w *world) { w.shift(); w.replaceLog("app.log.1") },
		"compress": func(w *world) { w.shift(); w.replaceLog("app.log.1"); w.copy("app.log.1", "app.log.1.gz", true) },
		"delaycompress": func(w *world) {
			w.copy("app.log.1", "app.log.1.gz", true)
			w.shift()
			w.replaceLog("app.log.1")
		},
		"renamecopy": func(w *world) { w.shift(); w.replaceLog("app.log.tmp"); w.copy("app.log.tmp", "app.log.1", false) },
		"renamecopy, compress": func(w *world) {
			w.shift()
			w.replaceLog("app.log.tmp")
			w.copy("app.log.tmp", "app.log.1", false)
			w.copy("app.log.1", "app.log.1.gz", true)
		},
		"copytruncate": func(w *world) {
			w.shift()
			w.create("app.log.1", w.writer.text)
			w.writer.text, w.writer.at, w.truncates = w.banner, w.clock, true
			w.pause()
			w.copy("app.log.1", "app.log.1.gz", true)
		},
		"dated": func(w *world) {
			name := fmt.Sprint("app.log-", 20260101+len(w.nodes))
			w.replaceLog(name)
			w.copy(name, name+".gz", w.random.IntN(2) == 0)
		},
	} {
		t.Run(name, func(t *testing.T) {
			for seed := range *seeds {
				w := &world{random: rand.New(rand.NewPCG(seed, 0)), clock: 10, banner: []string{"", "#\n"}[seed%2], matchesAll: seed%8 >= 4}
				if w.run(rotate, seed%4 < 2); w.fault != "" {
					for _, step := range w.steps {
						t.Log(step())
					}
					t.Fatalf("seed %d: %s", seed, w.fault)
				}
			}
		})
	}
}

func (w *world) run(rotate func(*world), named bool) {
	w.situation = situation{log: "app.log", since: 1, first: true, named: named}
	w.writer = w.create("app.log", w.banner)
	w.look(true)
	for range 5 {
		w.clock++
		w.pause()
		rotate(w)
	}
	if w.look(true); w.sent != w.lines {
		w.fail("%d of %d lines are sent", w.sent, w.lines)
	}
}

func (w *world) fail(format string, args ...any) {
	if w.fault == "" {
		w.fault = fmt.Sprintf(format, args...)
	}
}

func (w *world) named(name string) *node {
	if i := slices.IndexFunc(w.nodes, func(n *node) bool { return n.name == name }); i >= 0 {
		return w.nodes[i]
	}
	return nil
}

func (w *world) create(name, text string) *node {
	w.nodes = append(w.nodes, &node{fake{name, uint64(len(w.nodes) + 1), text, w.clock}, w.clock})
	return w.nodes[len(w.nodes)-1]
}

func (w *world) shift() {
	for n := 9; n > 0; n-- {
		for _, ending := range []string{"", ".gz"} {
			if f := w.named(fmt.Sprint("app.log.", n, ending)); f != nil {
				f.name = fmt.Sprint("app.log.", n+1, ending)
			}
		}
	}
	w.pause()
}

// replaceLog renames the log. The program writes to the old file until it is told to reopen.
func (w *world) replaceLog(name string) {
	w.writer.name = name
	w.pause()
	next := w.create("app.log", "")
	w.pause()
	w.writer, next.text, next.at = next, w.banner, w.clock
	w.pause()
}

// copy replaces a file by a copy or an archive.
func (w *world) copy(from, to string, keepsTime bool) {
	original := w.named(from)
	if original == nil {
		return
	}
	made := w.create(to, original.text[:w.random.IntN(2)*max(0, len(original.text)-1)])
	if archiveEnding(to) != "" {
		made.text += "…"
	}
	w.pause()
	made.text, made.at = original.text, w.clock
	if w.pause(); keepsTime {
		made.at = original.at
		w.pause()
	}
	original.name = ""
	w.pause()
}

// pause lets the program and the follower act.
func (w *world) pause() {
	for w.random.IntN(2) == 0 {
		switch w.random.IntN(8) {
		case 0, 1:
			w.lines++
			w.writer.text, w.writer.at = fmt.Sprintln(w.writer.text+strconv.Itoa(w.lines)), w.clock
		case 2:
			w.open, w.watched = nil, false
		case 3, 4:
			w.clock++
		default:
			w.look(w.random.IntN(4) > 0)
		}
	}
}

// look does what a scan and a round do.
func (w *world) look(sends bool) {
	if w.fault != "" {
		return
	}
	var files []*file
	var seen []fake
	for _, n := range w.nodes {
		f := n.fake
		if f.name == "" && !slices.Contains(w.open, f.inode) {
			continue
		} else if f.name == "" {
			f.name = "moved/app.log"
		}
		made := f.file()
		made.matched = made.matched || w.matchesAll && made.role == rotated
		made.ID.Born = n.born * 1e9
		files, seen = append(files, made), append(seen, f)
	}
	w.now = time.Unix(w.clock, 0)
	p := decide(w.rows, files, w.situation)
	for _, f := range files { // as look.isBeingRotated
		p.wait = p.wait || f.form == tempSuffix && !slices.ContainsFunc(p.streams, func(s *placement) bool { return s.file == f })
	}
	w.first, w.watched, w.rows, w.open = false, true, nil, nil
	for _, m := range p.messages {
		// A log with only a banner may have been truncated and refilled.
		if excused := m.kind == kindTruncated && (w.truncates || w.banner != "") || m.kind == kindSameText && w.banner != ""; !excused {
			w.fail("it says %v", m)
		}
	}
	if len(p.losses) > 0 {
		w.fail("it reports %v", p.losses)
	}
	var held []string
	for _, s := range p.streams {
		if s.ID == 0 {
			w.lastID++
			s.ID = w.lastID
		}
		if w.rows = append(w.rows, &s.row); s.file == nil {
			continue
		}
		w.open, held = append(w.open, s.file.ID.Inode), append(held, fmt.Sprint(s.ID, ":", s.file.ID.Inode))
		if sends = sends && !(p.wait && s.isUnfinished() && s.Progress.finishedBytes() == 0); sends {
			w.send(s)
		}
	}
	w.steps = append(w.steps, func() string {
		return fmt.Sprintf("%s, held as %v", strings.ReplaceAll(fmt.Sprint(seen), "\n", ","), held)
	})
}

// send takes the whole lines of a stream.
func (w *world) send(s *placement) {
	text := string(s.file.text.(memoryText))
	text = text[:strings.LastIndexByte(text, '\n')+1]
	for line := range strings.FieldsSeq(text[min(int64(len(text)), s.Progress.finishedBytes()):]) {
		if n, err := strconv.Atoi(line); err == nil {
			if w.sent++; n != w.sent {
				w.fail("line %d is sent in place of %d", n, w.sent)
			}
		}
	}
	s.Progress = progress{Sent: sum{}.add([]byte(text))}
}
