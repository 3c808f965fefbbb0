package pipeline

import (
	"context"
	"fmt"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/cluster"
	"github.com/omnibus-kafka/omnibus/internal/recovery"
	"github.com/omnibus-kafka/omnibus/internal/resume"
)

// skewMax is the assumed limit for how far the clocks of brokers are behind this machine's clock.
const skewMax = time.Hour

// resume implements the ledger's ResumeFunc. It asks the leaders of the topic which records they have, and sets the sequences of
// the partitions.
func (p *Pipeline) resume(ctx context.Context, topic string, marks *resume.TopicInquiry) (map[int32]resume.Progress, error) {
	known, err := p.Metadata.Wait(ctx, topic, -1)
	if err != nil {
		return nil, err
	}
	if len(marks.Of) == 0 {
		if err := p.checkAnswers(ctx, known); err != nil {
			return nil, err
		}
	}
	progress := make(map[int32]resume.Progress, len(marks.Of))
	numbers := make(map[int32]*recovery.Numbering, len(marks.Of))
	recreated := marks.ID != known.ID && marks.ID != [16]byte{}
	switch {
	case marks.Partitions == 0:
		marks.Partitions = int32(len(known.Partitions))
	case recreated && marks.Misses(int32(len(known.Partitions))):
		return nil, marks.Fewer(topic, known.ID, int32(len(known.Partitions)))
	}
	marks.ID = known.ID
	for partition, m := range marks.Of {
		switch {
		case !m.Numbered():
			progress[partition] = resume.Progress{}
		case recreated:
			progress[partition] = resume.Progress{Doubt: recovery.ErrRecreated}
		}
	}
	for failures := 0; len(progress) < len(marks.Of); failures++ {
		err := p.askLeaders(ctx, known, marks, func(partition int32, e *recovery.Evidence) error {
			m := marks.Of[partition]
			found, err := m.Progress(e)
			if err != nil {
				return fmt.Errorf("partition %d of topic %s: %w", partition, topic, err)
			}
			progress[partition] = found
			id := recovery.ProducerID{ID: m.ProducerID, Epoch: m.Epoch}
			numbers[partition] = recovery.ResumeNumbering(id, found.Next, m.Offset, m.OffsetBy)
			return nil
		}, progress)
		if err != nil {
			return nil, err
		}
		if len(progress) == len(marks.Of) {
			break
		}
		p.Metadata.Refresh(topic)
		select {
		case <-time.After(p.config.Metadata.Retry.After(failures+1, p.chance.Float64())):
		case <-ctx.Done():
			return nil, fmt.Errorf("the leaders of topic %s do not tell what they have: %w", topic, context.Cause(ctx))
		}
		if known, err = p.Metadata.Wait(ctx, topic, -1); err != nil {
			return nil, err
		}
	}
	if err := marks.Doubt(topic, progress); err != nil {
		return nil, err
	}
	p.Sender.Resume(known.ID, topic, numbers)
	marks.Renew = func(partition int32, own bool) { p.Sender.Renew(known.ID, topic, partition, own) }
	return progress, nil
}

// askLeaders asks each leader about the partitions that are not in done, and calls tell with the answers. It returns the first
// error of tell.
func (p *Pipeline) askLeaders(ctx context.Context, known *cluster.Topic, marks *resume.TopicInquiry,
	tell func(partition int32, e *recovery.Evidence) error, done map[int32]resume.Progress,
) (err error) {
	byLeader := make(map[int32][]recovery.Question)
	for partition, m := range marks.Of {
		if _, ok := done[partition]; ok || int(partition) >= len(known.Partitions) {
			continue
		}
		at := known.Partitions[partition]
		if at.Leader < 0 {
			continue
		}
		byLeader[at.Leader] = append(byLeader[at.Leader], recovery.Question{
			Topic: known.Name, TopicID: known.ID, Partition: partition, LeaderEpoch: at.LeaderEpoch,
			ID: recovery.ProducerID{ID: m.ProducerID, Epoch: m.Epoch}, Acked: m.Next - 1, AckedOffset: m.Offset, AckedBy: m.OffsetBy,
			SinceMillis: marks.Since(skewMax), Replicated: true,
		})
	}
	for leader, questions := range byLeader {
		var again []recovery.Question
		p.inquire(ctx, leader, questions, func(i int, e recovery.Evidence) {
			if err != nil || e.Err != nil {
				return
			}
			q, m := questions[i], marks.Of[questions[i].Partition]
			found, wrong := m.Progress(&e)
			forgotten := marks.Old() && !e.Remembered && !e.Read && !e.Refused // the leader may have forgotten the producer
			if forgotten || wrong == nil && found.Skip > 0 && marks.Compare {
				q.Locate, q.Contents = true, marks.Contents(q.Partition)
				again = append(again, q)
				return
			}
			err = tell(q.Partition, &e)
		})
		if len(again) > 0 && err == nil {
			p.inquire(ctx, leader, again, func(i int, e recovery.Evidence) {
				if err == nil && e.Err == nil {
					err = tell(again[i].Partition, &e)
				}
			})
		}
		if err != nil {
			return err
		}
	}
	return nil
}
