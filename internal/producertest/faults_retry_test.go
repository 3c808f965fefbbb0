package producertest

import (
	"bytes"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
	"github.com/omnibus-kafka/omnibus/internal/sim"
	"github.com/omnibus-kafka/omnibus/internal/sim/model"
)

// A broker recognizes a repeated batch by its sequence numbers. It does not see whether the contents are the same, so
// the producer must guarantee that.
func TestARetryAfterALostResponseIsByteIdenticalOnTheWire(t *testing.T) {
	endings := map[string]sim.ExchangeEnd{"cut before": sim.CutBefore, "cut after": sim.CutAfter, "answer swallowed": sim.ResponseDropped}
	for _, codec := range []omnibus.Compression{omnibus.CompressionNone, omnibus.CompressionLZ4, omnibus.CompressionZstd} {
		for name, end := range endings {
			t.Run(fmt.Sprintf("%v %s", codec, name), func(t *testing.T) {
				inBubble(t, 1, omnibus.Config{Compression: codec}, func(r *rig) {
					r.send(record("first"))
					r.cluster.SetScript(sim.ScriptFirstN(3, sim.Produce, sim.ScriptAction{End: end}))
					values := []string{"first"}
					for i := range 20 {
						values = append(values, fmt.Sprint(i, strings.Repeat(" and on it goes", 300)))
						r.enqueue(record(values[i+1]))
						time.Sleep(3 * time.Millisecond)
					}
					r.flush()
					r.holds(0, values...)
					if r.sentAgain() == 0 {
						t.Error("no batch went twice: nothing was shown")
					}
				})
			})
		}
	}
}

// sentAgain returns the number of batches that were sent again with the same sequence number. It fails the test if one
// differs from its first attempt.
func (r *rig) sentAgain() (again int) {
	r.Helper()
	type number struct {
		epoch    int16
		sequence int32
	}
	first := make(map[number][]byte)
	for _, request := range r.cluster.Requests(sim.Produce) {
		for _, sent := range request.Batches {
			if sent.Err != nil {
				r.Fatal(sent.Err)
			}
			n := number{sent.Batch.ProducerEpoch, sent.Batch.Sequence}
			before, known := first[n]
			if !known {
				first[n] = bytes.Clone(sent.Batch.Raw())
				continue
			}
			again++
			if !bytes.Equal(before, sent.Batch.Raw()) {
				r.Errorf("epoch %d, sequence %d: %d bytes went again as %d others", n.epoch, n.sequence, len(before), len(sent.Batch.Raw()))
			}
		}
	}
	return again
}

// If the answers for several batches are lost, only the newest one that is in the log is sent again.
func TestRetriesCountWhatIsSentAgain(t *testing.T) {
	config := omnibus.Config{BatchBytes: omnibus.None, BatchBytesMax: 1, RequestTimeout: 5 * time.Second}
	inBubble(t, 1, config, func(r *rig) {
		r.send(record("first"))
		r.cluster.SetScript(func(req sim.Request) (fate sim.ScriptAction) {
			if req.API == sim.Produce && req.Number <= 4 {
				fate.End = sim.ResponseDropped
			}
			return fate
		})
		const records = 10
		for range records {
			r.enqueue(record("lost"))
		}
		r.flush()
		again := int64(len(r.cluster.Requests(sim.Produce)) - 1 - records)
		if s := r.producer.Stats(); s.Retries != again || s.RetriedBatches != again {
			t.Errorf("%d records in %d batches count as sent again, want %d", s.Retries, s.RetriedBatches, again)
		}
	})
}

// A program that limits the attempts should learn of an unavailable broker early, while it can still react.
func TestWithFewRetriesAStoppedBrokerIsToldInSeconds(t *testing.T) {
	for name, config := range map[string]omnibus.Config{
		"idempotent": {}, "acks=1": {Acks: omnibus.AcksLeader}, "acks=0": {Acks: omnibus.AcksNone},
	} {
		for _, test := range []struct {
			name    string
			prepare func(r *rig)
		}{
			{"at rest", func(r *rig) { r.send(record("first")) }},
			{"before the first record", func(r *rig) { _ = r.producer.Ready(r.Context()); _, _ = r.producer.PartitionsFor(r.Context(), "t") }},
			{"while it owes an answer", func(r *rig) {
				r.send(record("first"))
				r.cluster.SetScript(sim.ScriptFirstN(1, sim.Produce, sim.ScriptAction{Delay: time.Hour}))
				r.enqueue(record("second"))
				time.Sleep(time.Second)
			}},
		} {
			t.Run(name+" "+test.name, func(t *testing.T) {
				config.Retries = 3
				inBubble(t, 1, config, func(r *rig) {
					test.prepare(r)
					r.cluster.StopNode(1)
					for range 3 { // each record has its own attempts
						begun := time.Now()
						_, err := r.producer.Send(r.Context(), record("late"))
						took := time.Since(begun)
						t.Log(took, err)
						if err == nil || took < time.Second || took > 5*time.Second {
							t.Errorf("after %v: %v", took, err)
						}
					}
				})
			})
		}
	}
}

