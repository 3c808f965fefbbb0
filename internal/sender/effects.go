package sender

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/broker"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
	"github.com/omnibus-kafka/omnibus/internal/sender/core"
)

// busyRecords is the number of records in a request from which on the clock switches to its coarse mode. Batches are not counted,
// because over 1,000 partitions they stay small however busy the producer is.
const busyRecords = 32

// attemptsFew is the number of attempts that an election or a restart may cost a batch. With the default backoff they take 7
// seconds.
const attemptsFew = 10

// effects implements core.Effects. It is a type of its own so that these methods are not part of the Sender's method set.
type effects struct{ *Sender }

// age returns the time from a batch's first record to this turn, or 0 if the turn began first. The clock is read once a turn, not
// for each batch.
func (s effects) age(b *core.Batch) time.Duration { return max(s.now-b.Created, 0) }

func (s effects) Encode(r *core.Request, b *core.Batch) {
	s.workers.encode(r, b.Batch, b.Topic().Config)
}

// encodedBatch is called on a worker that is done with a batch.
func (s *Sender) encodedBatch(r *core.Request, outcome encoding) {
	s.around.Accumulator.Pool().Put(outcome.spare)
	s.stats.encoded(outcome)
	if outcome.err != nil {
		s.around.Logger.Error("compression failed; the batch is sent uncompressed", "error", outcome.err)
	}
	s.post(func(now time.Duration) { s.core.Encoded(now, r) })
}

func (s effects) Send(n *core.Node, r *core.Request) bool {
	r.LayOut(s.core.Config.ProduceTimeoutMillis)
	if r.Records() >= busyRecords {
		s.clock.Busy()
	}
	s.stats.handedOver(n, 1)
	if n.Conn.Produce(&r.ProduceCall) {
		return true
	}
	s.stats.handedOver(n, -1)
	return false
}

func (s effects) Connect(n *core.Node) {
	if s.ctx.Err() != nil {
		return
	}
	ctx, cancel := context.WithTimeout(s.ctx, s.around.Broker.SetupTimeout(n.Failures))
	address := n.Address
	s.helpers.Add(1)
	go func() {
		defer s.helpers.Done()
		defer cancel()
		conn, err := n.Reach.Dialing.Connect(ctx, s.around.Broker, address)
		s.dialed(n, address, conn, err)
	}()
}

// dialed reports the result of a connection attempt to the send loop.
func (s *Sender) dialed(n *core.Node, address string, conn *broker.Conn, err error) {
	if err != nil {
		s.post(func(now time.Duration) { s.connectFailed(now, n, address, err) })
		return
	}
	s.helpers.Add(1) // until Closed
	s.post(func(now time.Duration) { s.connected(now, n, address, conn) })
}

func (s *Sender) connectFailed(now time.Duration, n *core.Node, address string, err error) {
	count := n.Failures + 1
	switch {
	case s.ctx.Err() != nil:
	case n.IsFurther():
		if n.FirstRefusal() {
			s.around.Logger.Warn("a further connection to the broker failed, so half of the others are closed; "+
				"keep omnibus.connections.max below the broker's max.connections.per.ip", "broker", n.ID, "address", address, "error", err)
		}
	case count&(count-1) == 0: // failures 1, 2, 4, 8 and so on, so that an outage does not fill the log
		level := n.Away.Level(now)
		if failure, ok := errors.AsType[*broker.ConnectError](err); ok && failure.Permanent() {
			level = slog.LevelWarn
		}
		s.around.Logger.Log(s.ctx, level, "broker cannot be reached", "broker", n.ID, "address", address, "error", err,
			"failures", count)
	}
	n.LastErr = err
	n.Reach.Failed(err)
	s.core.ConnectFailed(now, n)
}

func (s *Sender) connected(now time.Duration, n *core.Node, address string, conn *broker.Conn) {
	conn.Start(&link{s, n, conn})
	switch {
	case s.ctx.Err() != nil:
		conn.Close(nil) // the producer was closed in the meantime
	case n.Address != address:
		conn.Close(core.ErrMoved)
	}
	n.Away, n.Way = 0, conn.Way()
	n.Reach.Connected(conn)
	if tell := s.around.Watch.Connected; tell != nil {
		tell(n.ID, address)
	}
	s.core.Connected(now, n, conn)
}

func (s effects) Disconnect(n *core.Node, reason error) {
	if n.Conn != nil {
		n.Conn.Close(reason)
	}
}

func (s effects) Resolve(p *core.Partition, b *core.Batch, o recordbatch.Outcome) {
	if b.State == core.Fresh {
		p.Part.Departed(1)
	}
	if final := s.around.Watch.Final; o.Failure == nil || final == nil || final(o.Failure) {
		s.stats.resolved(b, o, s.age(b), s.core.Recalled())
	}
	if o.Failure == nil {
		p.Part.Troubled(nil)
	}
	if tell := s.around.Watch.Done; tell != nil {
		tell(p.Part, b, o, s.age(b))
	}
	if o.Failure != nil {
		level := slog.LevelWarn
		if errors.Is(o.Failure.Err, core.ErrTransactionAborted) {
			level = slog.LevelDebug // the caller of Abort knows
		}
		s.around.Logger.Log(s.ctx, level, "batch failed", "topic", p.Topic.Name, "partition", p.Part.Number, "records", b.Count(),
			"not_written", o.Failure.NotWritten, "attempts", o.Failure.Attempts, "error", o.Failure.Err)
	}
	s.note(p, b, o)
	s.around.Tell(p.Part, b.Batch, o)
}

