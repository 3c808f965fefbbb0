package tail

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// TestRead_CopiesMadeBetweenTwoReads copies and truncates a log twice before the reader sees any of its lines.
func TestRead_CopiesMadeBetweenTwoReads(t *testing.T) {
	for _, header := range []string{"", "id\n"} {
		for _, rotatedBefore := range []bool{false, true} {
			for _, then := range []string{"nothing", "more lines", "compression", "a rename", "a kill"} {
				t.Run(fmt.Sprintf("header %q/rotated before %v/then %s", header, rotatedBefore, then), func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) { copiesBetweenReads(newFolder(t), header, rotatedBefore, then) })
				})
			}
		}
	}
}

func copiesBetweenReads(f *folder, header string, rotatedBefore bool, then string) {
	begin := func() {
		f.written.WriteString(header)
		_, err := f.file.WriteString(header)
		f.must(err)
	}
	rotate := func(compress bool) {
		f.write(2)
		f.shift(compress)
		f.copyTo(f.path, f.path+".1")
		f.must(os.Truncate(f.path, 0))
		begin()
	}
	begin()
	part, err := IdentifyByContent(Config{Path: f.path})
	f.must(err)
	parts := []SavedFile{part}
	p, err := start(f, parts)
	f.must(err)
	time.Sleep(time.Second + pollInterval/2)
	if rotatedBefore {
		f.write(1)
		time.Sleep(time.Second)
		rotate(false)
		time.Sleep(2 * time.Second)
	}
	rotate(false)
	rotate(then == "compression")
	switch then {
	case "more lines":
		f.write(2)
	case "a rename":
		f.write(2)
		f.shift(false)
		f.rename()
		f.reopen()
		f.write(1)
	case "a kill":
		time.Sleep(pollInterval)
		parts, _ = p.kill(parts, []string{""})
		p, err = start(f, parts)
		f.must(err)
	}
	time.Sleep(catchUpTime)
	_, texts := p.kill(nil, nil)
	if got := strings.Join(texts, ""); got != f.written.String() || len(p.follower.Losses()) > 0 {
		f.Errorf("read %q, want %q; told %q", texts, f.written.String(), p.told)
	}
}

func TestRead_OtherNewFilesBesideAnEmptyLog(t *testing.T) {
	for name, c := range map[string]struct {
		happens func(*folder)
		notes   int
	}{
		"a copy without a truncation": {notes: 1, happens: func(f *folder) {
			f.write(2)
			f.copyTo(f.path, f.path+".1")
		}},
		"the log of another process, or a copy": {notes: 1, happens: func(f *folder) {
			other := strings.TrimSuffix(f.path, ".log") + "-1.log"
			f.copyTo(f.path, other)
			f.must(os.WriteFile(other, []byte("other\n"), 0o600))
		}},
		"a copy that cannot be read": {notes: 1, happens: func(f *folder) {
			f.must(os.WriteFile(f.path+".1.Z", []byte("unreadable"), 0o600))
		}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFolder(t)
				f.must(os.Chtimes(f.path, time.Time{}, time.Now()))
				p, err := start(f, nil)
				f.must(err)
				time.Sleep(time.Second + pollInterval/2)
				c.happens(f)
				f.write(1)
				time.Sleep(catchUpTime)
				if _, texts := p.kill(nil, nil); strings.Join(texts, "") != f.written.String() || len(p.told) != c.notes {
					t.Errorf("read %q, want %q; told %q", texts, f.written.String(), p.told)
				}
			})
		})
	}
}
