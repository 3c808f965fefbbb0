package follow

import (
	"archive/zip"
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf16"

	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
	"github.com/spf13/pflag"
	"github.com/ulikunitz/xz"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

// site is a folder of logs, and a journal in memory. Its methods take names within the folder.
type site struct {
	t      *testing.T
	dir    string
	config JournalConfig
	clock  time.Time // the modification time of the last write

	values   []string
	notes    map[string][]byte
	room     int // the number of stores until the journal fails; negative if it does not
	messages []string
	onStore  func() // or nil
}

var errKilled = errors.New("killed")

func newSite(t *testing.T, flags string, files ...string) *site {
	s := &site{t: t, dir: t.TempDir(), notes: make(map[string][]byte), room: -1, clock: time.Now()}
	options, set := new(input.Options), pflag.NewFlagSet("", pflag.ContinueOnError)
	options.AddTo(set)
	s.must(set.Parse(strings.Fields(flags)))
	s.config = JournalConfig{
		Config: Config{State: t.TempDir(), Input: options, RecordBytesMax: 1 << 20, Follow: true, ExitAtEnd: true, Recover: func() {}},
		Fixed:  map[string]string{TopicSetting: "t"}, StopAtBadInput: true,
	}
	s.config.Notify = func(text string) { s.messages = append(s.messages, text) }
	for _, name := range files {
		s.config.Files = append(s.config.Files, s.path(name))
	}
	return s
}

func (s *site) Store(_ context.Context, _ string, records []omnibus.Record, note omnibus.JournalNote) error {
	if s.room == 0 {
		return errKilled
	}
	for _, r := range records {
		if string(r.Value) == "invalid" {
			return &omnibus.RecordError{Tag: r.Tag, Err: omnibus.ErrInvalidRecord}
		}
	}
	for _, r := range records {
		s.values = append(s.values, strings.TrimPrefix(filepath.ToSlash(strings.TrimPrefix(string(r.Key), s.dir))+"=", "=")+string(r.Value))
	}
	s.notes[note.Name], s.room = note.Value, s.room-1
	if s.onStore != nil {
		s.onStore()
	}
	return nil
}

func (s *site) Note(_ context.Context, name string) ([]byte, bool, error) {
	return s.notes[name], s.notes[name] != nil, nil
}

func (s *site) Sync(context.Context) error { return nil }

func (s *site) Skip(bad *input.BadInputError) error {
	s.values = append(s.values, "bad:"+string(bad.Raw))
	return nil
}

func (s *site) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *site) path(name string) string { return filepath.Join(s.dir, name) }

