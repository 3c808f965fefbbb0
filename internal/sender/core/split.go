package core

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
	"github.com/omnibus-kafka/omnibus/internal/recovery"
)

// refused handles a broker's refusal of a batch. If an earlier attempt may have written the batch, the leader is asked first,
// because records that are in the log must not be sent again in other batches. An attempt that is still under way does no harm,
// because a leader refuses the same bytes whenever they come.
func (c *Core) refused(sent Sent, a *Answer, err error) {
	p, b := sent.Partition, sent.Batch
	if b.unresolved && b.numbered && !p.Topic.mute && !c.stopped(p) && divisible(b, a.Code) {
		refusal := *a
		b.refusal, b.lastErr = &refusal, err
		c.markUnresolved(sent)
		c.offRequest(sent)
		c.open.markWaiting(b)
		return
	}
	c.offRequest(sent)
	c.divide(p, b, a, err)
}

// settleRefusal handles an earlier refusal of the oldest batch, now that the leader has answered: the log does not have the
// batch. If this client may not ask the leader, the batch stays in doubt.
func (c *Core) settleRefusal(p *Partition, e *recovery.Evidence) {
	if len(p.batches) == 0 || !p.batches[0].wasRefused() || !e.Read && !e.Refused {
		return
	}
	b := p.batches[0]
	b.unresolved = e.Refused
	c.divide(p, b, b.refusal, b.lastErr)
}

// divisible reports whether the broker may accept the records, or some of them, in another batch.
func divisible(b *Batch, code int16) bool {
	meaning := MeaningOf(code)
	return meaning == MeansTooLarge || meaning == MeansRecords || b.Compressed() && refusesCodec(code)
}

// divide handles a refused batch that is on no request. It queues the records that may be accepted in new batches and fails the
// others.
func (c *Core) divide(p *Partition, b *Batch, a *Answer, err error) {
	var parts []recordbatch.Part
	if !c.stopped(p) && divisible(b, a.Code) {
		switch MeaningOf(a.Code) {
		case MeansTooLarge:
			parts, err = c.smaller(p, b, err)
		case MeansRecords:
			parts, err = c.aroundCulprits(p, b, a, err)
		default:
			parts, err = c.uncompressed(p, b, err)
		}
	}
	if len(parts) == 0 {
		c.failWaiting(p, b, err, "in flight")
		return
	}
	c.replace(p, b, parts)
}

// smaller splits a batch that the topic refused for its size (MESSAGE_TOO_LARGE, RECORD_LIST_TOO_LARGE). The parts are as large
// as the largest batch that the topic has accepted, or half as large as the refused one if that is more or nothing is known. No
// part has the refused size.
func (c *Core) smaller(p *Partition, b *Batch, err error) ([]recordbatch.Part, error) {
	if b.Count() == 1 {
		return nil, fmt.Errorf("%w; alone in its batch it has %d bytes; %w", ErrTooLarge, b.Bytes(), err)
	}
	p.Part.Topic.LimitBatch(b.Bytes() - 1)
	return b.SplitBySize(p.Topic.partBytes(b.Bytes()), b.Bytes())
}

// partBytes returns the target size for the parts of a batch that the topic refused or would refuse.
func (t *Topic) partBytes(refused int) int {
	half := (refused + recordbatch.BatchHeaderLen) / 2 // each half has its own header
	if t.fitsBytes < refused {
		return max(half, t.fitsBytes)
	}
	return half
}

// cutToFit splits a batch that is about to leave if the topic has refused its size since, or if it is more than a slow line
// carries in time. It reports whether it did. It does not split a batch that must keep its sequence, and does not apply the
// topic's limit to a batch that is still to be compressed.
func (c *Core) cutToFit(r *Request, p *Partition, b *Batch) bool {
	limit, target := p.Part.Topic.BatchLimit(), 0
	if p.Topic.Config.Codec == recordbatch.Uncompressed && b.Bytes() > limit {
		target = min(limit, p.Topic.partBytes(limit+1))
	}
	first := target
	// If the request has other batches, this one waits for the next request.
	if room := r.Node.batchMost(); len(r.Batches) == 0 && b.Bytes() > 2*room && (c.cramped(r.Node) || r.Node.reserved()) {
		target = cmp.Or(target, limit)
		first = min(target, room)
		// A line that is not known to be slow will take more soon. Many small parts would then cost round trips.
		if r.Node.flight.full() {
			target = first
		}
	}
	if target == 0 || !b.cuttable() {
		return false
	}
	parts, err := b.SplitGrowing(first, target, limit+1)
	if err != nil {
		return false
	}
	c.replace(p, b, parts)
	return true
}

