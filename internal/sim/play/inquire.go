package play

import (
	"context"
	"errors"
	"iter"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/omnibus-kafka/omnibus/internal/recovery"
	"github.com/omnibus-kafka/omnibus/internal/sender/core"
	"github.com/omnibus-kafka/omnibus/internal/sim/ask"
)

// question is a question about a lane.
type question struct {
	lane  *core.Partition
	round uint64
	recovery.Question
}

// inquiries are the open questions, by broker. Like the sender, the schedule asks a broker one thing after another.
type inquiries struct {
	waiting [][]question
	busy    []bool
	stops   []func()
}

// end stops the coroutines that have not ended.
func (q *inquiries) end() {
	for _, stop := range q.stops {
		stop()
	}
}

// skewMax is how far brokers' clocks may be behind. The sender has the same constant.
const skewMax = time.Hour

func (s effects) Inquire(n *core.Node, l *core.Partition, round uint64, q recovery.Question) {
	q.SinceMillis = min(q.SinceMillis, s.Clock().Add(-skewMax-l.Topic.Config.DeliveryTimeout).UnixMilli())
	s.asked.waiting[n.ID] = append(s.asked.waiting[n.ID], question{l, round, q})
}

// inquire sends the waiting questions to each broker that is not being asked already.
func (s *schedule) inquire() {
	for node, waiting := range s.asked.waiting {
		if len(waiting) == 0 || s.asked.busy[node] || s.doing.stopped {
			continue
		}
		s.asked.waiting[node], s.asked.busy[node] = nil, true
		s.askLeader(s.peers[node-1], waiting)
	}
}

// errGone ends a coroutine whose schedule is over.
var errGone = errors.New("the schedule is over")

// conversation runs recovery.Inquire as a coroutine that is suspended while a request of it is on its way.
type conversation struct {
	peer    *peer
	yield   func(kmsg.Request) bool
	answer  kmsg.Response
	failure error
}

// RequestTo implements recovery.Asker.
func (c *conversation) RequestTo(_ context.Context, _ int32, request kmsg.Request) (kmsg.Response, error) {
	if !c.yield(request) {
		return nil, errGone
	}
	return c.answer, c.failure
}

// askLeader sends questions to a broker.
func (s *schedule) askLeader(p *peer, asked []question) {
	questions := make([]recovery.Question, len(asked))
	for i := range asked {
		questions[i] = asked[i].Question
	}
	c := &conversation{peer: p}
	resume, stop := iter.Pull(func(yield func(kmsg.Request) bool) {
		c.yield = yield
		recovery.Inquire(context.Background(), c, p.ID, questions, func(i int, e recovery.Evidence) {
			s.After(0, func() { s.inquired(&asked[i], e) })
		})
	})
	s.asked.stops = append(s.asked.stops, stop)
	s.converse(c, resume)
}

// converse resumes the coroutine until its next request, and schedules the response.
func (s *schedule) converse(c *conversation, resume func() (kmsg.Request, bool)) {
	request, more := resume()
	if !more {
		s.After(0, func() { s.asked.busy[c.peer.ID] = false })
		return
	}
	s.After(c.peer.Dice.Within(s.Quick(s.setup.Cluster.AskMax)), func() {
		wait := c.peer.Dice.Within(s.Quick(s.setup.Cluster.AskMax))
		if c.answer, c.failure = nil, errLost; s.answers(c.peer) {
			c.answer, c.failure = ask.Broker(s.cluster, s.Clock(), c.peer.ID, request)
		} else if s.cluster.Up(c.peer.ID) {
			wait = s.setup.Client.RequestTimeout
		}
		s.After(wait, func() { s.converse(c, resume) })
	})
}

// inquired passes the answer to a question to the core.
func (s *schedule) inquired(q *question, e recovery.Evidence) {
	if s.doing.stopped {
		return
	}
	s.result.Inquiries++
	flag := func(b bool) int64 {
		if b {
			return 1
		}
		return 0
	}
	s.Note(s.Now, "inquired t%d/%d: error %d, refused %d, remembered %d, epoch %d, last %d, read %d, own %d", int64(s.topicOf(q.lane).Number),
		int64(q.lane.Part.Number), flag(e.Err != nil), flag(e.Refused), flag(e.Remembered), int64(e.Epoch), int64(e.Last), flag(e.Read), int64(len(e.Own)))
	s.core.Inquired(s.Now, q.lane, q.round, e)
}
