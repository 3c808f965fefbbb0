package fetch

import (
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func offsetsUpTo(end int64) (offsets []int64) {
	for offset := range end {
		offsets = append(offsets, offset)
	}
	return offsets
}

// decodeAll calls each for every piece of the batches, from an offset on.
func decodeAll(t *testing.T, batches []byte, from int64, each func(Piece)) {
	t.Helper()
	d := newDecoder(t)
	for d.add(undecoded{stream: new(Stream), from: Position{Offset: from}, end: NoEnd, batches: batches}); !d.isEmpty(); {
		for _, piece := range d.decodeSome() {
			if piece.Err != nil {
				t.Fatal(piece.Err)
			}
			each(piece)
		}
	}
}

func TestDecoder_CutsALargeBatch(t *testing.T) {
	for name, test := range map[string]struct {
		codec          kgo.CompressionCodec
		count, bytes   int64
		continuingFrom int64
	}{
		"gzip":               {kgo.GzipCompression(), 1000, 10_000, 0},
		"snappy":             {kgo.SnappyCompression(), 1000, 10_000, 0},
		"lz4":                {kgo.Lz4Compression(), 1000, 10_000, 0},
		"zstd, in a new run": {kgo.ZstdCompression(), 1000, 10_000, 777},
		"tiny records":       {kgo.NoCompression(), 2 * wholeRecordsMax, 0, 0},
	} {
		t.Run(name, func(t *testing.T) {
			value := make([]byte, test.bytes)
			batches := slices.Concat(
				batchOf(0, test.count+4, test.codec, value, offsetsUpTo(test.count)...),
				batchOf(test.count+5, test.count+5, test.codec, value, test.count+5))

			var got []int64
			var last Piece
			decodeAll(t, batches, test.continuingFrom, func(piece Piece) {
				if n := int64(len(piece.Records)); n > decodedRecordsMax || n*test.bytes > 2*decodedBytesMax {
					t.Fatalf("a piece has %d records", n)
				}
				for _, record := range piece.Records {
					if len(record.Value) != len(value) {
						t.Fatalf("offset %d has %d bytes", record.Offset, len(record.Value))
					}
					got = append(got, record.Offset)
				}
				last = piece
			})

			want := append(offsetsUpTo(test.count)[test.continuingFrom:], test.count+5)
			if !slices.Equal(got, want) || last.Next.Offset != test.count+6 {
				t.Errorf("%d offsets, then %+v; want %d", len(got), last.Next, len(want))
			}
		})
	}
}

func TestDecoder_LeavesOutARecordBeyondTheLimit(t *testing.T) {
	batches := slices.Concat(
		batchOf(0, 0, kgo.Lz4Compression(), make([]byte, RecordBytesMax+1), 0),
		batchOf(1, 1, kgo.SnappyCompression(), make([]byte, RecordBytesMax+1), 1),
		batchOf(2, 2, kgo.NoCompression(), []byte("small"), 2))

	var before, after runtime.MemStats
	var tooLarge, read []int64
	runtime.ReadMemStats(&before)
	decodeAll(t, batches, 0, func(piece Piece) {
		if piece.IsTooLarge {
			tooLarge = append(tooLarge, piece.Next.Offset-1)
		}
		for _, record := range piece.Records {
			read = append(read, record.Offset)
		}
	})
	runtime.ReadMemStats(&after)

	if !slices.Equal(tooLarge, []int64{0, 1}) || !slices.Equal(read, []int64{2}) {
		t.Errorf("too large: %v, read: %v", tooLarge, read)
	}
	if allocated := after.TotalAlloc - before.TotalAlloc; allocated > RecordBytesMax*3/2 {
		t.Errorf("%d bytes were allocated", allocated)
	}
}

func TestDecoder_TellsWhereCompactionHasLeftAGap(t *testing.T) {
	none := kgo.NoCompression()
	for name, test := range map[string]struct {
		batch  []byte
		from   int64
		hasGap bool
	}{
		"all offsets":            {batchOf(5, 6, none, nil, 5, 6), 5, false},
		"from within the batch":  {batchOf(5, 6, none, nil, 5, 6), 6, false},
		"before the batch":       {batchOf(5, 6, none, nil, 5, 6), 4, true},
		"in the batch":           {batchOf(5, 7, none, nil, 5, 7), 5, true},
		"at the end of the same": {batchOf(5, 7, none, nil, 5, 6), 7, true},
	} {
		decodeAll(t, test.batch, test.from, func(piece Piece) {
			if piece.HasGap != test.hasGap {
				t.Errorf("%s: HasGap is %v", name, piece.HasGap)
			}
		})
	}
}

func TestPartition_HasCaughtUpOnlyWithAnEndThatItHasReached(t *testing.T) {
	var p partition
	for second, step := range []struct{ next, end, caughtUpAt int64 }{
		{next: 10, end: 100, caughtUpAt: time.Time{}.Unix()},
		{next: 90, end: 150, caughtUpAt: time.Time{}.Unix()},
		{next: 120, end: 200, caughtUpAt: 0},
		{next: 200, end: 200, caughtUpAt: 2},
		{next: 200, end: 200, caughtUpAt: 3},
	} {
		p.next.Offset = step.next
		p.trackEnd(step.end, time.Unix(int64(second), 0))
		if got := p.reachedAt.Unix(); got != step.caughtUpAt {
			t.Errorf("at %d s: caught up at %d, want %d", second, got, step.caughtUpAt)
		}
	}
}
