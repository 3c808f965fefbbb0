package topiccopy

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/fetch"
)

// reading is the part of a Job that changes with each group.
type reading struct {
	reader   *fetch.Reader
	byStream map[*fetch.Stream]*topicCopy
	joining  chan *topicCopy // nil unless topics can join

	pieces  []fetch.Piece // what is left of the reader's last ones
	records []omnibus.Record
	// passed is the number of offsets in the last group. They count as done when the caller has taken its records.
	passed int64
	// bad is the record before which the last group has ended. The next call of Next returns it.
	bad *BadRecordError
	// trackedAt is when the topics have last noted that they have caught up.
	trackedAt time.Time
}

// Group is some records of one topic.
type Group struct {
	// Records may be empty, and then the other fields are too.
	Records []omnibus.Record
	// State has just passed them. It is saved under StateName.
	State     *State
	StateName string
}

// BadRecordError is a record that cannot be copied for a fault of its own. Skip or Stop must follow.
type BadRecordError struct {
	// Record is valid until the next call of Next.
	Record omnibus.Record
	// LacksContent is set if the record was too large to read.
	LacksContent bool
	Err          error
}

// Error does not name the record.
func (e *BadRecordError) Error() string { return e.Err.Error() }

// Unwrap returns the cause.
func (e *BadRecordError) Unwrap() error { return e.Err }

// Next returns the next records, and moves their topic's state past them. They are valid until the next call. check may reject a record
// as bad input. The error is a *BadRecordError, that of ctx, or io.EOF when each topic has ended or failed.
func (j *Job) Next(ctx context.Context, check func(*omnibus.Record) error) (Group, error) {
	if j.bad != nil {
		return Group{}, j.bad
	}
	clear(j.records) // they point into responses
	j.records = j.records[:0]
	j.done.Add(j.passed)
	j.passed = 0

	if len(j.pieces) == 0 {
		if err := j.fetchPieces(ctx); err != nil || len(j.pieces) == 0 {
			return Group{}, err
		}
	}

	c := j.byStream[j.pieces[0].Stream]
	c.headers = c.headers[:0]
	err := j.fillGroup(ctx, c, check)

	if bad, isBad := errors.AsType[*BadRecordError](err); isBad {
		j.bad = bad
	} else if ctx.Err() != nil && err != nil {
		c.drop()
	} else if err != nil {
		j.fail(c.target, err)
		c.drop()
	}
	return Group{Records: j.records, State: c.state, StateName: c.stateName}, nil
}

// Skip passes the bad record that Next has just reported.
func (j *Job) Skip() {
	j.bad = nil
	piece := &j.pieces[0]
	j.byStream[piece.Stream].skipFirst(piece)
}

// Stop leaves the topic of the bad record that Next has just reported to a later run.
func (j *Job) Stop() {
	j.bad = nil
	j.byStream[j.pieces[0].Stream].drop()
}

// SetPaused stops or continues the requests for the source of a target.
func (j *Job) SetPaused(target string, isPaused bool) {
	for _, c := range j.topics {
		if c.target == target && c.stream != nil {
			c.stream.SetPaused(isPaused)
		}
	}
}

func (c *topicCopy) drop() {
	c.isDropped = true
	c.state.IsAtEnd = false
	c.stream.Drop()
}

func (j *Job) fetchPieces(ctx context.Context) (err error) {
	j.beginJoined()
	j.dropFailed()

	if j.pieces, err = j.reader.Next(ctx); err != nil {
		return err
	}

	if time.Since(j.trackedAt) >= time.Second {
		j.trackedAt = time.Now()
		for _, c := range j.byStream {
			c.trackEnd()
			c.trackCatchingUp()
		}
	}
	return nil
}

// dropFailed stops the reading of topics that another goroutine has failed.
func (j *Job) dropFailed() {
	for _, target := range j.watched.takeDropped() {
		for _, c := range j.byStream {
			if c.target == target {
				c.drop()
			}
		}
	}
}

// fillGroup takes records from the next pieces of one topic, until these are used up or the group is full.
func (j *Job) fillGroup(ctx context.Context, c *topicCopy, check func(*omnibus.Record) error) error {
	for ; len(j.pieces) > 0 && j.pieces[0].Stream == c.stream; j.pieces = j.pieces[1:] {
		piece := &j.pieces[0]
		if c.isDropped {
			continue
		}
		if piece.Err == io.EOF { // a connection's own EOF is wrapped
			c.markEnd()
			continue
		}
		if err := c.checkPiece(ctx, piece); err != nil {
			return err
		}

		if len(piece.Records) > 0 {
			c.noteCodec(piece.Records[0])
		}

		for len(piece.Records) > 0 {
			if len(j.records) == j.config.GroupMax {
				return nil
			}
			if err := c.takeRecord(ctx, piece, check); err != nil {
				return err
			}
		}

		c.moveTo(piece.Partition, piece.Next)
		j.passed += piece.Next.Offset - piece.From
	}
	return nil
}

// checkPiece returns an error if the position must not enter a piece.
func (c *topicCopy) checkPiece(ctx context.Context, piece *fetch.Piece) error {
	switch {
	case errors.Is(piece.Err, fetch.ErrReplaced):
		return c.sourceError(c.explainDoubt(piece.Err, replacedSourceRemedy))
	case piece.Err != nil:
		return c.sourceError(piece.Err)
	}

	if partitions := int(piece.Partition) + 1; partitions > len(c.state.Positions) {
		if err := c.checkTargetPartitions(ctx, partitions); err != nil {
			return err
		}
		if err := c.growPositions(partitions); err != nil {
			return cli.Fatal(err)
		}
	}

	if piece.HasGap {
		if err := c.checkGap(piece); err != nil {
			return err
		}
	}
	if piece.IsTooLarge {
		record := omnibus.Record{Topic: c.target, Tag: c.tagOf(piece.Partition, piece.Next.Offset-1)}
		return &BadRecordError{Record: record, LacksContent: true, Err: fmt.Errorf("%w: %w", omnibus.ErrRecordTooLarge, fetch.ErrTooLarge)}
	}
	return nil
}
