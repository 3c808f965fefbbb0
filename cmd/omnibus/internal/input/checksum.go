package input

import (
	"context"
	"encoding/binary"
	"errors"
	"hash/crc32"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/text"
)

// ChecksumLines returns a checksum of the first count lines of the input, as tags count them. It returns 0 if there are fewer, or they
// cannot be read. It makes no records, so it may run beside a Reader with the same options.
func (o *Options) ChecksumLines(ctx context.Context, s Sources, count uint64) (sum uint32) {
	r, err := o.Open(s)
	if err != nil {
		return 0
	}
	defer r.Close()
	var length [8]byte
	for range count {
		line, err := r.lines.Next(ctx)
		if _, tooLong := errors.AsType[*text.TooLongError](err); err != nil && !tooLong {
			return 0
		}
		binary.BigEndian.PutUint64(length[:], uint64(len(line.Bytes)))
		sum = crc32.Update(crc32.Update(sum, crc32.IEEETable, length[:]), crc32.IEEETable, line.Bytes)
	}
	return sum
}
