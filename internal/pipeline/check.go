package pipeline

import (
	"context"

	"github.com/omnibus-kafka/omnibus/internal/cluster"
	"github.com/omnibus-kafka/omnibus/internal/recovery"
)

// inquire is recovery.Inquire with errors that name this client.
func (p *Pipeline) inquire(ctx context.Context, leader int32, questions []recovery.Question, tell func(int, recovery.Evidence)) {
	recovery.Inquire(ctx, p.control, leader, questions, func(i int, e recovery.Evidence) {
		if e.Refused {
			e.Cause.Client = p.config.Metadata.Client
		}
		tell(i, e)
	})
}

// checkAnswers returns a *recovery.InquiryError if the topic's leaders would not answer inquiries, because of their version or
// this client's rights. The next process will need these answers, so this is checked before any record is sent.
func (p *Pipeline) checkAnswers(ctx context.Context, known *cluster.Topic) (err error) {
	for partition, at := range known.Partitions {
		if at.Leader < 0 {
			continue
		}
		question := recovery.Question{
			Topic: known.Name, TopicID: known.ID, Partition: int32(partition), LeaderEpoch: at.LeaderEpoch,
			ID: recovery.ProducerID{ID: -1, Epoch: -1}, Acked: -1, AckedOffset: -1, AckedBy: -1,
		}
		p.inquire(ctx, at.Leader, []recovery.Question{question}, func(_ int, e recovery.Evidence) {
			if e.Refused {
				err = e.Cause
			}
		})
		return err
	}
	return nil
}
