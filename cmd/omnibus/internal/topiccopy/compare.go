package topiccopy

import (
	"context"
	"encoding/binary"
	"errors"
	"hash/maphash"
	"io"
	"strings"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/fetch"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/translate"
	"github.com/omnibus-kafka/omnibus/internal/timestamp"
)

// comparison reads both topics of a copy, and makes their records comparable.
type comparison struct {
	*topicCopy
	targetSettings map[string]string
	// The offsets of each partition. The source's ends are before its open transactions.
	sourceStarts, sourceEnds []int64
	targetStarts, targetEnds []int64
	comparesTimestamps       bool

	seed    maphash.Seed
	encoded []byte
}

// newComparison lists the offsets of both topics. The target comes first, so that it has no record from after the source's end.
func (c *topicCopy) newComparison(ctx context.Context) (_ *comparison, err error) {
	m := &comparison{topicCopy: c, seed: maphash.MakeSeed()}
	if err := c.growPositions(c.sourceMeta.Partitions()); err != nil {
		return nil, cli.Fatal(err)
	}

	settings, err := c.to.Settings(ctx)
	if err != nil {
		return nil, c.targetError(err)
	}
	m.targetSettings = settings.All
	m.comparesTimestamps = !c.state.RenewsTimestamps && settings.All[timestampType] != "LogAppendTime"

	if m.targetStarts, m.targetEnds, err = offsetsOf(ctx, c.to, c.targetMeta.Partitions()); err != nil {
		return nil, c.targetError(err)
	}
	if m.sourceStarts, m.sourceEnds, err = offsetsOf(ctx, c.from, c.sourceMeta.Partitions()); err != nil {
		return nil, c.sourceError(err)
	}
	return m, nil
}

func offsetsOf(ctx context.Context, topic *fetch.Topic, partitions int) (starts, ends []int64, err error) {
	if starts, err = topic.Starts(ctx, partitions); err != nil {
		return nil, nil, err
	}
	ends, err = topic.StableEnds(ctx, partitions)
	return starts, ends, err
}

// item is a record as it is compared.
type item struct {
	// partition and offset are its place in the topic that it was read from. targetPartition is where it belongs.
	partition, targetPartition int32
	offset                     int64
	timestamp                  time.Time

	// sum covers all that a copy keeps, and key only the key.
	sum, key            uint64
	hasKey, isTombstone bool
}

// items yields the records of one side.
type items struct {
	comparison *comparison
	cursor     *fetch.Cursor
	isSource   bool
	record     omnibus.Record
	item       item
}

// sourceItems returns the source's records in spans, as the target should have them. It must be closed.
func (m *comparison) sourceItems(spans []fetch.Span) *items {
	return &items{comparison: m, cursor: m.job.from.Records(m.sourceMeta, fetch.ReadOptions{Spans: spans}), isSource: true}
}

// targetItems is like sourceItems for the target's records.
func (m *comparison) targetItems(spans []fetch.Span) *items {
	return &items{comparison: m, cursor: m.job.to.Records(m.targetMeta, fetch.ReadOptions{Spans: spans})}
}

// spanOf returns the spans that have some offsets of one partition.
func spanOf(partition int32, from, end int64) []fetch.Span {
	spans := make([]fetch.Span, partition+1)
	spans[partition] = fetch.Between(from, end)
	return spans
}

func (s *items) close() { s.cursor.Close() }

// next returns nil at the end. The item is valid until the next call.
func (s *items) next(ctx context.Context) (*item, error) {
	m := s.comparison
	fetched, err := s.cursor.Next(ctx)
	switch {
	case err == io.EOF: // a connection's own EOF is wrapped
		return nil, nil
	case err != nil && s.isSource:
		return nil, m.sourceError(err)
	case err != nil:
		return nil, m.targetError(err)
	}

	m.headers = m.headers[:0]
	record := &s.record
	if !s.isSource {
		*record = omnibus.Record{Partition: omnibus.At(fetched.Partition), Key: fetched.Key, Value: fetched.Value, Headers: m.convertHeaders(fetched.Headers)}
	} else if err := m.convert(ctx, fetched, record); err != nil && !errors.Is(err, translate.ErrBadRecord) { // that one shows as missing
		return nil, m.errorAt(record.Tag, err)
	}

	s.item = item{partition: fetched.Partition, offset: fetched.Offset, timestamp: fetched.Timestamp, hasKey: record.Key != nil, isTombstone: record.Value == nil}
	s.item.targetPartition, _ = record.Partition.Explicit()
	s.item.key = maphash.Bytes(m.seed, record.Key)
	s.item.sum = m.sumOf(record, &s.item)
	return &s.item, nil
}

// sumOf hashes the hashes of key and value, the headers and the timestamp. Null differs from empty.
func (m *comparison) sumOf(r *omnibus.Record, of *item) uint64 {
	b := binary.LittleEndian.AppendUint64(m.encoded[:0], of.key)
	b = binary.LittleEndian.AppendUint64(b, maphash.Bytes(m.seed, r.Value))
	b = appendFlag(b, of.hasKey)
	b = appendFlag(b, of.isTombstone)

	for _, header := range r.Headers {
		b = appendText(b, header.Key)
		b = appendFlag(b, header.Value == nil)
		b = binary.LittleEndian.AppendUint64(b, maphash.Bytes(m.seed, header.Value))
	}
	if m.comparesTimestamps {
		b = binary.AppendVarint(b, max(of.timestamp.UnixMilli(), timestamp.NoneMillis))
	}

	m.encoded = b
	return maphash.Bytes(m.seed, b)
}

// errKeysMoved means that the records of a partition are spread over the target's.
var errKeysMoved = errors.New("its keys have moved to other partitions")

// position returns the offset up to which a partition of the source was copied.
func (m *comparison) position(partition int32) int64 { return m.state.Positions[partition].Offset }

// isCompacted reports whether a cleaner may have removed records on either side.
func (m *comparison) isCompacted() bool {
	return strings.Contains(m.sourceSettings.All["cleanup.policy"]+m.targetSettings["cleanup.policy"], "compact")
}
