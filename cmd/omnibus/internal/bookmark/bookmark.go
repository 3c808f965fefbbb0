// Package bookmark saves the progress of `omnibus produce --resume` in a small file beside the input:
//
//	{"format":"omnibus bookmark","version":1,"topic":"orders","partitions":6,"inputs":[{"name":"orders.ndjson",…}],"marks":{"0":{…}},…}
//
// Package recovery defines the marks. The file also describes the work that the marks are for: the topic, the options that
// make records of the input, and a checksum of the text read. Using marks for another text would lose records or send them
// twice.
//
// For a file that is followed over its rotations (package tail), the bookmark lists each file that may have to be read
// again.
//
// The file is always replaced as a whole, so that a crash leaves either the old or the new version. Only one process at a
// time can open it.
package bookmark

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/gofrs/flock"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
	"github.com/omnibus-kafka/omnibus/internal/resume"
)

// Ending is added to the name of an input to get the name of its bookmark.
const (
	Ending     = ".omnibus"
	lockEnding = Ending + ".lock"
)

// Advice returns the advice for sending the whole input again.
func Advice(path string) string {
	return fmt.Sprintf("to send the whole input again, including what is in the topic already, delete %s or name another bookmark with --resume=FILE", path)
}

// File is an open bookmark. Marks and Finished may only be called before the input is read.
type File struct {
	path  string
	lock  *flock.Flock
	work  Work
	begun bool // an earlier run sent some of the input

	completes bool

	writing sync.Mutex
	state   state
	closed  bool
	// shift is the index in state of the first file that this process reads. It becomes negative when that file is removed
	// from state.
	shift    int
	follower *tail.Follower

	mu struct { // mu is not held while the file is written, so that reading the input continues
		sync.Mutex
		read      []input // by this process
		first     func() []uint64
		preambles func() preambles
		sent      func(marks map[int32]resume.Mark) uint64
	}
}

// lockPatience is how long a killed process may take to exit.
const lockPatience = 2 * time.Second

// Open opens the bookmark at path, or creates it. Its errors explain why the work cannot continue from there.
func Open(ctx context.Context, path string, work Work) (*File, error) {
	f := &File{path: path, work: work, lock: flock.New(path + ".lock")}
	patience, cancel := context.WithTimeout(ctx, lockPatience)
	defer cancel()
	locked, err := f.lock.TryLockContext(patience, lockPatience/50)
	switch {
	case ctx.Err() != nil:
		return nil, context.Cause(ctx)
	case err != nil && patience.Err() == nil:
		return nil, fmt.Errorf("lock the bookmark: %w: name a place for it with --resume=FILE", err)
	case !locked:
		return nil, fmt.Errorf("%s is in use: another omnibus produce sends the same input", path)
	}
	if err := f.load(); err != nil {
		return nil, errors.Join(err, f.lock.Unlock())
	}
	return f, nil
}

func (f *File) load() error {
	for _, name := range f.work.Files { // a pattern such as e/* includes them
		if strings.HasSuffix(name, Ending) || strings.HasSuffix(name, lockEnding) {
			return fmt.Errorf("%s is a bookmark: leave it out, or keep it elsewhere with --resume=FILE", name)
		}
	}
	text, err := os.ReadFile(f.path)
	if errors.Is(err, os.ErrNotExist) {
		return f.begin()
	}
	if err != nil {
		return err
	}
	s := &f.state
	if err := json.Unmarshal(text, s); err != nil || s.Format != format {
		return fmt.Errorf("%s is no bookmark of omnibus: name another file with --resume=FILE", f.path)
	}
	if s.OldestReader > formatVersion {
		return fmt.Errorf("%s was written by a newer omnibus (version %d, this one reads %d): use that one", f.path, s.Version, formatVersion)
	}
	sent := slices.ContainsFunc(slices.Collect(maps.Values(s.Marks)), func(m resume.Mark) bool { return m.Begun() })
	if !sent && !(s.Followed && f.work.Follow != nil) {
		return f.begin()
	}
	if !sent {
		f.rebind()
	}
	f.begun = sent
	if err := f.compare(); errors.Is(err, tail.ErrRotating) { // nothing is wrong with the bookmark
		return err
	} else if err != nil {
		return fmt.Errorf("%w; %s", err, Advice(f.path))
	}
	if f.work.Follow == nil {
		f.mu.read = make([]input, len(s.Inputs))
	}
	return nil
}

// begin creates the state of new work.
func (f *File) begin() error {
	f.state = state{
		Format: format, Version: formatVersion, OldestReader: 1, Topic: f.work.Topic, Options: f.work.Options, Marks: make(map[int32]resume.Mark),
	}
	for _, name := range f.work.Files {
		info, err := os.Stat(name)
		if err != nil {
			return err
		}
		if !info.Mode().IsRegular() {
			return fmt.Errorf("%s cannot be read again after a restart: --resume needs files", name)
		}
		f.state.Inputs = append(f.state.Inputs, input{Name: name})
	}
	f.mu.read = make([]input, len(f.state.Inputs))
	if f.work.Follow != nil {
		if err := f.follow(); err != nil {
			return err
		}
	}
	return f.write()
}

// Close releases the bookmark for other processes. It does not remove the lock file, because another process may have
// locked it already.
func (f *File) Close() error {
	f.writing.Lock()
	defer f.writing.Unlock()
	f.closed = true
	return f.lock.Unlock()
}

// PathOf returns the default path of the bookmark for these files.
func PathOf(files []string) string {
	return strings.TrimSuffix(files[0], string(filepath.Separator)) + Ending
}
