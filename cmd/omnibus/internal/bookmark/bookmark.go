// Package bookmark saves the progress of `omnibus produce --resume` in a small file beside the input:
//
//	{"format":"omnibus bookmark","version":1,"topic":"orders","partitions":6,"inputs":[{"name":"orders.ndjson",…}],"marks":{"0":{…}},…}
//
// Package checkpoint defines the checkpoints. The file also describes the job that the checkpoints are for: the topic, the options that
// make records of the input, and a checksum of the text read. Using checkpoints for another text would lose records or send them
// twice.
//
// Progress belongs to a file, which is recognized by its text. So the list of files may change between runs: see plan.go.
//
// For a file that is followed over its rotations (package tail), the bookmark lists each file that may have to be read
// again.
//
// The file is always replaced as a whole, so that a crash leaves either the old or the new version. Only one process at a
// time can open it.
package bookmark

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/gofrs/flock"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// Ending is added to the name of an input to get the name of its bookmark.
const (
	Suffix     = ".omnibus"
	lockSuffix = Suffix + ".lock"
	nextSuffix = ".next" // of a bookmark that is being written
)

// HasName reports whether a path has the default name of a bookmark, or of a file beside one.
func HasName(path string) bool {
	return strings.HasSuffix(strings.TrimSuffix(path, nextSuffix), Suffix) || strings.HasSuffix(path, lockSuffix)
}

// MayBeginWith reports whether the first bytes of a file may be those of a bookmark, also of one that is being written.
func MayBeginWith(head []byte) bool {
	const beginning = `{"format":"` + format + `"`
	return strings.HasPrefix(beginning, string(head[:min(len(head), len(beginning))]))
}

// ResendAdvice returns the advice for sending the whole input again.
func ResendAdvice(path string) string {
	return fmt.Sprintf("to send the whole input again, including what is already in the topic, delete %s or use another bookmark with --resume=FILE", path)
}

// File is an open bookmark. Checkpoint and Finished may only be called before the input is read.
type File struct {
	path     string
	lock     *flock.Flock
	lockInfo os.FileInfo // nil if unknown
	work     Job
	begun    bool // an earlier run sent some of the input

	listed    []*argumentFile // as they were at the start
	losses    []tail.DataLoss // found at the start
	completes bool
	badLine   uint64 // see RecordBadLine

	writing sync.Mutex
	state   state
	written time.Time
	closed  bool
	// shift is the index in state of the first file that this process reads. It becomes negative when that file is removed
	// from state.
	shift    int
	follower *tail.Follower

	mu struct { // mu is not held while the file is written, so that reading the input continues
		sync.Mutex
		read      []inputFile // by this process
		first     func() []uint64
		preambles func() preambles
		sent      func(marks map[int32]checkpoint.PartitionCheckpoint) uint64
		unended   []string // see UnterminatedFiles
	}
}

// lockTimeout is how long a killed process may take to exit.
const lockTimeout = 2 * time.Second

// Open opens the bookmark at path, or creates it. Its errors explain why the job cannot continue from there.
func Open(ctx context.Context, path string, work Job) (*File, error) {
	if len(work.Files) > 0 && exists(filepath.Dir(work.Files[0])) { // the folder of a followed file is its writer's to create
		if err := sysfile.MakeDir(filepath.Dir(path)); err != nil {
			return nil, fmt.Errorf("create the bookmark's folder: %w: choose another location with --resume=FILE", err)
		}
	}
	f := &File{path: path, work: work, lock: flock.New(path + ".lock")}
	patience, cancel := context.WithTimeout(ctx, lockTimeout)
	defer cancel()
	locked, err := f.lock.TryLockContext(patience, lockTimeout/50)
	switch {
	case ctx.Err() != nil:
		return nil, context.Cause(ctx)
	case err != nil && patience.Err() == nil:
		return nil, fmt.Errorf("lock the bookmark: %w: choose another location with --resume=FILE", err)
	case !locked:
		return nil, fmt.Errorf("%s is in use: another omnibus produce is sending the same input", path)
	}
	f.lockInfo, _ = sysfile.Stat(f.lock.Path())
	if err := f.load(); err != nil {
		return nil, errors.Join(err, f.lock.Unlock())
	}
	return f, nil
}

func (f *File) load() error {
	for _, name := range f.work.Files { // a pattern such as e/* includes them
		if strings.HasSuffix(name, Suffix) || strings.HasSuffix(name, lockSuffix) {
			return fmt.Errorf("%s is a bookmark: remove it from the input files, or store it elsewhere with --resume=FILE", name)
		}
	}
	s := &f.state
	if err := s.read(f.path); err != nil {
		if f.warnOfRotatedBookmark(); errors.Is(err, os.ErrNotExist) {
			f.warnOfUnusedBookmark()
			return f.initState()
		}
		return err
	}
	// A run that was killed while it replaced the file may have left that undone. A power failure would then bring the older one back.
	if err := sysfile.SyncDir(filepath.Dir(f.path)); err != nil {
		return err
	}
	f.warnIfCopied()
	f.checkDeadLetters()
	switch f.begun = s.mayHaveSent(); {
	case f.begun:
	case s.Followed && f.work.Follow != nil:
		f.updateJobIfUnsent()
	case s.Lettered && f.work.Follow == nil && f.resume() == nil: // a dead letter is progress too, but not for another job
		return nil
	default:
		f.warnOfChangedInputs()
		return f.initState()
	}
	return f.resume()
}

