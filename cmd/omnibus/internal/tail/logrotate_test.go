package tail

import (
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

// rotated is a log that logrotate rotates. Its files have times as if each step took an hour.
type rotated struct {
	*folder
	settings string // for logrotate
	appends  bool   // the program opens the log for appending
	began    time.Time
	now      time.Time
	days     int // with a rotation
}

func newRotated(t *testing.T, settings string, appends bool) *rotated {
	path := filepath.Join(t.TempDir(), "log", "app.log")
	if err := os.Mkdir(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	began := time.Now().AddDate(100, 0, 0) // later than the time of any new file
	r := &rotated{folder: &folder{T: t, path: path}, settings: settings, appends: appends, began: began, now: began}
	r.reopen()
	return r
}

func (r *rotated) reopen() {
	r.folder.reopen()
	if !r.appends {
		r.must(r.file.Close())
		var err error
		r.file, err = sysfile.OpenFile(r.path, os.O_WRONLY, 0)
		r.must(err)
	}
}

func (r *rotated) write(lines int) {
	r.folder.write(lines)
	r.date()
}

// date sets the time of recently changed files to the next hour.
func (r *rotated) date() {
	r.now = r.now.Add(time.Hour)
	r.must(filepath.WalkDir(filepath.Dir(r.path), func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := entry.Info()
		if err != nil || !info.ModTime().Before(r.began) {
			return err
		}
		return os.Chtimes(name, r.now, r.now)
	}))
}

// today matches the date that dateext adds to a name.
var today = regexp.MustCompile(`-20[0-9]{6}`)

func (r *rotated) rotate() {
	r.Helper()
	config := filepath.Join(r.path, "..", "..", "logrotate.conf")
	text := fmt.Sprintf("%s {\nrotate 50\nmissingok\n%s\n}\n", r.path, strings.ReplaceAll(r.settings, ", ", "\n"))
	r.must(os.WriteFile(config, []byte(text), 0o600))
	out, err := exec.Command("logrotate", "--force", "--state", config+".state", config).CombinedOutput()
	if err != nil || strings.Contains(string(out), "error") {
		r.Fatalf("%v: %s", err, out)
	}
	r.date()
	if r.days++; strings.Contains(r.settings, "dateext") {
		for _, at := range newFollower(Config{}).listMatching(filepath.Dir(r.path), today.MatchString) {
			if day := today.FindString(at.name); !strings.HasPrefix(day, "-2001") {
				r.must(os.Rename(at.name, strings.Replace(at.name, day, fmt.Sprintf("-200101%02d", r.days), 1)))
			}
		}
	}
	if !strings.HasPrefix(r.settings, "copy") {
		r.reopen()
		r.date()
	}
}

// TestLogsThatLogrotateRotatesAreReadOnce rotates logs while they are read, and also between killed runs.
func TestLogsThatLogrotateRotatesAreReadOnce(t *testing.T) {
	if _, err := exec.LookPath("logrotate"); err != nil {
		testutil.Skip(t, "logrotate is not installed")
	}
	seeds := uint64(4)
	if testing.Short() {
		seeds = 1
	}
	for _, settings := range []string{
		"create", "nocreate", "create, start 0", "create, extension .log",
		"create, compress", "create, compress, delaycompress", "create, compress, shred",
		"create, dateext", "create, dateext, compress",
		"copytruncate", "copytruncate, compress", "copytruncate, compress, delaycompress, shred",
		"copy", "renamecopy", "renamecopy, create, compress",
		"create, olddir old, createolddir", "create, compress, olddir old, createolddir",
		"copytruncate, olddir old, createolddir", "renamecopy, olddir old, createolddir",
	} {
		for _, appends := range []bool{true, false} {
			if !appends && !strings.HasPrefix(settings, "copytruncate") { // otherwise each file has its own program
				continue
			}
			for seed := range seeds {
				t.Run(fmt.Sprintf("%s/appends %v/%d", settings, appends, seed), func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) { liveWithLogrotate(t, newRotated(t, settings, appends), seed) })
				})
			}
		}
	}
}

func liveWithLogrotate(t *testing.T, r *rotated, seed uint64) {
	r.needs("creation times", r.settings != "copy" || !creationTime(r.path).IsZero())
	dice := rand.New(rand.NewPCG(seed, 2))
	var done, texts, told []string // text that need not be read again, text that may have to be, and messages for the user
	var parts []SavedFile
	live := func(run func()) {
		p, err := start(r.folder, parts)
		r.must(err)
		run()
		parts, texts = p.kill(parts, texts)
		told = append(told, warnings(p.told)...)
	}
	r.withTimes().write(3)
	for range 4 {
		live(func() {
			for range dice.IntN(4) {
				r.write(dice.IntN(30))
				time.Sleep(time.Duration(dice.IntN(1000)) * time.Millisecond)
				if dice.IntN(2) == 0 {
					r.write(1 + dice.IntN(30))
					r.rotate()
				}
			}
			time.Sleep(time.Duration(dice.IntN(1000)) * time.Millisecond)
		})
		if keep := dice.IntN(len(parts)); keep > 0 {
			done, parts, texts = append(done, texts[:keep]...), parts[keep:], texts[keep:]
		}
		for range dice.IntN(3) {
			r.write(1 + dice.IntN(30))
			r.rotate()
		}
		r.write(dice.IntN(10))
	}
	r.write(1)
	live(func() { time.Sleep(30 * time.Second) })
	// Without create, renamecopy leaves the same files as a log that was copied, written to and removed.
	uncertain := strings.HasPrefix(r.settings, "renamecopy") && !slices.Contains(strings.Split(r.settings, ", "), "create")
	told = slices.DeleteFunc(told, func(text string) bool {
		touched := strings.Contains(text, "is still empty, but was truncated or touched") // by date
		hiddenWriter := runtime.GOOS != "linux" && strings.Contains(text, "has had no line since")
		return touched || hiddenWriter || strings.Contains(text, "NULs") || uncertain && strings.Contains(text, "treated as the same log")
	})
	if got := strings.Join(slices.Concat(done, texts), ""); got != r.written.String() || len(told) > 0 {
		t.Errorf("%d bytes were read, want %d; told %q", len(got), r.written.Len(), told)
	}
}
