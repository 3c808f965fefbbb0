package advice

import (
	"time"

	"github.com/omnibus-kafka/omnibus/internal/broker"
	"github.com/omnibus-kafka/omnibus/internal/idempotence"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
	"github.com/omnibus-kafka/omnibus/internal/sender/core"
)

// replayEffects implements the effects of the core. A replay has no failures, so many methods do nothing.
type replayEffects struct{ *replay }

// fakeBroker responds to the requests of a replay at the time when the real broker would.
type fakeBroker struct {
	id         int32
	model      *brokerModel
	idleAt     time.Duration     // when it has completed all its requests
	speedIndex int               // index in model.speeds at that time
	responses  []pendingResponse // oldest first
}

// pendingResponse is the future response to a request.
type pendingResponse struct {
	request *core.Request
	at      time.Duration
}

func (r replayEffects) Connect(n *core.Node) {
	r.posted = append(r.posted, func() { r.core.OnConnected(r.now, n, nil) })
}

func (r replayEffects) FetchProducerID() {
	r.posted = append(r.posted, func() { r.core.SetProducerID(r.now, idempotence.ProducerID{ID: 1}, nil) })
}

func (r replayEffects) Send(n *core.Node, q *core.Request) bool {
	q.BuildWire(0)
	r.result.requests++
	for _, b := range r.brokers {
		if b.id == n.ID {
			r.result.work += b.scheduleResponse(r.now, q, r.load.ratio, r.load.outcomeDelay)
		}
	}
	return true
}

// scheduleResponse schedules the response to a request, and returns the work for the request.
func (b *fakeBroker) scheduleResponse(now time.Duration, q *core.Request, ratio float64, lag time.Duration) (work float64) {
	began := max(now+b.model.roundTrip, b.idleAt)
	work = b.model.requestCost(len(q.Batches), float64(q.Bytes)*ratio)
	b.idleAt, b.speedIndex = b.model.completionTime(began, work, b.speedIndex)
	b.responses = append(b.responses, pendingResponse{q, b.idleAt + lag})
	return work
}

// deliverResponse passes the oldest response of a broker to the core.
func (r *replay) deliverResponse(b *fakeBroker) {
	q := b.responses[0].request
	b.responses = b.responses[1:]
	var resp broker.ProduceResponse
	for _, sent := range q.Batches {
		resp.Partitions = append(resp.Partitions, broker.ProduceResult{
			TopicID: sent.Partition.Topic.ID, Partition: sent.Partition.Part.Number,
			BaseOffset: -1, LogAppendTime: -1, LeaderID: -1, LeaderEpoch: -1,
		})
	}
	q.CopyResponse(&resp)
	r.core.HandleResponse(r.now, q, 0, true, nil)
	r.drainInbox()
	r.blocked = false
}

func (r replayEffects) BatchSent(p *core.Partition, b *core.Batch, _ recordbatch.SendReason) {
	p.Part.MarkDequeued(1)
	r.result.batches++
	r.result.bytes += int64(b.RecordsBytes())
	for i := range b.Count() {
		r.result.records += int(r.sent[b.Tag(i)].records)
	}
}

func (r replayEffects) Resolve(_ *core.Partition, b *core.Batch, _ recordbatch.Outcome) {
	for i := range b.Count() {
		a := &r.sent[b.Tag(i)]
		r.result.latency.add(r.now-a.at, int(a.records))
		r.source.completed(r.now)
	}
	r.acc.ReleaseBatch(b.Batch)
}

func (r replayEffects) Release(b *core.Batch) { r.acc.ReleaseBatch(b.Batch) }

// The following methods are for failures, compression and transactions.

func (r replayEffects) Encode(*core.Request, *core.Batch)                                       {}
func (r replayEffects) Disconnect(*core.Node, error)                                            {}
func (r replayEffects) RefreshMetadata(string)                                                  {}
func (r replayEffects) LeaderHint(*core.Request, core.RequestBatch, *core.PartitionResponse)    {}
func (r replayEffects) QueryLeader(*core.Node, *core.Partition, uint64, idempotence.StateQuery) {}
func (r replayEffects) VerifyAcked(*core.Node, *core.Partition, idempotence.StateQuery, bool)   {}
func (r replayEffects) CheckpointEpoch(*core.Partition, *core.Batch, idempotence.ProducerID)    {}
func (r replayEffects) Interrupt(*core.Partition, error)                                        {}
func (r replayEffects) AddToTransaction(*core.Partition, uint64)                                {}
func (r replayEffects) ReportLoss(*core.Partition, idempotence.LostRange)                       {}
func (r replayEffects) BatchRetried(*core.Partition, *core.Batch, error)                        {}
func (r replayEffects) RequestDone(*core.Request, time.Duration, error)                         {}