// Five batches are in the log, their answers are lost, and the broker restarts. After that, it recognizes only the last
// batch. A producer that starts a new epoch after the error "out of order" writes all five again.
func TestFiveLostAnswersAndARestartWriteNothingTwice(t *testing.T) {
	for _, mayRead := range []bool{true, false} {
		inBubble(t, 1, omnibus.Config{}, func(r *rig) {
			r.send(record("w"))
			r.cluster.WithModel(func(_ time.Time, m *model.Cluster) { m.Deny("t", model.Read, !mayRead) })
			r.cluster.SetScript(sim.ScriptAll(sim.Produce, sim.ScriptAction{End: sim.ResponseDropped}))
			var deliveries []omnibus.Delivery
			values := []string{"w"}
			for i := range 5 {
				values = append(values, fmt.Sprint(i))
				deliveries = append(deliveries, r.enqueue(record(values[i+1])))
				time.Sleep(20 * time.Millisecond)
			}
			if n := len(r.cluster.Log("t", 0)); n != 6 {
				t.Fatalf("%d batches in the log before the restart, want 6", n)
			}
			r.cluster.SetScript(nil)
			r.cluster.StopNode(1)
			if err := r.cluster.StartNode(1); err != nil {
				t.Fatal(err)
			}
			r.flush()
			r.holds(0, values...)
			for i, d := range deliveries {
				want := int64(i + 1)
				if !mayRead && i < 4 {
					want = -1 // known to be in the log, but not at which offset
				}
				if ack, err := d.Wait(t.Context()); err != nil || ack.Offset != want {
					t.Errorf("may read: %v: record %d: offset %d, want %d (%v)", mayRead, i, ack.Offset, want, err)
				}
			}
			r.settles(6, 0, 0)
		})
	}
}

// losses are the ways in which a request or its answer can be lost.
var losses = map[string]sim.ExchangeEnd{
	"the connection ends before the request is read": sim.CutBefore, "the connection ends before the answer": sim.CutAfter,
	"the request vanishes": sim.RequestSwallowed, "the answer vanishes": sim.ResponseDropped,
}

// tomorrow is more than topics accept for timestamps in the future.
const tomorrow = 24 * time.Hour

func TestARefusedRecordBesideALostRequestCostsNoOther(t *testing.T) {
	spoils := map[string]func(*omnibus.Record){
		"a timestamp of tomorrow":      func(r *omnibus.Record) { r.Timestamp = time.Now().Add(tomorrow) },
		"too large for the topic":      func(r *omnibus.Record) { r.Value = make([]byte, 3000) },
		"nothing but the batch's size": func(*omnibus.Record) {},
	}
	for how, end := range losses {
		for what, spoil := range spoils {
			t.Run(how+", "+what, func(t *testing.T) {
				inBubble(t, 1, omnibus.Config{RequestTimeout: time.Second, BatchBytes: 100_000}, func(r *rig) {
					r.cluster.AddTopic("t", 1, sim.TopicOptions{BatchBytesMax: 2000})
					r.cluster.SetScript(sim.ScriptFirstN(1, sim.Produce, sim.ScriptAction{End: end}))
					var want []string
					for i := range 100 {
						rec := record(fmt.Sprintf("%02d%s", i, strings.Repeat("x", 50)))
						if i == 50 {
							spoil(&rec)
						}
						if value := string(rec.Value); rec.Timestamp.IsZero() && len(value) < 2000 {
							want = append(want, value)
						}
						r.enqueue(rec)
					}
					r.flush()
					r.holds(0, want...)
					r.settles(int64(len(want)), int64(100-len(want)), 0)
					if took := time.Since(r.began); took > 3*time.Second {
						r.Errorf("took %v", took)
					}
				})
			})
		}
	}
}

// For a source that can resume after a restart, epochs are saved. A refused record ends its epoch.
func TestAResumedSourceGoesOnBehindRefusedRecordsAndALostRequest(t *testing.T) {
	for how, end := range losses {
		t.Run(how, func(t *testing.T) {
			inBubble(t, 1, omnibus.Config{}, func(r *rig) {
				r.cluster.SetScript(func(req sim.Request) sim.ScriptAction {
					if req.API == sim.Produce && req.Number == 3 { // this request does not have the refused record
						return sim.ScriptAction{Delay: time.Millisecond, End: end}
					}
					return sim.ScriptAction{Delay: time.Millisecond}
				})
				checkpointer := checkpoint.NewCheckpointer(checkpoint.Checkpoint{}, func(checkpoint.Checkpoint) error { return nil })
				defer checkpointer.Close()
				p, err := openResumable(r.Context(), omnibus.Config{
					Brokers: r.cluster.Brokers(), Dial: r.cluster.Dial, RequestTimeout: time.Second, Logger: slog.New(slog.DiscardHandler),
				}, checkpointer)
				if err != nil {
					r.Fatal(err)
				}
				defer p.Close()
				if _, err := checkpointer.Topic("t").Recover(r.Context()); err != nil {
					r.Fatal(err)
				}
				var want []string
				for i, value := range strings.Fields("a b1 b2 b3 bad c1 c2 bad d") {
					rec := record(value)
					if rec.Tag = uint64(i + 1); value == "bad" {
						rec.Timestamp = time.Now().Add(tomorrow)
					} else {
						want = append(want, value)
					}
					if _, err := p.Enqueue(r.Context(), rec); err != nil {
						r.Fatal(err)
					}
					if value == "a" || value == "bad" {
						time.Sleep(50 * time.Millisecond) // until the batch has been sent
					}
				}
				if err := p.Flush(r.within(time.Minute)); err != nil || checkpointer.Err() != nil {
					r.Errorf("Flush: %v; the run ended with %v", err, checkpointer.Err())
				}
				r.holds(0, want...)
				if n := len(r.cluster.Requests(sim.Produce)); n > 12 {
					r.Errorf("%d Produce requests", n)
				}
			})
		})
	}
}
