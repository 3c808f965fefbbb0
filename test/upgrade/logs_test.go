package upgrade

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/embedded"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// story is what happens to some files before a sample is taken, and after it.
type story struct {
	kind string
	args []string // of `omnibus produce orders --resume`
	ends bool     // the sample is from after a clean end
	// The files at the start, and their changes once the command gets no more responses.
	start, halfway func(*files)
	// The changes before each run of the current version.
	later []func(*files)
}

// The known files of a folder change only after the first run: with another inode and another time, they would be new files.
var stories = []story{
	{
		kind:  "unread", // with so little memory, the command is still in the middle of the rotated file
		args:  []string{"app.log", "--follow", "--key-separator", ":", "-X", "buffer.memory=100000"},
		start: func(f *files) { f.add("app.log", "app", 8000) },
		halfway: func(f *files) {
			f.add("app.log", "app", 20_000)
			f.rename("app.log", "app.log.1")
			f.add("app.log", "app", 500)
		},
		later: []func(*files){
			func(f *files) {
				f.add("app.log", "app", 100)
				f.rename("app.log.1", "app.log.2")
				f.compress("app.log.2")
				f.rename("app.log", "app.log.1")
				f.add("app.log", "app", 100)
			},
			func(f *files) { f.add("app.log", "app", 100) },
		},
	},
	{
		kind: "folder",
		args: []string{"logs/", "--follow", "--key-separator", ":"},
		start: func(f *files) {
			f.add("logs/api.log", "api", 2000)
			f.add("logs/db.log", "db", 2000)
			f.add("logs/web.log", "web", 2000)
			f.add("logs/short.log", "short", 2)
			f.add("logs/empty.log", "empty", 0)
		},
		halfway: func(f *files) {
			f.add("logs/api.log", "api", 100)
			f.rename("logs/api.log", "logs/api.log.1")
			f.compress("logs/api.log.1")
			f.add("logs/api.log", "api", 700)
			f.rename("logs/db.log", "logs/db.log.1")
			f.add("logs/db.log", "db", 700)
			f.add("logs/web.log", "web", 100)
		},
		later: []func(*files){
			func(f *files) { f.add("logs/new.log", "new", 100) },
			func(f *files) {
				for _, log := range []string{"api", "db", "web", "short", "empty"} {
					f.add("logs/"+log+".log", log, 100)
				}
				f.rename("logs/api.log.1.gz", "logs/api.log.2.gz")
				f.rename("logs/api.log", "logs/api.log.1")
				f.compress("logs/api.log.1")
				f.add("logs/api.log", "api", 100)
				f.rename("logs/web.log", "logs/web.log.1")
				f.add("logs/web.log", "web", 100)
			},
		},
	},
	{
		kind: "tables", // the rows that are added need the column names of their file
		args: []string{"tables/", "--follow", "--format", "csv", "--key-column", "source", "--value-json"},
		start: func(f *files) {
			f.add("tables/north.csv", "north", 1500)
			f.add("tables/south.csv", "south", 1500)
		},
		halfway: func(f *files) {
			f.add("tables/north.csv", "north", 100)
			f.add("tables/west.csv", "west", 3)
		},
		later: []func(*files){
			func(f *files) { f.add("tables/east.csv", "east", 100) },
			func(f *files) {
				f.add("tables/north.csv", "north", 100)
				f.add("tables/west.csv", "west", 100)
				f.add("tables/south.csv", "south", 100)
				f.rename("tables/south.csv", "tables/south.csv.1")
				f.add("tables/south.csv", "south", 100)
			},
		},
	},
	{
		kind: "ended",
		args: []string{"a.txt", "b.txt", "c.txt", "d.txt", "--key-separator", ":"},
		ends: true,
		start: func(f *files) {
			f.add("a.txt", "a", 1000)
			f.add("b.txt", "b", 0)
			f.add("c.txt", "c", 1000)
			f.add("d.txt", "d", 2)
		},
		later: []func(*files){
			func(f *files) {
				f.add("b.txt", "b", 100)
				f.add("c.txt", "c", 100)
			},
			func(f *files) {
				f.add("a.txt", "a", 100)
				f.add("d.txt", "d", 100)
			},
		},
	},
}

func TestLogsThatAnEarlierVersionBeganAreSentOnce(t *testing.T) {
	program := buildCommand(t)
	for _, s := range stories {
		t.Run(s.kind, func(t *testing.T) {
			t.Parallel()
			if *update {
				s.addSample(t, cmp.Or(*released, program))
			}
			for _, sample := range Samples(t, s.kind) {
				t.Run(filepath.Base(sample), func(t *testing.T) { s.goOn(t, program, sample) })
			}
		})
	}
}

