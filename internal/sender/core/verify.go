package core

import "github.com/omnibus-kafka/omnibus/internal/idempotence"

// A new leader may lack acknowledged records. The next write does not show that if other producers have filled their offsets, and
// there may be no next write. So a producer with checkpoints, whose source deletes what was acknowledged, asks for its last record
// after each change of the leader and each reconnect. Sending does not wait for the response.

// verifyAttemptsMax limits the queries for one record, because its topic may have been deleted.
const verifyAttemptsMax = 30

// verification is the query for a partition's last record that an earlier leader acknowledged.
type verification struct {
	query    idempotence.StateQuery // with the epoch that was new when it began
	acks     uint64                 // Partition.acks when it began
	attempts int
	inFlight bool
}

// verifyAcked asks the partition's leader for the last acknowledged record, or repeats the query for an earlier one.
func (c *Core) verifyAcked(p *Partition) {
	if p.verification == nil && c.Config.CheckpointEpochs && p.seq != nil && p.seq.LastAckedOffset >= 0 {
		p.verification = &verification{acks: p.acks, query: idempotence.StateQuery{
			Topic: p.Topic.Name, TopicID: p.id, Partition: p.Part.Number, LeaderEpoch: p.epoch, ID: p.seq.ID,
			Acked: p.seq.LastAcked, AckedOffset: p.seq.LastAckedOffset, AckedBy: p.seq.LastAckedBy, OnlyAcked: true,
		}}
		if p.lastLoss != nil && p.lastLoss.acks == p.acks { // the leader is known to lack that sequence
			p.verification.query.Acked = -1
		}
	}

	if v := p.verification; v != nil && !v.inFlight && p.leader != nil {
		q := v.query
		q.LeaderEpoch = p.epoch
		v.inFlight = true
		v.attempts++
		c.effects.VerifyAcked(p.leader, p, q, v.attempts > 1)
	}
}

// verifyAfterReconnect verifies the partitions of a broker that may have restarted. It must precede their next writes, which may be
// acknowledged before metadata shows a new epoch.
func (c *Core) verifyAfterReconnect(n *Node) {
	if n.wasConnected && c.Config.CheckpointEpochs {
		for _, p := range c.partitions {
			if p.leader == n {
				c.verifyAcked(p)
			}
		}
	}
	n.wasConnected = true
}

// HandleVerification handles the response to a VerifyAcked.
func (c *Core) HandleVerification(p *Partition, e idempotence.LeaderState) {
	v := p.verification
	v.inFlight = false
	sameTopic := v.query.TopicID == p.id
	if e.Err != nil && sameTopic && v.attempts < verifyAttemptsMax {
		c.effects.RefreshMetadata(p.Topic.Name)
		c.verifyAcked(p)
		return
	}

	p.verification = nil
	if e.Loss != nil && sameTopic {
		c.reportLoss(p, *e.Loss, v.acks)
	}
	if v.query.LeaderEpoch != p.epoch {
		c.verifyAcked(p)
	}
}

// reportedLoss is a loss, and Partition.acks after its last record. Later records may get the same offsets.
type reportedLoss struct {
	idempotence.LostRange
	acks uint64
}

// reportLoss reports a loss, unless it is within the last one. A write and a verification may both find it.
func (c *Core) reportLoss(p *Partition, loss idempotence.LostRange, acks uint64) {
	if last := p.lastLoss; last == nil || last.acks != acks || last.To != loss.To || loss.From < last.From {
		c.effects.ReportLoss(p, loss)
		p.lastLoss = &reportedLoss{loss, acks}
	}
}
