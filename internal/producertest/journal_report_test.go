package producertest

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/omnibus-kafka/omnibus"
	stored "github.com/omnibus-kafka/omnibus/internal/journal"
	"github.com/omnibus-kafka/omnibus/internal/journalsource"
	"github.com/omnibus-kafka/omnibus/internal/sim"
	"github.com/omnibus-kafka/omnibus/internal/sim/disk"
	"github.com/omnibus-kafka/omnibus/journal"
)

// fullDisk is a disk for a journal. While word is set, there is no room for new files whose paths contain it.
type fullDisk struct {
	*disk.Disk
	word  atomic.Pointer[string]
	tried atomic.Int32 // how many files could not be created
}

func newFullDisk() *fullDisk { return &fullDisk{Disk: disk.New(rand.New(rand.NewPCG(1, 1)))} }

func (d *fullDisk) Validate() error { return nil }

func (d *fullDisk) Open(path string, flag int) (stored.File, error) {
	if word := d.word.Load(); word != nil && flag&os.O_CREATE != 0 && strings.Contains(path, *word) {
		d.tried.Add(1)
		return nil, errors.New("no room")
	}
	return d.Disk.Open(path, flag)
}

// onDisk is a journal on a fullDisk.
type onDisk struct{ *fullDisk }

func (d onDisk) Open() (journalsource.Handle, error) {
	return journalsource.Open("journal", stored.Options{Files: d.fullDisk, Lock: d.Lock})
}

func TestCloseOfAJournalDoesNotWaitForCallbacksThatBlock(t *testing.T) {
	for name, away := range map[string]bool{"Kafka away": true, "all acknowledged": false} {
		for _, spill := range []bool{false, true} {
			t.Run(name, func(t *testing.T) {
				config := omnibus.Config{CloseTimeout: time.Second, Journal: &journal.Journal{Dir: t.TempDir(), Spill: spill}}
				inBubble(t, 1, config, func(r *rig) {
					if away {
						r.cluster.StopNode(1)
					}
					var seen ledger
					for tag := range uint64(3) {
						r.enqueueFunc(tagged(0, tag), func(ack omnibus.Ack, err error) {
							time.Sleep(10 * time.Second)
							seen.note(ack, err)
						})
					}
					if err := r.producer.Close(); !errors.Is(err, context.DeadlineExceeded) {
						r.Errorf("Close: %v, want a DeadlineExceeded", err)
					}
					if took := time.Since(r.began); took > 2*time.Second {
						r.Errorf("Close took %v, bounded by 1s", took)
					}
					time.Sleep(time.Minute)
					if got := seen.tags(); !slices.Equal(got, upTo(3)) {
						r.Errorf("callbacks of %v, want each once", got)
					}
					for _, told := range seen.all() {
						if away != errors.Is(told.err, omnibus.ErrKept) {
							r.Error(told.err)
						}
					}
				})
			})
		}
	}
}

// refusals records the errors that Config.OnFailure gets, and the records that it can read.
type refusals struct {
	ledger
	records ledger // has the tags of the records
}

func (f *refusals) note(e *omnibus.RecordError) {
	f.ledger.note(omnibus.Ack{}, e)
	rec, ok := e.Record()
	if ok {
		f.records.note(omnibus.Ack{Tag: rec.Tag, Topic: string(rec.Value)}, nil)
	}
}

func TestARefusedRecordOfAJournalHasItsOwnTag(t *testing.T) {
	for _, spill := range []bool{false, true} {
		failures := new(refusals)
		config := omnibus.Config{Journal: &journal.Journal{Dir: t.TempDir(), Spill: spill}, OnFailure: failures.note}
		inBubble(t, 1, config, func(r *rig) {
			r.cluster.SetScript(sim.ScriptAll(sim.Produce, refuse(kerr.InvalidRecord.Code)))
			callback := func(ack omnibus.Ack, err error) {
				e := r.failed(err, true)
				if rec, ok := e.Record(); !ok || rec.Tag != e.Tag || ack.Tag != e.Tag {
					r.Errorf("the callback got tag %d, its error %d, the record %d (%v)", ack.Tag, e.Tag, rec.Tag, ok)
				}
			}
			r.enqueue(tagged(0, 40))
			r.enqueueFunc(tagged(0, 41), callback)
			r.enqueue(tagged(7, 42)) // rejected before it is sent, because this partition does not exist
			r.enqueueFunc(tagged(7, 43), callback)
			r.flush()
			for what, tags := range map[string][]uint64{"the errors": failures.tags(), "the records": failures.records.tags()} {
				if slices.Sort(tags); !slices.Equal(tags, []uint64{40, 41, 42, 43}) {
					r.Errorf("spill %v: %s have the tags %v, want 40 to 43", spill, what, tags)
				}
			}
			for _, rec := range failures.records.all() {
				if rec.ack.Topic != string(tagged(0, rec.ack.Tag).Value) {
					r.Errorf("record %d has the value %q", rec.ack.Tag, rec.ack.Topic)
				}
			}
		})
	}
}

