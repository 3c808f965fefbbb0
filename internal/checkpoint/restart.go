package checkpoint

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/recovery"
)

// Cluster is a producer's access to the brokers. Methods with a context retry until it ends.
type Cluster interface {
	// Topic returns the id of a topic and the number of its partitions.
	Topic(ctx context.Context, name string) (id TopicID, partitions int32, err error)
	// CheckSupport returns an error if the topic's leaders would not answer Inquire.
	CheckSupport(ctx context.Context, topic string) error
	// Ends returns the end offsets of those partitions whose leaders respond at once.
	Ends(ctx context.Context, topic string, partitions []int32) map[int32]int64
	// Inquire returns the leaders' evidence for each question. It fills in the topic and the leader epochs.
	Inquire(ctx context.Context, topic string, id TopicID, questions []recovery.Question) ([]recovery.Evidence, error)
	// Resume sets the producer ids and sequences with which partitions continue.
	Resume(topic string, id TopicID, numbers map[int32]*recovery.Numbering)
	// Renew gives the next records of a partition new sequences: see [recovery.Numbering.End].
	Renew(topic string, id TopicID, partition int32, own bool)
}

// Attach sets the cluster. It is called before the first Recover.
func (l *Checkpointer) Attach(c Cluster) { l.cluster = c }

// Recover finds out what the logs have after the checkpoints of an earlier process. It is called before the topic's first record is
// handed over, and again after an error. It returns a *[DoubtError] if the logs lack records that were acknowledged.
func (t *Topic) Recover(ctx context.Context) (*Cursor, error) {
	l := t.checkpointer
	l.mu.Lock()
	checkpoint := t.copyLocked()
	l.mu.Unlock()

	id, partitions, err := l.cluster.Topic(ctx, t.name)
	if err == nil && len(checkpoint.Of) == 0 { // the next process will ask, so that must be possible before anything is sent
		err = l.cluster.CheckSupport(ctx, t.name)
	}
	if err != nil {
		return nil, err
	}
	found := make(map[int32]progress)
	switch recreated := checkpoint.ID != id && checkpoint.ID != (TopicID{}); {
	case recreated && checkpoint.partitionsMax() > partitions:
		return nil, checkpoint.fewer(t.name, id, partitions, l.done)
	case recreated:
		for partition, m := range checkpoint.Of {
			if m.Numbered() {
				found[partition] = progress{doubt: recovery.ErrRecreated}
			}
		}
	default:
		if found, err = t.inquire(ctx, id, checkpoint.Of); err == nil && reportsLoss(found) {
			select {
			case <-time.After(deposedMax):
				found, err = t.inquire(ctx, id, checkpoint.Of)
			case <-ctx.Done():
				err = context.Cause(ctx)
			}
		}
		if err != nil {
			return nil, err
		}
	}

	doubt := &DoubtError{Topic: t.name, ID: id}
	numbers := make(map[int32]*recovery.Numbering, len(found))
	for _, partition := range slices.Sorted(maps.Keys(found)) {
		m, p := checkpoint.Of[partition], found[partition]
		if p.doubt != nil {
			doubt.Partitions = append(doubt.Partitions, Doubt{partition, m.From, p.doubt})
		}
		numbers[partition] = recovery.ResumeNumbering(recovery.ProducerID{ID: m.ProducerID, Epoch: m.Epoch}, p.next, m.Offset, m.OffsetBy)
		if numbers[partition].Floor = p.end; m.Closed {
			numbers[partition].End(true)
		}
	}
	if len(doubt.Partitions) > 0 {
		return nil, doubt
	}
	ends := t.findEnds(ctx, partitions, found)
	l.cluster.Resume(t.name, id, numbers)

	l.mu.Lock()
	defer l.mu.Unlock()
	if t.checkpoint.ID = id; t.checkpoint.Partitions == 0 {
		t.checkpoint.Partitions = partitions
	}
	t.ends = ends
	maps.DeleteFunc(t.behind, func(partition int32, _ bool) bool {
		return len(found[partition].logged) == 0 && found[partition].unseen == nil
	})
	if err := t.applyRuleLocked(); err != nil {
		return nil, err
	}
	return t.newCursor(t.copyLocked(), found), nil
}

// findEnds returns the end of each partition's log, as far as it is known.
func (t *Topic) findEnds(ctx context.Context, partitions int32, found map[int32]progress) map[int32]*int64 {
	ends := make(map[int32]*int64)
	var others []int32
	for partition := range partitions {
		if p, ok := found[partition]; ok {
			ends[partition] = &p.end
		} else {
			others = append(others, partition)
		}
	}
	for partition, end := range t.checkpointer.cluster.Ends(ctx, t.name, others) {
		ends[partition] = &end
	}
	return ends
}

// deposedMax is how long a broker may take to learn that it no longer leads a partition. After a pause it still names itself as
// the leader, and its log lacks the records that were acknowledged meanwhile. So a loss counts only if it is reported twice.
const deposedMax = 5 * time.Second

func reportsLoss(found map[int32]progress) bool {
	for _, p := range found {
		if p.doubt != nil {
			return true
		}
	}
	return false
}

// inquire asks the leaders about all partitions with sequences, and reads their logs where that is necessary.
func (t *Topic) inquire(ctx context.Context, id TopicID, checkpoint map[int32]PartitionCheckpoint) (map[int32]progress, error) {
	l := t.checkpointer
	old, since := l.ownTimestamps || time.Since(l.began) > forgetful, l.began.Add(-skewMax)
	if l.ownTimestamps {
		since = time.Time{}
	}
	var questions []recovery.Question
	for _, partition := range slices.Sorted(maps.Keys(checkpoint)) {
		if m := checkpoint[partition]; m.Numbered() {
			questions = append(questions, m.question(partition, since))
		}
	}
	found := make(map[int32]progress, len(questions))
	for len(questions) > 0 {
		evidence, err := l.cluster.Inquire(ctx, t.name, id, questions)
		if err != nil {
			return nil, err
		}
		var again []recovery.Question
		for i, q := range questions {
			switch m, e := checkpoint[q.Partition], &evidence[i]; {
			case e.Refused:
				return nil, fmt.Errorf("partition %d of topic %s: %w", q.Partition, t.name, e.Cause)
			case m.followUp(&q, e, old):
				again = append(again, q)
			default:
				found[q.Partition] = m.progress(e)
			}
		}
		questions = again
	}
	return found, nil
}
