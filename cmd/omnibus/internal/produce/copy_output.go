package produce

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/topiccopy"
	"github.com/omnibus-kafka/omnibus/internal/idempotence"
)

// copyOutput gives the records of a copy to its sink, with or without their position. Its errors carry the exit code.
type copyOutput interface {
	// groupMax returns how many records send should get at once.
	groupMax() int
	// open makes the states of earlier runs available.
	open(ctx context.Context) error
	loadState(name string) (*topiccopy.State, error)
	// begin is called when the job is planned.
	begin(ctx context.Context, job *topiccopy.Job) error
	// send gets each result of the job's Next, and reports whether to continue.
	send(ctx context.Context, group topiccopy.Group) bool
	// end is called when the reading ends, unless send has ended it.
	end()

	// count returns the number of records that the sink has got.
	count() uint64
	losses() *lossNote
	// waiting returns the number of records that a journal has for the targets, and the targets in doubt. It may be called concurrently.
	waiting() int64
	doubts() map[string]error
}

// unsavedCopy is the output of a copy that no other run continues.
type unsavedCopy struct {
	to     recordSink
	ledger *ledger
	// stateDir is the folder of --resume in a dry run.
	stateDir string

	states *inspectedStates
	sent   uint64
	lost   lossNote
}

// groupMax keeps a group within the processor's first cache.
func (*unsavedCopy) groupMax() int { return 64 }

func (u *unsavedCopy) open(context.Context) (err error) {
	u.states, err = inspectStates(u.stateDir)
	return err
}

func (u *unsavedCopy) loadState(name string) (*topiccopy.State, error) { return u.states.load(name) }
func (*unsavedCopy) begin(context.Context, *topiccopy.Job) error       { return nil }
func (*unsavedCopy) end()                                              {}
func (u *unsavedCopy) count() uint64                                   { return u.sent }
func (u *unsavedCopy) losses() *lossNote                               { return &u.lost }
func (*unsavedCopy) waiting() int64                                    { return 0 }
func (*unsavedCopy) doubts() map[string]error                          { return nil }

func (u *unsavedCopy) send(ctx context.Context, group topiccopy.Group) bool {
	for i := range group.Records {
		u.sent++
		if !u.to.send(ctx, &group.Records[i]) || u.ledger.stop.Load() {
			return false
		}
	}
	return true
}

// loneNoteInterval limits how often positions are saved that have passed no record, as in a long run of aborted transactions.
const loneNoteInterval = time.Second

// copyStallWarning is for a copy whose reading has ended.
const copyStallWarning = "records wait in the journal for the target; after an interrupt, the next run sends them"

// savedCopy is the output of copy --resume.
type savedCopy struct {
	to *positionSink
	// hasManyTopics is set if one topic must not hold up the reading.
	hasManyTopics bool

	job       *topiccopy.Job
	lastRun   time.Time
	readAhead readAhead
	stored    uint64

	note       []byte
	savedNotes map[string][]byte
	savedAllAt time.Time
	// unsavable has the states that have passed records which the journal lacks.
	unsavable map[string]bool
}

func (s *savedCopy) groupMax() int     { return cmp.Or(s.to.limiter.maxBurstRecords(), math.MaxInt) }
func (s *savedCopy) count() uint64     { return s.stored }
func (s *savedCopy) losses() *lossNote { return &s.to.losses }
func (s *savedCopy) waiting() int64    { return s.to.producer.Stats().JournalRecords }

func (s *savedCopy) doubts() map[string]error { return s.to.queue.source.Doubts() }

func (s *savedCopy) open(ctx context.Context) error {
	if err := s.to.openJournal(ctx); err != nil {
		return err
	}
	s.lastRun = lastRunOf(s.to.queue.source.Log().Checkpoint())
	s.savedNotes = make(map[string][]byte)
	s.unsavable = make(map[string]bool)
	return nil
}

func (s *savedCopy) loadState(name string) (*topiccopy.State, error) {
	note, found, err := s.to.note(context.Background(), name)
	if !found {
		return nil, err
	}
	return topiccopy.ParseState(note, s.lastRun)
}

func (s *savedCopy) begin(ctx context.Context, job *topiccopy.Job) error {
	s.job = job
	s.readAhead.bytesMax = s.to.to.setting("buffer.memory") / 2
	if s.hasManyTopics {
		s.readAhead.setPaused = job.SetPaused
		s.to.waitsForTopic = false
	}

	for name := range job.States() {
		s.savedNotes[name], _, _ = s.to.note(ctx, name) // without it, the note is only saved again
	}
	if err := s.saveAll(ctx); err != nil {
		return cli.Fatal(err)
	}
	return nil
}

func (s *savedCopy) send(ctx context.Context, group topiccopy.Group) bool {
	err := s.store(ctx, group)
	if err == nil && time.Since(s.savedAllAt) >= loneNoteInterval {
		err = s.saveAll(ctx)
	}
	if err == nil {
		s.readAhead.wait(ctx)
	}
	return s.check(ctx, err)
}

func (s *savedCopy) end() { s.check(s.to.grace, s.saveAll(s.to.grace)) }

// check reports whether to continue. An error makes the run a failure, unless it was interrupted.
func (s *savedCopy) check(ctx context.Context, err error) bool {
	if err != nil && ctx.Err() == nil {
		s.to.fail("gave up: " + unwrapRecordError(err).Error())
	}
	return err == nil
}

// store adds the records of a group together with the state that has just passed them.
func (s *savedCopy) store(ctx context.Context, group topiccopy.Group) error {
	if len(group.Records) == 0 || s.unsavable[group.StateName] {
		return nil
	}
	topic := group.Records[0].Topic

	s.note = group.State.Append(s.note[:0])
	delivery, err := s.to.store(ctx, group.Records, omnibus.JournalNote{Name: group.StateName, Value: s.note}, s.to.ledger.errors.origin)
	if s.hasManyTopics && errors.As(err, new(*idempotence.QueryError)) {
		s.unsavable[group.StateName] = true
		s.job.FailTarget(topic, fmt.Errorf("target %s: %w", topic, unwrapRecordError(err)))
		return nil
	}
	if err != nil {
		return err
	}

	s.stored += uint64(len(group.Records))
	s.savedNotes[group.StateName] = append(s.savedNotes[group.StateName][:0], s.note...)
	s.readAhead.add(topic, delivery, journalBytes(group.Records))
	return nil
}

// saveAll saves the states that have changed without a record.
func (s *savedCopy) saveAll(ctx context.Context) error {
	var changed []omnibus.JournalNote
	for name, state := range s.job.States() {
		s.note = state.Append(s.note[:0])
		if !s.unsavable[name] && !bytes.Equal(s.note, s.savedNotes[name]) {
			changed = append(changed, omnibus.JournalNote{Name: name, Value: bytes.Clone(s.note)})
		}
	}
	if err := s.to.savePositions(ctx, changed); err != nil {
		return fmt.Errorf("%s: %w", s.to.queue.Dir, err)
	}

	for _, note := range changed {
		s.savedNotes[note.Name] = note.Value
	}
	s.savedAllAt = time.Now()
	return nil
}
