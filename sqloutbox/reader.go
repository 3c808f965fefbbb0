package sqloutbox

import (
	"database/sql"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/omnibus-kafka/omnibus/internal/journal"
)

const (
	// readMax and readBytesMax bound what one statement reads. A single row may be larger.
	readMax      = pageMax
	readBytesMax = 1 << 20
	// The first statement asks for readFirst rows. Later ones ask for as many as are likely to fit, and at most readGrowth times as many as
	// the last: the database looks up even the rows that do not fit, and MySQL reads their values.
	readFirst  = 32
	readGrowth = 4
)

// reader reads rows by their positions. It implements forwarder.Reader.
type reader struct {
	queue  *queue
	number int64 // unique in the queue
	next   uint64
	ready  []row // the rows of buffer that were not returned yet
	buffer []row
	last   row // returned by the last TryNext
	limit  int // number of rows that the next statement asks for
}

// row is a record with its position.
type row struct {
	position uint64
	record   journal.Record
}

// Seek implements forwarder.Reader, like TryNext.
func (r *reader) Seek(position uint64) {
	r.next, r.ready, r.buffer, r.limit = position, nil, nil, readFirst
	r.markReturned(0, "")
}

// markReturned records the position and topic of the row that the reader returns next, 0 for none. It reports whether the position
// still has its row, and whether pages must be saved first.
func (r *reader) markReturned(position uint64, topic string) (there, edited bool) {
	q := r.queue
	q.mu.Lock()
	defer q.mu.Unlock()
	p, i := q.findLocked(position)
	if p == nil {
		delete(q.mu.returned, r.number)
		return false, false
	}
	q.mu.returned[r.number] = position
	p.topicIDs[i] = q.topicIDLocked(topic)
	return true, len(q.mu.edited) > 0
}

func (r *reader) TryNext() (record *journal.Record, position uint64, ok bool, err error) {
	for {
		for len(r.ready) == 0 {
			r.markReturned(0, "")
			places := r.queue.rowsFrom(r.next, r.limit)
			if len(places) == 0 {
				r.ready, r.buffer = nil, nil
				return nil, 0, false, nil
			}
			if err := r.read(places); err != nil {
				r.queue.stopIfFatal(err)
				return nil, 0, false, fmt.Errorf("read the outbox: %w", err)
			}
		}
		// The row may have been moved or revoked since it was read.
		there, edited := r.markReturned(r.ready[0].position, r.ready[0].record.Topic)
		if edited {
			if err := r.queue.flush(r.queue.ctx, r.queue.lease.db); err != nil {
				return nil, 0, false, fmt.Errorf("save the positions of the outbox: %w", err)
			}
		}
		r.last, r.ready[0] = r.ready[0], row{} // the row's memory can be freed after the next call
		if r.ready = r.ready[1:]; there {
			return &r.last.record, r.last.position, true, nil
		}
	}
}

// read reads the rows with the next positions, in order. It revokes the positions of rows that are missing or different.
func (r *reader) read(places []rowRef) error {
	places, most := r.queue.sizeLimit.apply(places)
	at, bytes, others := 0, 0, 0
	var different []rowRef
	missing := func(rows []rowRef) {
		for _, p := range rows {
			different = append(different, rowRef{p.position, p.id, 0})
		}
	}
	r.buffer = slices.Grow(r.buffer, len(places))
	r.ready = r.buffer
	broken := make(map[uint64]error)
	l := r.queue.lease
	asked, err := l.dialect.readRows(r.queue.ctx, l, places, most, func(s *storedRow) {
		if others >= readBytesMax { // the statement limits only values: the next one reads this row again
			return
		}
		missing(places[at : s.n-1])
		bytes, others = bytes+len(s.record.Value)+int(min(s.oversize.Int64, readBytesMax)), others+len(s.record.Key)+len(s.headers)
		at = int(s.n)
		if p := places[at-1]; s.sum != p.sum {
			different = append(different, rowRef{p.position, p.id, s.sum})
		} else if s.oversize.Valid {
			broken[p.position] = fmt.Errorf("it is too large: it has at least %d bytes, and max.request.size is %d", s.oversize.Int64, most)
		} else if err := finishRecord(&s.record, s.headers); err != nil {
			broken[p.position] = err
		} else {
			r.ready = append(r.ready, row{p.position, s.record})
		}
	})
	if err == nil && at > 0 {
		err = l.dialect.checkRead(r.queue.ctx, r.queue, places[at-1], r.ready)
	}
	if err != nil {
		r.ready = nil
		return err
	}
	if max(bytes, others) < readBytesMax { // no row was left out
		missing(places[at:asked])
		at = asked
	}
	if err := r.queue.revokePositions(r.queue.ctx, l.db, different); err != nil {
		r.ready = nil
		return err
	}
	fit := readBytesMax / ((bytes+others)/at + 1)
	r.next, r.limit = places[at-1].position+1, min(fit+1, readGrowth*r.limit, readMax)
	r.queue.markReadUpTo(r.next)
	for _, position := range slices.Sorted(maps.Keys(broken)) {
		if err := r.queue.rejectRow(position, broken[position].Error()); err != nil {
			return err
		}
	}
	return nil
}

// storedRow is a row as the table has it.
type storedRow struct {
	n       int64 // which of the wanted rows it is, from 1 on
	sum     checksum
	record  journal.Record
	headers []byte
	// oversize is the {row size} of a row that was too large to be read. That is the least that its record would have: JSON takes
	// up to 6 bytes for one of a header.
	oversize sql.NullInt64
}

// storedColumns are the columns for storedRow.columns, after the first.
const storedColumns = `{checksum}, coalesce(topic, ''), coalesce("partition", -1), {created}, "key", value, headers, null`

// boundedColumns are storedColumns without the contents of a row whose size is above most.
func boundedColumns(size string, most int64) string {
	return fmt.Sprintf(`{checksum}, coalesce(topic, ''), coalesce("partition", -1), {created}, case when %s then "key" end,
		case when %[1]s then value end, case when %[1]s then headers end, case when not %[1]s then %s end`, fmt.Sprintf("(%s <= %d)", size, most), size)
}

func (s *storedRow) columns() []any {
	return []any{
		integer[int64]{&s.n}, &s.sum, &s.record.Topic, integer[int32]{&s.record.Partition}, integer[int64]{&s.record.Timestamp},
		&s.record.Key, &s.record.Value, &s.headers, &s.oversize,
	}
}

// finishRecord adds the headers to a record, and returns an error if the record could not be sent.
func finishRecord(record *journal.Record, headers []byte) (err error) {
	if record.Headers, err = decodeHeaders(headers); err != nil {
		return err
	}
	if string(record.Value) == `"`+markerText+`"` {
		return errors.New("it is a copy of the row -1")
	}
	if record.Partition < -1 {
		return fmt.Errorf("its partition is %d: want 0 or more", record.Partition)
	}
	if record.Timestamp < 0 {
		return errors.New("its created_at is before 1970, which Kafka cannot store")
	}
	return validateTopic(record.Topic)
}

var errNullInteger = errors.New("it is null, want an integer")

// integer is a destination for Scan that avoids the reflection of database/sql, for columns that are read of every row.
type integer[T int32 | int64] struct{ to *T }

// Scan implements sql.Scanner.
func (i integer[T]) Scan(column any) error {
	if n, ok := column.(int64); ok && int64(T(n)) == n {
		*i.to = T(n)
		return nil
	}
	if column == nil {
		return errNullInteger
	}
	var n sql.Null[T]
	err := n.Scan(column)
	*i.to = n.V
	return err
}
