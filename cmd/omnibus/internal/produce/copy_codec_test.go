package produce_test

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
)

// writeCompressed writes a record that any codec makes smaller.
func (p *copyPair) writeCompressed(topic string, codec kgo.CompressionCodec) {
	p.t.Helper()
	record := &kgo.Record{Topic: topic, Value: []byte(strings.Repeat("x", 10000))}
	must(p.t, clientOf(p.t, p.from, kgo.ProducerBatchCompression(codec)).ProduceSync(p.t.Context(), record).FirstErr())
}

func (p *copyPair) wantCodec(topic string, want recordbatch.Codec) {
	p.t.Helper()
	records := p.to.Records(topic)[0]
	if len(records) == 0 {
		p.t.Fatalf("%s has no records", topic)
	}

	for _, r := range records {
		if got := recordbatch.Codec(r.Attrs.CompressionType()); got != want {
			p.t.Errorf("%s, offset %d: the codec is %v, want %v", topic, r.Offset, got, want)
		}
	}
}

func TestCopy_KeepsTheCodecOfTheNewestRecords(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		source kgo.CompressionCodec
		flags  []string
		want   recordbatch.Codec
	}{
		"none":          {kgo.NoCompression(), nil, recordbatch.Uncompressed},
		"gzip":          {kgo.GzipCompression(), nil, recordbatch.Gzip},
		"zstd":          {kgo.ZstdCompression(), nil, recordbatch.Zstd},
		"with a resume": {kgo.Lz4Compression(), []string{"--resume=" + t.TempDir()}, recordbatch.LZ4},
		"another one":   {kgo.ZstdCompression(), []string{"--compression", "snappy"}, recordbatch.Snappy},
		"none by flag":  {kgo.ZstdCompression(), []string{"--compression", "none"}, recordbatch.Uncompressed},
		"none by -X":    {kgo.ZstdCompression(), []string{"-X", "compression.type=none"}, recordbatch.Uncompressed},
	} {
		t.Run(name, func(t *testing.T) {
			p := newCopyPair(t, 1, nil)
			p.writeCompressed("t", kgo.NoCompression())
			p.writeCompressed("t", c.source)

			p.copy(cli.ExitOK, c.flags)
			p.wantCodec("t", c.want)
		})
	}
}

func TestCopyTopics_EachTopicKeepsItsCodecAlsoIfItWasEmpty(t *testing.T) {
	p := newCopyOfMany(t, "new.*", "new.first")
	p.from.CreateTopic("new.empty", 1, nil)
	p.to.CreateTopic("new.empty", 1, nil)
	p.to.CreateTopic("new.first", 2, nil)
	p.to.CreateTopic("new.joined", 1, nil)
	p.start("--follow")
	awaitValues(t, p.to, "new.first", 2)

	p.writeCompressed("new.empty", kgo.SnappyCompression())
	p.from.CreateTopic("new.joined", 1, nil)
	p.writeCompressed("new.joined", kgo.ZstdCompression())

	awaitValues(t, p.to, "new.empty", 1)
	awaitValues(t, p.to, "new.joined", 1)
	p.wantCodec("new.empty", recordbatch.Snappy)
	p.wantCodec("new.joined", recordbatch.Zstd)
}
