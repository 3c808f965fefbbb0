package core

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/idempotence"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
)

// The effects of a script: they are carried out only in memory, and written to the outcome.

func (s *script) Encode(r *Request, b *Batch) {
	s.print("encode %s", s.name(b.Batch))
	s.compresses[s.name(b.Batch)] = r
}

func (s *script) Send(n *Node, r *Request) bool {
	if s.refusing[n.ID] {
		s.print("send %s: refused", nodeName(n))
		return false
	}
	r.BuildWire(1000)
	s.requests++
	s.sent[s.requests], s.numbers[r] = r, s.requests
	var parts []string
	for _, sent := range r.Batches {
		b := sent.Batch
		b.Seal()
		text := fmt.Sprintf("%s %s records=%d bytes=%d", laneName(sent.Partition), s.name(b.Batch), b.Count(), b.Bytes())
		if b.Sequence() >= 0 {
			text = fmt.Sprintf("%s epoch=%d seq=%d", text, b.Epoch(), b.Sequence())
		}
		parts = append(parts, text)
	}
	if r.OneWay && r.acks != 0 {
		parts = append(parts, "with a receipt")
	}
	s.print("send r%d %s %s", s.requests, nodeName(n), strings.Join(parts, "; "))
	return true
}

// nodeName returns n1 for the first connection to broker 1, and n1.2 for the second.
func nodeName(n *Node) string {
	if i := slices.Index(n.first.connections.extra, n); i >= 0 {
		return fmt.Sprintf("n%d.%d", n.ID, i+2)
	}
	return fmt.Sprintf("n%d", n.ID)
}

func (s *script) Connect(n *Node) { s.print("connect %s %s", nodeName(n), n.Address) }

func (s *script) Disconnect(n *Node, reason error) { s.print("disconnect %s: %v", nodeName(n), reason) }

func (s *script) Resolve(p *Partition, b *Batch, o recordbatch.Outcome) {
	name := s.name(b.Batch)
	switch f := o.Failure; {
	case f == nil:
		s.print("acked %s %s records=%d offset=%d", laneName(p), name, b.Count(), o.Offset)
	case f.NotWritten:
		s.print("not written %s %s records=%d attempts=%d age=%v (%s): %v", laneName(p), name, b.Count(), f.Attempts, f.Age.Truncate(time.Millisecond), f.Where, f.Err)
	default:
		s.print("unknown %s %s records=%d attempts=%d age=%v (%s): %v", laneName(p), name, b.Count(), f.Attempts, f.Age.Truncate(time.Millisecond), f.Where, f.Err)
	}
	s.tell(b, o)
}

func (s *script) RefreshMetadata(topic string) { s.print("refresh %s", topic) }

func (s *script) LeaderHint(_ *Request, sent RequestBatch, a *PartitionResponse) {
	s.print("hint %s leader=%d epoch=%d", laneName(sent.Partition), a.Leader, a.Epoch)
}

func (s *script) QueryLeader(_ *Node, p *Partition, round uint64, q idempotence.StateQuery) {
	s.rounds[p] = round
	text := ""
	if q.Locate {
		text = " and where"
	}
	if q.Aged {
		text += ", old records"
	}
	s.print("inquire %s acked=%d offset=%d%s", laneName(p), q.Acked, q.AckedOffset, text)
}

func (s *script) CheckpointEpoch(p *Partition, b *Batch, id idempotence.ProducerID) {
	s.recording = id
	s.print("record %s epoch=%d from %s", laneName(p), id.Epoch, s.name(b.Batch))
}

func (s *script) AddToTransaction(p *Partition, transaction uint64) {
	s.print("join %s: transaction %d", laneName(p), transaction)
}

func (s *script) Interrupt(p *Partition, why error) { s.print("interrupt %s: %v", laneName(p), why) }

func (s *script) VerifyAcked(_ *Node, p *Partition, q idempotence.StateQuery, _ bool) {
	s.print("verify %s offset=%d", laneName(p), q.AckedOffset)
}

func (s *script) ReportLoss(p *Partition, loss idempotence.LostRange) {
	s.print("lost data %s %d..%d", laneName(p), loss.From, loss.To)
}

func (s *script) FetchProducerID() { s.print("fetch id") }

func (s *script) BatchSent(p *Partition, b *Batch, why recordbatch.SendReason) {
	s.print("leave %s %s: %v", laneName(p), s.name(b.Batch), why)
}

func (s *script) BatchRetried(p *Partition, b *Batch, err error) {
	s.print("again %s %s: %v", laneName(p), s.name(b.Batch), err)
}

func (s *script) RequestDone(*Request, time.Duration, error) {}
