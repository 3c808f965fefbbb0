package produce

import (
	"context"

	"github.com/omnibus-kafka/omnibus"
)

// readAhead limits how far the reading is ahead of the target. A source that keeps its records does that as well as a backlog would,
// and records that are sent soon are still in the journal's memory.
type readAhead struct {
	// groups has those that the target may not have yet, the oldest first.
	groups          []storedGroup
	bytes, bytesMax int64
}

// storedGroup is a group of records in the journal.
type storedGroup struct {
	last  omnibus.Delivery
	bytes int64
}

// add counts a group that was stored. It waits while the reading is too far ahead, or until ctx ends.
func (r *readAhead) add(ctx context.Context, last omnibus.Delivery, records []omnibus.Record) {
	added := storedGroup{last: last, bytes: journalBytes(records)}
	r.groups = append(r.groups, added)
	r.bytes += added.bytes

	for len(r.groups) > 0 && (r.bytes > r.bytesMax || r.groups[0].last.Done()) {
		r.groups[0].last.Wait(ctx) // onFailure reports an error
		if ctx.Err() != nil {
			return
		}
		r.bytes -= r.groups[0].bytes
		r.groups = r.groups[1:]
	}
}

// journalBytes estimates what records take in the journal and in its tables.
func journalBytes(records []omnibus.Record) (bytes int64) {
	const recordOverhead = 32
	for i := range records {
		bytes += int64(recordOverhead + len(records[i].Key) + len(records[i].Value))
		for _, header := range records[i].Headers {
			bytes += int64(len(header.Key) + len(header.Value))
		}
	}
	return bytes
}
