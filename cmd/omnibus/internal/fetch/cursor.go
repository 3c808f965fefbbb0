package fetch

import (
	"context"
	"fmt"
	"io"
	"math"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Cursor returns the committed records of one topic, one at a time.
type Cursor struct {
	reader  *Reader
	pieces  []Piece
	records []*kgo.Record // of the current piece
}

// cursorBytesMax limits a cursor's responses, so that several can be open at once.
const cursorBytesMax = 1 << 20

// Records returns a cursor for the topic that meta describes. It must be closed.
func (c *Cluster) Records(meta Metadata, options ReadOptions) *Cursor {
	reader := c.NewReader(cursorBytesMax)
	reader.Add(meta, options)
	return &Cursor{reader: reader}
}

// RecordsBetween is Records for some offsets of one partition.
func (c *Cluster) RecordsBetween(meta Metadata, partition int32, from, end int64) *Cursor {
	spans := make([]Span, partition+1)
	spans[partition] = Between(from, end)
	return c.Records(meta, ReadOptions{Spans: spans})
}

// Close ends the requests.
func (c *Cursor) Close() { c.reader.Close() }

// Next returns the next record, which is valid until the next call. The error is io.EOF at the end.
func (c *Cursor) Next(ctx context.Context) (*kgo.Record, error) {
	for len(c.records) == 0 {
		if err := c.nextPiece(ctx); err != nil {
			return nil, err
		}
	}

	record := c.records[0]
	c.records = c.records[1:]
	return record, nil
}

func (c *Cursor) nextPiece(ctx context.Context) (err error) {
	for len(c.pieces) == 0 {
		if c.pieces, err = c.reader.Next(ctx); err != nil {
			return err
		}
	}

	piece := &c.pieces[0]
	c.pieces = c.pieces[1:]
	c.records = piece.Records
	return piece.Failure()
}

// Failure returns why a reader that leaves nothing out cannot pass the piece, or nil.
func (p *Piece) Failure() error {
	if p.IsTooLarge {
		return fmt.Errorf("partition %d, offset %d: %w", p.Partition, p.Next.Offset-1, ErrTooLarge)
	}
	return p.Err
}

// OffsetOfLast returns the offset from which a span of a partition has n committed records, and how many it has from there. These are
// fewer if the whole span has fewer. Markers, aborted and compacted records take offsets too, so it reads from further and further back.
func (c *Cluster) OffsetOfLast(ctx context.Context, meta Metadata, partition int32, span Span, n int64) (offset, count int64, err error) {
	first := span.From.Offset
	for back := n; ; back *= 4 {
		offset = max(first, span.End-back)
		if count, _, err = c.countRecords(ctx, meta, partition, Between(offset, span.End), math.MaxInt64); err != nil {
			return 0, 0, err
		}

		if count > n {
			_, offset, err = c.countRecords(ctx, meta, partition, Between(offset, span.End), count-n)
			return offset, n, err
		}
		if count == n || offset == first {
			return offset, count, nil
		}
	}
}

// CountRecords returns the number of committed records in a span of a partition.
func (c *Cluster) CountRecords(ctx context.Context, meta Metadata, partition int32, span Span) (int64, error) {
	count, _, err := c.countRecords(ctx, meta, partition, span, math.MaxInt64)
	return count, err
}

// countRecords counts up to limit records. next is the offset after the last of them.
func (c *Cluster) countRecords(ctx context.Context, meta Metadata, partition int32, span Span, limit int64) (count, next int64, err error) {
	cursor := c.RecordsBetween(meta, partition, span.From.Offset, span.End)
	defer cursor.Close()

	for ; count < limit; count++ {
		record, err := cursor.Next(ctx)
		if err == io.EOF { // a connection's own EOF is wrapped
			break
		}
		if err != nil {
			return 0, 0, err
		}
		next = record.Offset + 1
	}
	return count, next, nil
}