// warnIfCopied warns if the bookmark is not the file that was written. It cannot know what its original has sent since.
func (f *File) warnIfCopied() {
	if created := sysfile.CreationTime(f.path); !created.IsZero() && !f.state.Created.IsZero() && !created.Equal(f.state.Created) {
		f.work.Notify(fmt.Sprintf("the bookmark %s was copied or restored: if its original was used after %s, lines may be duplicated; "+
			"if you return to the original, it cannot know what this copy has sent",
			f.path, f.state.Created.Format(time.RFC3339)))
	}
}

// warnOfRotatedBookmark names a file like app.log.omnibus.1, which logrotate leaves if its pattern matches the bookmark.
func (f *File) warnOfRotatedBookmark() {
	entries, _ := os.ReadDir(filepath.Dir(f.path))
	for _, entry := range entries {
		if strings.HasPrefix(entry.Name(), filepath.Base(f.path)) && strings.HasSuffix(f.path, Suffix) && tail.IsCopyName(entry.Name(), f.path, false) {
			f.work.Notify(fmt.Sprintf("the bookmark %s may have been rotated to %s: without it, unsent lines of rotated files are left out, "+
				"and others may be sent twice; keep it in another folder with --resume=FILE", f.path, entry.Name()))
			return
		}
	}
}

// checkLock returns an error if the lock file was deleted and created again. A second process may then have the lock too.
func (f *File) checkLock() error {
	if now, err := sysfile.Stat(f.lock.Path()); err == nil && f.lockInfo != nil && !os.SameFile(f.lockInfo, now) {
		return fmt.Errorf("%s was replaced while it was locked: if another command has used the bookmark, lines may be duplicated", f.lock.Path())
	}
	return nil
}

// warnOfChangedInputs names the files whose text is gone since a run that stopped before it sent anything. They may have been corrected,
// or rotated.
func (f *File) warnOfChangedInputs() {
	for _, in := range f.state.Inputs {
		if !f.state.Finished && in.Bytes > 0 && in.checkUnchanged(in.Name, f.work.delimiter()) != nil {
			f.work.Notify(in.Name + " is missing or has changed since the last run, which sent none of it: if it was rotated, send the old file too")
		} else if info, err := sysfile.Stat(in.Name); err == nil && in.Listed.Inode != 0 && !in.isSameInode(info, sysfile.CreationTime(in.Name)) {
			f.work.Notify(in.Name + " was replaced since the last run: if the old file has got records, they are not sent")
		}
	}
}

// resume continues the job that was begun, or returns why it cannot.
func (f *File) resume() error {
	err := f.checkSameJob()
	switch {
	case err != nil:
	case f.work.Follow == nil:
		return f.planInputs()
	default:
		if err := f.convertToFollowMode(); err != nil {
			return err
		}
		err = f.startFollower()
	}
	if err == nil || errors.Is(err, tail.ErrRotating) { // nothing is wrong with the bookmark
		return err
	}
	return fmt.Errorf("%w; %s", err, ResendAdvice(f.path))
}

// convertToFollowMode prepares a bookmark that was not followed so far: the file must be its only input.
func (f *File) convertToFollowMode() error {
	s := &f.state
	if s.Followed {
		return nil
	}
	if len(s.Inputs) != 1 || len(s.Earlier) > 0 || s.Start > s.Inputs[0].First {
		if err := f.planInputs(); err != nil {
			return err
		}
	}
	if len(s.Inputs) > 1 {
		return fmt.Errorf("the last run with %s did not finish: run it again without --follow first", f.path)
	}
	s.Inputs[0].Complete, s.Inputs[0].Lines = false, 0
	inventory := tail.NewInventory(s.Inventory, f.work.Notify) // the follower must not report the other files of the list as unsent
	for _, in := range s.Earlier {
		inventory.Record(tail.ReadText{Fingerprint: in.Fingerprint, Modified: in.Modified})
	}
	s.Inventory = inventory.State()
	return nil
}

// initState creates the state of new job.
func (f *File) initState() error {
	f.state = state{
		Format: format, Version: formatVersion, OldestReader: 1, Topic: f.work.Topic, Options: f.work.Options, Marks: make(map[int32]checkpoint.PartitionCheckpoint),
		LettersFrom: f.work.deadLetterFileSize(), Inventory: f.state.Inventory, Empty: f.state.Empty,
	}
	if f.completes = false; f.work.Follow == nil {
		return f.planInputs()
	}
	if err := f.chooseFirstInput(); err != nil {
		return err
	}
	if err := f.startFollower(); err != nil {
		return err
	}
	return f.write()
}

// Close releases the bookmark for other processes. It does not remove the lock file, because another process may have
// locked it already.
func (f *File) Close() error {
	f.writing.Lock()
	defer f.writing.Unlock()
	err := f.saveUnsentText()
	f.closed = true
	return errors.Join(err, f.lock.Unlock())
}
