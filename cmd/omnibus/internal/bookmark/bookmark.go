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
	"github.com/omnibus-kafka/omnibus/internal/journal"
	"github.com/omnibus-kafka/omnibus/internal/resume"
)

// Ending is added to the name of an input to get the name of its bookmark.
const (
	Ending     = ".omnibus"
	lockEnding = Ending + ".lock"
)

const (
	format = "omnibus bookmark"
	// formatVersion is the version that this program writes. It can read files whose oldest_reader is not higher. Version 2
	// added followed files.
	formatVersion = 2
)

// Work describes the work that a bookmark is for.
type Work struct {
	Topic string
	Files []string
	// Options are the settings that make records of the files, by the names that users give them.
	Options map[string]string
	// Delimiter ends a record. Empty means a newline.
	Delimiter []byte
	// Follow, if not nil, follows the only file over its rotations.
	Follow *Following
	// OwnTimestamps reports whether records have other timestamps than the time of sending.
	OwnTimestamps bool
}

func (w *Work) delimiter() []byte {
	if len(w.Delimiter) == 0 {
		return []byte{'\n'}
	}
	return w.Delimiter
}

// Advice returns the advice for sending the whole input again.
func Advice(path string) string {
	return fmt.Sprintf("to send the whole input again, including what is in the topic already, delete %s or name another bookmark with --resume=FILE", path)
}

