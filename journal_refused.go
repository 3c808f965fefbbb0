package omnibus

import (
	"bytes"
	"slices"

	"github.com/omnibus-kafka/omnibus/internal/journal"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
)

// refusedDir is the directory within a journal's directory for records that Kafka refused permanently. It is a journal
// as well.
const refusedDir = "refused"

// reasonHeader is the header with the reason why a record was refused.
const reasonHeader = "omnibus.error"

// keepRefused stores a record with the refused records. It also prepares the failure for the application: it sets the
// record's own labels, and a copy of the record if it is not in a batch.
func (j *journaled) keepRefused(r *Record, failure *RecordError) error {
	labels := j.labelsOf(r.Tag) // before the journal may remove the record
	if err := j.storeRefused(r, failure); err != nil {
		return err
	}
	if failure.source == nil {
		failure.source = &recordSource{alone: r.clone()}
	}
	failure.relabel(labels)
	return nil
}

func (j *journaled) storeRefused(r *Record, failure *RecordError) error {
	if queue, ok := j.queue.(journal.Refuser); ok {
		return queue.Refuse(r.Tag, failure.Err.Error())
	}
	log, err := j.openRefused()
	if err != nil {
		return err
	}
	record := journal.Record{Topic: r.Topic, Partition: failure.Partition, Timestamp: r.Timestamp.UnixMilli(), Key: r.Key, Value: r.Value}
	for _, h := range r.Headers {
		record.Headers = append(record.Headers, journal.Header(h))
	}
	record.Headers = append(record.Headers, journal.Header{Key: reasonHeader, Value: []byte(failure.Err.Error())})
	position, err := log.AppendContext(j.life, &record)
	if err != nil {
		return err
	}
	return log.WaitSynced(j.life, position)
}

// openRefused returns the journal of refused records.
func (j *journaled) openRefused() (log *journal.Log, err error) {
	j.refused.Lock()
	defer j.refused.Unlock()
	if j.refused.closed { // a late callback; the next start stores the record
		return nil, ErrClosed
	}
	if j.refused.log == nil {
		j.refused.log, err = j.log.OpenWithin(refusedDir)
	}
	return j.refused.log, err
}

// claim reports whether the caller has to store and report the refusal of a record. An earlier inner producer may have
// done so already, without saving it in its marks.
func (j *journaled) claim(position uint64) bool {
	if j.log == nil { // a table's own marks prevent duplicates
		return true
	}
	claimed, told := j.outcomes.claim(position)
	if told {
		j.ledger.Load().Kept(position)
	}
	return claimed
}

// clone returns a copy that shares no memory with the record.
func (r *Record) clone() *Record {
	c := *r
	c.Key, c.Value, c.Headers = bytes.Clone(r.Key), bytes.Clone(r.Value), slices.Clone(r.Headers)
	for i := range c.Headers {
		c.Headers[i].Value = bytes.Clone(c.Headers[i].Value)
	}
	return &c
}

// labelsOf returns the labels that the application gave to the record at a position. Records in a database table have
// none, so their tag is the position.
func (j *journaled) labelsOf(position uint64) recordbatch.Labels {
	if j.log == nil {
		return recordbatch.Labels{Tag: position}
	}
	if labels, known := j.outcomes.labelsOf(position); known {
		return labels
	}
	r, at, ok, err := j.log.Reader(position).TryNext() // the record was written by an earlier process
	if err != nil || !ok || at != position {
		return recordbatch.Labels{}
	}
	return recordbatch.Labels{Tag: r.Tag}
}

// closeRefused closes the journal of refused records, so that another process may open the directory. keepRefused fails
// after that.
func (j *journaled) closeRefused() error {
	j.refused.Lock()
	defer j.refused.Unlock()
	j.refused.closed = true
	if j.refused.log == nil {
		return nil
	}
	return j.refused.log.Close()
}