func (s effects) Release(b *core.Batch) { s.around.Accumulator.ReleaseBatch(b.Batch) }

func (s effects) Refresh(topic string) { s.around.Refresh(topic) }

func (s effects) Hint(r *core.Request, sent core.Sent, a *core.Answer) { s.around.Hint(r, sent, a) }

func (s effects) FetchID() {
	s.helpers.Add(1)
	go func() {
		defer s.helpers.Done()
		id, err := s.around.FetchID(s.ctx, s.idFailed)
		if s.ctx.Err() == nil {
			s.post(func(now time.Duration) {
				s.lacksID = 0
				s.core.ProducerID(now, id, err)
			})
		}
	}()
}

// idFailed records and logs why there is no producer id yet.
func (s *Sender) idFailed(err error) {
	s.post(func(now time.Duration) {
		if s.ctx.Err() == nil {
			s.around.Logger.Log(s.ctx, s.lacksID.Level(now), "no producer id yet", "error", err)
			s.core.IDFailed(now, err)
		}
	})
}

func (s effects) Departed(p *core.Partition, b *core.Batch, why recordbatch.Reason) {
	if b.Transactional {
		s.transacted.Store(true)
	}
	if b.State == core.Fresh {
		p.Part.Departed(1)
	}
	s.stats.departed(b, why, s.age(b))
	if tell := s.around.Watch.Leaves; tell != nil {
		tell(p.Part, b, why, p.InFlight, s.age(b))
	}
}

func (s effects) Retried(p *core.Partition, b *core.Batch, err error) {
	p.Part.Troubled(err)
	if tell := s.around.Watch.Retried; tell != nil {
		tell(p.Part, b, err, s.age(b))
	}
	if errors.Is(err, core.ErrCodecRefused) {
		s.around.Logger.Warn("compression is refused", "topic", p.Topic.Name, "error", err)
		return
	}
	level := slog.LevelDebug
	if b.Attempts >= attemptsFew {
		level = slog.LevelWarn
	}
	s.around.Logger.Log(s.ctx, level, "batch is tried again", "topic", p.Topic.Name, "partition", p.Part.Number,
		"attempts", b.Attempts, "error", err)
}

func (s effects) Answered(r *core.Request, throttle time.Duration, err error) {
	s.stats.answered(r, throttle, err)
	if r.Limit.SmallBuffer && throttle == 0 && s.stats.Brokers.Of(r.Node.ID).ReceiveWindowBytes.Swap(int64(r.Limit.WindowBytes)) == 0 {
		s.around.Logger.Info("the broker's socket buffer limits throughput at this distance; "+
			"raise socket.receive.buffer.bytes on the broker, or set it to -1", "broker", r.Node.ID, "round_trip", r.Node.Way,
			"window_bytes", r.Limit.WindowBytes, "bytes_per_second_per_connection", r.Limit.Rate)
	}
	if tell := s.around.Watch.Answered; tell != nil {
		tell(r, throttle, err)
	}
}

// link is the handler of a connection. Its methods run on the connection's loops and pass events on to the send loop.
type link struct {
	sender *Sender
	node   *core.Node
	conn   *broker.Conn
}

// BeforeWrite seals the batches. Except for tiny requests it runs on the write loop, so the checksum costs the send loop nothing and brings
// the records into the cache for the write that follows.
func (k *link) BeforeWrite(p *broker.ProduceCall) {
	for _, b := range p.Tag.(*core.Request).Batches {
		b.Batch.Seal()
	}
}

// Done copies the broker's response and passes it on to the send loop.
func (k *link) Done(p *broker.ProduceCall, resp *broker.ProduceResponse, written bool, err error) {
	r := p.Tag.(*core.Request)
	var throttle time.Duration
	if resp != nil {
		throttle = time.Duration(resp.ThrottleMillis) * time.Millisecond
		r.Note(resp)
		r.Limit = k.conn.Limit(p.AnsweredAt)
		if r.Latency() >= core.FarAway {
			r.Width = k.conn.Width()
		}
	}
	k.sender.post(func(now time.Duration) {
		k.sender.core.Done(now, r, throttle, written, err)
		k.sender.relieve(now, k.node)
	})
}

// relieve makes more batches leave early when callers are still blocked for memory after all the earlier ones have left.
func (s *Sender) relieve(now time.Duration, n *core.Node) {
	if n.Idle() && s.around.Accumulator.Pool().Waiting() {
		s.core.Pressure(now)
	}
}

// Closed tells the send loop that the connection has ended.
func (k *link) Closed(_ *broker.Conn, err error) {
	peaceful := broker.Peaceful(err)
	k.sender.post(func(now time.Duration) {
		if errors.Is(err, broker.ErrForgotten) {
			k.sender.around.Forgotten(k.conn.Address())
		}
		if !peaceful {
			k.sender.around.RefreshAll("a broker's connection was lost")
		}
		if tell := k.sender.around.Watch.Disconnected; tell != nil {
			tell(k.node.ID, k.conn.Address(), err)
		}
		k.node.LastErr = err
		if peaceful {
			k.node.Reach.Failed(nil)
		} else {
			k.node.Reach.Failed(err)
		}
		k.sender.core.Disconnected(now, k.node, peaceful)
		k.sender.helpers.Done()
	})
}