// cutHead splits the first headBytes off a batch that is about to leave and has more than twice as many. It reports whether it
// did.
func (c *Core) cutHead(p *Partition, b *Batch, headBytes int) bool {
	if b.Bytes() <= 2*headBytes || !b.cuttable() {
		return false
	}
	parts, err := b.SplitHead(min(headBytes, p.Part.Topic.BatchLimit()))
	if err != nil {
		return false
	}
	c.replace(p, b, parts)
	return true
}

// cuttable reports whether the batch may be split before it leaves.
func (b *Batch) cuttable() bool { return b.Count() > 1 && !b.numbered && !b.unresolved && !b.Encoded() }

// aroundCulprits splits a batch so that each record that the broker named is alone in a batch. If the broker named none, the
// whole batch fails.
func (c *Core) aroundCulprits(p *Partition, b *Batch, a *Answer, err error) ([]recordbatch.Part, error) {
	culprits := make(map[int]error, len(a.Errors))
	for _, e := range a.Errors {
		if e.Index >= 0 && int(e.Index) < b.Count() {
			culprits[int(e.Index)] = c.Config.Refusal(p.Topic.Name, a.Code, cmp.Or(e.Message, a.Message))
		}
	}
	if len(culprits) == 0 {
		return nil, err
	}
	return b.SplitAround(culprits)
}

// ErrCodecRefused is reported once for a topic, with the first batch that is sent again uncompressed.
var ErrCodecRefused = errors.New("the brokers do not take this codec: records are sent uncompressed from now on")

// refusesCodec reports whether an error code is about a batch's compression. Old brokers do not know zstd, and some services
// accept one codec or none.
func refusesCodec(code int16) bool {
	return code == kerr.UnsupportedCompressionType.Code || code == kerr.UnsupportedForMessageFormat.Code
}

// uncompressed returns the records of a batch that was refused for its codec, uncompressed. It also turns off compression for the
// topic.
func (c *Core) uncompressed(p *Partition, b *Batch, err error) ([]recordbatch.Part, error) {
	parts, failed := b.Plain()
	if failed == nil && p.Topic.Config.Codec != recordbatch.Uncompressed {
		p.Topic.Config.Codec = recordbatch.Uncompressed
		c.do.Retried(p, b, fmt.Errorf("%w: %w", ErrCodecRefused, err))
	}
	return parts, failed
}

// replace puts the parts of a waiting batch in its place, and fails the parts that consist of an invalid record.
//
// If the batch had a sequence, the parts normally get new ones in the partition's next epoch, because a refused batch cannot be
// in the log. The parts keep the sequences of the batch if the log may have its records in another batch, since a leader accepts
// a sequence only once. That is so while the batch is in doubt, and if epochs are recorded, because an earlier process may have
// sent the records. Within a transaction the parts keep the sequences too, because a transaction has only one epoch.
func (c *Core) replace(p *Partition, whole *Batch, parts []recordbatch.Part) {
	at := p.indexOf(whole)
	if whole == p.unresolved.probe {
		p.reopen()
	}
	keeps := whole.numbered && (whole.unresolved || c.Config.Recorded || c.transactional())
	if whole.numbered && !keeps {
		p.lacksForGood(whole)
	}
	sequence := whole.Sequence()
	fresh := make([]*Batch, len(parts))
	for i, part := range parts {
		b := c.newBatch()
		*b = Batch{
			Batch: part.Batch, partition: p, State: Waiting, Attempts: whole.Attempts, Broker: whole.Broker,
			numbered: keeps, unresolved: whole.unresolved, inherited: whole.unresolved, deadline: whole.deadline, lastErr: whole.lastErr,
		}
		if i == 0 && whole.State == Fresh { // so that one departure is counted
			b.State = Fresh
		} else if b.queued = whole.State == Fresh || whole.queued; b.queued {
			p.Part.Departed(-1)
		}
		b.Transactional = whole.Transactional
		if keeps {
			b.Stamp(p.num.ID.ID, p.num.ID.Epoch, sequence)
			sequence = recovery.AddSequence(sequence, int32(b.Count()))
		}
		fresh[i] = b
	}
	whole.unqueue()
	c.open.replace(whole, fresh)
	p.batches = slices.Replace(p.batches, at, at+1, fresh...)
	for i, part := range parts {
		if part.Err != nil {
			c.failWaiting(p, fresh[i], part.Err, "in flight")
		}
	}
	c.do.Release(whole) // the pipeline's reference; the parts hold their own references to its memory
	c.dropBatch(whole)
}
