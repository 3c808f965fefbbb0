package producertest

import (
	"context"
	"encoding/binary"
	"errors"
	"log/slog"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/sim"
	"github.com/omnibus-kafka/omnibus/internal/sim/model"
)

// transactionsVariable is the environment variable with the seeds for TestTransactionsCountWholeOrNotAtAll, such as
// 301-5000.
const transactionsVariable = "OMNIBUS_TEST_TRANSACTIONS"

func TestTransactionsCountWholeOrNotAtAll(t *testing.T) {
	first, count := seedRange(t, transactionsVariable, 300)
	var all transactors
	for i := range count {
		seed := first + i
		if t.Failed() {
			break
		}
		synctest.Test(t, func(t *testing.T) {
			defer func() {
				if t.Failed() {
					t.Log("seed", seed)
				}
			}()
			s := newTransactors(t, seed)
			s.run()
			all.add(s)
		})
	}
	t.Logf("%d committed, %d aborted, %d fenced, %d unknown, %d cut short", all.committed, all.aborted, all.fenced, all.unknown, all.cut)
	if n := int(count); !t.Failed() && first == 1 && n >= 100 && (all.committed < 5*n || all.aborted < n || all.fenced < n/10 || all.unknown < n/20 || all.cut < n/10) {
		t.Error("what this test is for seldom happened")
	}
}

// transactors runs producers with the same transactional id, one after another and sometimes two at once. Their
// requests meet all kinds of faults.
type transactors struct {
	*testing.T
	cluster *sim.Cluster
	dice    *rand.Rand
	sent    []*sentTransaction

	committed, aborted, fenced, unknown, cut int
}

const transactorPartitions = 3

// sentTransaction has the contents of a transaction, and the result that the producer returned.
type sentTransaction struct {
	records   uint64 // number of records; each value has the number of the transaction and of the record
	committed bool
	aborted   bool
	err       error
}

func (s *transactors) add(o *transactors) {
	s.committed += o.committed
	s.aborted += o.aborted
	s.fenced += o.fenced
	s.unknown += o.unknown
	s.cut += o.cut
}

func newTransactors(t *testing.T, seed uint64) *transactors {
	dice := rand.New(rand.NewPCG(seed, 1))
	rules := model.Options{MarkerDelay: time.Duration(dice.IntN(4)) * time.Millisecond, OldTransactions: dice.IntN(2) == 0, Election: dice.IntN(2) == 0}
	cluster, err := sim.Start(sim.Options{Nodes: 2, Rules: rules, ProduceVersionMax: int16(11 + 2*dice.IntN(2))})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cluster.Close)
	cluster.AddTopic("t", transactorPartitions, sim.TopicOptions{BatchBytesMax: 1500})
	s := &transactors{T: t, cluster: cluster, dice: dice}
	cluster.SetScript(transactionFaults(seed))
	return s
}

// transactionFaults returns a script that delays requests, loses some of them or their answers, and rejects some.
func transactionFaults(seed uint64) sim.Script {
	var mu sync.Mutex
	dice := rand.New(rand.NewPCG(seed, 2))
	calm := dice.IntN(3) == 0
	return func(r sim.Request) sim.ScriptAction {
		mu.Lock()
		defer mu.Unlock()
		if r.API == sim.ApiVersions || calm {
			return sim.ScriptAction{}
		}
		fate := sim.ScriptAction{Delay: time.Duration(dice.IntN(6)) * time.Millisecond}
		switch dice.IntN(40) {
		case 0, 1:
			if r.API == sim.Produce {
				fate.Refusal = &sim.Rejection{Code: kerr.NotEnoughReplicas.Code}
			} else {
				fate.Refusal = &sim.Rejection{Code: kerr.CoordinatorLoadInProgress.Code}
			}
		case 2:
			fate.End = sim.CutBefore
		case 3, 4:
			fate.End = sim.CutAfter
		case 5:
			fate.End = sim.ResponseDropped
		case 6: // the request is processed after the client, and perhaps the transaction, has timed out
			fate.Delay = time.Duration(80+dice.IntN(300)) * time.Millisecond
		}
		return fate
	}
}

func (s *transactors) run() {
	for range 1 + s.dice.IntN(4) {
		ctx, cancel := context.WithCancel(context.Background())
		wire := &mortalWire{cluster: s.cluster}
		p := s.open(wire)
		if s.dice.IntN(2) == 0 { // the process dies
			time.AfterFunc(time.Duration(s.dice.IntN(120))*time.Millisecond, func() {
				wire.dead.Store(true)
				cancel()
			})
		}
		before := s.committed
		s.transact(ctx, p, 1+s.dice.IntN(6))
		if s.dice.IntN(4) == 0 && ctx.Err() == nil { // another producer takes over without the knowledge of this one
			own, took := s.committed-before, s.committed // if own is 0, this one may have got its producer id after the other
			s.transact(ctx, s.open(&mortalWire{cluster: s.cluster}), 1)
			took, fenced := s.committed-took, s.committed
			s.transact(ctx, p, 2)
			if own > 0 && took > 0 && s.committed > fenced {
				s.Error("a producer committed something after another one had taken over")
			}
		}
		if s.dice.IntN(4) == 0 {
			node := 1 + int32(s.dice.IntN(2))
			s.cluster.StopNode(node)
			time.AfterFunc(time.Duration(s.dice.IntN(80))*time.Millisecond, func() { s.cluster.StartNode(node) })
		}
		if wire.dead.Load() {
			cancel()
		}
		p.Shutdown(ctx)
		cancel()
	}
	time.Sleep(time.Second)
	s.cluster.SetScript(nil)
	last := s.open(&mortalWire{cluster: s.cluster})
	if s.dice.IntN(3) == 0 {
		s.transactOnDeletedTopic(last)
	}
	s.transact(context.Background(), last, 1)
	if tx := s.sent[len(s.sent)-1]; !tx.committed && !errors.Is(tx.err, errUnwanted) && !errors.Is(tx.err, omnibus.ErrRecordTooLarge) {
		s.Errorf("the last transaction, without any fault, was not committed: %v", tx.err)
	}
	time.Sleep(time.Second)
	s.cluster.WithModel(func(now time.Time, m *model.Cluster) { m.Tick(now) })
	s.judge()
}

