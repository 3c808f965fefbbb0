package input

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"unicode/utf16"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
)

// followedLog is a log that a test writes and rotates.
type followedLog struct {
	*testing.T
	path string
}

func newFollowedLog(t *testing.T) followedLog {
	return followedLog{t, filepath.Join(t.TempDir(), "app.log")}
}

func (l followedLog) must(err error) {
	l.Helper()
	if err != nil {
		l.Fatal(err)
	}
}

func (l followedLog) write(text string) {
	l.Helper()
	file, err := os.OpenFile(l.path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	l.must(err)
	_, err = file.WriteString(text)
	l.must(errors.Join(err, file.Close()))
}

func (l followedLog) rename(n int) {
	l.Helper()
	l.must(os.Rename(l.path, fmt.Sprintf("%s-2026010%d", l.path, n)))
}

// follower starts with the file that is at the path now.
func (l followedLog) follower() *tail.Follower {
	l.Helper()
	config := tail.Config{Path: l.path, Notify: func(text string) { l.Errorf("told %q", text) }}
	part, err := tail.IdentifyByContent(config)
	l.must(err)
	follower, err := tail.Follow(config, []tail.SavedFile{part})
	l.must(err)
	return follower
}

// untilIdle returns the values and errors that the reader has within a minute. An appended value begins with "+".
func untilIdle(t *testing.T, r *Reader) (got []string) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for {
		record, err := r.Next(ctx)
		switch {
		case ctx.Err() != nil:
			return got
		case err != nil:
			got = append(got, err.Error())
		case r.IsAppendedLine(record.Tag):
			got = append(got, "+"+string(record.Value))
		default:
			got = append(got, string(record.Value))
		}
	}
}

func TestAppended_OnlyRecordsCompletedAfterTheStart(t *testing.T) {
	many := strings.Repeat("old\n", 300_000) // more than is read ahead
	for name, c := range map[string]struct {
		files []string // at the start, the oldest first
		later []string
		want  string
	}{
		"an empty log":        {[]string{""}, []string{"a\n"}, "+a"},
		"a half line":         {[]string{"a\nb"}, []string{"c\nd\n"}, "a +bc +d"},
		"rotated files":       {[]string{"a\n", "b\n", "c\n"}, []string{"d\n"}, "a b c +d"},
		"an empty newest log": {[]string{"a\n", "b\n", ""}, []string{"c\n"}, "a b +c"},
		"a long log":          {[]string{many}, []string{"a\n"}, strings.ReplaceAll(many, "\n", " ") + "+a"},
		// The first line may be UTF-16, so it is held until more text comes.
		"a line that is held": {[]string{"a\x00\n"}, []string{"bb\n", "c\n"}, "a\x00 bb +c"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				log := newFollowedLog(t)
				log.write(c.files[0])
				follower := log.follower()
				for i, text := range c.files[1:] {
					log.rename(i + 1)
					log.write(text)
				}
				r := open(t, Sources{Files: []string{log.path}, Follow: follower})
				got := untilIdle(t, r)
				for _, text := range c.later {
					log.write(text)
					got = append(got, untilIdle(t, r)...)
				}
				if want := strings.Split(c.want, " "); !slices.Equal(got, want) {
					t.Errorf("%d records that end in %q, want %d that end in %q", len(got), got[max(0, len(got)-5):], len(want), want[max(0, len(want)-5):])
				}
			})
		})
	}
}

func TestNext_NotesALineThatARotationTore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := newFollowedLog(t)
		log.write("a\nb")
		r := open(t, Sources{Files: []string{log.path}, Follow: log.follower()})
		log.rename(1)
		log.write("c\n")
		if got, notes := untilIdle(t, r), r.Warnings(); len(got) != 3 || len(notes) != 1 || notes[0].Class != noteTorn || notes[0].Line != 2 {
			t.Errorf("got %q, notes %v", got, notes)
		}
	})
}

