package sqloutbox

import (
	"fmt"

	"github.com/omnibus-kafka/omnibus/internal/broker"
	"github.com/omnibus-kafka/omnibus/internal/journal"
)

const (
	// readMax and readBytesMax bound what one statement reads. A single row may be larger.
	readMax      = pageMax
	readBytesMax = 1 << 20
	// readMin is the number of rows that the first statement asks for. Later ones ask for as many as are likely to fit, because
	// the database looks up even the rows that do not.
	readMin = 500
)

// reader reads rows by their positions. It implements journal.QueueReader.
type reader struct {
	queue  *queue
	number int64 // unique in the queue
	next   uint64
	ready  []row
	last   row // returned by the last TryNext
	fit    int // number of rows of the last statement's size that fit into readBytesMax
}

// row is a record with its position.
type row struct {
	position uint64
	record   journal.Record
}

// Seek implements journal.QueueReader, like TryNext.
func (r *reader) Seek(position uint64) {
	r.next, r.ready, r.fit = position, nil, 0
	r.lend(0)
}

// lend notes the position of the row that the reader returns next, 0 for none. It reports whether the position still has its row,
// and whether pages must be saved first.
func (r *reader) lend(position uint64) (there, edited bool) {
	q := r.queue
	q.mu.Lock()
	defer q.mu.Unlock()
	p, _ := q.findLocked(position)
	if p == nil {
		delete(q.mu.lent, r.number)
		return false, false
	}
	q.mu.lent[r.number] = position
	return true, len(q.mu.edited) > 0
}

func (r *reader) TryNext() (record *journal.Record, position uint64, ok bool, err error) {
	for {
		for len(r.ready) == 0 {
			r.lend(0)
			places := r.queue.behind(r.next, min(max(r.fit, readMin), readMax))
			if len(places) == 0 {
				return nil, 0, false, nil
			}
			if err := r.read(places); err != nil {
				return nil, 0, false, fmt.Errorf("read the outbox: %w", err)
			}
		}
		there, edited := r.lend(r.ready[0].position) // the row may have been moved or revoked since it was read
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
func (r *reader) read(places []positioned) error {
	n, at, bytes, others := 0, 0, 0, 0
	var sum checksum
	var different []positioned
	missing := func(rows []positioned) {
		for _, p := range rows {
			different = append(different, positioned{p.position, p.id, 0})
		}
	}
	r.ready = make([]row, 0, len(places))
	var headers []byte
	next, record := row{}, journal.Record{}
	broken := make(map[uint64]error)
	err := r.queue.lease.rows(r.queue.ctx, r.queue.lease.db, func() error {
		if others >= readBytesMax { // the statement limits only values: the next one reads this row again
			return nil
		}
		missing(places[at : n-1])
		next.position, next.record = places[n-1].position, record
		bytes, others = bytes+len(record.Value), others+len(record.Key)+len(headers)
		at = n
		if p := places[n-1]; sum != p.sum {
			different = append(different, positioned{p.position, p.id, sum})
		} else if err := complete(&next.record, headers); err != nil {
			broken[next.position] = err
		} else {
			r.ready = append(r.ready, next)
		}
		return nil
	}, []any{&n, &sum, &record.Topic, &record.Key, &record.Value, &headers, &record.Partition, &record.Timestamp}, `
		select n, {checksum}, topic, key, value, headers, coalesce(partition, -1), {created} from (
			select wanted.n, t.*, sum({size}) over (order by n) - {size} as before from {wanted} join {rows} t using (id) where {same}
		) chunk where before < $2 order by n`, r.queue.lease.ids(places), readBytesMax)
	if err != nil {
		r.ready = nil
		return err
	}
	if max(bytes, others) < readBytesMax { // no row was left out
		missing(places[at:])
		at = len(places)
	}
	if err := r.queue.revoke(r.queue.ctx, r.queue.lease.db, different); err != nil {
		r.ready = nil
		return err
	}
	r.next, r.fit = places[at-1].position+1, readBytesMax/((bytes+others)/at+1)
	r.queue.readUpTo(r.next)
	for position, err := range broken {
		if err := r.queue.Refuse(position, err.Error()); err != nil {
			return err
		}
	}
	return nil
}

// complete adds the headers to a record, and returns an error if the record could not be sent.
func complete(record *journal.Record, headers []byte) (err error) {
	if record.Headers, err = decodeHeaders(headers); err != nil {
		return err
	}
	if record.Partition < -1 {
		return fmt.Errorf("its partition is %d: want 0 or more", record.Partition)
	}
	if wanted := broker.TopicNameFault(record.Topic); wanted != "" {
		return fmt.Errorf("its topic is %.249q: want %s", record.Topic, wanted)
	}
	return nil
}
