package tail

import (
	"bytes"
	"compress/gzip"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

var stepSeeds = flag.Uint64("step-seeds", 3, "seeds for each kind of rotation in TestFollow_InterruptedAtEachStepOfARotation")

// stepper writes and rotates a log one system call at a time.
type stepper struct {
	*folder
	dice   *rand.Rand
	kind   string
	header string

	mu        sync.Mutex
	steps     []func() // the rest of the current rotation
	rotations int
	clock     time.Time
	history   []string
}

func (s *stepper) has(word string) bool { return slices.Contains(strings.Fields(s.kind), word) }

func (s *stepper) note(event string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.history = append(s.history, event)
}

// touch gives a file a later time than all others, which the file system's clock is too coarse for.
func (s *stepper) touch(name string) {
	info, err := os.Stat(name)
	s.must(err)
	s.clock = latest(s.clock.Add(time.Microsecond), info.ModTime())
	s.must(os.Chtimes(name, time.Time{}, s.clock))
}

func (s *stepper) add(text string) {
	s.written.WriteString(text)
	_, err := s.file.WriteString(text)
	s.must(err)
	s.touch(s.path)
}

func (s *stepper) addLines() {
	var text strings.Builder
	for range []int{1, 3, 600}[s.dice.IntN(3)] {
		fmt.Fprintln(&text, "line", s.lines)
		s.lines++
	}
	s.add(text.String())
}

func (s *stepper) name(n int) string {
	if s.has("olddir") {
		return filepath.Join(filepath.Dir(s.path), "old", fmt.Sprint("app.log.", n))
	}
	return fmt.Sprint(s.path, ".", n)
}

func (s *stepper) plan(what string, step func()) {
	s.steps = append(s.steps, func() {
		s.history = append(s.history, what)
		step()
	})
}

// planCopy plans the steps of a copy. A compressed copy gets the time of its original.
func (s *stepper) planCopy(from, to string) {
	for half := range 3 {
		s.plan(fmt.Sprint("copy to ", filepath.Base(to), " ", half, "/2"), func() {
			text, err := os.ReadFile(from)
			s.must(err)
			if hasCompressedSuffix(to) {
				var packed bytes.Buffer
				w := gzip.NewWriter(&packed)
				w.Write(text)
				s.must(w.Close())
				text = packed.Bytes()
			}
			s.must(os.WriteFile(to, text[:len(text)*half/2], 0o600))
			s.touch(to)
			if info, err := os.Stat(from); err == nil && hasCompressedSuffix(to) && half == 2 {
				s.must(os.Chtimes(to, time.Time{}, info.ModTime()))
			}
		})
	}
}

func (s *stepper) planRotation() {
	s.plan("write", s.addLines)
	s.rotations++
	to := s.name(s.rotations)
	if !s.has("up") {
		to = s.name(1)
		ending := map[bool]string{true: ".gz"}[s.has("gzip")]
		for n := s.rotations - 1; n > 0; n-- {
			s.plan(fmt.Sprint("shift ", n), func() { s.must(os.Rename(s.name(n)+ending, s.name(n+1)+ending)) })
		}
	}
	create := func() { s.reopen(); s.add(s.header) }
	switch {
	case s.has("copytruncate"):
		s.planCopy(s.path, to)
		s.plan("truncate", func() { s.must(os.Truncate(s.path, 0)); s.add(s.header) })
	case s.has("renamecopy"):
		s.plan("rename", func() { s.must(os.Rename(s.path, s.path+copySuffix)) })
		s.plan("create", create)
		s.plan("write", s.addLines)
		s.planCopy(s.path+copySuffix, to)
		s.plan("remove", func() { s.must(os.Remove(s.path + copySuffix)) })
	default:
		s.plan("rename", func() { s.must(os.Rename(s.path, to)) })
		s.plan("create", create)
	}
	if s.has("gzip") {
		s.planCopy(to, to+".gz")
		s.plan("remove", func() { s.must(os.Remove(to)) })
	}
}

// step takes the next steps. It begins a rotation only while there are not too many.
func (s *stepper) step(count int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for range count {
		if len(s.steps) == 0 && s.rotations < 6 {
			s.planRotation()
		}
		if len(s.steps) > 0 {
			s.steps[0]()
			s.steps = s.steps[1:]
		}
	}
}

// run starts a process. With a seed, rotations also take steps while it lists a folder.
func (s *stepper) run(parts []SavedFile, seed uint64) *process {
	s.note("START")
	p := &process{ended: make(chan struct{})}
	p.follower = newFollower(Config{Path: s.path, Notify: collect(&p.told)})
	dice := rand.New(rand.NewPCG(seed, 4))
	p.follower.readDir = func(name string) ([]os.DirEntry, error) {
		if seed > 0 && dice.IntN(20) == 0 {
			defer s.step(1 + dice.IntN(8))
		}
		return os.ReadDir(name)
	}
	if err := p.follower.resume(p.follower.detectResetMtimes(parts...)); err != nil {
		s.Fatalf("%v\n%q", err, s.history)
	}
	go look(p.follower)
	go p.run()
	return p
}

// copyFolder continues in a copy of the folder, whose files get new times in any order.
func (s *stepper) copyFolder(dice *rand.Rand) {
	s.step(len(s.steps))
	s.note("COPY")
	s.folder.copyFolder(false)
	s.reopen()
	names, err := filepath.Glob(s.path + "*")
	s.must(err)
	info, err := os.Stat(filepath.Dir(s.path))
	s.must(err)
	s.clock = latest(s.clock, info.ModTime())
	for _, i := range dice.Perm(len(names)) {
		s.touch(names[i])
	}
}

func TestFollow_InterruptedAtEachStepOfARotation(t *testing.T) {
	for _, kind := range []string{
		"rename", "rename gzip", "rename up gzip", "rename olddir gzip", "renamecopy",
		"copytruncate", "copytruncate gzip", "copytruncate up", "copytruncate olddir",
		"rename copied", "rename up gzip copied", "copytruncate gzip copied",
	} {
		for seed := range *stepSeeds {
			t.Run(fmt.Sprint(kind, "/", seed), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					s := &stepper{folder: newFolder(t), dice: rand.New(rand.NewPCG(seed, 3)), kind: kind, header: []string{"", "id\n"}[seed%2]}
					if creationTime(s.path).IsZero() {
						t.Skip("without creation times, reused inode numbers and copied folders are not recognized")
					}
					s.must(os.MkdirAll(filepath.Dir(s.name(1)), 0o700))
					s.live(rand.New(rand.NewPCG(seed, 5)))
				})
			})
		}
	}
}

