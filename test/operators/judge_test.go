//go:build unix

package operators

import (
	"context"
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// record is a record that was written to the source.
type record struct {
	number            int
	topic, key, value string

	optional   bool // the operator removed it, or it may not have been stored
	repeatable bool
	unordered  bool
	skipped    bool // a process said that a leader may have written later records without it
	rejectable bool // it may end among the dead letters
	deadLetter bool
	arrivals   []*kgo.Record
}

// judge reads the topics with another client, and compares them with the records.
type judge struct {
	*topics
	records  []*record
	last     map[[2]string]int // the latest record of each topic and key
	rejects  bool              // some records are rejectable
	repeated int
}

func newJudge(r *run) *judge { return &judge{topics: newTopics(r), last: make(map[[2]string]int)} }

// newRecords returns the next records. A key has five of them, so that compaction can remove only the last ones.
func (j *judge) newRecords(topic string, count, padding int) []*record {
	noise := make([]byte, padding*3/4)
	rand.NewChaCha8([32]byte{}).Read(noise)
	for range count {
		n := len(j.records)
		j.records = append(j.records, &record{
			number: n, topic: topic, key: fmt.Sprint("k", n/100, "-", n%20), value: fmt.Sprint("#", n, "#", base64.RawURLEncoding.EncodeToString(noise)),
		})
	}
	return j.records[len(j.records)-count:]
}

var numbered = regexp.MustCompile(`#(\d+)#`)

// recordsIn returns the records whose values are in a text.
func (j *judge) recordsIn(text []byte) (records []*record) {
	for _, match := range numbered.FindAllSubmatch(text, -1) {
		n, _ := strconv.Atoi(string(match[1]))
		records = append(records, j.records[n])
	}
	return records
}

// mayRepeat allows duplicates of all records so far. Later records must again arrive once.
func (j *judge) mayRepeat() {
	for _, record := range j.records {
		record.repeatable = true
	}
}

// waiting returns the records from a number on that are neither in a topic nor among the dead letters.
func (j *judge) waiting(from int) []*record {
	return slices.DeleteFunc(slices.Clone(j.records[from:]), func(r *record) bool { return len(r.arrivals) > 0 || r.deadLetter })
}

// read judges the records that arrive within a time.
func (r *run) read(wait time.Duration) {
	ctx, cancel := context.WithTimeout(r.t.Context(), wait)
	defer cancel()
	for got := range r.client.PollFetches(ctx).RecordsAll() {
		r.next[got.Topic][got.Partition] = got.Offset + 1
		if string(got.Value) != foreign {
			r.arrive(got)
		}
	}
}

func (r *run) arrive(got *kgo.Record) {
	at := fmt.Sprintf("%s/%d at offset %d", got.Topic, got.Partition, got.Offset)
	found := r.recordsIn(got.Value)
	if len(found) != 1 || found[0].value != string(got.Value) {
		r.t.Fatalf("a record that nobody wrote: %.60q in %s", got.Value, at)
	}
	record, key := found[0], [2]string{got.Topic, string(got.Key)}
	// A row whose topic or key was changed is another record.
	earlier := slices.IndexFunc(record.arrivals, func(e *kgo.Record) bool { return [2]string{e.Topic, string(e.Key)} == key })
	switch {
	case earlier >= 0 && !record.repeatable:
		r.t.Fatalf("duplicate: record %d in %s, and at offset %d", record.number, at, record.arrivals[earlier].Offset)
	case len(record.arrivals) > 0:
		r.repeated++
	case record.unordered || record.optional || record.rejectable:
	case record.number < r.last[key] && record.skipped:
		// The records that overtook it must arrive again, in order.
		for _, later := range r.records[record.number+1 : r.last[key]+1] {
			if later.topic == record.topic && later.key == record.key {
				later.arrivals = nil
			}
		}
		r.last[key] = record.number
	case record.number < r.last[key]:
		r.t.Fatalf("out of order: record %d after %d in %s", record.number, r.last[key], at)
	default:
		r.last[key] = record.number
	}
	record.arrivals = append(record.arrivals, got)
}

// lacking describes the records that should have arrived by now, or returns "".
func (r *run) lacking() string {
	due := func() []*record {
		return slices.DeleteFunc(r.waiting(0), func(record *record) bool { return record.optional || r.next[record.topic] == nil })
	}
	lacking := due()
	if len(lacking) > 0 && !slices.ContainsFunc(lacking, func(record *record) bool { return !record.rejectable }) {
		r.readDeadLetters()
		lacking = due()
	}
	if len(lacking) == 0 {
		return ""
	}
	return fmt.Sprintf("lost: %d records from %d to %d", len(lacking), lacking[0].number, lacking[len(lacking)-1].number)
}

func (r *run) readDeadLetters() {
	if r.rejects {
		for _, record := range r.recordsIn(r.source.deadLetters()) {
			record.deadLetter = record.rejectable
		}
	}
}