// write appends to a file. Each write has a later time than the one before.
func (s *site) write(name, text string) {
	s.must(os.MkdirAll(filepath.Dir(s.path(name)), 0o700))
	file, err := os.OpenFile(s.path(name), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	s.must(err)
	_, err = file.WriteString(text)
	s.must(errors.Join(err, file.Close()))
	s.clock = time.Now().Add(max(time.Until(s.clock), 0) + time.Millisecond)
	s.must(os.Chtimes(s.path(name), s.clock, s.clock))
}

func (s *site) age(name string, by time.Duration) {
	s.must(os.Chtimes(s.path(name), time.Time{}, time.Now().Add(-by)))
}

func (s *site) rename(name, to string) {
	s.must(os.MkdirAll(filepath.Dir(s.path(to)), 0o700))
	s.must(os.Rename(s.path(name), s.path(to)))
}

func (s *site) remove(name string) { s.must(os.Remove(s.path(name))) }

func (s *site) link(name, target string) {
	if runtime.GOOS == "windows" {
		s.t.Skip("links need a privilege")
	}
	os.Remove(s.path(name))
	s.must(os.Symlink(target, s.path(name)))
}

// compress replaces a file by an archive with its time, in the format of the archive's name.
func (s *site) compress(name, to string) {
	text, err := os.ReadFile(s.path(name))
	s.must(err)
	info, err := os.Stat(s.path(name))
	s.must(err)
	var packed bytes.Buffer
	var w io.Writer
	var c io.Closer
	switch filepath.Ext(to) {
	case ".zip":
		archive := zip.NewWriter(&packed)
		w, err = archive.Create(name)
		c = archive
	case ".xz":
		w, err = xz.NewWriter(&packed)
	case ".zst":
		w, err = zstd.NewWriter(&packed)
	case ".lz4":
		w = lz4.NewWriter(&packed)
	default:
		w = gzip.NewWriter(&packed)
	}
	if s.must(err); c == nil {
		c = w.(io.Closer)
	}
	_, err = w.Write(text)
	s.must(errors.Join(err, c.Close()))
	s.write(to, packed.String())
	s.must(os.Chtimes(s.path(to), time.Time{}, info.ModTime()))
	s.remove(name)
}

var messageKind = regexp.MustCompile(`\[[a-z-]+\]$`)

// expect runs the follower. want has the values that it must store, and then the kinds of its messages.
func (s *site) expect(want ...string) Result {
	s.t.Helper()
	s.values, s.messages = nil, nil
	result, err := Run(s.t.Context(), s.config, s)
	s.must(err)
	got := s.values
	for _, m := range s.messages {
		got = append(got, cmp.Or(messageKind.FindString(m), "[note]"))
	}
	if !slices.Equal(got, want) {
		s.t.Fatalf("got %q, want %q; %q", got, want, s.messages)
	}
	return result
}

func TestRun(t *testing.T) {
	for name, c := range map[string]struct {
		flags, files string
		steps        func(s *site)
	}{
		"each compression": {"", "*.log", func(s *site) {
			for _, ending := range []string{".gz", ".zst", ".xz", ".lz4", ".zip"} {
				s.write("a.log", "old"+ending+"\n")
				s.expect("old" + ending)
				s.write("a.log", "new\n")
				s.compress("a.log", "a.log.1"+ending)
				s.expect("new")
			}
		}},
		"patterns and exclusions": {"", "**/*.{log,txt}", func(s *site) {
			s.config.Exclude = []string{"debug", "b.*"}
			for _, name := range []string{"a.log", "b.log", "c.csv", ".d.log", "web/x/e.txt", "web/debug/f.log", ".cache/g.log"} {
				s.write(name, name+"\n")
			}
			if r := s.expect("a.log", "web/x/e.txt"); r.Files != 2 {
				s.t.Errorf("%d files, want 2", r.Files)
			}
		}},
		"a misspelt pattern": {"", "*.lgo", func(s *site) {
			s.expect()
			s.write("a.log", "a\n")
			s.expect("[waiting]")
		}},
		"files by time, then by name": {"", "", func(s *site) {
			at := time.Now().Add(-time.Hour)
			s.write("a", "3\n")
			for name, text := range map[string]string{"part-10": "2\n", "part-9": "1\n"} {
				s.write(name, text)
				s.must(os.Chtimes(s.path(name), at, at))
			}
			s.expect("1", "2", "3")
		}},
		"the key is the log's path": {"", "*.log", func(s *site) {
			s.config.PathKey = true
			s.write("app.log", "a\n")
			s.write("app-2.log", "other\n")
			s.expect("/app.log=a", "/app-2.log=other")
			s.write("app.log", "b\n")
			s.rename("app.log", "app-20260131.log")
			s.expect("/app.log=b")
		}},
		"a renamed file": {"", "", func(s *site) {
			s.write("a.dat", "a\n")
			s.expect("a")
			s.rename("a.dat", "b.dat")
			s.write("b.dat", "b\n")
			s.expect("b")
		}},
		"a rotated file of a log that was never seen": {"", "", func(s *site) {
			s.write("app.log.1", "a\n")
			s.expect("a")
			s.compress("app.log.1", "app.log.2.gz")
			s.expect()
		}},
		"an upload under a temporary name": {"", "*.dat", func(s *site) {
			s.write("z.dat", "z\n")
			s.expect("z")
			s.write("a.dat.tmp", "a\n")
			s.expect()
			s.rename("a.dat.tmp", "a.dat")
			s.expect("a")
		}},
		"a spool with a folder for finished files": {"", "", func(s *site) {
			s.write("1.dat", "a\n")
			s.expect("a")
			s.write("1.dat", "b\n")
			s.rename("1.dat", "done/1.dat")
			s.write("done/2.dat", "c\n")
			s.expect("b")
			s.config.Olddir = s.path("done")
			s.expect("c")
		}},
		"two numbered logs share an olddir": {"", "*.log", func(s *site) {
			s.config.Olddir = s.path("old")
			s.write("app.log", "a\n")
			s.write("app-2.log", "b\n")
			s.write("old/README", "")
			s.expect("a", "b")
			s.write("old/app-2.log.1", "c\n")
			s.expect("c", "[late]")
		}},
		"renamecopy of a log that was never seen": {"", "", func(s *site) {
			s.write("app.log.tmp", "a\n")
			s.expect("a")
			s.write("app.log.1", "a\n")
			s.expect()
		}},
		"a new log waits for renamecopy": {"", "*.log", func(s *site) {
			s.expect()
			s.write("app.log.tmp", "a\n")
			s.write("app.log", "c\n")
			s.write("app.log.tmp", "b\n") // the logger has not reopened its log yet
			if sysfile.CreationTime(s.path("app.log")).IsZero() {
				s.t.Skip("the file system has no creation times")
			}
			s.write(".copy", "a\nb\n")
			time.AfterFunc(2*pollMin, func() {
				os.Rename(s.path(".copy"), s.path("app.log.1")) // expect notices a failure
				os.Remove(s.path("app.log.tmp"))
			})
			s.expect("a", "b", "c")
		}},
		"a subfolder with another log": {"", "*.log", func(s *site) {
			s.write("app.log", "a\n")
			s.expect("a")
			s.write("raw/app.log.1", "secret\n")
			s.expect()
		}},
		"a link to dated files": {"", "current/*.log", func(s *site) {
			s.write("all/app-20260101.log", "a\n")
			s.must(os.Mkdir(s.path("current"), 0o700))
			s.link("current/app.log", "../all/app-20260101.log")
			s.expect("a")
			s.write("all/app-20260101.log", "b\n")
			s.write("all/app-20260102.log", "c\n")
			s.write("all/app-20260103.log", "d\n")
			s.link("current/app.log", "../all/app-20260103.log")
			s.expect("b", "c", "d")
		}},
		"a file and a link to it": {"", "*.log", func(s *site) {
			s.write("b.log", "a\n")
			s.link("a.log", "b.log")
			s.expect("a")
		}},
		"a file that is excluded for a while": {"", "", func(s *site) {
			s.write("a.log", "a\n")
			s.expect("a")
			s.write("a.log", "b\n")
			s.config.Exclude = []string{"a.log"}
			s.expect()
			s.config.Exclude = nil
			s.expect("b")
		}},
		"late lines": {"", "*.log", func(s *site) {
			s.write("app.log", "a\n")
			s.expect("a")
			s.rename("app.log", "app.log.1")
			s.write("app.log", "b\n")
			s.expect("b")
			s.write("app.log.1", "late\n")
			s.expect("late", "[late]")
		}},
		"from the end of a table": {"--format csv --value-json", "*.csv", func(s *site) {
			s.config.FromEnd = true
			s.write("a.csv", "id,item\n1,tea\n2,gi")
			s.expect()
			s.write("a.csv", "n\n")
			s.expect(`{"id":"2","item":"gin"}`)
		}},
		"column names outlive a rotation": {"--format csv --value-json", "*.csv", func(s *site) {
			s.write("a.csv", "id;item\n1;tea\n")
			s.expect(`{"id":"1","item":"tea"}`)
			s.rename("a.csv", "a.csv.1")
			s.write("a.csv", "2;a,b\n")
			s.expect(`{"id":"2","item":"a,b"}`, "[note]")
		}},
		"UTF-16 outlives a rotation": {"", "*.log", func(s *site) {
			s.write("a.log", "\xff\xfe"+wide("服务\r\n"))
			s.expect("服务")
			s.rename("a.log", "a.log.1")
			s.write("a.log", wide("一上海\r\n"))
			s.expect("一上海")
		}},
		"NULs in a first line that an earlier version sent": {"", "*.log", func(s *site) {
			const sent = "x\x00\x00a\n"
			s.write("a.log", sent+"b\n")
			slot := oldSlot{oldProgress: oldProgress{Seq: 1, Path: s.path("a.log"), Lines: 1, File: oldFile{Bytes: int64(len(sent)), Sum: sum{}.add([]byte(sent)).CRC}}}
			status, _ := statPath(slot.Path)
			slot.File.Inode = status.number
			s.notes["file/0"], _ = json.Marshal(slot.oldProgress)
			old, err := json.Marshal(map[string]any{"format": tableHeader.Format, "version": 1, "since": time.Now(), "files": []oldSlot{slot}})
			s.must(errors.Join(err, os.WriteFile(filepath.Join(s.config.State, tableName), old, 0o600)))
			s.expect("b")
		}},
		"skipped text stays so after a flag is added": {"--format tsv", "*.tsv", func(s *site) {
			s.config.FromEnd = true
			s.write("a.tsv", "1\told\n")
			s.expect()
			s.write("a.tsv", "2\t\"new\"\n")
			s.expect("[unreadable]")
			s.config.Input.Quotes, s.config.Syntax = "double", map[string]string{"--quotes": "double"}
			s.expect("2=new")
		}},
		"NULs before and after the text": {"", "*.log", func(s *site) {
			nuls := strings.Repeat("\x00", 2*blockBytes)
			s.write("a.log", nuls+"a\n"+nuls)
			s.expect("a")
			file, err := os.OpenFile(s.path("a.log"), os.O_WRONLY, 0)
			s.must(err)
			_, err = file.WriteAt([]byte("b\n"), 2*blockBytes+2)
			s.must(errors.Join(err, file.Close()))
			s.expect("b")
		}},
		"the last line of a finished file": {"", "", func(s *site) {
			s.write("a.dat", "a\n{}")
			s.expect("a")
			s.age("a.dat", 2*patience)
			s.expect("{}")
			s.write("a.dat", "\r\n")
			s.expect()
			s.write("a.dat", "[]")
			s.age("a.dat", 2*patience)
			s.expect("[waiting]")
		}},
		"half a line grows": {"", "", func(s *site) {
			s.config.Follow, s.config.ExitAtEnd = false, false
			s.write("a.log", "cof")
			s.expect("cof")
			s.write("a.log", "fee\n")
			s.expect("coffee", "[again]")
		}},
		"bad input is corrected in an editor": {"-K :", "", func(s *site) {
			s.write("a.log", "1:a\nbad\n3:c\n")
			s.write("b.log", "4:d\n")
			if r := s.expect("1=a", "4=d", "[unreadable]"); len(r.Failed) != 1 {
				s.t.Errorf("failed files %q", r.Failed)
			}
			s.write(".edited", "1:a\n2:b\n3:c\n")
			s.rename(".edited", "a.log")
			s.expect("2=b", "3=c")
		}},
		"a JSON value is corrected": {"--format json", "", func(s *site) {
			s.config.Follow, s.config.ExitAtEnd = false, false
			s.write("a.json", `[{"a": 1}, {"a": 2}, {"a": 3,}, 4]`)
			s.expect(`{"a":1}`, `{"a":2}`, "[unreadable]")
			s.write(".edited", `[{"a": 1}, {"a": 2}, {"a": 3} 4]`)
			s.rename(".edited", "a.json")
			s.expect(`{"a":3}`, "[unreadable]")
			s.write(".other", `[{"a": 1}, {"a": 2}, {"a": 5}]`)
			s.rename(".other", "a.json")
			s.expect(`{"a":1}`, `{"a":2}`, `{"a":5}`, "[lost]")
		}},
		"a stopped file is deleted": {"-K :", "", func(s *site) {
			s.write("a.log", "1:a\nbad\n")
			s.expect("1=a", "[unreadable]")
			s.remove("a.log")
			want := Loss{File: s.path("a.log"), From: 4, Bytes: 4, FromLine: 2, Why: "deleted or cut before it was sent"}
			if r := s.expect("[lost]"); !slices.Equal(r.Missing, []Loss{want}) {
				s.t.Errorf("missing %+v, want %+v", r.Missing, want)
			}
			s.expect()
		}},
		"the producer rejects a record": {"", "", func(s *site) {
			s.write("a.log", "a\ninvalid\nb\n")
			s.expect("a", "[unreadable]")
			s.config.StopAtBadInput = false
			s.expect("bad:invalid", "b")
			s.expect()
		}},
		"whole files": {"--format raw", "", func(s *site) {
			s.config.Follow, s.config.ExitAtEnd = false, false
			s.write("a", "x\ny\x00")
			s.write("b", "")
			s.expect("x\ny\x00", "")
			s.expect()
		}},
		"tar restores whole seconds": {"", "", func(s *site) {
			at := time.Now().Truncate(time.Second).Add(-time.Hour)
			s.write("a.log", "a\n")
			s.must(os.Chtimes(s.path("a.log"), at, at.Add(time.Second/2)))
			s.expect("a")
			s.write(".restored", "a\n")
			s.must(os.Chtimes(s.path(".restored"), at, at))
			s.rename(".restored", "a.log")
			s.expect()
		}},
		"a log that has grown is copied with its journal": {"", "old", func(s *site) {
			s.write("old/a.log", "a\n")
			if s.expect("a"); sysfile.CreationTime(s.path("old")).IsZero() {
				s.t.Skip("the file system has no creation times")
			}
			time.Sleep(pollMin) // creation times are coarse
			s.write("new/a.log", "a\nb\n")
			s.must(os.CopyFS(s.path("state"), os.DirFS(s.config.State)))
			s.config.Files, s.config.State = []string{s.path("new")}, s.path("state")
			s.expect("b")
		}},
		"a log is compressed and gets another path": {"", "old/*.log", func(s *site) {
			s.write("old/a.log", "a\n")
			s.expect("a")
			s.write("old/a.log", "b\n")
			s.write("old/a.log.new", "c\n")
			s.compress("old/a.log", "old/a.log.1.gz")
			s.rename("old/a.log.new", "old/a.log")
			s.rename("old", "new")
			s.config.Files = []string{s.path("new/*.log")}
			s.expect("b", "c")
		}},
		"an empty file that version 1 has sent": {"--format raw", "", func(s *site) {
			s.write("a", "")
			info, _ := statPath(s.path("a"))
			text := fmt.Sprintf(`{"format":"omnibus-folder","version":1,"oldest_reader":1,"since":"2026-01-01T00:00:00Z",`+
				`"files":[{"path":%q,"file":{"inode":%d},"lines":1,"unended":{"line":1}}]}`, escapePath(s.path("a")), info.number)
			s.must(os.WriteFile(filepath.Join(s.config.State, tableName), []byte(text), 0o600))
			s.config.Follow, s.config.ExitAtEnd = false, false
			s.expect()
		}},
		"the journal is older than the table": {"", "", func(s *site) {
			s.write("a.log", "a\n")
			s.expect("a")
			backup := maps.Clone(s.notes)
			s.write("a.log", "b\n")
			s.write("b.log", "c\n")
			s.expect("b", "c")
			s.notes = backup
			s.expect("b", "c")
		}},
		"a name that is not UTF-8": {"", "", func(s *site) {
			if runtime.GOOS != "linux" {
				s.t.Skip("other systems have no such names")
			}
			s.write("caf\xe9.log", "a\n")
			s.expect("a")
			s.expect()
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c.steps(newSite(t, c.flags, c.files))
		})
	}
}

func wide(text string) (encoded string) {
	for _, unit := range utf16.Encode([]rune(text)) {
		encoded += string([]byte{byte(unit), byte(unit >> 8)})
	}
	return encoded
}

// TestRun_RecordsDoNotDependOnWhereRunsEnd writes a file in random pieces, and fails the journal at random commits.
func TestRun_RecordsDoNotDependOnWhereRunsEnd(t *testing.T) {
	for name, c := range map[string]struct{ flags, head, body string }{
		"lines":             {"", "", "tea\n\ncafé au lait\r\n"},
		"a long delimiter":  {"-D abab", "", "xababyabaababzabab"},
		"UTF-16":            {"", "\xff\xfe", wide("上海 ਊĀ\r\nplain\r\n")},
		"Shift JIS":         {"--encoding shift_jis -D |", "", "\x83|a|b\x83||"},
		"csv":               {"--format csv --value-json", "\ufeffid;item\r\n", "1;\"two\r\nlines\"\r\n\r\n2;tea\r\n3;one;too many\r\n"},
		"csv without names": {"--format csv --value-column 2", "0,first,row\n", "1,tea,x\n2,one,too,many\n"},
		"old Macintosh csv": {"--format csv --value-json", "id,item\r", "1,tea\r2,gin\r"},
		"stack traces":      {"--record-start ^E --record-timeout 1h", "", "E one\n at a\n at b\nE two\n"},
		"envelopes":         {"--format envelope", "", `{"key":"1","value":"tea"}` + "\r\n\n"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			random := rand.New(rand.NewPCG(testutil.Seed(t), 0))
			text := c.head + strings.Repeat(c.body, 6)
			finish := func(s *site) []string {
				s.config.Follow, s.config.ExitAtEnd, s.room = false, false, -1
				_, err := Run(t.Context(), s.config, s)
				s.must(err)
				return slices.DeleteFunc(s.values, func(value string) bool { return strings.HasPrefix(value, "bad:") }) // a kill repeats these
			}
			whole, pieces := newSite(t, c.flags, "a.log"), newSite(t, c.flags, "a.log")
			whole.config.StopAtBadInput, pieces.config.StopAtBadInput, pieces.config.GroupMax = false, false, 2
			whole.write("a.log", text)
			for rest := text; rest != ""; {
				n := min(1+random.IntN(20), len(rest))
				pieces.write("a.log", rest[:n])
				rest, pieces.room = rest[n:], random.IntN(3)
				pieces.runOneRound()
			}
			if got, want := finish(pieces), finish(whole); len(want) < 6 || !slices.Equal(got, want) {
				t.Errorf("got\n%q, want\n%q", got, want)
			}
		})
	}
}

