package core

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/omnibus-kafka/omnibus/internal/idempotence"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
)

// handleRejection handles a broker's rejection of a batch. If an earlier attempt may have written the batch, the leader is asked first,
// because records that are in the log must not be sent again in other batches. An attempt that is still under way does no harm,
// because a leader rejects the same bytes whenever they come.
func (c *Core) handleRejection(sent RequestBatch, a *PartitionResponse, err error) {
	p, b := sent.Partition, sent.Batch
	if b.unresolved && b.hasSequence && !p.cannotAsk() && !c.isPartitionStopped(p) && splitMayHelp(b, a.Code) {
		refusal := *a
		b.rejection = &refusal
		b.lastErr = err
		c.markUnresolved(sent)
		c.detachFromRequest(sent)
		c.open.markWaiting(b)
		return
	}
	c.detachFromRequest(sent)
	c.splitAndRequeue(p, b, a, err)
}

// resolveRejection handles an earlier rejection of the oldest batch, now that the leader has answered: the log does not have the
// batch. If this client may not ask the leader, or a former leader may have it, the batch stays in doubt.
func (c *Core) resolveRejection(p *Partition, e *idempotence.LeaderState) {
	isFinal := e.Scanned || e.Denied
	if len(p.batches) == 0 || !p.batches[0].wasRejected() || !isFinal {
		return
	}
	b := p.batches[0]
	b.unresolved = e.Denied || b.mayBeOnFormerLeader(p.leader)
	c.splitAndRequeue(p, b, b.rejection, b.lastErr)
}

// splitMayHelp reports whether the broker may accept the records, or some of them, in another batch.
func splitMayHelp(b *Batch, code int16) bool {
	class := Classify(code)
	codecRejected := b.Compressed() && isCodecError(code)
	return class == ClassTooLarge || class == ClassInvalidRecords || codecRejected
}

// splitAndRequeue handles a rejected batch that is on no request. It queues the records that may be accepted in new batches and fails the
// others.
func (c *Core) splitAndRequeue(p *Partition, b *Batch, a *PartitionResponse, err error) {
	var parts []recordbatch.SplitPart
	if !c.isPartitionStopped(p) && splitMayHelp(b, a.Code) {
		switch Classify(a.Code) {
		case ClassTooLarge:
			parts, err = c.splitTooLarge(p, b, err)
		case ClassInvalidRecords:
			parts, err = c.splitInvalidRecords(p, b, a, err)
		default:
			parts, err = c.disableCompression(p, b, err)
		}
	}

	if len(parts) == 0 {
		c.failQueuedBatch(p, b, err, "in flight")
		return
	}
	c.replaceWithParts(p, b, parts)
}

// splitTooLarge splits a batch that the topic rejected for its size (MESSAGE_TOO_LARGE, RECORD_LIST_TOO_LARGE). The parts are as large
// as the largest batch that the topic has accepted, or half as large as the rejected one if that is more or nothing is known. No
// part has the rejected size.
func (c *Core) splitTooLarge(p *Partition, b *Batch, err error) ([]recordbatch.SplitPart, error) {
	if b.Count() == 1 {
		return nil, fmt.Errorf("%w; a batch with only this record has %d bytes; %w", ErrTooLarge, b.Bytes(), err)
	}
	p.Part.Topic.SetBatchLimit(b.Bytes() - 1)
	return b.SplitBySize(p.Topic.splitTargetBytes(b.Bytes()), b.Bytes())
}

// splitTargetBytes returns the target size for the parts of a batch that the topic rejected or would reject.
func (t *Topic) splitTargetBytes(refused int) int {
	half := (refused + recordbatch.BatchHeaderLen) / 2 // each half has its own header
	if t.maxAcceptedBytes < refused {
		return max(half, t.maxAcceptedBytes)
	}
	return half
}

// splitToFit splits a batch that is about to leave if the topic has rejected its size since, or if it is more than a slow link
// carries in time. It reports whether it did. It does not split a batch that must keep its sequence, and does not apply the
// topic's limit to a batch that is still to be compressed.
func (c *Core) splitToFit(r *Request, p *Partition, b *Batch) bool {
	limit := p.Part.Topic.BatchLimit()
	target := 0
	if p.Topic.Config.Codec == recordbatch.Uncompressed && b.Bytes() > limit {
		target = min(limit, p.Topic.splitTargetBytes(limit+1))
	}

	first := target
	// If the request has other batches, this one waits for the next request.
	if room := r.Node.maxRequestBytes(); len(r.Batches) == 0 && b.Bytes() > 2*room && (c.isThrottledByInFlightLimit(r.Node) || r.Node.commitMax > 0) {
		target = cmp.Or(target, limit)
		first = min(target, room)
		// A link that is not known to be slow will take more soon. Many small parts would then cost round trips.
		if r.Node.inFlightLimit.saturated() {
			target = first
		}
	}

	if target == 0 || !b.canSplit() {
		return false
	}
	parts, err := b.SplitWithGrowingSizes(first, target, limit+1)
	if err != nil {
		return false
	}
	c.replaceWithParts(p, b, parts)
	return true
}