func utf16LE(text string) string {
	var encoded []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		encoded = binary.LittleEndian.AppendUint16(encoded, unit)
	}
	return string(encoded)
}

// TestPreamble_OutlivesRotationAndRestart reads the last file once after the others, and then twice in a process of its own.
func TestPreamble_OutlivesRotationAndRestart(t *testing.T) {
	const objects = "--format csv --value-json"
	for name, c := range map[string]struct {
		flags string
		files []string
		want  []string // parts of the last file's values; a NUL stands for the end
		noted bool
	}{
		"no names":             {objects, []string{"id;item\n1;tea\n", "2;a,b\n3;c,d\n"}, []string{`{"id":"2","item":"a,b"}`, `{"id":"3","item":"c,d"}`}, true},
		"no names twice":       {objects, []string{"id,item\n", "1,tea\n", "2,mug\n"}, []string{`{"id":"2","item":"mug"}`}, true},
		"a row of two lines":   {objects, []string{"id,item\n", "2,\"a\nb\"\n"}, []string{`{"id":"2","item":"a\nb"}`}, true},
		"the same names":       {objects, []string{"id,item\n1,tea\n", "id,item\n2,mug\n"}, []string{`{"id":"2","item":"mug"}`}, false},
		"another column":       {objects, []string{"id,item\n1,tea\n", "id;n;item\n2;1;mug\n"}, []string{`{"id":"2","n":"1","item":"mug"}`}, false},
		"names or data":        {objects, []string{"id,item\n1,tea\n", "id,thing\n"}, []string{"app.log:1: the first row after a rotation may be"}, true},
		"a name as a value":    {objects, []string{"level,error\n", "error,full\n"}, []string{`{"level":"error","error":"full"}`}, true},
		"only the separator":   {"--format csv", []string{"1;tea\n", "a,b;c\n"}, []string{"c"}, false},
		"what consume wrote":   {"--format csv", []string{"partition,offset,key,value\n0,0,1,tea\n", "0,1,2,mug\n"}, []string{"mug"}, true},
		"UTF-16":               {"", []string{"\xff\xfe" + utf16LE("服务\r\n"), utf16LE("一上海\r\n仓库\r\n")}, []string{"一上海\x00", "仓库\x00"}, false},
		"only a mark at first": {"", []string{"\xff\xfe", utf16LE("上海\n")}, []string{"上海\x00"}, false},
		"UTF-8 after UTF-16":   {"", []string{"\xff\xfe" + utf16LE("a\n"), "now it is plain text\n"}, []string{"now it is plain text\x00"}, false},
		"UTF-8 with a mark":    {"", []string{"\xef\xbb\xbfa\r\n", "b\r\n"}, []string{"b\x00"}, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				log := newFollowedLog(t)
				log.write("")
				s := Sources{Files: []string{log.path}, Follow: log.follower()}
				r := open(t, s, strings.Fields(c.flags)...)
				var got []string
				for i, text := range c.files {
					if i > 0 {
						log.rename(i)
					}
					log.write(text)
					got = untilIdle(t, r)
				}
				for run := range 3 {
					if run > 0 {
						saved, err := json.Marshal(r.Preambles())
						log.must(err)
						first := r.FirstTagPerFile()
						s = Sources{Files: s.Files, Follow: log.follower(), First: first[len(first)-1:]}
						log.must(json.Unmarshal(saved, &s.Preambles))
						r = open(t, s, strings.Fields(c.flags)...)
						got = untilIdle(t, r)
					}
					if !slices.EqualFunc(got, c.want, func(got, want string) bool { return strings.Contains(got+"\x00", want) }) {
						t.Errorf("run %d: got %q, want %q", run, got, c.want)
					}
					want := 0 // one for each file without names whose first row is returned
					if c.noted && run == 0 {
						want = len(c.files) - 1
					} else if c.noted {
						want = 1
					}
					if notes := r.Warnings(); len(notes) != want {
						t.Errorf("run %d: notes %v", run, notes)
					}
				}
			})
		})
	}
}