// runOneRound is a run that waits for no file to rest.
func (s *site) runOneRound() {
	ctx, stop := context.WithCancel(s.t.Context())
	defer stop()
	c := s.config
	if c.Input.RecordStart != "" {
		time.AfterFunc(pollMin, stop)
	}
	if _, err := Run(ctx, c, s); err != errKilled && !errors.Is(err, context.Canceled) {
		s.must(err)
	}
}

// A writer may finish and close a file between the snapshot and the question whether that is finished.
func TestEndingOf_IsNotFinalForAFileThatHasGrownSinceTheSnapshot(t *testing.T) {
	s := newSite(t, "", "app.log")
	s.write("app.log", "half a li")
	s.config.Follow = false
	f, err := newFollower(t.Context(), s.config.Config, table{}, false)
	s.must(err)
	f.save = func() error { return nil }
	defer f.close()
	s.must(f.start(t.Context()))
	for _, l := range f.logs {
		before, _ := f.endingOf(l.streams[0], time.Now())
		s.write("app.log", "ne\n")
		if after, _ := f.endingOf(l.streams[0], time.Now()); before != final || after == final {
			t.Errorf("the ending is %d, and %d after the write", before, after)
		}
		return
	}
	t.Fatal("no log was found")
}

func TestRun_ContinuesAfterALineThatIsTooLongToKeep(t *testing.T) {
	t.Parallel()
	s := newSite(t, "", "a.log")
	s.config.StopAtBadInput = false
	s.write("a.log", "a\n"+strings.Repeat("x", 2*keptBytesMax)+"\nb\n")
	s.expect("a", "bad:", "b")
	s.write("a.log", "c\n")
	s.expect("c")
	state, _, err := readJournalState(t.Context(), s.config.State, s)
	if p := state.Table.Rows[0].Progress; err != nil || p.Start.Line != 4 || p.Start.Text != p.Sent {
		t.Errorf("the progress is %+v: %v", p, err)
	}
}
