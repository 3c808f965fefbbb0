package topiccopy

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/fetch"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/translate"
	"github.com/omnibus-kafka/omnibus/internal/timestamp"
	"github.com/omnibus-kafka/omnibus/registry"
)

// A record's tag is its partition and its offset in the source.
const (
	tagOffsetBits     = 48
	tagPartitionCount = 1 << (64 - tagOffsetBits)
)

func tagOf(partition int32, offset int64) uint64 {
	return uint64(partition)<<tagOffsetBits | uint64(offset)
}

// LocationOf returns the place in the source of the record with a tag.
func (c *Copy) LocationOf(tag uint64) input.RecordLocation {
	return input.LocationInTopic(c.config.Source.Topic, int32(tag>>tagOffsetBits), tag&(1<<tagOffsetBits-1))
}

// reading is the part of a Copy that changes with each record.
type reading struct {
	reader *fetch.Reader
	pieces []fetch.Piece // what is left of the reader's last ones
	isHeld []bool        // by partition; see hold
	// pending is why the last group has ended early. The next call of Next returns it.
	pending error

	group     []omnibus.Record
	headers   []omnibus.Header // of the group
	sourceKey []byte           // of the last record, before the translation
}

// RecordError says why a record cannot be copied.
type RecordError struct {
	// Record is valid until the next call of Next.
	Record omnibus.Record
	// IsBadInput is set if the fault is the record's own, so that the copy can continue after Skip.
	IsBadInput bool
	// LacksContent is set if the record was too large to read.
	LacksContent bool
	Err          error
}

// Error does not name the record.
func (e *RecordError) Error() string { return e.Err.Error() }

// Unwrap returns the cause.
func (e *RecordError) Unwrap() error { return e.Err }

var errTooLargeToRead = fmt.Errorf("%w: it has more than the %d MiB that a copy decompresses at once", omnibus.ErrRecordTooLarge, fetch.RecordBytesMax>>20)

func (c *Copy) startReading() {
	if c.config.Follow {
		for i := range c.spans {
			c.spans[i].End = fetch.NoEnd
		}
		c.total.Store(-1)
	}

	c.reader = c.from.Read(c.sourceMeta, fetch.ReadOptions{
		Spans: c.spans, Follow: c.config.Follow, OnLoss: c.config.OnLoss, OnTruncation: c.resolveTruncation, OnOpenTransaction: c.reportOpenTransaction,
	})
}

func (c *Copy) reportOpenTransaction(partition int32, offset int64) {
	c.config.Warn(fmt.Sprintf("source %s, partition %d: waiting for the end of the transaction that began at offset %d; "+
		"`omnibus transactions list --open` shows its owner", c.config.Source.Topic, partition, offset))
}

// Next returns the next records, and moves the state past them. There may be none. They are valid until the next call. check may reject
// a record as bad input. The error is io.EOF at the end, and a *RecordError for one record.
func (c *Copy) Next(ctx context.Context, check func(*omnibus.Record) error) ([]omnibus.Record, error) {
	if c.pending != nil {
		return nil, c.pending
	}

	clear(c.group) // they point into responses
	c.group = c.group[:0]
	c.headers = c.headers[:0]

	if len(c.pieces) == 0 {
		if err := c.fetchPieces(ctx); err != nil {
			return nil, err
		}
	}
	c.pending = c.fillGroup(ctx, check)
	return c.group, nil
}

// Skip passes the bad input that Next has just reported.
func (c *Copy) Skip() {
	c.pending = nil

	piece := &c.pieces[0]
	if piece.IsTooLarge {
		piece.IsTooLarge = false
		c.release(piece.Partition)
		c.moveTo(piece.Partition, piece.Next)
		return
	}
	c.release(piece.Partition)
	c.passRecord(piece)
}

func (c *Copy) fetchPieces(ctx context.Context) (err error) {
	c.pieces, err = c.reader.Next(ctx)
	switch {
	case err == nil:
		c.trackCatchingUp()
		return nil
	case errors.Is(err, io.EOF):
		c.markEnd()
		return io.EOF
	case errors.Is(err, fetch.ErrReplaced):
		return c.sourceError(c.explainDoubt(err, replacedSourceRemedy))
	}
	return c.sourceError(err)
}

// markEnd is called when all spans were read.
func (c *Copy) markEnd() {
	c.state.IsAtEnd = true

	for i, end := range c.ends {
		if c.state.Positions[i].Offset < end {
			return
		}
	}
	c.markCaughtUp(c.endsAt)
}

// fillGroup takes records from the pieces until these are used up, or the group is full.
func (c *Copy) fillGroup(ctx context.Context, check func(*omnibus.Record) error) error {
	for len(c.pieces) > 0 {
		piece := &c.pieces[0]
		if err := c.checkPiece(ctx, piece); err != nil {
			return err
		}

		for len(piece.Records) > 0 {
			if len(c.group) == c.config.GroupMax {
				return nil
			}
			if err := c.takeRecord(ctx, piece, check); err != nil {
				return err
			}
		}

		c.moveTo(piece.Partition, piece.Next)
		c.done.Add(piece.Next.Offset - piece.From)
		c.pieces = c.pieces[1:]
	}
	return nil
}

