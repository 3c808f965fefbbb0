package produce

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"math"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/topiccopy"
)

// copyOutput gives the records of a copy to its sink, with or without their position. Its errors carry the exit code.
type copyOutput interface {
	// groupMax returns how many records send should get at once.
	groupMax() int
	// lastState returns the state of the last run, or nil.
	lastState(ctx context.Context) (*topiccopy.State, error)
	// begin gets the state that changes from now on.
	begin(ctx context.Context, state *topiccopy.State) error
	// send gets the records that the state has passed since its last call, and reports whether to continue.
	send(ctx context.Context, records []omnibus.Record) bool
	// end is called when the reading ends, unless send has ended it.
	end()

	// count returns the number of records that the sink has got.
	count() uint64
	losses() *lossNote
}

// unsavedCopy is the output of a copy that no other run continues.
type unsavedCopy struct {
	to     recordSink
	ledger *ledger
	sent   uint64
	lost   lossNote
}

// groupMax keeps a group within the processor's first cache.
func (*unsavedCopy) groupMax() int { return 64 }

func (*unsavedCopy) lastState(context.Context) (*topiccopy.State, error) { return nil, nil }
func (*unsavedCopy) begin(context.Context, *topiccopy.State) error       { return nil }
func (*unsavedCopy) end()                                                {}
func (u *unsavedCopy) count() uint64                                     { return u.sent }
func (u *unsavedCopy) losses() *lossNote                                 { return &u.lost }

func (u *unsavedCopy) send(ctx context.Context, records []omnibus.Record) bool {
	for i := range records {
		u.sent++
		if !u.to.send(ctx, &records[i]) || u.ledger.stop.Load() {
			return false
		}
	}
	return true
}

// copyNoteName is the name of the note that has a topiccopy.State.
const copyNoteName = "omnibus copy"

// loneNoteInterval limits how often positions are saved while they pass no record, as in a long run of aborted transactions.
const loneNoteInterval = time.Second

// copyStallWarning is for a copy whose reading has ended.
const copyStallWarning = "records wait in the journal for the target; after an interrupt, the next run sends them"

// savedCopy is the output of copy --resume.
type savedCopy struct {
	to     *positionSink
	state  *topiccopy.State
	stored uint64

	note, savedNote []byte
	savedAt         time.Time
}

func (s *savedCopy) groupMax() int     { return cmp.Or(s.to.limiter.maxBurstRecords(), math.MaxInt) }
func (s *savedCopy) count() uint64     { return s.stored }
func (s *savedCopy) losses() *lossNote { return &s.to.losses }

func (s *savedCopy) lastState(ctx context.Context) (state *topiccopy.State, err error) {
	if err := s.to.openJournal(ctx); err != nil {
		return nil, err
	}

	note, found, err := s.to.note(ctx, copyNoteName)
	if found {
		s.savedNote = note
		state, err = topiccopy.ParseState(note, s.to.lastRun())
	}
	if err != nil {
		return nil, cli.Fatal(fmt.Errorf("%s: %w", s.to.queue.Dir, err))
	}
	return state, nil
}

func (s *savedCopy) begin(ctx context.Context, state *topiccopy.State) error {
	s.state = state
	if err := s.save(ctx, nil); err != nil {
		return cli.Fatal(err)
	}
	return nil
}

func (s *savedCopy) send(ctx context.Context, records []omnibus.Record) bool {
	if len(records) == 0 && time.Since(s.savedAt) < loneNoteInterval {
		return true
	}
	return s.saveOrFail(ctx, records)
}

func (s *savedCopy) end() { s.saveOrFail(s.to.grace, nil) }

// saveOrFail reports whether to continue. An error makes the run a failure, unless it was interrupted.
func (s *savedCopy) saveOrFail(ctx context.Context, records []omnibus.Record) bool {
	err := s.save(ctx, records)
	if err != nil && ctx.Err() == nil {
		s.to.fail("gave up: " + unwrapRecordError(err).Error())
	}
	return err == nil
}

// save stores the state together with the records that it has just passed.
func (s *savedCopy) save(ctx context.Context, records []omnibus.Record) error {
	s.note = s.state.Append(s.note[:0])
	position := omnibus.JournalNote{Name: copyNoteName, Value: s.note}

	if len(records) > 0 {
		if err := s.to.store(ctx, records, position, s.to.ledger.errors.origin); err != nil {
			return err
		}
	} else if !bytes.Equal(s.note, s.savedNote) {
		if err := s.to.savePosition(ctx, position); err != nil {
			return fmt.Errorf("%s: %w", s.to.queue.Dir, err)
		}
	}

	s.stored += uint64(len(records))
	s.savedNote = append(s.savedNote[:0], s.note...)
	s.savedAt = time.Now()
	return nil
}