func (s *stepper) live(dice *rand.Rand) {
	s.add(s.header)
	part, err := IdentifyByContent(Config{Path: s.path})
	s.must(err)
	parts, texts := []SavedFile{part}, []string{s.header}
	var done, told []string
	for range 5 {
		p := s.run(parts, dice.Uint64N(1000))
		for range dice.IntN(8) {
			time.Sleep(time.Duration(dice.IntN(400))*time.Millisecond + time.Microsecond)
			s.note("pause")
			s.step(dice.IntN(6))
		}
		parts, texts = p.kill(parts, texts)
		s.note("KILL")
		if keep := dice.IntN(len(parts)); keep > 0 {
			done, parts, texts = append(done, texts[:keep]...), parts[keep:], texts[keep:]
		}
		told = append(told, p.told...)
		s.step(dice.IntN(3) * dice.IntN(8))
		if s.has("copied") && dice.IntN(3) == 0 {
			s.copyFolder(dice)
		}
	}
	s.step(len(s.steps))
	s.addLines()
	p := s.run(parts, 0)
	time.Sleep(15 * time.Second)
	_, texts = p.kill(parts, texts)
	texts = append(done, texts...)
	told = append(told, p.told...)
	if !slices.Contains(s.history, "COPY") && slices.ContainsFunc(told, func(text string) bool {
		return strings.Contains(text, "keep more files") || strings.Contains(text, "when the next file had already begun")
	}) {
		s.Errorf("nothing is missing, but told %q\n%q", told, s.history)
	}
	if slices.Contains(s.history, "COPY") && hasAllLines(strings.Join(texts, "")+s.leftOut(told), s.written.String()) { // files may be read twice
		return
	}
	if strings.Join(texts, "") != s.written.String() {
		var files []string
		for _, text := range texts {
			files = append(files, fmt.Sprintf("%.12q…%q", text, text[max(0, len(text)-10):]))
		}
		s.Errorf("read %d bytes, want %d: %s\ntold %q\n%q", len(strings.Join(texts, "")), s.written.Len(), files, told, s.history)
	}
}

// leftOut returns the text of the files that messages name as not sent. Only a logger that counts up may have such files: its
// order cannot be known in a copy that was made before any file was recognized.
func (s *stepper) leftOut(told []string) string {
	var text strings.Builder
	for n := 1; n <= s.rotations && s.has("up"); n++ {
		if slices.ContainsFunc(told, func(message string) bool {
			_, names, _ := strings.Cut(message, "--resume: ")
			return strings.Contains(names, filepath.Base(s.name(n)))
		}) {
			s.must((&foundFile{name: s.name(n) + ".gz"}).withContent(func(file io.Reader) error {
				_, err := io.Copy(&text, file)
				return err
			}))
		}
	}
	return text.String()
}

func hasAllLines(text, of string) bool {
	lines := make(map[string]bool)
	for line := range strings.Lines(text) {
		lines[line] = true
	}
	return !slices.ContainsFunc(slices.Collect(strings.Lines(of)), func(line string) bool { return !lines[line] })
}
