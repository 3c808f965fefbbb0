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

// expectedAttemptsMax is the number of attempts that an election or a restart may cost a batch. With the default backoff they take 7
// seconds.
const expectedAttemptsMax = 10

// effects implements core.Effects. It is a type of its own so that these methods are not part of the Sender's method set.
type effects struct{ *Sender }

// batchAge returns the time from a batch's first record to this turn, or 0 if the turn began first. The clock is read once a turn, not
// for each batch.
func (s effects) batchAge(b *core.Batch) time.Duration { return max(s.now-b.Created, 0) }

func (s effects) Encode(r *core.Request, b *core.Batch) {
	s.workers.submit(r, b.Batch, b.Topic().Config)
}

// onEncoded is called on a worker that is done with a batch. The worker wakes the loop.
func (s *Sender) onEncoded(r *core.Request, outcome compressionResult) {
	s.deps.Accumulator.Pool().Put(outcome.spare)
	s.stats.countEncoded(outcome)
	if outcome.err != nil {
		s.deps.Logger.Error("compression failed; the batch is sent uncompressed", "error", outcome.err)
	}
	s.queue(func(now time.Duration) { s.core.OnBatchCompressed(now, r) })
}

func (s effects) Send(n *core.Node, r *core.Request) bool {
	r.BuildWire(s.core.Config.ProduceTimeoutMillis)
	s.stats.addInFlight(n, 1)
	if n.Conn.Produce(&r.ProduceCall) {
		return true
	}
	s.stats.addInFlight(n, -1)
	return false
}

func (s effects) Connect(n *core.Node) {
	if s.ctx.Err() != nil {
		return
	}
	ctx, cancel := context.WithTimeout(s.ctx, s.deps.Broker.SetupTimeout(n.Failures))
	address := n.Address
	s.background.Add(1)
	go func() {
		defer s.background.Done()
		defer cancel()
		conn, err := n.Status.Dialing.Connect(ctx, s.deps.Broker, address)
		s.onDialed(n, address, conn, err)
	}()
}

// onDialed reports the result of a connection attempt to the send loop.
func (s *Sender) onDialed(n *core.Node, address string, conn *broker.Conn, err error) {
	if err != nil {
		s.post(func(now time.Duration) { s.onConnectFailed(now, n, address, err) })
		return
	}
	s.background.Add(1) // until Closed
	s.post(func(now time.Duration) { s.onConnected(now, n, address, conn) })
}

func (s *Sender) onConnectFailed(now time.Duration, n *core.Node, address string, err error) {
	count := n.Failures + 1
	switch {
	case s.ctx.Err() != nil:
	case n.IsExtraConn():
		if n.IsFirstDialFailure() {
			s.deps.Logger.Warn("an additional connection to the broker failed, so half of the others are closed; "+
				"keep omnibus.connections.max below the broker's max.connections.per.ip", "broker", n.ID, "address", address, "error", err)
		}
	case count&(count-1) == 0: // failures 1, 2, 4, 8 and so on, so that an outage does not fill the log
		level := n.FailingSince.LogLevel(now)
		if failure, ok := errors.AsType[*broker.ConnectError](err); ok && failure.Permanent() {
			level = slog.LevelWarn
		}
		s.deps.Logger.Log(s.ctx, level, "broker cannot be reached", "broker", n.ID, "address", address, "error", err,
			"failures", count)
	}
	n.LastErr = err
	n.Status.MarkFailed(err)
	s.core.OnConnectFailed(now, n)
}

func (s *Sender) onConnected(now time.Duration, n *core.Node, address string, conn *broker.Conn) {
	conn.Start(&connHandler{s, n, conn})
	s.usePolledTimer(conn)
	switch {
	case s.ctx.Err() != nil:
		conn.Close(nil) // the producer was closed in the meantime
	case n.Address != address:
		conn.Close(core.ErrAddressChanged)
	}
	n.FailingSince, n.RTT = 0, conn.RTT()
	n.Status.MarkConnected(conn)
	if report := s.deps.Hooks.Connected; report != nil {
		report(n.ID, address)
	}
	s.core.OnConnected(now, n, conn)
}

func (s effects) Disconnect(n *core.Node, reason error) {
	if n.Conn != nil {
		n.Conn.Close(reason)
	}
}

func (s effects) Resolve(p *core.Partition, b *core.Batch, o recordbatch.Outcome) {
	if b.State == core.Fresh {
		p.Part.MarkDequeued(1)
	}
	if final := s.deps.Hooks.IsFinal; o.Failure == nil || final == nil || final(o.Failure) {
		s.stats.countOutcome(b, o, s.batchAge(b), s.core.AbortedByCaller())
	}
	if o.Failure == nil {
		p.Part.SetLastError(nil)
	}
	if report := s.deps.Hooks.BatchDone; report != nil {
		report(p.Part, b, o, s.batchAge(b))
	}
	if o.Failure != nil {
		level := slog.LevelWarn
		if errors.Is(o.Failure.Err, core.ErrTransactionAborted) {
			level = slog.LevelDebug // the caller of Abort knows
		}
		s.deps.Logger.Log(s.ctx, level, "batch failed", "topic", p.Topic.Name, "partition", p.Part.Number, "records", b.Count(),
			"not_written", o.Failure.NotWritten, "attempts", o.Failure.Attempts, "error", o.Failure.Err)
	}
	s.checkpointOutcome(p, b, o)
	s.deps.OnBatchDone(p.Part, b.Batch, o)
}

func (s effects) Release(b *core.Batch) { s.deps.Accumulator.ReleaseBatch(b.Batch) }