func TestARecordThatALaterProcessSendsKeepsItsTag(t *testing.T) {
	failures := new(refusals)
	config := omnibus.Config{Journal: journal.Dir(t.TempDir()), OnFailure: failures.note}
	inBubble(t, 1, config, func(r *rig) {
		r.cluster.StopNode(1)
		r.enqueue(tagged(0, 42))
		_ = r.producer.Shutdown(r.within(time.Second))
		r.cluster.SetScript(sim.ScriptAll(sim.Produce, refuse(kerr.InvalidRecord.Code)))
		r.cluster.StartNode(1)
		later := r.open(config)
		time.Sleep(time.Minute)
		if err := later.Close(); err != nil {
			r.Error(err)
		}
		if got := append(failures.tags(), failures.records.tags()...); !slices.Equal(got, []uint64{42, 42}) {
			r.Errorf("the tags of the error and of the record: %v, want 42 twice", got)
		}
	})
}

func TestWhoeverIsToldThatARecordIsKeptHearsTheSame(t *testing.T) {
	inBubble(t, 1, omnibus.Config{Journal: journal.Dir(t.TempDir())}, func(r *rig) {
		r.cluster.StopNode(1)
		var seen ledger
		r.enqueueFunc(tagged(0, 1), seen.note)
		d := r.enqueue(tagged(0, 1))
		_ = r.producer.Shutdown(r.within(time.Second))
		_, want := d.Wait(r.Context())
		if all := seen.all(); len(all) != 1 || all[0].err.Error() != want.Error() || !strings.Contains(want.Error(), `"t"`) {
			r.Errorf("the callback got %v, the Delivery %v", all, want)
		}
	})
}

// behindABlockedCallback enqueues a record after one whose callback blocks for 5 s.
func (r *rig) behindABlockedCallback(then func(d omnibus.Delivery)) {
	r.enqueueFunc(tagged(0, 0), func(omnibus.Ack, error) { time.Sleep(5 * time.Second) })
	r.send(tagged(0, 1))
	then(r.enqueue(tagged(0, 2)))
}

// refuseSecond rejects the record that behindABlockedCallback enqueues last.
func refuseSecond(req sim.Request) sim.ScriptAction {
	if req.API == sim.Produce && string(req.Batches[0].Batch.Records[0].Value) == "2" {
		return refuse(kerr.InvalidRecord.Code)
	}
	return sim.ScriptAction{}
}

func TestACallbackThatComesLateHasTheOffsetOfTheDelivery(t *testing.T) {
	d, after := newFullDisk(), new(ledger)
	config := omnibus.Config{Journal: onDisk{d}, Interceptors: []omnibus.Interceptor{afterFunc(after.note)}}
	inBubble(t, 1, config, func(r *rig) {
		r.behindABlockedCallback(func(delivery omnibus.Delivery) {
			ack, err := delivery.Wait(r.Context())
			if err != nil || ack.Offset != 2 {
				r.Errorf("offset %d, %v", ack.Offset, err)
			}
			d.word.Store(new("marks")) // another sender takes over, which only learns that Kafka has the records
			time.Sleep(2 * time.Second)
			d.word.Store(nil)
			time.Sleep(10 * time.Second)
			all := after.all()
			if len(all) != 3 || all[2].ack != ack || d.tried.Load() == 0 {
				r.Errorf("told %+v, want the last to be %+v", all, ack)
			}
		})
	})
}