// state is the content of the file.
type state struct {
	Format       string                `json:"format"`
	Version      int                   `json:"version"`
	OldestReader int                   `json:"oldest_reader"`
	Topic        string                `json:"topic"`
	TopicID      resume.TopicID        `json:"topic_id"`
	Partitions   int32                 `json:"partitions"`
	Rule         string                `json:"rule,omitempty"`
	Options      map[string]string     `json:"options"`
	Inputs       []input               `json:"inputs"`
	Marks        map[int32]resume.Mark `json:"marks"`
	// Schemas are the schemas that keys and values were written with, by position.
	Schemas map[string][]schemaFrom `json:"schemas,omitempty"`
	SavedAt time.Time               `json:"saved_at"`
	// Finished is set when all of the input is in the topic or was refused.
	Finished bool `json:"finished"`
	// Settled is set when each record handed over is in the topic or was refused. Half is then the position of the last
	// record if its delimiter was missing, else 0.
	Settled bool   `json:"settled,omitempty"`
	Half    uint64 `json:"half,omitempty"`
	// Followed reports whether the inputs are one file over its rotations.
	Followed bool `json:"followed,omitempty"`
	// Sent is the position up to which all records of a followed file are in the topic or were refused. It is 0 if unknown.
	Sent uint64 `json:"sent,omitempty"`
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
		read  []input // by this process
		first func() []uint64
		open  func(marks map[int32]resume.Mark) (open, sent uint64)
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
	if err := f.compare(); err != nil {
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

// rebind changes the work of a bookmark of followed files if nothing was sent yet. The list of files stays, because they
// may have been rotated since.
func (f *File) rebind() {
	s := &f.state
	if s.Topic == f.work.Topic && maps.Equal(s.Options, f.work.Options) {
		return
	}
	s.Topic, s.Options, s.Marks = f.work.Topic, f.work.Options, make(map[int32]resume.Mark)
	s.TopicID, s.Partitions, s.Rule, s.Schemas, s.Sent = resume.TopicID{}, 0, "", nil, 0
	for i := range s.Inputs {
		s.Inputs[i].First, s.Inputs[i].Next = 0, 0
	}
}

// compare returns an error if the work differs from the work that was begun.
func (f *File) compare() error {
	s := &f.state
	if s.Topic != f.work.Topic {
		return fmt.Errorf("this input is being sent to topic %s, not %s", s.Topic, f.work.Topic)
	}
	if s.Followed && f.work.Follow == nil {
		return fmt.Errorf("%s was followed over its rotations: go on with --follow", s.Inputs[0].Name)
	}
	if !s.Followed && len(s.Inputs) != len(f.work.Files) {
		return fmt.Errorf("there were %d files when this began, and there are %d", len(s.Inputs), len(f.work.Files))
	}
	for _, name := range slices.Sorted(maps.Keys(union(s.Options, f.work.Options))) {
		before, now := s.Options[name], f.work.Options[name]
		switch {
		case before == now || name == partitionerClass || name == RequestSize && !s.Settled:
		case name == RequestSize:
			s.Options[name] = now
		default:
			return fmt.Errorf("%s was %q when this began, and is %q", name, before, now)
		}
	}
	if f.work.Follow != nil {
		return f.follow()
	}
	for i := range s.Inputs {
		err := s.Inputs[i].check(f.work.Files[i], i == len(s.Inputs)-1, f.work.delimiter())
		if errors.Is(err, errHalf) && s.Settled {
			f.sendWhole()
			err = nil
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func union(a, b map[string]string) map[string]string {
	all := make(map[string]string)
	maps.Copy(all, a)
	maps.Copy(all, b)
	return all
}

// Finished reports whether nothing is left to send.
func (f *File) Finished() bool {
	if !f.state.Finished || f.state.Followed {
		return false
	}
	last := len(f.state.Inputs) - 1
	info, err := os.Stat(f.work.Files[last])
	return err == nil && info.Size() <= f.state.Inputs[last].Bytes
}

// Complete reports whether the last run sent all of its input, and all outcomes were known.
func (f *File) Complete() bool { return f.state.Settled && f.state.Finished }

// Begun reports whether an earlier run sent some of the input.
func (f *File) Begun() bool { return f.begun }

const (
	// partitionerClass is an option that may change, because the input keeps the partitioner with which it was begun.
	partitionerClass = "partitioner.class"
	// RequestSize is another option that may change. But a run that finds records with unknown outcomes keeps the previous
	// size, because lines that are too long get no numbers.
	RequestSize = "max.request.size"
)

// Option returns the value of an option for this run.
func (f *File) Option(name string) string { return f.state.Options[name] }

// Partitioner returns the partitioning rule of the input, and the partitioner with which the input was begun. The rule is
// "" if the bookmark is from an older version.
func (f *File) Partitioner() (rule, class string) {
	return f.state.Rule, f.state.Options[partitionerClass]
}

// ConfirmRule sets the rule of a bookmark from an older version, once no record in the log is left to contradict it.
func (f *File) ConfirmRule(rule string) {
	f.writing.Lock()
	defer f.writing.Unlock()
	f.state.Rule = rule
}

// Marks returns the saved marks.
func (f *File) Marks() resume.Marks {
	s := &f.state
	topic := resume.TopicMarks{ID: s.TopicID, Partitions: s.Partitions, Rule: s.Rule, Of: s.Marks}
	return resume.Marks{Topics: map[string]resume.TopicMarks{s.Topic: topic}, At: s.SavedAt, OwnTimestamps: f.work.OwnTimestamps}
}

// First returns the position of each input's first line, as far as known.
func (f *File) First() (first []uint64) {
	if f.shift > 0 {
		return []uint64{f.state.Inputs[0].Next}
	}
	for _, in := range f.state.Inputs {
		if in.First == 0 {
			break
		}
		first = append(first, in.First)
	}
	return first
}

// Number sets the function that returns the positions of first lines. It is called at each save.
func (f *File) Number(first func() []uint64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.mu.first = first
}

// Read records the text read from a file. file is the index of the file, and an empty p means its end. The end is saved
// before Read returns, because the last record may be sent then even if its delimiter is missing.
func (f *File) Read(file int, p []byte) {
	if len(p) == 0 {
		f.ended(file)
		return
	}
	if f.noteRead(file, p) { // a file must be identified before it is sent: it may be cut off or deleted
		f.writeOrFail()
	}
}

// noteRead records the text read. It reports whether this is the beginning of a file that followed another one.
func (f *File) noteRead(file int, p []byte) (begins bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.follower == nil {
		f.mu.read[file].Add(p)
		return false
	}
	in := &f.mu.read[len(f.mu.read)-1]
	if in.Bytes == 0 {
		in.Since, in.Led, begins = f.follower.Since(), f.follower.Led(), len(f.mu.read) > 1
	}
	in.Sum = f.follower.Sum() // it also covers skipped NULs
	return begins
}

func (f *File) ended(file int) {
	f.mu.Lock()
	if f.follower != nil {
		file = len(f.mu.read) - 1
		f.mu.read = append(f.mu.read, input{})
	}
	f.mu.read[file].End = f.mu.read[file].Bytes
	f.mu.Unlock()
	f.writeOrFail() // the position of the next file must be saved before it is sent
}

func (f *File) writeOrFail() {
	f.writing.Lock()
	defer f.writing.Unlock()
	if err := f.write(); err != nil && f.follower != nil {
		f.follower.Fail(fmt.Errorf("the bookmark cannot be written: %w", err))
	} // the next Save returns the error
}

// Save saves the marks. It is the save function for resume.NewLedger.
func (f *File) Save(marks resume.Marks) error {
	f.writing.Lock()
	defer f.writing.Unlock()
	s := &f.state
	topic := marks.Topics[s.Topic]
	s.TopicID, s.Partitions, s.Marks, s.SavedAt = topic.ID, topic.Partitions, topic.Of, marks.At
	if !f.begun { // otherwise the rule is saved already, or is a guess until ConfirmRule
		s.Rule = topic.Rule
	}
	s.Finished, s.Settled, s.Half = false, false, 0
	if s.Followed {
		f.leaveOut()
	}
	return f.write()
}

// End records that all records handed over have outcomes. finished reports whether nothing is left to send. half is the
// position of the last record if its delimiter is missing, else 0.
func (f *File) End(finished bool, half uint64) error {
	f.writing.Lock()
	defer f.writing.Unlock()
	f.state.Finished, f.state.Settled, f.state.Half = finished, true, half
	return f.write()
}

// errClosed is the error of a reader that continues after the end of its run.
var errClosed = errors.New("the bookmark was closed")

// write replaces the file.
func (f *File) write() error {
	if f.closed {
		return errClosed
	}
	f.mu.Lock()
	for i, read := range f.mu.read {
		i += f.shift
		if i == len(f.state.Inputs) && read.Bytes > 0 {
			f.state.Inputs = append(f.state.Inputs, input{Name: f.work.Files[0]})
		}
		if i < 0 || i >= len(f.state.Inputs) {
			continue
		}
		if in := &f.state.Inputs[i]; read.Bytes >= in.Bytes {
			in.Sum, in.End = read.Sum, max(in.End, read.End)
			if !read.Since.IsZero() {
				in.Since, in.Led = read.Since, read.Led
			}
		}
	}
	if f.mu.first != nil {
		for i, first := range f.mu.first() {
			if i += f.shift; i >= 0 && i < len(f.state.Inputs) {
				f.state.Inputs[i].First = first
			}
		}
	}
	f.mu.Unlock()
	text, err := json.Marshal(&f.state)
	if err != nil {
		return err
	}
	next := f.path + ".next"
	if err := writeSynced(next, append(text, '\n')); err != nil {
		return err
	}
	if err := os.Rename(next, f.path); err != nil {
		return err
	}
	return journal.SyncDir(filepath.Dir(f.path))
}

func writeSynced(path string, text []byte) error {
	file, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = file.Write(text)
	return errors.Join(err, file.Sync(), file.Close())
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