func (s effects) RefreshMetadata(topic string) { s.deps.Refresh(topic) }

func (s effects) LeaderHint(r *core.Request, sent core.RequestBatch, a *core.PartitionResponse) {
	s.deps.OnLeaderHint(r, sent, a)
}

func (s effects) FetchProducerID() {
	s.background.Add(1)
	go func() {
		defer s.background.Done()
		id, err := s.deps.FetchProducerID(s.ctx, s.onProducerIDFailed)
		if s.ctx.Err() == nil {
			s.post(func(now time.Duration) {
				s.producerIDFailing = 0
				s.core.SetProducerID(now, id, err)
			})
		}
	}()
}

// onProducerIDFailed records and logs why there is no producer id yet.
func (s *Sender) onProducerIDFailed(err error) {
	s.post(func(now time.Duration) {
		if s.ctx.Err() == nil {
			s.deps.Logger.Log(s.ctx, s.producerIDFailing.LogLevel(now), "no producer id yet", "error", err)
			s.core.OnProducerIDFailed(now, err)
		}
	})
}

func (s effects) BatchSent(p *core.Partition, b *core.Batch, why recordbatch.SendReason) {
	if b.Transactional {
		s.transactionUsed.Store(true)
	}
	if b.State == core.Fresh {
		p.Part.MarkDequeued(1)
	}
	s.stats.countSent(b, why, s.batchAge(b))
	if report := s.deps.Hooks.BatchSent; report != nil {
		report(p.Part, b, why, p.InFlight, s.batchAge(b))
	}
}

func (s effects) BatchRetried(p *core.Partition, b *core.Batch, err error) {
	p.Part.SetLastError(err)
	if report := s.deps.Hooks.Retried; report != nil {
		report(p.Part, b, err, s.batchAge(b))
	}
	if errors.Is(err, core.ErrCodecRejected) {
		s.deps.Logger.Warn("the compression codec was rejected", "topic", p.Topic.Name, "error", err)
		return
	}
	level := slog.LevelDebug
	if b.Attempts >= expectedAttemptsMax {
		level = slog.LevelWarn
	}
	s.deps.Logger.Log(s.ctx, level, "retrying batch", "topic", p.Topic.Name, "partition", p.Part.Number,
		"attempts", b.Attempts, "error", err)
}

func (s effects) RequestDone(r *core.Request, throttle time.Duration, err error) {
	s.stats.countResponse(r, throttle, err)
	if r.Limit.SmallBuffer && throttle == 0 && s.stats.Brokers.Get(r.Node.ID).ReceiveWindowBytes.Swap(int64(r.Limit.WindowBytes)) == 0 {
		s.deps.Logger.Info("the broker's socket buffer limits throughput at this latency; "+
			"raise socket.receive.buffer.bytes on the broker, or set it to -1", "broker", r.Node.ID, "round_trip", r.Node.RTT,
			"window_bytes", r.Limit.WindowBytes, "bytes_per_second_per_connection", r.Limit.Rate)
	}
	if report := s.deps.Hooks.RequestDone; report != nil {
		report(r, throttle, err)
	}
}

// connHandler is the handler of a connection. Its methods run on the connection's loops and pass events on to the send loop.
type connHandler struct {
	sender *Sender
	node   *core.Node
	conn   *broker.Conn
}

// BeforeWrite seals the batches. Except for tiny requests it runs on the write loop, so the checksum costs the send loop nothing and brings
// the records into the cache for the write that follows.
func (k *connHandler) BeforeWrite(p *broker.ProduceCall) {
	for _, b := range p.Tag.(*core.Request).Batches {
		b.Batch.Seal()
	}
}

// Done copies the broker's response and passes it on to the send loop.
func (k *connHandler) Done(p *broker.ProduceCall, resp *broker.ProduceResponse, written bool, err error) {
	r := p.Tag.(*core.Request)
	var throttle time.Duration
	if resp != nil {
		throttle = time.Duration(resp.ThrottleMillis) * time.Millisecond
		r.CopyResponse(resp)
		r.Limit = k.conn.ThroughputLimit(p.RespondedAt)
		if r.Latency() >= core.HighRTT {
			r.Bandwidth = k.conn.DeliveryRate()
		}
	}
	k.sender.post(func(now time.Duration) {
		k.sender.core.HandleResponse(now, r, throttle, written, err)
		k.sender.flushIfBlocked(now, k.node)
	})
}

// flushIfBlocked makes more batches leave early when callers are still blocked for memory after all the earlier ones have left.
func (s *Sender) flushIfBlocked(now time.Duration, n *core.Node) {
	if n.Idle() && s.deps.Accumulator.Pool().HasWaiters() {
		s.drainInbox(now)
		s.core.OnMemoryPressure(now)
	}
}

// Closed tells the send loop that the connection has ended.
func (k *connHandler) Closed(_ *broker.Conn, err error) {
	peaceful := broker.IsCleanClose(err)
	k.sender.post(func(now time.Duration) {
		if errors.Is(err, broker.ErrDeadConn) {
			k.sender.deps.OnDeadConn(k.conn.Address())
		}
		if !peaceful {
			k.sender.deps.RefreshAll("lost the connection to a broker")
		}
		if report := k.sender.deps.Hooks.Disconnected; report != nil {
			report(k.node.ID, k.conn.Address(), err)
		}
		k.node.LastErr = err
		if peaceful {
			k.node.Status.MarkFailed(nil)
		} else {
			k.node.Status.MarkFailed(err)
		}
		k.sender.core.OnDisconnected(now, k.node, peaceful)
		k.sender.background.Done()
	})
}