func TestARefusalThatIsToldWhileTheProducerClosesIsTheDeliverys(t *testing.T) {
	after := new(ledger)
	config := omnibus.Config{Journal: journal.Dir(t.TempDir()), Interceptors: []omnibus.Interceptor{afterFunc(after.note)}}
	inBubble(t, 1, config, func(r *rig) {
		r.cluster.SetScript(refuseSecond)
		r.behindABlockedCallback(func(delivery omnibus.Delivery) {
			_, want := delivery.Wait(r.Context())
			r.failed(want, true, "INVALID_RECORD")
			_ = r.producer.Shutdown(r.within(time.Second))
			time.Sleep(10 * time.Second)
			all := after.all()
			if len(all) != 3 || all[2].err == nil || all[2].err.Error() != want.Error() {
				r.Errorf("told %v, want the last to be %v", all, want)
			}
		})
	})
}

func TestFlushWaitsForARefusalThatCannotBeStoredYet(t *testing.T) {
	d, after, failures := newFullDisk(), new(ledger), new(refusals)
	config := omnibus.Config{
		Journal: onDisk{d}, Interceptors: []omnibus.Interceptor{afterFunc(after.note)}, OnFailure: failures.note,
	}
	inBubble(t, 1, config, func(r *rig) {
		r.cluster.SetScript(sim.ScriptAll(sim.Produce, refuse(kerr.InvalidRecord.Code)))
		d.word.Store(new("refused"))
		time.AfterFunc(time.Minute, func() { d.word.Store(nil) })
		delivery := r.enqueue(tagged(0, 42))
		r.flush()
		if took := time.Since(r.began); took < time.Minute || len(after.all()) != 1 || d.tried.Load() == 0 {
			r.Errorf("Flush returned after %v, when %v was told", took, after.all())
		}
		_, want := delivery.Wait(r.Context())
		if all := failures.all(); len(all) != 1 || all[0].err.Error() != want.Error() || after.all()[0].err.Error() != want.Error() {
			r.Errorf("OnFailure got %v, After %v, the Delivery %v", all, after.all(), want)
		}
		if got := append(failures.tags(), failures.records.tags()...); !slices.Equal(got, []uint64{42, 42}) {
			r.Errorf("tags %v, want 42 twice", got)
		}
	})
}

// While the disk is full, several senders see the refusal one after another, and none of them can save it.
func TestARefusalIsToldOnceThoughOtherSendersFollow(t *testing.T) {
	for _, earlier := range []bool{false, true} {
		d, failures := newFullDisk(), new(refusals)
		fill := sync.OnceFunc(func() {
			d.word.Store(new("marks"))
			time.AfterFunc(10*time.Second, func() { d.word.Store(nil) })
		})
		config := omnibus.Config{Journal: onDisk{d}, OnFailure: func(e *omnibus.RecordError) {
			failures.note(e)
			fill()
		}}
		inBubble(t, 1, config, func(r *rig) {
			p := r.producer
			if earlier {
				r.cluster.StopNode(1)
				r.enqueue(tagged(0, 42))
				_ = p.Shutdown(r.within(time.Second))
				if err := r.cluster.StartNode(1); err != nil {
					r.Error(err)
				}
			}
			r.cluster.SetScript(sim.ScriptAll(sim.Produce, refuse(kerr.InvalidRecord.Code)))
			if earlier {
				p = r.open(config)
			} else {
				r.enqueue(tagged(0, 42))
			}
			time.Sleep(time.Minute)
			if err := p.Close(); err != nil {
				r.Error(err)
			}
			if got := failures.tags(); !slices.Equal(got, []uint64{42}) || d.tried.Load() < 2 {
				r.Errorf("earlier %v: told of %v, want 42 once; %d marks were not saved", earlier, got, d.tried.Load())
			}
		})
	}
}

