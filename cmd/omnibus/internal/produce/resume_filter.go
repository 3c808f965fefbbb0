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
func (b *bookmarkSink) assignPartitionIfUnsent(ctx context.Context, record *omnibus.Record) bool {
	r := b.resume
	partition, explicit := record.Partition.Explicit()
	if !explicit {
		partition = r.cursor.Partition(record.Key, record.Tag)
	}
	r.Assigned(partition, record.Tag)
	if !r.cursor.SendsAllRemaining(partition, record.Tag) || r.ruleGuessed {
		if b.skipIfFinished(ctx, partition, record) {
			b.ledger.countOtherRun()
			return false
		}
	}
	record.Partition = omnibus.At(partition)
	return true
}

// skipIfFinished reports whether an earlier run finished the record, or the run ends before it. If the earlier run may have ended
// before it wrote the record's dead letter, it is written now.
func (b *bookmarkSink) skipIfFinished(ctx context.Context, partition int32, record *omnibus.Record) bool {
	r := b.resume
	if !r.appended && r.IsAppended() {
		if !b.waitForPendingRecords(ctx) {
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
			drained = b.waitForPendingRecords(ctx)
			return drained
		}
		action, _ := r.cursor.Decide(partition, &line, drain, func(doubt *checkpoint.InDoubtError) bool {
			r.confirmGuessedRule(line.Position)
			return b.resendLineInDoubt(doubt)
		})
		r.confirmGuessedRule(line.Position)
		switch action {
		case checkpoint.Send:
			r.sent[partition] += int64(recordBytesMin + len(record.Key) + len(record.Value))
			return false
		case checkpoint.Skip:
			if r.cursor.PartitionStartPosition(partition) > from {
				b.ledger.countFoundInLog()
			}
			return true
		case checkpoint.DeadLetter:
			if b.passEarlierRejection(record) {
				return true
			}
		}
	}
	b.ledger.stopReading()
	return true
}

// errRejectedEarlier is the reason for a record whose run ended before it had stored the broker's reason.
var errRejectedEarlier = errors.New("rejected in an earlier run")

// passEarlierRejection reports a record that was rejected in an earlier run, and writes its dead letter. If this run cannot pass rejected
// lines, it stops the checkpointer and returns false.
func (b *bookmarkSink) passEarlierRejection(record *omnibus.Record) bool {
	where := b.ledger.locationOf(record.Tag)
	if b.stopsAtRejection(errRejectedEarlier) {
		b.resume.checkpointer.Stop(fmt.Errorf("%s was %w, and is not sent again: continue with --dlq FILE, which keeps it, or --on-bad-input skip",
			where, errRejectedEarlier))
		return false
	}
	b.ledger.errors.printLine(fmt.Sprintf("%s was %v", where, errRejectedEarlier))
	b.keepDeadLetter(b.ledger.newDeadLetter(record, errRejectedEarlier.Error(), classOther))
	b.resume.checkpointer.MarkDeadLettered(record.Tag)
	return true
}

// waitForPendingRecords waits until no record is open. If it returns false the run ends, and the next one reads the current record again.
func (b *bookmarkSink) waitForPendingRecords(ctx context.Context) bool {
	if b.flush(ctx) != nil {
		b.ledger.stopReading()
		return false
	}
	return true
}

// markRejected records in the checkpointer that the producer did not accept a record. The caller must call the returned function
// after it has written the record's dead letter.
func (b *bookmarkSink) markRejected(ctx context.Context, r *omnibus.Record, tooLarge bool) (kept func()) {
	partition, _ := r.Partition.Explicit()
	position, left := r.Tag, b.resume.cursor
	if !left.MarkRejected(partition, position, tooLarge, true) && !(b.waitForPendingRecords(ctx) && left.MarkRejected(partition, position, tooLarge, false)) {
		return func() {}
	}
	return func() {
		b.resume.checkpointer.MarkDeadLettered(position)
		b.resume.checkpointer.Sync() // before the partition's next record takes the sequence number of this one
	}
}