// checkPiece returns an error if the position must not enter a piece.
func (c *Copy) checkPiece(ctx context.Context, piece *fetch.Piece) error {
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
		record := omnibus.Record{Topic: c.config.Target.Topic, Tag: tagOf(piece.Partition, piece.Next.Offset-1)}
		return &RecordError{Record: record, IsBadInput: true, LacksContent: true, Err: errTooLargeToRead}
	}
	return nil
}

// takeRecord passes the first record of a piece, and adds it to the group if it lies in the window.
func (c *Copy) takeRecord(ctx context.Context, piece *fetch.Piece, check func(*omnibus.Record) error) error {
	fetched := piece.Records[0]
	switch {
	case c.window.endsBefore(fetched.Timestamp):
		c.hold(piece.Partition)
	case c.window.beginsAfter(fetched.Timestamp):
	default:
		if err := c.addToGroup(ctx, fetched, check); err != nil {
			return err
		}
		c.release(piece.Partition)
	}

	c.passRecord(piece)
	return nil
}

func (c *Copy) passRecord(piece *fetch.Piece) {
	fetched := piece.Records[0]
	c.moveTo(piece.Partition, fetch.Position{Offset: fetched.Offset + 1, Epoch: fetched.LeaderEpoch})
	piece.Records = piece.Records[1:]
}

// moveTo sets the position of a partition. One that is held only goes back, as after a truncation.
func (c *Copy) moveTo(partition int32, next fetch.Position) {
	position := &c.state.Positions[partition]
	if !c.isHeld[partition] || next.Offset < position.Offset {
		*position = next
	}
}

func (c *Copy) addToGroup(ctx context.Context, fetched *kgo.Record, check func(*omnibus.Record) error) error {
	longer := slices.Grow(c.group, 1)[:len(c.group)+1]
	record := &longer[len(c.group)]

	if err := c.convert(ctx, fetched, record); err != nil {
		return &RecordError{Record: *record, IsBadInput: errors.Is(err, translate.ErrBadRecord), Err: err}
	}
	if err := check(record); err != nil {
		return &RecordError{Record: *record, IsBadInput: true, Err: err}
	}

	c.group = longer
	return nil
}

// convert makes the record for the target. It shares its bytes with the fetched one, and the translation changes them.
func (c *Copy) convert(ctx context.Context, fetched *kgo.Record, record *omnibus.Record) error {
	*record = omnibus.Record{
		Topic: c.config.Target.Topic, Partition: omnibus.At(fetched.Partition), Key: fetched.Key, Value: fetched.Value,
		Tag: tagOf(fetched.Partition, fetched.Offset),
	}
	switch {
	case c.config.renewTimestamps:
	case hasTimestamp(fetched):
		record.Timestamp = fetched.Timestamp
	default:
		record.Timestamp = timestamp.None
	}
	if len(fetched.Headers) > 0 {
		record.Headers = c.convertHeaders(fetched.Headers)
	}

	sourceKey := fetched.Key
	isKeyChanged := false
	if c.translator.NeedsLookAt(record) {
		sourceKey = c.saveKey(fetched.Key)
		if err := c.translate(ctx, record); err != nil {
			return err
		}
		isKeyChanged = !bytes.Equal(sourceKey, record.Key)
	}

	if !c.mustHash(isKeyChanged) {
		return nil
	}
	partition, err := c.hash(ctx, fetched.Partition, sourceKey, record.Key)
	record.Partition = omnibus.At(partition)
	return err
}

func hasTimestamp(fetched *kgo.Record) bool { return fetched.Timestamp.Unix() >= 0 }

func (c *Copy) convertHeaders(fetched []kgo.RecordHeader) []omnibus.Header {
	first := len(c.headers)
	for _, header := range fetched {
		c.headers = append(c.headers, omnibus.Header(header))
	}
	return slices.Clip(c.headers[first:])
}

// saveKey returns a copy of a key, which is valid until the next call.
func (c *Copy) saveKey(key []byte) []byte {
	if len(key) == 0 { // null and empty are hashed differently
		return key
	}
	c.sourceKey = append(c.sourceKey[:0], key...)
	return c.sourceKey
}

// translate replaces the schema ids of a record. A service waits for a registry that does not respond.
func (c *Copy) translate(ctx context.Context, record *omnibus.Record) error {
	for attempt := 0; ; attempt++ {
		err := c.translator.Translate(ctx, record)
		if !c.config.Follow || !errors.Is(err, registry.ErrUnreachable) || ctx.Err() != nil {
			return err
		}
		if attempt == 0 {
			c.config.Warn("reading is paused: " + err.Error())
		}
	}
}
