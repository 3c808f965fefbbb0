package fetch

import (
	"bytes"
	"hash/crc32"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/omnibus-kafka/omnibus"
)

// batchOf returns a batch from first to last. Compaction has left the records at these offsets, each with value.
func batchOf(first, last int64, codec kgo.CompressionCodec, value []byte, offsets ...int64) []byte {
	b := kmsg.RecordBatch{FirstOffset: first, PartitionLeaderEpoch: 3, Magic: 2, LastOffsetDelta: int32(last - first), NumRecords: int32(len(offsets))}
	for _, offset := range offsets {
		record := kmsg.Record{OffsetDelta: int32(offset - first), Value: value}
		record.Length = int32(len(record.AppendTo(nil)) - 1)
		b.Records = record.AppendTo(b.Records)
	}
	if compressor, _ := kgo.DefaultCompressor(codec); compressor != nil {
		compressed, kind := compressor.Compress(new(bytes.Buffer), b.Records)
		b.Records = compressed
		b.Attributes = int16(kind)
	}

	b.Length = int32(len(b.AppendTo(nil)) - lengthEnd)
	b.CRC = int32(crc32.Checksum(b.AppendTo(nil)[checkedFrom:], crc32.MakeTable(crc32.Castagnoli)))
	return b.AppendTo(nil)
}

// newDecoder returns a decoder with the limits of a cluster. Nothing connects.
func newDecoder(t *testing.T) *decoder {
	cluster, err := Open(omnibus.Config{Brokers: []string{"127.0.0.1:1"}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cluster.Close)
	return &decoder{memory: newReusedMemory(cluster)}
}

func TestDecoder_PassesGapsAndKeepsToItsSpan(t *testing.T) {
	none := kgo.NoCompression()
	data := slices.Concat(batchOf(0, 9, none, nil, 1, 4, 7), batchOf(20, 29, none, nil), batchOf(30, 30, none, nil, 30)[:30])
	batches, _ := wholeBatches(data)

	for _, test := range []struct {
		from, end, next int64
		want            []int64
	}{
		{from: 0, end: 30, next: 30, want: []int64{1, 4, 7}},
		{from: 2, end: 7, next: 7, want: []int64{4}},
		{from: 8, end: NoEnd, next: 30},
	} {
		d := newDecoder(t)
		d.add(undecoded{stream: new(Stream), from: Position{Offset: test.from}, end: test.end, batches: batches})
		pieces := d.decodeSome()
		if len(pieces) != 1 || !d.isEmpty() {
			t.Fatalf("%+v: %v", test, pieces)
		}

		var got []int64
		for _, record := range pieces[0].Records {
			got = append(got, record.Offset)
		}
		if next := pieces[0].Next; !slices.Equal(got, test.want) || next != (Position{Offset: test.next, Epoch: 3}) {
			t.Errorf("%+v: offsets %v, then %+v", test, got, next)
		}
	}
}

func TestDecoder_DecompressesLittleAtATime(t *testing.T) {
	const batchBytes, count = 100_000, 200
	part := undecoded{stream: new(Stream)}
	for offset := range int64(count) {
		part.batches = append(part.batches, batchOf(offset, offset, kgo.ZstdCompression(), make([]byte, batchBytes), offset)...)
	}
	part.end = count

	d := newDecoder(t)
	total := 0
	for d.add(part); !d.isEmpty(); {
		pieces := d.decodeSome()
		records := 0
		for _, piece := range pieces {
			records += len(piece.Records)
		}
		if total += records; records*batchBytes > 4*decodedBytesMax {
			t.Fatalf("%d bytes were decoded at once", records*batchBytes)
		}
	}
	if total != count {
		t.Errorf("%d records, want %d", total, count)
	}
}

func TestDecoder_RejectsADamagedBatch(t *testing.T) {
	batch := batchOf(0, 0, kgo.NoCompression(), []byte("value"), 0)
	batch[len(batch)-2]++

	d := newDecoder(t)
	d.add(undecoded{stream: new(Stream), partition: 4, end: 1, batches: batch})
	if err := d.decodeSome()[0].Err; err == nil || !strings.Contains(err.Error(), "partition 4") {
		t.Errorf("got %v", err)
	}
}