func (s *story) command(program, broker string) *exec.Cmd {
	return exec.Command(program, slices.Concat([]string{"produce", "orders", "--resume=state", "--brokers", broker}, s.args)...)
}

func (s *story) addSample(t *testing.T, program string) {
	counted, f := newFiles(t, t.TempDir()), newFiles(t, "")
	s.start(counted)
	Add(t, &Program{
		Kind: s.kind, Records: counted.total(), Topics: map[string]int32{"orders": 3}, Ends: s.ends,
		Command: func(dir, broker string) *exec.Cmd {
			f.dir = dir
			s.start(f)
			cmd := s.command(program, broker)
			cmd.Args = append(cmd.Args, smallBatches...)
			return cmd
		},
		Halfway: func(string) { s.halfway(f) },
	})
}

func (s *story) goOn(t *testing.T, program, sample string) {
	f := newFiles(t, t.TempDir()) // only to count the lines that the sample has
	if s.start(f); !s.ends {
		s.halfway(f)
	}
	var broker *embedded.Broker
	f.dir, broker = Open(t, sample)
	for i, change := range s.later {
		change(f)
		cmd := s.command(program, broker.Addr())
		if slices.Contains(s.args, "--follow") {
			cmd.Args = append(cmd.Args, "--exit-at-end")
		}
		cmd.Dir = f.dir
		said, err := cmd.CombinedOutput()
		if err := errors.Join(err, f.compare(broker)); err != nil {
			t.Fatalf("run %d: %v\nthe command said:\n%s", i+1, err, said)
		}
	}
}

// files writes the numbered lines of several sources. A source is the key of its records.
type files struct {
	t       *testing.T
	dir     string
	written map[string][]string // the values of each source
}

func newFiles(t *testing.T, dir string) *files {
	return &files{t: t, dir: dir, written: make(map[string][]string)}
}

func (f *files) total() (lines int64) {
	for _, values := range f.written {
		lines += int64(len(values))
	}
	return lines
}

// add appends the next lines of a source to a file. Each table has a column of its own.
func (f *files) add(name, source string, count int) {
	time.Sleep(20 * time.Millisecond) // modification times order files, and are coarse
	path, isTable := filepath.Join(f.dir, name), filepath.Ext(name) == ".csv"
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		f.t.Fatal(err)
	}
	var text strings.Builder
	if _, err := os.Stat(path); err != nil && isTable {
		fmt.Fprintf(&text, "source,%s\n", source)
	}
	for range count {
		value := fmt.Sprint("line ", len(f.written[source]))
		if isTable {
			fmt.Fprintf(&text, "%s,%s\n", source, value)
			value = fmt.Sprintf(`{"source":%q,%[1]q:%q}`, source, value)
		} else {
			fmt.Fprintf(&text, "%s:%s\n", source, value)
		}
		f.written[source] = append(f.written[source], value)
	}
	appendTo(f.t, f.dir, name, text.String())
}

func (f *files) rename(from, to string) { rename(f.t, f.dir, from, to) }

// compress replaces a file as gzip does, which keeps the modification time.
func (f *files) compress(name string) {
	path := filepath.Join(f.dir, name)
	info, err := os.Stat(path)
	if err != nil {
		f.t.Fatal(err)
	}
	text, readErr := os.ReadFile(path)
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, err = w.Write(text)
	err = errors.Join(readErr, err, w.Close(), os.WriteFile(path+".gz", packed.Bytes(), 0o600),
		os.Chtimes(path+".gz", info.ModTime(), info.ModTime()), os.Remove(path))
	if err != nil {
		f.t.Fatal(err)
	}
}

// compare returns an error unless the topic has each line once, and those of a source in order.
func (f *files) compare(broker *embedded.Broker) (err error) {
	topic, records := make(map[string][]string), int64(0)
	for _, r := range slices.Concat(kafkatest.ReadTopic(f.t, []string{broker.Addr()}, "orders")...) {
		topic[string(r.Key)] = append(topic[string(r.Key)], string(r.Value))
		records++
	}
	for source, want := range f.written {
		if how := difference(topic[source], want); how != "" {
			err = errors.Join(err, fmt.Errorf("%s %s", source, how))
		}
	}
	if err == nil && records != f.total() {
		return fmt.Errorf("the topic has %d records, want %d", records, f.total())
	}
	return err
}
