package produce

import (
	"fmt"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/admin"
	"github.com/omnibus-kafka/omnibus/internal/accumulator"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
)

// sizeCheck finds the records that a producer would reject for their size.
type sizeCheck struct {
	limit   int
	headers []byte // memory for the encoded headers of one record
}

func newSizeCheck(config omnibus.Config) sizeCheck {
	return sizeCheck{limit: accumulator.RecordBytesMax(int(admin.IntSetting(config, "max.request.size")), admin.IntSetting(config, "buffer.memory"))}
}

// check returns an error if the record is too large.
func (c *sizeCheck) check(r *omnibus.Record) error {
	c.headers = c.headers[:0]
	for _, h := range r.Headers {
		c.headers = recordbatch.AppendHeader(c.headers, h.Key, h.Value)
	}

	var entry recordbatch.Entry
	entry.Record.Key = r.Key
	entry.Record.Value = r.Value
	entry.Record.Headers = c.headers
	entry.Record.HeaderCount = int32(len(r.Headers))
	if size := entry.SizeMax(); size > c.limit {
		return &tooLargeError{size: size, limit: c.limit}
	}
	return nil
}

// tooLargeError is an omnibus.ErrRecordTooLarge.
type tooLargeError struct{ size, limit int }

func (e *tooLargeError) Error() string {
	return fmt.Sprintf("the record needs up to %d bytes, but max.request.size and buffer.memory allow %d", e.size, e.limit)
}

func (*tooLargeError) Unwrap() error { return omnibus.ErrRecordTooLarge }
