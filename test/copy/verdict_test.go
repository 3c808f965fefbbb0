//go:build unix

package copy

import (
	"encoding/binary"
	"hash/maphash"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// original is what is known of a record that was written to the source.
type original struct {
	isCommitted bool // and not removed by compaction
	copies      int32
	partition   int32
	hash        uint64
}

// expectSameRecords checks that the target has each committed record of the source once, and each key in order and in one partition.
// It reads the target as a consumer without read_committed does.
func expectSameRecords(t *testing.T, source *sourceTopic, target cluster) (records int) {
	seed := maphash.MakeSeed()
	originals := make([]original, source.written)
	tombstones := 0
	kafkatest.EachRecord(t, source.cluster.Brokers(), source.name, func(r *kgo.Record) {
		originals[numberOf(r)] = original{isCommitted: true, partition: r.Partition, hash: hashOf(seed, r)}
		records++
		if r.Value == nil {
			tombstones++
		}
	}, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	t.Logf("the source has %d records, %d of them tombstones; %d more were aborted or compacted", records, tombstones, len(originals)-records)

	faults := make(map[string]int)
	fault := func(isWrong bool, what string) {
		if isWrong {
			faults[what]++
		}
	}

	type position struct {
		partition int32
		number    uint64
	}
	lastOfKey := make(map[string]position)
	moved := 0
	partitions := kafkatest.EachRecord(t, target.Brokers(), source.name, func(r *kgo.Record) {
		at := position{r.Partition, numberOf(r)}
		o := &originals[at.number]
		o.copies++
		fault(o.isCommitted && o.hash != hashOf(seed, r), "changed")
		if o.partition != r.Partition {
			moved++
		}

		last, hasLast := lastOfKey[string(r.Key)]
		fault(hasLast && last.partition != at.partition, "in another partition than their key")
		fault(hasLast && last.number > at.number, "out of order")
		lastOfKey[string(r.Key)] = at
	})
	if partitions == sourcePartitions && moved > 0 {
		faults["in another partition than in the source"] = moved
	}

	for _, o := range originals {
		fault(o.isCommitted && o.copies == 0, "missing")
		fault(o.copies > 1, "duplicated")
		fault(!o.isCommitted && o.copies > 0, "aborted or compacted in the source")
	}
	for what, n := range faults {
		t.Errorf("%d records are %s", n, what)
	}
	return records
}

// hashOf covers all that a copy must keep. Null differs from empty.
func hashOf(seed maphash.Seed, r *kgo.Record) uint64 {
	all := binary.AppendVarint(nil, r.Timestamp.UnixMilli())
	add := func(field []byte) {
		length := int64(len(field))
		if field == nil {
			length = -1
		}
		all = append(binary.AppendVarint(all, length), field...)
	}

	add(r.Key)
	add(r.Value)
	for _, h := range r.Headers {
		add([]byte(h.Key))
		add(h.Value)
	}
	return maphash.Bytes(seed, all)
}
