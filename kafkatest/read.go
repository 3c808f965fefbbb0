package kafkatest

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// readIdleMax is how long ReadTopic waits if the cluster sends nothing.
const readIdleMax = 3 * time.Minute

// ReadTopic returns every record between each partition's start and its current
// high watermark, in the order of offsets. The result is indexed by partition. It
// uses franz-go, so that a producer's records are not checked by the producer's
// own code. Control records are omitted. opts are passed to kgo (dialer, TLS,
// SASL, isolation level: by default, uncommitted records are included). The test
// fails if a partition cannot be read to its end, or if nothing arrives for 3
// minutes.
func ReadTopic(t testing.TB, brokers []string, topic string, opts ...kgo.Opt) [][]*kgo.Record {
	t.Helper()
	var out [][]*kgo.Record
	n := EachRecord(t, brokers, topic, func(r *kgo.Record) {
		for int(r.Partition) >= len(out) {
			out = append(out, nil)
		}
		out[r.Partition] = append(out[r.Partition], r)
	}, opts...)
	return append(out, make([][]*kgo.Record, n-len(out))...)
}

// EachRecord is like ReadTopic, for topics that do not fit into memory. It calls
// fn for each record, those of a partition in the order of offsets, and returns
// the number of partitions.
func EachRecord(t testing.TB, brokers []string, topic string, fn func(*kgo.Record), opts ...kgo.Opt) (partitions int) {
	t.Helper()
	opts = append([]kgo.Opt{
		kgo.SeedBrokers(brokers...), kgo.KeepControlRecords(), kgo.FetchMaxWait(100 * time.Millisecond),
	}, opts...)
	cl, err := kgo.NewClient(opts...)
	if err != nil {
		t.Fatalf("kafkatest: read topic %q: %v", topic, err)
	}
	defer cl.Close()
	left, n := readOffsetRanges(t, cl, topic)
	from := make(map[int32]kgo.Offset, len(left))
	for p, b := range left {
		from[p] = kgo.NewOffset().At(b.start)
	}
	cl.AddConsumePartitions(map[string]map[int32]kgo.Offset{topic: from})
	for len(left) > 0 {
		ctx, cancel := context.WithTimeout(context.Background(), readIdleMax)
		fetches := cl.PollFetches(ctx)
		cancel()
		if err := fetches.Err0(); err != nil {
			t.Fatalf("kafkatest: read topic %q: %d partitions still short of their end: %v", topic, len(left), err)
		}
		fetches.EachError(func(_ string, p int32, err error) {
			t.Fatalf("kafkatest: read topic %q partition %d: %v", topic, p, err)
		})
		fetches.EachRecord(func(r *kgo.Record) {
			if isInRange(left, r) {
				fn(r)
			}
		})
	}
	return n
}

// offsetRange is the range of offsets to read in a partition: [start, end).
type offsetRange struct{ start, end int64 }

// isInRange reports whether the record is in the range to read. After the last record
// of a partition, it removes the partition from left.
func isInRange(left map[int32]offsetRange, r *kgo.Record) bool {
	b, open := left[r.Partition]
	if open && r.Offset+1 >= b.end { // or a later offset: the last records may belong to an aborted transaction
		delete(left, r.Partition)
	}
	return open && r.Offset < b.end && !r.Attrs.IsControl()
}

// readOffsetRanges returns the partitions that have records, and the number of all
// partitions.
func readOffsetRanges(t testing.TB, cl *kgo.Client, topic string) (map[int32]offsetRange, int) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), readIdleMax)
	defer cancel()
	adm := kadm.NewClient(cl)
	starts, err := listOffsets(ctx, adm.ListStartOffsets, topic)
	if err != nil {
		t.Fatalf("kafkatest: list start offsets of topic %q: %v", topic, err)
	}
	ends, err := listOffsets(ctx, adm.ListEndOffsets, topic)
	if err != nil {
		t.Fatalf("kafkatest: list end offsets of topic %q: %v", topic, err)
	}
	left := make(map[int32]offsetRange)
	for p, end := range ends[topic] {
		start := starts[topic][p].Offset
		if start < end.Offset {
			left[p] = offsetRange{start: start, end: end.Offset}
		}
	}
	return left, len(ends[topic])
}

// listOffsets repeats a request while a partition's leader is changing.
func listOffsets(ctx context.Context, list func(context.Context, ...string) (kadm.ListedOffsets, error), topic string) (kadm.ListedOffsets, error) {
	for {
		offsets, err := list(ctx, topic)
		if err == nil {
			err = offsets.Error()
		}
		changing := errors.Is(err, kerr.NotLeaderForPartition) || errors.Is(err, kerr.LeaderNotAvailable) || errors.Is(err, kerr.OffsetNotAvailable)
		if !changing || ctx.Err() != nil {
			return offsets, err
		}
		time.Sleep(250 * time.Millisecond)
	}
}