func (s *transactors) open(wire *mortalWire) *omnibus.Producer {
	p, err := omnibus.Open(context.Background(), omnibus.Config{
		Brokers: s.cluster.Brokers(), Dial: wire.dial, Logger: slog.New(slog.DiscardHandler), TransactionalID: "id", Linger: time.Millisecond,
		BatchBytes: 300, RequestTimeout: 100 * time.Millisecond, DeliveryTimeout: time.Duration(100+s.dice.IntN(400)) * time.Millisecond,
		MetadataMaxAge: 50 * time.Millisecond, RetryBackoff: 5 * time.Millisecond,
	})
	if err != nil {
		s.Fatal(err)
	}
	s.Cleanup(func() { p.Close() })
	return p
}

var errUnwanted = errors.New("not wanted")

// transact runs up to count transactions. It stops if the result of one means that no other can follow.
func (s *transactors) transact(ctx context.Context, p *omnibus.Producer, count int) {
	for range count {
		tx := &sentTransaction{}
		number := uint64(len(s.sent))
		s.sent = append(s.sent, tx)
		unwanted, records := s.dice.IntN(6) == 0, 1+s.dice.IntN(40)
		err := p.Transact(ctx, func(t *omnibus.Tx) error {
			for i := range records {
				value := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, number), uint64(i))
				if s.dice.IntN(400) == 0 {
					value = append(value, make([]byte, 3000)...) // too large for the topic
				}
				record := omnibus.Record{Topic: "t", Partition: omnibus.At(int32(s.dice.IntN(transactorPartitions))), Value: value}
				if _, err := t.Enqueue(ctx, record); err != nil {
					return err
				}
				tx.records++
				if s.dice.IntN(15) == 0 {
					time.Sleep(time.Duration(s.dice.IntN(4)) * time.Millisecond)
				}
			}
			if unwanted {
				return errUnwanted
			}
			return nil
		})
		var unknown *omnibus.UnknownCommitError
		if errors.As(err, &unknown) && s.dice.IntN(2) == 0 && !errors.Is(err, omnibus.ErrFenced) {
			err = unknown.Tx.Commit(ctx)
		}
		tx.err = err
		switch {
		case err == nil:
			tx.committed = true
			s.committed++
		case errors.As(err, &unknown):
			s.unknown++
		case errors.Is(err, omnibus.ErrFenced):
			tx.aborted = true
			s.fenced++
			return
		case ctx.Err() != nil:
			tx.aborted = true
			s.cut++
			return
		default:
			tx.aborted = true
			s.aborted++
		}
	}
}

// transactOnDeletedTopic deletes a topic that the producer has used, before or during a transaction on it.
func (s *transactors) transactOnDeletedTopic(p *omnibus.Producer) {
	s.cluster.AddTopic("old", 2, sim.TopicOptions{})
	deleteBefore := s.dice.Int32N(2)
	for _, deletes := range []bool{false, true} {
		p.Transact(s.Context(), func(t *omnibus.Tx) error {
			for partition := range int32(2) {
				if deletes && partition == deleteBefore {
					s.cluster.WithModel(func(now time.Time, m *model.Cluster) { m.DeleteTopic(now, "old") })
				}
				if _, err := t.Send(s.Context(), inOld(partition)); err != nil {
					return err
				}
			}
			return nil
		})
	}
}

// judge compares the records that consumers see with the results of the transactions.
func (s *transactors) judge() {
	seen := make(map[[2]uint64]int)
	count := make(map[uint64]uint64)
	for partition := range int32(transactorPartitions) {
		last := [2]uint64{}
		for _, r := range s.cluster.CommittedRecords("t", partition) {
			id := [2]uint64{binary.BigEndian.Uint64(r.Value), binary.BigEndian.Uint64(r.Value[8:])}
			if id[0] < last[0] || id[0] == last[0] && id[1] < last[1] {
				s.Errorf("partition %d has %v behind %v", partition, id, last)
			}
			last = id
			if seen[id]++; seen[id] > 1 {
				s.Errorf("%v is there twice", id)
			}
			count[id[0]]++
		}
	}
	for number, tx := range s.sent {
		switch n := count[uint64(number)]; {
		case tx.committed && n != tx.records, tx.aborted && n > 0, n != 0 && n != tx.records:
			s.Errorf("transaction %d: %d of %d records are seen, committed %v, aborted %v: %v", number, n, tx.records, tx.committed, tx.aborted, tx.err)
		}
	}
}