// splitHead splits the first headBytes off a batch that is about to leave and has more than twice as many. It reports whether it
// did.
func (c *Core) splitHead(p *Partition, b *Batch, headBytes int) bool {
	if b.Bytes() <= 2*headBytes || !b.canSplit() {
		return false
	}
	parts, err := b.SplitHead(min(headBytes, p.Part.Topic.BatchLimit()))
	if err != nil {
		return false
	}
	c.replaceWithParts(p, b, parts)
	return true
}

// canSplit reports whether the batch may be split before it leaves.
func (b *Batch) canSplit() bool {
	return b.Count() > 1 && !b.hasSequence && !b.unresolved && !b.CompressionAttempted()
}

// splitInvalidRecords splits a batch so that each record that the broker named is alone in a batch. If the broker named none, the
// whole batch fails.
func (c *Core) splitInvalidRecords(p *Partition, b *Batch, a *PartitionResponse, err error) ([]recordbatch.SplitPart, error) {
	culprits := make(map[int]error, len(a.Errors))
	for _, e := range a.Errors {
		if e.Index >= 0 && int(e.Index) < b.Count() {
			culprits[int(e.Index)] = c.Config.BrokerError(p.Topic.Name, a.Code, cmp.Or(e.Message, a.Message))
		}
	}
	if len(culprits) == 0 {
		return nil, err
	}
	return b.SplitAroundRejected(culprits)
}

// ErrCodecRejected is reported once for a topic, with the first batch that is sent again uncompressed.
var ErrCodecRejected = errors.New("the brokers do not support this codec: records are sent uncompressed from now on")

// isCodecError reports whether an error code is about a batch's compression. Old brokers do not know zstd, and some services
// accept one codec or none.
func isCodecError(code int16) bool {
	return code == kerr.UnsupportedCompressionType.Code || code == kerr.UnsupportedForMessageFormat.Code
}

// disableCompression returns the records of a batch that was rejected for its codec, uncompressed. It also turns off compression for the
// topic.
func (c *Core) disableCompression(p *Partition, b *Batch, err error) ([]recordbatch.SplitPart, error) {
	parts, failed := b.Decompressed()
	if failed == nil && p.Topic.Config.Codec != recordbatch.Uncompressed {
		p.Topic.Config.Codec = recordbatch.Uncompressed
		c.effects.BatchRetried(p, b, fmt.Errorf("%w: %w", ErrCodecRejected, err))
	}
	return parts, failed
}

// replaceWithParts puts the parts of a waiting batch in its place, and fails the parts that consist of an invalid record.
//
// If the batch had a sequence, the parts normally get new ones in the partition's next epoch, because a rejected batch cannot be
// in the log. The parts keep the sequences of the batch if the log may have its records in another batch, since a leader accepts
// a sequence only once. That is so while the batch is in doubt, and if epochs are recorded, because an earlier process may have
// sent the records. Within a transaction the parts keep the sequences too, because a transaction has only one epoch.
func (c *Core) replaceWithParts(p *Partition, whole *Batch, parts []recordbatch.SplitPart) {
	at := p.indexOf(whole)
	if whole == p.unresolved.probe {
		p.markNeedsLeaderQuery()
	}

	keeps := whole.hasSequence && (whole.unresolved || c.Config.CheckpointEpochs || c.transactional())
	if whole.hasSequence && !keeps {
		p.markPermanentGap(whole)
	}
	sequence := whole.Sequence()
	fresh := make([]*Batch, len(parts))
	for i, part := range parts {
		b := c.newBatch()
		*b = Batch{
			Batch: part.Batch, partition: p, State: Waiting, Attempts: whole.Attempts, Broker: whole.Broker, unresolvedElsewhere: whole.unresolvedElsewhere,
			hasSequence: keeps, unresolved: whole.unresolved, unresolvedInherited: whole.unresolved, deadline: whole.deadline, lastErr: whole.lastErr,
		}
		if i == 0 && whole.State == Fresh { // so that one departure is counted
			b.State = Fresh
		} else if whole.State == Fresh || whole.queued {
			b.queued = true
			p.Part.MarkDequeued(-1)
		}
		b.Transactional = whole.Transactional
		if keeps {
			b.SetProducerState(p.seq.ID.ID, p.seq.ID.Epoch, sequence)
			sequence = idempotence.AddSequence(sequence, int32(b.Count()))
		}
		fresh[i] = b
	}

	whole.markDequeued()
	c.open.replace(whole, fresh)
	p.batches = slices.Replace(p.batches, at, at+1, fresh...)
	for i, part := range parts {
		if part.Err != nil {
			c.failQueuedBatch(p, fresh[i], part.Err, "in flight")
		}
	}
	c.effects.Release(whole) // the pipeline's reference; the parts hold their own references to its memory
	c.recycleBatch(whole)
}
