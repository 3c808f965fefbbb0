package produce

import (
	"context"
	"errors"
	"fmt"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
)

// recordBytesMin is the size of a record without key, value and headers.
const recordBytesMin = 7

// assignPartitionIfUnsent reports whether the record is left to send. If so, it sets the partition, which is the same in every run.
// given is the partition that the input or a flag gives.
func (j *job) assignPartitionIfUnsent(ctx context.Context, record *omnibus.Record, given omnibus.Partition) bool {
	r := j.resume
	partition, explicit := given.Explicit()
	if !explicit {
		partition = r.cursor.Partition(record.Key, record.Tag)
	}
	r.Assigned(partition, record.Tag)
	if !r.cursor.SendsAllRemaining(partition, record.Tag) || r.ruleGuessed {
		if record.Partition = given; j.skipIfFinished(ctx, partition, record) { // a dead letter has the given partition
			j.own.alreadySent++
			return false
		}
	}
	record.Partition = omnibus.At(partition)
	return true
}

// skipIfFinished reports whether an earlier run finished the record, or the run ends before it. If the earlier run may have ended
// before it wrote the record's dead letter, it is written now.
func (j *job) skipIfFinished(ctx context.Context, partition int32, record *omnibus.Record) bool {
	r := j.resume
	if !r.appended && r.IsAppended() {
		if !j.waitForPendingRecords(ctx) {
			return true
		}
		r.appended = true
		r.cursor.MarkNothingSent()
	}
	line := checkpoint.Record{Position: record.Tag, Key: record.Key, Value: record.Value, New: r.appended || r.sent[partition] > r.inFlight}
	if r.cursor.NeedsRecordContents(partition) {
		r.headers = r.headers[:0]
		for _, h := range record.Headers {
			r.headers = recordbatch.AppendHeader(r.headers, h.Key, h.Value)
		}
		line.Headers, line.AnyHeaders = r.headers, r.headersVary
	}
	for drained := true; drained && !r.checkpointerStopped(); {
		from := r.cursor.PartitionStartPosition(partition)
		drain := func() bool {
			drained = j.waitForPendingRecords(ctx)
			return drained
		}
		action, _ := r.cursor.Decide(partition, &line, drain, func(doubt *checkpoint.InDoubtError) bool {
			r.confirmGuessedRule(line.Position)
			return j.resendLineInDoubt(doubt)
		})
		r.confirmGuessedRule(line.Position)
		switch action {
		case checkpoint.Send:
			r.sent[partition] += int64(recordBytesMin + len(record.Key) + len(record.Value))
			return false
		case checkpoint.Skip:
			if r.cursor.PartitionStartPosition(partition) > from {
				j.own.foundInLog++
			}
			return true
		case checkpoint.DeadLetter:
			if j.passEarlierRejection(record) {
				return true
			}
		}
	}
	j.own.unread = true
	j.stop.Store(true)
	return true
}

// errRejectedEarlier is the reason for a record whose run ended before it had stored the broker's reason.
var errRejectedEarlier = errors.New("rejected in an earlier run")

// passEarlierRejection reports a record that was rejected in an earlier run, and writes its dead letter. If this run cannot pass rejected
// lines, it stops the checkpointer and returns false.
func (j *job) passEarlierRejection(record *omnibus.Record) bool {
	where := j.source.LocationOf(record.Tag)
	if j.stopsAtRejection(errRejectedEarlier) {
		j.resume.checkpointer.Stop(fmt.Errorf("%s was %w, and is not sent again: continue with --dlq FILE, which keeps it, or --on-bad-input skip",
			where, errRejectedEarlier))
		return false
	}
	j.errors.printLine(fmt.Sprintf("%s was %v", where, errRejectedEarlier))
	j.writeDeadLetter(j.newDeadLetter(record, errRejectedEarlier.Error(), classOther))
	j.resume.checkpointer.MarkDeadLettered(record.Tag)
	return true
}

// waitForPendingRecords waits until no record is open. If it returns false the run ends, and the next one reads the current record again.
func (j *job) waitForPendingRecords(ctx context.Context) bool {
	if j.flush(ctx) != nil {
		j.own.unread = true
		j.stop.Store(true)
		return false
	}
	return true
}

// markRejected records in the checkpointer that the producer did not accept a record. The caller must call the returned function
// after it has written the record's dead letter.
func (j *job) markRejected(ctx context.Context, r *omnibus.Record, tooLarge bool) (kept func()) {
	partition, _ := r.Partition.Explicit()
	position, left := r.Tag, j.resume.cursor
	if !left.MarkRejected(partition, position, tooLarge, true) && !(j.waitForPendingRecords(ctx) && left.MarkRejected(partition, position, tooLarge, false)) {
		return func() {}
	}
	return func() {
		j.resume.checkpointer.MarkDeadLettered(position)
		j.resume.checkpointer.Sync() // before the partition's next record takes the sequence number of this one
	}
}
