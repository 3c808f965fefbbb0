//go:build linux

package tail

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

var changingSeeds = flag.Uint64("changing-seeds", 40, "seeds of TestFollow_ReadsOrNamesEachFileWhileTheRotationChanges")

// changingLog is a log whose operator changes the kind of rotation, and renames and compresses files by hand. No file is deleted.
type changingLog struct {
	*folder
	dice    *rand.Rand
	texts   map[string]string // of the files other than the log, by name
	history []string
}

var compressors = map[string]string{".gz": "gzip", ".lzma": "lzma"}

func (c *changingLog) pick(choices ...string) string { return choices[c.dice.IntN(len(choices))] }

func (c *changingLog) exists(name string) bool {
	_, exists := c.texts[name]
	return exists
}

func (c *changingLog) recordMove(from, to string) {
	c.texts[to] = c.texts[from]
	delete(c.texts, from)
}

func (c *changingLog) compress(name, ending string) {
	if ending != "" && c.exists(name) && !c.exists(name+ending) {
		c.history = append(c.history, compressors[ending]+" "+filepath.Base(name))
		c.must(exec.Command(compressors[ending], "-1", name).Run())
		c.recordMove(name, name+ending)
	}
}

// rotate shifts only the files with the present compression, as logrotate does.
func (c *changingLog) rotate() {
	date := fmt.Sprint("-202601", 10+len(c.history))
	other := c.pick("app.log"+date, "app"+date+".log", "app.log.bak", "app.bak", "old/app.log"+date, fmt.Sprint("app.", len(c.history), ".log"))
	to := c.pick(c.path+".1", filepath.Join(filepath.Dir(c.path), other))
	c.must(os.MkdirAll(filepath.Dir(to), 0o700))
	ending, how := c.pick("", "", ".gz", ".gz", ".lzma"), c.pick("rename", "rename", "copytruncate", "copytruncate", "copy")
	if c.exists(to) && (to != c.path+".1" || ending != "") {
		return
	}
	for n := len(c.history); n > 0 && to == c.path+".1"; n-- {
		if from, next := fmt.Sprint(c.path, ".", n, ending), fmt.Sprint(c.path, ".", n+1, ending); c.exists(from) {
			c.must(os.Rename(from, next))
			c.recordMove(from, next)
		}
	}
	text, err := os.ReadFile(c.path)
	c.must(err)
	c.texts[to], c.history = string(text), append(c.history, how+" "+strings.TrimPrefix(to, filepath.Dir(c.path)))
	if how == "rename" {
		c.must(os.Rename(c.path, to))
		c.reopen()
	} else {
		c.must(os.WriteFile(to, text, 0o600))
	}
	if how == "copytruncate" {
		c.must(os.Truncate(c.path, 0))
	}
	c.compress(to, ending)
}

// play returns the text of the runs, and that of the files which they have named. ok is false if a run has stopped.
func (c *changingLog) play() (read, named string, ok bool) {
	c.write(c.dice.IntN(3))
	job := newCron(c.folder)
	for round := range 5 {
		for range min(round, 1) * c.dice.IntN(4) {
			c.addLines(c.dice.IntN(4))
			if c.rotate(); c.dice.IntN(5) == 0 {
				c.compress(c.path+".1", ".gz")
			}
		}
		c.addLines(max(c.dice.IntN(3), round/4))
		probe, err := Follow(Config{Path: c.path, Finished: job.finished, Notify: func(string) {}}, []SavedFile{job.part})
		if _, gone := errors.AsType[*FileGoneError](err); gone {
			return "", "", false
		}
		c.must(err)
		probe.Close()
		_, told := job.run()
		messages := strings.NewReplacer(",", " ", ":", " ").Replace(strings.Join(told, " ")) + " "
		c.history = append(c.history, "run "+strings.ReplaceAll(messages, filepath.Dir(c.path), ""))
		for name, text := range c.texts {
			if strings.Contains(messages, name+" ") {
				named += text
			}
		}
	}
	return job.text.String(), named, true
}

func (c *changingLog) addLines(kind int) {
	count := []int{0, 2, 2, 600}[kind]
	c.history = append(c.history, fmt.Sprint("write ", count))
	c.tick()
	c.write(count)
	c.tick()
}

func TestFollow_ReadsOrNamesEachFileWhileTheRotationChanges(t *testing.T) {
	testutil.RequireProgram(t, "gzip")
	testutil.RequireProgram(t, "lzma")
	seeds := []uint64{60, 68, 104, 192, 202, 391, 1028, 1117} // these have lost files
	for seed := range *changingSeeds {
		seeds = append(seeds, seed)
	}
	for _, seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := &changingLog{folder: newFolder(t), dice: rand.New(rand.NewPCG(seed, 6)), texts: make(map[string]string)}
				c.needs("creation times", !creationTime(c.path).IsZero())
				read, named, ok := c.play()
				if !ok || hasAllLines(read+named, c.written.String()) {
					return
				}
				for name, text := range c.texts {
					if !hasAllLines(read+named, text) {
						t.Logf("%s was neither read nor named", filepath.Base(name))
					}
				}
				t.Errorf("lines are missing after %q", c.history)
			})
		})
	}
}
