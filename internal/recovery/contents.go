package recovery

import (
	"encoding/binary"
	"hash/crc32"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
)

// Contents holds checksums of the records that a log has after a mark. They are compared if the source may be an older copy, in
// which the same sequences may stand for other records. Each checksum is of a record's key and value.
type Contents struct {
	next int32    // the sequence of the first record
	sums []uint64 // 0 for a record that is no longer in the log
}

// NewContents returns empty Contents for the records from a sequence on.
func NewContents(next int32) *Contents { return &Contents{next: next} }

// Sums returns the checksums of the first records, 0 for each that is not known.
func (c *Contents) Sums(records int64) []uint64 {
	if c == nil || records == 0 {
		return nil
	}
	return append(c.sums, make([]uint64, max(records-int64(len(c.sums)), 0))...)[:records]
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// ContentSum returns the checksum of a record's key and value. It is never 0.
func ContentSum(key, value []byte) uint64 {
	sum := uint64(crc32.Checksum(value, castagnoli))<<32 | uint64(crc32.Checksum(key, castagnoli))
	if value == nil {
		sum = ^sum
	}
	return max(sum, 1)
}

// contentsMax bounds the number of compared records. It is more than a producer sends between two saved marks.
const contentsMax = 1 << 24

// contentBytesMax bounds the decompressed size of a batch. No producer makes larger ones.
const contentBytesMax = 1 << 30

// note adds the checksums of a whole batch of the producer.
func (c *Contents) note(batch []byte) {
	if len(batch) < headerLen+4 { // a broken answer: the count of records is missing
		return
	}
	attributes, first := binary.BigEndian.Uint16(batch[21:]), int32(binary.BigEndian.Uint32(batch[53:]))
	records := batch[headerLen+4:]
	if codec := recordbatch.Codec(attributes & 7); codec != 0 {
		var err error
		if records, err = recordbatch.Decompress(codec, nil, records, contentBytesMax); err != nil {
			return // without contents, only the sequences count
		}
	}
	for i := range int32(binary.BigEndian.Uint32(batch[headerLen:])) {
		length, n := binary.Varint(records)
		if n <= 0 || length < 0 || length > int64(len(records)-n) {
			return
		}
		var record kmsg.Record
		if err := record.ReadFrom(records[:n+int(length)]); err != nil {
			return
		}
		records = records[n+int(length):]
		at := int((AddSequence(first, i) - c.next) & MaxSequence)
		if at > contentsMax { // the record is before the mark
			continue
		}
		if more := at + 1 - len(c.sums); more > 0 {
			c.sums = append(c.sums, make([]uint64, more)...)
		}
		c.sums[at] = ContentSum(record.Key, record.Value)
	}
}