// Callbacks may call any method of the producer. This includes callbacks of records that are in a journal and not in a
// batch.
func TestAJournalsCallbacksMayCallTheProducer(t *testing.T) {
	calls := map[string]func(r *rig, ctx context.Context) error{
		"send": func(r *rig, ctx context.Context) error {
			_, err := r.producer.Send(ctx, record("instead"))
			return err
		},
		"flush":    func(r *rig, ctx context.Context) error { return r.producer.Flush(ctx) },
		"shutdown": func(r *rig, ctx context.Context) error { return r.producer.Shutdown(ctx) },
	}
	for name, call := range calls {
		t.Run("refused, "+name, func(t *testing.T) {
			inBubble(t, 1, omnibus.Config{Journal: journal.Dir(t.TempDir())}, func(r *rig) {
				called := make(chan error, 1)
				r.enqueueFunc(omnibus.Record{Topic: "t", Partition: omnibus.At(7)}, func(omnibus.Ack, error) {
					called <- call(r, r.within(time.Minute))
				})
				if err := <-called; err != nil {
					t.Error(err)
				}
			})
		})
		if name == "send" {
			continue // the producer is closed and does not accept records
		}
		t.Run("kept, "+name, func(t *testing.T) {
			inBubble(t, 1, omnibus.Config{Journal: journal.Dir(t.TempDir())}, func(r *rig) {
				r.cluster.StopNode(1)
				called := make(chan error, 2)
				for range 2 {
					r.enqueueFunc(record("a"), func(_ omnibus.Ack, err error) {
						if !errors.Is(err, omnibus.ErrKept) {
							t.Errorf("%v, want ErrKept", err)
						}
						called <- call(r, r.within(time.Minute))
					})
				}
				_ = r.producer.Shutdown(r.within(time.Second))
				if err := errors.Join(<-called, <-called); err != nil {
					t.Error(err)
				}
			})
		})
	}
}

func TestNobodyIsToldThatARecordIsKeptWhichKafkaHas(t *testing.T) {
	inBubble(t, 1, omnibus.Config{Journal: journal.Dir(t.TempDir())}, func(r *rig) {
		told := make(chan int64, 3)
		for range 3 {
			r.enqueueFunc(record("a"), func(ack omnibus.Ack, err error) {
				time.Sleep(10 * time.Second)
				if err != nil {
					t.Error(err)
				}
				told <- ack.Offset
			})
		}
		r.send(record("b")) // after this, the earlier records are in the log too
		if err := r.producer.Shutdown(r.within(time.Second)); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("%v, though callbacks are left", err)
		}
		if got := []int64{<-told, <-told, <-told}; !slices.Equal(got, []int64{0, 1, 2}) {
			t.Errorf("told in the order %v", got)
		}
	})
}

// The refused record is the last one of its partition. So there is no later record in the log from which a later start
// could conclude that it was dealt with.
func TestARecordThatWasToldAsRefusedIsNotSentByALaterStart(t *testing.T) {
	for _, killed := range []bool{false, true} {
		for _, spill := range []bool{false, true} {
			t.Run(fmt.Sprintf("killed %v, spill %v", killed, spill), func(t *testing.T) {
				dir := t.TempDir()
				inBubble(t, 1, omnibus.Config{}, func(r *rig) {
					c := &copies{rig: r, dir: dir, spill: spill}
					r.cluster.SetScript(func(q sim.Request) (fate sim.ScriptAction) {
						if q.API == sim.Produce {
							return refuse(kerr.InvalidRecord.Code)
						}
						return fate
					})
					told := 0
					config := omnibus.Config{Journal: &journal.Journal{Dir: dir, Spill: spill}, OnFailure: func(*omnibus.RecordError) { told++ }}
					p := r.open(config)
					if _, err := p.Send(r.Context(), record("refused")); !omnibus.NotWritten(err) {
						r.Fatalf("got %v", err)
					}
					time.Sleep(5 * time.Second)
					if killed {
						dir = c.copy(dir)
					}
					if err := p.Close(); err != nil {
						r.Error(err)
					}
					r.cluster.SetScript(nil) // the topic accepts such records from now on
					for range 2 {
						config.Journal = &journal.Journal{Dir: dir, Spill: spill}
						if err := r.open(config).Close(); err != nil {
							r.Error(err)
						}
					}
					r.holds(0)
					if told != 1 {
						r.Errorf("the refusal was told %d times", told)
					}
				})
			})
		}
	}
}

func TestARecordThatWasRefusedUnsentIsToldOnce(t *testing.T) {
	dir := t.TempDir()
	inBubble(t, 1, omnibus.Config{}, func(r *rig) {
		told := 0
		config := journaledIn(dir)
		config.OnFailure = func(*omnibus.RecordError) { told++ }
		for life := range 3 {
			p := r.open(config)
			if life == 0 {
				nowhere := record("nowhere")
				nowhere.Partition = omnibus.At(7)
				if _, err := p.Send(r.Context(), nowhere); !omnibus.NotWritten(err) {
					r.Fatalf("got %v", err)
				}
			}
			if err := p.Close(); err != nil {
				r.Error(err)
			}
		}
		if told != 1 {
			r.Errorf("the refusal was told %d times", told)
		}
	})
}
