package pipeline

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/accumulator"
	"github.com/omnibus-kafka/omnibus/internal/bufferpool"
	"github.com/omnibus-kafka/omnibus/internal/glossary"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
	"github.com/omnibus-kafka/omnibus/internal/timestamp"
)

// ErrInvalidRecord means that a record cannot be sent as it is.
var ErrInvalidRecord = errors.New("invalid record")

// GrowthWait limits the wait for an explicit partition that does not exist yet. It is enough for one metadata refresh. Java waits
// for all of max.block.ms.
const GrowthWait = 3 * time.Second

// WherePartitioner is the step of AppendStored that fails if the topic lacks the partition.
const WherePartitioner = "partitioner"

// AppendStored appends a stored record, whose partition is already decided. where names the step that failed. The record can never be
// sent if the error matches ErrInvalidRecord or is a *bufferpool.TooLargeError. If opts.Wait is negative, AppendStored does not wait and
// ignores the end of ctx.
//
// The application's records take the same steps in the root package, where they are spread over few functions for speed.
func (p *Pipeline) AppendStored(
	ctx context.Context, topic string, partition int32, at time.Time, e *recordbatch.Entry, opts *accumulator.AppendOptions,
) (where string, err error) {
	if opts.Wait >= 0 && ctx.Err() != nil {
		return "context", context.Cause(ctx)
	}
	var r *Route
	if r, opts.Wait, err = p.Route(ctx, topic, opts.Wait); err != nil {
		return "metadata", err
	}
	if where, err = WherePartitioner, p.SetPartition(ctx, r, partition, opts); err == nil {
		if at.IsZero() {
			e.Timestamp = p.Accumulator.Clock.Millis()
		} else if e.Timestamp = Millis(at); e.Timestamp == InvalidMillis {
			return "timestamp check", InvalidTimestampError(at)
		}
		if size := e.SizeMax(); size > r.SizeMax {
			return "size check", &bufferpool.TooLargeError{Wanted: int64(size), Max: int64(r.SizeMax)}
		}
		where = "buffer"
		_, err = p.Accumulator.Append(ctx, r.Topic, e, opts)
	}
	if errors.Is(err, accumulator.ErrRetired) { // the topic was dropped a moment ago, and is looked up again
		return p.AppendStored(ctx, topic, partition, at, e, opts)
	}
	return where, err
}

// SetPartition sets opts.Partition to the partition that a record names. If it does not exist, it may have been added recently, so the
// metadata is refreshed once.
func (p *Pipeline) SetPartition(ctx context.Context, r *Route, n int32, opts *accumulator.AppendOptions) error {
	if n < 0 {
		return NegativePartitionError(n)
	}
	if int(n) >= len(r.Topic.CurrentPartitions()) {
		began := time.Now()
		bounded, cancel := context.WithTimeout(ctx, min(opts.Wait, GrowthWait))
		defer cancel()
		err := p.AwaitPartition(bounded, r, n)
		opts.Wait = max(opts.Wait-time.Since(began), 0)
		if err != nil {
			return fmt.Errorf("%w: %w", ErrInvalidRecord, err)
		}
	}
	opts.Partition = r.Topic.Partitions()[n]
	return nil
}

// NegativePartitionError returns the error for a record that names a negative partition.
func NegativePartitionError(n int32) error {
	return fmt.Errorf("%w: partition %d is negative; leave Record.Partition zero to let the partitioner decide", ErrInvalidRecord, n)
}

// InvalidMillis is the result of Millis for a time that Kafka cannot store.
const InvalidMillis = math.MinInt64

// Millis returns t in milliseconds since the epoch, or InvalidMillis.
func Millis(t time.Time) int64 {
	if s := t.Unix(); s >= 0 && s < math.MaxInt64/1000 { // UnixMilli overflows beyond that
		return t.UnixMilli()
	}
	if timestamp.IsNone(t) {
		return timestamp.NoneMillis
	}
	return InvalidMillis
}

// InvalidTimestampError returns the error for a timestamp that Kafka cannot store.
func InvalidTimestampError(t time.Time) error {
	return fmt.Errorf("%w: timestamp %v is before 1970 or too large for Kafka"+glossary.OrZeroTimestamp, ErrInvalidRecord, t)
}
