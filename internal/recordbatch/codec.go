package recordbatch

import "fmt"

// Compression and decompression of a batch's records with Kafka's four codecs. Each compression worker has Compressors of its
// own. Nothing here starts a goroutine, takes a lock or retains its arguments.
//
// What goes on the wire:
//
//	gzip    one member, RFC 1952
//	snappy  one raw block: | uvarint length | elements … |
//	lz4     one frame:     | 04224d18 | 60 | 40 or 50 | header check | { u32le length, block }… | 00000000 |
//	zstd    one frame with its content size, window 256 KiB, no checksum
//
// The reasons for these choices, each measured on JSON records and Go source, 16 KiB to 1 MiB:
//
//  1. Snappy is one raw block. Java writes the xerial framing with blocks of 32 KiB. The raw block is as large at 16 KiB, but 5
//     to 6 % smaller from 128 KiB on, because matches can cross the borders of the framing. The readers of Java
//     (SnappyInputStream treats all data without the xerial magic as one raw block) and librdkafka accept both, brokers use
//     Java's reader, and franz-go has long written raw blocks by default. Rejected: xerial, which helps only the few readers that
//     know nothing else.
//  2. LZ4 blocks are independent, as Kafka's Lz4BlockInputStream requires. They have 64 KiB, as Java's, if the batch fits into
//     one, otherwise 256 KiB. That is 3 % smaller, and within 1 % of the 4 MiB blocks of other clients, for which each reader
//     must have a buffer of that size. There is no content checksum, because the batch's CRC covers every byte. Rejected: the
//     library's frame writer, whose nine levels all behave alike, because even the lowest searches as far as is useful.
//  3. Zstd and gzip are used as streams, so the pieces of a batch need not be joined. The zstd stream has the size and speed of
//     the one-shot encoder, runs on the caller's goroutine, and holds no more than one window of the batch. A larger window
//     gained 1 % on source and lost on JSON; a smaller one lost 4 % on source. The default is level 1, where Java has 3: the library's
//     search for matches takes half as long again at level 3, and saves only up to 6 % of the bytes.
//  4. The default level of gzip is 6, as in Java's zlib. The default of lz4 is the fast compressor, and so is level 9. In Java,
//     Lz4BlockOutputStream has 9 as its default with that meaning, and "9" in a Java configuration must mean the same here. The
//     other levels search 2^(level-1) candidates, as lz4's high compressor does. Zstd's levels are those of the reference
//     implementation, rounded to the four speeds that the library has.
//
// Invariants: the output depends only on the codec, the level and the data, not on how the data is divided into pieces.
// Decompress allocates at most a small multiple of its limit (for zstd, of at least 8 MiB), whatever the input claims.

// Codec is a compression codec. Its value is the one in the attributes of a record batch.
type Codec int8

// Kafka's codecs (org.apache.kafka.common.record.CompressionType).
const (
	Uncompressed Codec = iota
	Gzip
	Snappy
	LZ4
	Zstd
)

// String returns the codec's name in Kafka's compression.type: none, gzip, snappy, lz4 or zstd.
func (c Codec) String() string {
	if c < Uncompressed || c > Zstd {
		return fmt.Sprintf("codec(%d)", int8(c))
	}
	return [...]string{"none", "gzip", "snappy", "lz4", "zstd"}[c]
}

// Level is a compression level. The zero value is the codec's default, which is distinct from every explicit level, including 0.
type Level struct {
	n        int
	explicit bool
}

// ExplicitLevel returns the explicit level n. It has the meaning of n in Java's compression.<codec>.level.
func ExplicitLevel(n int) Level { return Level{n: n, explicit: true} }

// Explicit returns the level and whether it was set explicitly.
func (l Level) Explicit() (n int, ok bool) { return l.n, l.explicit }

// ForCodec returns the level as the codec's own libraries count it, with the defaults resolved.
func (l Level) ForCodec(codec Codec) int {
	switch {
	case codec == Gzip && (!l.explicit || l.n == gzipLevelJavaDefault):
		return gzipLevelDefault
	case codec == Zstd && (!l.explicit || l.n == zstdLevelJavaDefault):
		return zstdLevelDefault
	case codec == LZ4 && l.n == lz4LevelJavaDefault:
		return 0 // the fast compressor
	}
	return l.n
}

// The levels that Java accepts (GzipCompression, Lz4Compression, ZstdCompression), and those that mean the default.
const (
	gzipLevelMin, gzipLevelMax = 1, 9
	lz4LevelMin, lz4LevelMax   = 1, 17
	zstdLevelMin, zstdLevelMax = -131072, 22

	gzipLevelJavaDefault = -1
	lz4LevelJavaDefault  = 9
	zstdLevelJavaDefault = 0

	gzipLevelDefault = 6
	zstdLevelDefault = 1
)

// ValidateLevel returns an error for an unknown codec and for a level that the codec does not have. The default level is valid
// for every codec. Uncompressed and Snappy have no other level.
func ValidateLevel(codec Codec, level Level) error {
	n, explicit := level.Explicit()
	bad := func(want string) error {
		return fmt.Errorf("compression level %d: %s %s", n, codec, want)
	}
	switch codec {
	case Uncompressed, Snappy:
		if explicit {
			return bad("has no levels, leave it unset")
		}
	case Gzip:
		if explicit && n != gzipLevelJavaDefault && (n < gzipLevelMin || n > gzipLevelMax) {
			return bad("takes 1 (fastest) to 9 (smallest), or -1 for its default")
		}
	case LZ4:
		if explicit && (n < lz4LevelMin || n > lz4LevelMax) {
			return bad("takes 1 to 17 (smallest), where 9 is its default and the fastest")
		}
	case Zstd:
		if explicit && (n < zstdLevelMin || n > zstdLevelMax) {
			return bad("takes -131072 (fastest) to 22 (smallest), where 0 is its default")
		}
	default:
		return fmt.Errorf("invalid compression codec %d: want 0 (none), 1 (gzip), 2 (snappy), 3 (lz4) or 4 (zstd)", int8(codec))
	}
	return nil
}
