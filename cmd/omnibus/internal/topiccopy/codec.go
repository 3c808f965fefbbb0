package topiccopy

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/fetch"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
)

// A target gets the codec of its source. Its consumers can read that one, and its retention.bytes holds as many records.

// codecPartitionsMax is the number of partitions whose last batch is looked at. Producers may leave a small batch uncompressed.
const codecPartitionsMax = 3

// CodecOf returns the codec for a target. It is known before the target's first record. Any goroutine may call it.
func (j *Job) CodecOf(target string) recordbatch.Codec {
	known, _ := j.codecs.Load(target)
	codec, _ := known.(recordbatch.Codec)
	return codec
}

// noteCodec takes the codec of a record's batch, unless the topic has one already.
func (c *topicCopy) noteCodec(r *kgo.Record) {
	if codec := recordbatch.Codec(r.Attrs.CompressionType()); !c.hasCodec && codec != recordbatch.Uncompressed {
		c.job.codecs.Store(c.target, codec)
		c.hasCodec = true
	}
}

// findCodec looks at the source's newest records. If there are none, the first ones that are copied decide.
func (c *topicCopy) findCodec(ctx context.Context) error {
	starts, ends, err := offsetsOf(ctx, c.from, c.sourceMeta.Partitions())
	if err != nil {
		return err
	}

	looks := 0
	for partition, end := range ends {
		if c.hasCodec || looks == codecPartitionsMax {
			break
		}
		if starts[partition] < end {
			looks++
			const recordAndMarker = 2
			c.lookForCodec(ctx, spanOf(int32(partition), max(starts[partition], end-recordAndMarker), end))
		}
	}
	return nil
}

// lookForCodec ignores errors, which the copy meets itself.
func (c *topicCopy) lookForCodec(ctx context.Context, spans []fetch.Span) {
	cursor := c.job.from.Records(c.sourceMeta, fetch.ReadOptions{Spans: spans})
	defer cursor.Close()

	if record, err := cursor.Next(ctx); err == nil {
		c.noteCodec(record)
	}
}
