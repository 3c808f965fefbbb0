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
	queue *queue
	next  uint64
	ready []row
	last  row // returned by the last TryNext
	fit   int // number of rows of the last statement's size that fit into readBytesMax
}

// row is a record with its position.
type row struct {
	position uint64
	record   journal.Record
}

// Seek implements journal.QueueReader, like TryNext.
func (r *reader) Seek(position uint64) { r.next, r.ready, r.fit = position, nil, 0 }

func (r *reader) TryNext() (record *journal.Record, position uint64, ok bool, err error) {
	for {
		for len(r.ready) == 0 {
			places := r.queue.behind(r.next, min(max(r.fit, readMin), readMax))
			if len(places) == 0 {
				return nil, 0, false, nil
			}
			if err := r.read(places); err != nil {
				return nil, 0, false, fmt.Errorf("read the outbox: %w", err)
			}
		}
		r.last, r.ready[0] = r.ready[0], row{} // the row's memory can be freed after the next call
		r.ready = r.ready[1:]
		if r.queue.held != nil {
			if _, there := r.queue.row(r.last.position); !there { // the row was moved since it was read
				continue
			}
		}
		return &r.last.record, r.last.position, true, nil
	}
}

// read reads the rows with the next positions, in order. Rows that no longer exist were refused, or were finished before this
// relay took over.
func (r *reader) read(places []positioned) error {
	ids := make([]int64, len(places))
	for i, p := range places {
		ids[i] = p.id
	}
	n, at, bytes, others := 0, 0, 0, 0
	var headers []byte
	next, record := row{}, journal.Record{}
	broken := make(map[uint64]error)
	err := r.queue.lease.rows(r.queue.ctx, r.queue.lease.db, func() error {
		if others >= readBytesMax { // the statement limits only values: the next one reads this row again
			return nil
		}
		r.queue.noteAbsent(places[at : n-1])
		next.position, next.record = places[n-1].position, record
		bytes, others = bytes+len(record.Value), others+len(record.Key)+len(headers)
		at = n
		if err := complete(&next.record, headers); err != nil {
			broken[next.position] = err
		} else {
			r.ready = append(r.ready, next)
		}
		return nil
	}, []any{&n, &record.Topic, &record.Key, &record.Value, &headers, &record.Partition, &record.Timestamp}, `
		select n, topic, key, value, headers, coalesce(partition, -1), {created} from (
			select wanted.n, t.*, sum({size}) over (order by n) - {size} as before from {wanted} join {rows} t using (id) where {same}
		) chunk where before < $2 order by n`, r.queue.lease.dialect.array(ids), readBytesMax)
	if err != nil {
		r.ready = nil
		return err
	}
	if max(bytes, others) < readBytesMax { // no row was left out
		r.queue.noteAbsent(places[at:])
		at = len(places)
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
