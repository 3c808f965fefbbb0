package topiccopy

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/fetch"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/translate"
	"github.com/omnibus-kafka/omnibus/internal/timestamp"
	"github.com/omnibus-kafka/omnibus/registry"
)

func (c *topicCopy) tagOf(partition int32, offset int64) uint64 {
	return c.tags[partition] | uint64(offset)
}

// errorAt says which record an error is about.
func (c *topicCopy) errorAt(tag uint64, err error) error {
	return cli.Fatal(fmt.Errorf("%s: %w", c.job.LocationOf(tag), err))
}

func (c *topicCopy) readOptions() fetch.ReadOptions {
	return fetch.ReadOptions{
		Spans: c.spans, Follow: c.config.Follow, OnLoss: c.config.OnLoss, OnTruncation: c.resolveTruncation, OnOpenTransaction: c.reportOpenTransaction,
		OnGrowth: func(offsets int64) { c.job.total.Add(offsets) },
	}
}

func (c *topicCopy) reportOpenTransaction(partition int32, offset int64) {
	c.config.Warn(fmt.Sprintf("source %s, partition %d: waiting for the end of the transaction that began at offset %d; "+
		"`omnibus transactions list --open` shows its owner", c.source, partition, offset))
}

// markEnd is called when all spans were read.
func (c *topicCopy) markEnd() {
	c.state.IsAtEnd = true
	if c.hasPassedEnds() {
		c.markCaughtUp(c.endsAt)
	}
}

// trackEnd takes the place of markEnd in a followed copy, whose spans do not end.
func (c *topicCopy) trackEnd() {
	if !c.isDropped && c.hasPassedEnds() {
		c.state.IsAtEnd = true
	}
}

// hasPassedEnds reports whether the positions have passed all that the source had when the run began.
func (c *topicCopy) hasPassedEnds() bool {
	for i, end := range c.ends {
		if c.state.Positions[i].Offset < end {
			return false
		}
	}
	return true
}

// takeRecord passes the first record of a piece, and adds it to the group if it lies in the window.
func (c *topicCopy) takeRecord(ctx context.Context, piece *fetch.Piece, check func(*omnibus.Record) error) error {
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

// skipFirst passes the first record of a piece, or the offsets that were too large to read.
func (c *topicCopy) skipFirst(piece *fetch.Piece) {
	c.release(piece.Partition)
	if piece.IsTooLarge {
		piece.IsTooLarge = false
		return
	}
	c.passRecord(piece)
}

func (c *topicCopy) passRecord(piece *fetch.Piece) {
	fetched := piece.Records[0]
	c.moveTo(piece.Partition, fetch.Position{Offset: fetched.Offset + 1, Epoch: fetched.LeaderEpoch})
	piece.Records = piece.Records[1:]
}

// moveTo sets the position of a partition. One that is held only goes back, as after a truncation.
func (c *topicCopy) moveTo(partition int32, next fetch.Position) {
	position := &c.state.Positions[partition]
	if !c.isHeld[partition] || next.Offset < position.Offset {
		*position = next
	}
}

func (c *topicCopy) addToGroup(ctx context.Context, fetched *kgo.Record, check func(*omnibus.Record) error) error {
	group := c.job.records
	longer := slices.Grow(group, 1)[:len(group)+1]
	record := &longer[len(group)]

	err := c.convert(ctx, fetched, record)
	if err != nil && !errors.Is(err, translate.ErrBadRecord) {
		return c.errorAt(record.Tag, err)
	}
	if err == nil {
		err = check(record)
	}
	if err != nil {
		return &BadRecordError{Record: *record, Err: err}
	}

	c.job.records = longer
	return nil
}

// convert makes the record for the target. It shares its bytes with the fetched one, and the translation changes them.
func (c *topicCopy) convert(ctx context.Context, fetched *kgo.Record, record *omnibus.Record) error {
	*record = omnibus.Record{
		Topic: c.target, Partition: omnibus.At(fetched.Partition), Key: fetched.Key, Value: fetched.Value,
		Tag: c.tagOf(fetched.Partition, fetched.Offset),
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

func (c *topicCopy) convertHeaders(fetched []kgo.RecordHeader) []omnibus.Header {
	first := len(c.headers)
	for _, header := range fetched {
		c.headers = append(c.headers, omnibus.Header(header))
	}
	return slices.Clip(c.headers[first:])
}

// saveKey returns a copy of a key, which is valid until the next call.
func (c *topicCopy) saveKey(key []byte) []byte {
	if len(key) == 0 { // null and empty are hashed differently
		return key
	}
	c.sourceKey = append(c.sourceKey[:0], key...)
	return c.sourceKey
}

// translate replaces the schema ids of a record. A service waits for a registry that does not respond.
func (c *topicCopy) translate(ctx context.Context, record *omnibus.Record) error {
	err := c.translator.Translate(ctx, record)
	if err == nil || !c.config.Follow {
		return err
	}

	defer c.job.registryErrs.Delete(c)
	for errors.Is(err, registry.ErrUnreachable) && ctx.Err() == nil {
		c.job.registryErrs.Store(c, err)
		err = c.translator.Translate(ctx, record)
	}
	return err
}
