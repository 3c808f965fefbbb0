package producertest

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/sim"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// eachProtocol runs a test with the transactions of Kafka 4 (KIP-890) and with the older ones.
func eachProtocol(t *testing.T, partitions int, test func(t *testing.T, c *kafkatest.Cluster)) {
	for name, opts := range map[string][]kafkatest.Option{"4.0": nil, "3.6": {kafkatest.Kfake(kfake.MaxVersions(kversion.V3_6_0()))}} {
		t.Run(name, func(t *testing.T) {
			test(t, kafkatest.Start(t, append(opts, kafkatest.Nodes(3), kafkatest.Topic("t", partitions))...))
		})
	}
}

// transactor opens a producer with the transactional id.
func transactor(t *testing.T, c *kafkatest.Cluster, id string) *omnibus.Producer {
	t.Helper()
	p, err := omnibus.Open(t.Context(), omnibus.Config{Brokers: c.Brokers(), Dial: c.Dial, TransactionalID: id})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { p.Close() })
	return p
}

// committed returns the values that a consumer with isolation.level=read_committed sees.
func committed(t *testing.T, c *kafkatest.Cluster, topic string) (values []string) {
	t.Helper()
	for _, r := range slices.Concat(kafkatest.ReadTopic(t, c.Brokers(), topic, kgo.Dialer(c.Dial), kgo.FetchIsolationLevel(kgo.ReadCommitted()))...) {
		if !r.Attrs.IsControl() {
			values = append(values, string(r.Value))
		}
	}
	slices.Sort(values)
	return values
}

func value(s string) omnibus.Record {
	return omnibus.Record{Topic: "t", Key: []byte(s), Value: []byte(s)}
}

// enqueues returns a function for Transact that enqueues values.
func enqueues(ctx context.Context, values ...string) func(tx *omnibus.Tx) error {
	return func(tx *omnibus.Tx) error {
		for _, v := range values {
			if _, err := tx.Enqueue(ctx, value(v)); err != nil {
				return err
			}
		}
		return nil
	}
}

func TestTransactCommitsOnNilAndAbortsOnAnythingElse(t *testing.T) {
	eachProtocol(t, 3, transactCommitsOnNilAndAbortsOnAnythingElse)
}

func transactCommitsOnNilAndAbortsOnAnythingElse(t *testing.T, c *kafkatest.Cluster) {
	p, ctx := transactor(t, c, "one"), t.Context()
	if err := p.Transact(ctx, enqueues(ctx, "a", "b", "c")); err != nil {
		t.Fatal(err)
	}
	enough := errors.New("enough")
	err := p.Transact(ctx, func(tx *omnibus.Tx) error {
		if _, err := tx.Send(ctx, value("taken back")); err != nil {
			return err
		}
		return enough
	})
	if err != enough {
		t.Errorf("%v, want f's error", err)
	}
	func() {
		defer func() {
			if recover() == nil {
				t.Error("a record without a context was taken")
			}
		}()
		p.Transact(ctx, func(tx *omnibus.Tx) error {
			var none context.Context
			_, err := tx.Send(none, value("panicked"))
			return err
		})
	}()
	func() {
		defer func() {
			if recover() != "oh" {
				t.Error("the panic was lost")
			}
		}()
		p.Transact(ctx, func(tx *omnibus.Tx) error {
			tx.Send(ctx, value("panicked"))
			panic("oh")
		})
	}()
	for i := range 20 {
		if err := p.Transact(ctx, enqueues(ctx, fmt.Sprintf("d%02d", i))); err != nil {
			t.Fatal(err)
		}
	}
	if err := p.Transact(ctx, func(*omnibus.Tx) error { return nil }); err != nil {
		t.Errorf("an empty transaction: %v", err)
	}
	got := committed(t, c, "t")
	if len(got) != 23 || !slices.Equal(got[:4], []string{"a", "b", "c", "d00"}) || got[22] != "d19" {
		t.Errorf("committed: %q", got)
	}
}

func TestNoRecordGetsOutOfItsTransaction(t *testing.T) {
	eachProtocol(t, 1, noRecordGetsOutOfItsTransaction)
}

func noRecordGetsOutOfItsTransaction(t *testing.T, c *kafkatest.Cluster) {
	p, ctx := transactor(t, c, "one"), t.Context()
	if _, err := p.Send(ctx, value("outside")); !errors.Is(err, omnibus.ErrNoTransaction) || !omnibus.NotWritten(err) {
		t.Errorf("a record outside of a transaction: %v", err)
	}
	var leaked *omnibus.Tx
	err := p.Transact(ctx, func(tx *omnibus.Tx) error {
		leaked = tx
		if _, err := p.Begin(ctx); !errors.Is(err, omnibus.ErrTransactionOpen) {
			t.Errorf("a second transaction: %v", err)
		}
		return enqueues(ctx, "inside")(tx)
	})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := leaked.Enqueue(ctx, value("late")); !errors.Is(err, omnibus.ErrNoTransaction) {
		t.Errorf("a record after the end: %v", err)
	}
	if err := p.Transact(ctx, enqueues(ctx, "next")); err != nil {
		t.Fatal(err)
	}
	if got := committed(t, c, "t"); !slices.Equal(got, []string{"inside", "next"}) {
		t.Errorf("committed: %q", got)
	}
}

func TestAFailedRecordAbortsTheTransactionAndTheNextOneGoesOn(t *testing.T) {
	eachProtocol(t, 2, aFailedRecordAbortsTheTransactionAndTheNextOneGoesOn)
}

func aFailedRecordAbortsTheTransactionAndTheNextOneGoesOn(t *testing.T, c *kafkatest.Cluster) {
	p, ctx := transactor(t, c, "one"), t.Context()
	large := omnibus.Record{Topic: "t", Value: make([]byte, 2<<20)}
	err := p.Transact(ctx, func(tx *omnibus.Tx) error {
		tx.Enqueue(ctx, value("before"))
		tx.Enqueue(ctx, large) // this error is not checked
		return nil
	})
	var aborted *omnibus.AbortedError
	if !errors.As(err, &aborted) || !errors.Is(err, omnibus.ErrRecordTooLarge) {
		t.Errorf("%v, want the record's error in an AbortedError", err)
	}
	if err := p.Transact(ctx, enqueues(ctx, "after")); err != nil {
		t.Fatal(err)
	}
	if got := committed(t, c, "t"); !slices.Equal(got, []string{"after"}) {
		t.Errorf("committed: %q", got)
	}
}

func TestTheNewerProducerOfAnIDFencesTheOlder(t *testing.T) {
	eachProtocol(t, 1, theNewerProducerOfAnIDFencesTheOlder)
}

func theNewerProducerOfAnIDFencesTheOlder(t *testing.T, c *kafkatest.Cluster) {
	old, ctx := transactor(t, c, "one"), t.Context()
	tx, err := old.Begin(ctx)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := tx.Send(ctx, value("of the old one")); err != nil {
		t.Fatal(err)
	}
	if err := transactor(t, c, "one").Transact(ctx, enqueues(ctx, "of the new one")); err != nil {
		t.Fatal(err)
	}
	if err := tx.Commit(ctx); !errors.Is(err, omnibus.ErrFenced) {
		t.Errorf("%v, want ErrFenced", err)
	}
	if err := old.Transact(ctx, enqueues(ctx, "again")); !errors.Is(err, omnibus.ErrFenced) {
		t.Errorf("the next one: %v, want ErrFenced", err)
	}
	if got := committed(t, c, "t"); !slices.Equal(got, []string{"of the new one"}) {
		t.Errorf("committed: %q", got)
	}
}

// onKfake runs a test in simulated time, against one broker with the topic "t".
func onKfake(t *testing.T, test func(t *testing.T, c *kafkatest.Cluster)) {
	synctest.Test(t, func(t *testing.T) {
		test(t, kafkatest.Start(t, kafkatest.InMemory(), kafkatest.Nodes(1), kafkatest.Topic("t", 1)))
	})
}

// impatient returns a producer with short request timeouts.
func impatient(t *testing.T, c *kafkatest.Cluster) *omnibus.Producer {
	t.Helper()
	p, err := omnibus.Open(t.Context(), omnibus.Config{
		Brokers: c.Brokers(), Dial: c.Dial, TransactionalID: "one", RequestTimeout: 200 * time.Millisecond, DeliveryTimeout: time.Second,
		Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { p.Close() })
	return p
}

func TestWhatWasAbortedIsNeverCommittedThoughTheCoordinatorDidNotHearOfIt(t *testing.T) {
	for _, next := range []bool{false, true} {
		onKfake(t, func(t *testing.T, c *kafkatest.Cluster) {
			p, ctx := impatient(t, c), t.Context()
			tx, err := p.Begin(ctx)
			if err != nil {
				t.Fatal(err)
			}
			if _, err := tx.Send(ctx, value("taken back")); err != nil {
				t.Fatal(err)
			}
			swallowed := c.Swallow(kmsg.EndTxn, kafkatest.Always)
			if err := tx.Abort(ctx); err == nil {
				t.Error("nobody says that the coordinator was not told")
			}
			swallowed.Remove()
			if next {
				if err := p.Transact(ctx, enqueues(ctx, "next")); err != nil {
					t.Fatal(err)
				}
			}
			var aborted *omnibus.AbortedError
			if err := tx.Commit(ctx); !errors.As(err, &aborted) {
				t.Errorf("committed: %v", err)
			}
			if got := committed(t, c, "t"); slices.Contains(got, "taken back") {
				t.Errorf("committed: %q", got)
			}
		})
	}
}

func TestCloseEndsATransactionWhoseCommitIsInDoubt(t *testing.T) {
	onKfake(t, func(t *testing.T, c *kafkatest.Cluster) {
		p := impatient(t, c)
		tx, err := p.Begin(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if _, err := tx.Send(t.Context(), value("paid")); err != nil {
			t.Fatal(err)
		}
		swallowed := c.Swallow(kmsg.EndTxn, kafkatest.Always)
		var unknown *omnibus.UnknownCommitError
		if err := tx.Commit(t.Context()); !errors.As(err, &unknown) {
			t.Fatalf("%v, want an UnknownCommitError", err)
		}
		swallowed.Remove()
		if err := p.Close(); err != nil {
			t.Error(err)
		}
		if got := committed(t, c, "t"); !slices.Equal(got, []string{"paid"}) {
			t.Errorf("committed: %q", got)
		}
	})
}

// TestACommitThatMovedToAnotherCoordinatorIsInDoubt: a coordinator has stored the commit, and loses its partition
// before the commit was replicated.
func TestACommitThatMovedToAnotherCoordinatorIsInDoubt(t *testing.T) {
	c := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("t", 1))
	codes := []int16{kerr.NotCoordinator.Code, kerr.ProducerFenced.Code}
	c.Kfake().ControlKey(int16(kmsg.EndTxn), func(request kmsg.Request) (kmsg.Response, error, bool) {
		c.Kfake().KeepControl()
		response := request.ResponseKind().(*kmsg.EndTxnResponse)
		response.ErrorCode, codes = codes[0], codes[1:]
		return response, nil, true
	})
	var unknown *omnibus.UnknownCommitError
	if err := transactor(t, c, "one").Transact(t.Context(), enqueues(t.Context(), "a")); !errors.As(err, &unknown) {
		t.Errorf("%v, want an UnknownCommitError", err)
	}
}

func TestARecordOfATransactionThatLastedTooLongNamesTheCause(t *testing.T) {
	c := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("t", 1))
	c.Fail(kafkatest.Produce, kerr.InvalidProducerEpoch.Code, 1)
	err := transactor(t, c, "one").Transact(t.Context(), enqueues(t.Context(), "a"))
	if !errors.Is(err, kerr.InvalidProducerEpoch) || !strings.Contains(err.Error(), "transaction.timeout.ms") {
		t.Errorf("%v, want the broker's code and its cause", err)
	}
}

func TestOffsetsOfAMemberNeedABrokerThatChecksIt(t *testing.T) {
	c := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("t", 1), kafkatest.Kfake(kfake.MaxVersions(kversion.V2_4_0())))
	ctx := t.Context()
	err := transactor(t, c, "one").Transact(ctx, func(tx *omnibus.Tx) error {
		return tx.CommitOffsets(ctx, omnibus.GroupMember{Group: "g", MemberID: "nobody", Generation: 7}, map[string]map[int32]int64{"t": {0: 1}})
	})
	if err == nil || !strings.Contains(err.Error(), "older than Kafka 2.5") {
		t.Errorf("%v", err)
	}
}

func TestOffsetsHaveTheirMetadata(t *testing.T) {
	c := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("t", 1))
	told := c.Observe(kafkatest.TxnOffsetCommit, kafkatest.When(func(r kmsg.Request) bool {
		metadata := r.(*kmsg.TxnOffsetCommitRequest).Topics[0].Partitions[0].Metadata
		return metadata != nil && *metadata == "half of it"
	}))
	ctx := t.Context()
	err := transactor(t, c, "one").Transact(ctx, func(tx *omnibus.Tx) error {
		return tx.CommitOffsets(ctx, omnibus.GroupMember{Group: "g", Metadata: "half of it"}, map[string]map[int32]int64{"t": {0: 1}})
	})
	if err != nil || told.Hits() != 1 {
		t.Errorf("%v, told %d times", err, told.Hits())
	}
}

func TestShutdownWaitsForATransactionNoLongerThanItsContext(t *testing.T) {
	onKfake(t, func(t *testing.T, c *kafkatest.Cluster) {
		p := transactor(t, c, "one") // with a request timeout of 30 s
		tx, err := p.Begin(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if _, err := tx.Send(t.Context(), value("open")); err != nil {
			t.Fatal(err)
		}
		c.Swallow(kmsg.EndTxn, kafkatest.Always)
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		began := time.Now()
		p.Shutdown(ctx)
		if took := time.Since(began); took > 2*time.Second {
			t.Errorf("it took %v", took)
		}
		time.Sleep(time.Second) // the abort ends after its backoff
	})
}

func TestACommitInDoubtIsSettledBeforeTheNextTransaction(t *testing.T) {
	onKfake(t, func(t *testing.T, c *kafkatest.Cluster) {
		p, ctx := impatient(t, c), t.Context()
		swallowed := c.Swallow(kmsg.EndTxn, kafkatest.Always)
		var unknown *omnibus.UnknownCommitError
		if err := p.Transact(ctx, enqueues(ctx, "first")); !errors.As(err, &unknown) {
			t.Fatalf("%v, want an UnknownCommitError", err)
		}
		swallowed.Remove()
		second, err := p.Begin(ctx)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := second.Send(ctx, value("second")); err != nil {
			t.Fatal(err)
		}
		if err := unknown.Tx.Commit(ctx); err != nil {
			t.Errorf("the first: %v", err)
		}
		if err := second.Abort(ctx); err != nil {
			t.Error(err)
		}
		if got := committed(t, c, "t"); !slices.Equal(got, []string{"first"}) {
			t.Errorf("committed: %q", got)
		}
	})
}

// If the application itself aborts a transaction, its records do not count as failures, and Config.OnFailure is not
// called for them.
func TestRecordsThatTheProgramAbortedAreNoFailures(t *testing.T) {
	eachProtocol(t, 1, recordsThatTheProgramAbortedAreNoFailures)
}

func recordsThatTheProgramAbortedAreNoFailures(t *testing.T, c *kafkatest.Cluster) {
	p, err := omnibus.Open(t.Context(), omnibus.Config{Brokers: c.Brokers(), TransactionalID: "one", Linger: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	ctx, enough := t.Context(), errors.New("enough")
	if err := p.Transact(ctx, enqueues(ctx, "a")); err != nil {
		t.Fatal(err)
	}
	err = p.Transact(ctx, func(tx *omnibus.Tx) error { return errors.Join(enqueues(ctx, "b", "c")(tx), enough) })
	s := p.Stats()
	if topic := s.Topics["t"]; !errors.Is(err, enough) || s.Aborted != 2 || topic.Aborted != 2 || s.NotWritten+s.Unknown+s.Pending != 0 || s.Accepted != 3 {
		t.Errorf("%v: %+v %+v", err, s.RecordStats, topic)
	}
	for name, fail := range map[string]func(ctx context.Context, cancel func(), tx *omnibus.Tx) error{
		"a record is refused": func(ctx context.Context, _ func(), tx *omnibus.Tx) error {
			_, err := tx.Enqueue(ctx, omnibus.Record{Topic: "t", Partition: omnibus.At(-1)})
			return err
		},
		"the context ends": func(_ context.Context, cancel func(), _ *omnibus.Tx) error {
			cancel()
			return nil
		},
	} {
		before := p.Stats()
		ctx, cancel := context.WithCancel(t.Context())
		var d omnibus.Delivery
		err := p.Transact(ctx, func(tx *omnibus.Tx) error {
			if d, err = tx.Enqueue(ctx, value("d")); err != nil {
				return err
			}
			return fail(ctx, cancel, tx)
		})
		_, lost := d.Wait(t.Context())
		if s := p.Stats(); !errors.As(err, new(*omnibus.AbortedError)) || s.NotWritten != before.NotWritten+1 || s.Aborted != 2 || !errors.Is(lost, omnibus.ErrTransactionAborted) {
			t.Errorf("%s: %v, %v: %+v", name, err, lost, s.RecordStats)
		}
	}
}

// No later record can be written before a failed one, because the transaction is aborted.
func TestHaltOnFailureHaltsNoTransactionBehindAnother(t *testing.T) {
	c := kafkatest.Start(t, kafkatest.Topic("t", 1))
	p, err := omnibus.Open(t.Context(), omnibus.Config{Brokers: c.Brokers(), TransactionalID: "one", HaltOnFailure: true, Linger: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	ctx, enough := t.Context(), errors.New("enough")
	if err := p.Transact(ctx, func(tx *omnibus.Tx) error { return errors.Join(enqueues(ctx, "a")(tx), enough) }); !errors.Is(err, enough) {
		t.Fatal(err)
	}
	c.Fail(kafkatest.Produce, 87, 1) // INVALID_RECORD
	if err := p.Transact(ctx, enqueues(ctx, "b")); !errors.As(err, new(*omnibus.AbortedError)) {
		t.Errorf("%v", err)
	}
	if err := p.Transact(ctx, enqueues(ctx, "c")); err != nil {
		t.Error(err)
	}
}

func TestTransactTellsHowItsFunctionEndedTheTransaction(t *testing.T) {
	late := errors.New("too late")
	for name, c := range map[string]struct {
		end    func(ctx context.Context, tx *omnibus.Tx) error
		kind   any // the type of the error; nil for the function's own error
		counts bool
	}{
		"committed":    {func(ctx context.Context, tx *omnibus.Tx) error { return tx.Commit(ctx) }, new(*omnibus.CommittedError), true},
		"taken back":   {func(ctx context.Context, tx *omnibus.Tx) error { return tx.Abort(ctx) }, nil, false},
		"left to this": {func(context.Context, *omnibus.Tx) error { return nil }, nil, false},
	} {
		t.Run(name, func(t *testing.T) {
			cluster := kafkatest.Start(t, kafkatest.Topic("t", 1))
			p, ctx := transactor(t, cluster, "one"), t.Context()
			err := p.Transact(ctx, func(tx *omnibus.Tx) error {
				if err := errors.Join(enqueues(ctx, "a")(tx), c.end(ctx, tx)); err != nil {
					return err
				}
				return late
			})
			if !errors.Is(err, late) || c.kind == nil && err != late || c.kind != nil && !errors.As(err, c.kind) {
				t.Errorf("%v", err)
			}
			if got := committed(t, cluster, "t"); slices.Contains(got, "a") != c.counts {
				t.Errorf("committed: %q", got)
			}
		})
	}
}

func TestTransactSaysThatItsFunctionsCommitIsInDoubt(t *testing.T) {
	onKfake(t, func(t *testing.T, c *kafkatest.Cluster) {
		p, ctx, late := impatient(t, c), t.Context(), errors.New("too late")
		swallowed := c.Swallow(kmsg.EndTxn, kafkatest.Always)
		err := p.Transact(ctx, func(tx *omnibus.Tx) error {
			_ = errors.Join(enqueues(ctx, "a")(tx), tx.Commit(ctx))
			return late
		})
		swallowed.Remove()
		var unknown *omnibus.UnknownCommitError
		if !errors.As(err, &unknown) || !errors.Is(err, late) {
			t.Fatalf("%v, want an UnknownCommitError", err)
		}
		if err := unknown.Tx.Commit(ctx); err != nil {
			t.Error(err)
		}
		if got := committed(t, c, "t"); !slices.Equal(got, []string{"a"}) {
			t.Errorf("committed: %q", got)
		}
	})
}

func TestTransactSaysOnceThatTheTransactionWasAborted(t *testing.T) {
	c := kafkatest.Start(t, kafkatest.Topic("t", 1))
	p, ctx := transactor(t, c, "one"), t.Context()
	err := p.Transact(ctx, func(tx *omnibus.Tx) error {
		_, _ = tx.Enqueue(ctx, omnibus.Record{Topic: "t", Value: make([]byte, 2<<20)})
		return tx.Commit(ctx)
	})
	aborted, ok := err.(*omnibus.AbortedError)
	if !ok || errors.As(aborted.Err, new(*omnibus.AbortedError)) {
		t.Errorf("%v", err)
	}
}

// Since KIP-890, leaders can add their partitions themselves.
func TestATransactionWithADistantClusterTakesTwoRoundTrips(t *testing.T) {
	const roundTrip = 100 * time.Millisecond
	inBubble(t, 1, omnibus.Config{TransactionalID: "id"}, func(r *rig) {
		r.cluster.SetScript(func(sim.Request) sim.ScriptAction { return sim.ScriptAction{Delay: roundTrip} })
		if err := r.transact(nil, record("first")); err != nil {
			r.Fatal(err)
		}
		if len(r.cluster.Requests(sim.AddPartitionsToTxn)) == 0 {
			r.Error("one slow response was enough to take the coordinator for distant")
		}

		began := time.Now()
		if err := r.transact(nil, record("second")); err != nil {
			r.Fatal(err)
		}
		if took := time.Since(began); took >= 3*roundTrip {
			r.Errorf("it took %v", took)
		}
		if seen := seenIn(r.cluster); !slices.Equal(seen, []string{"first", "second"}) {
			r.Errorf("consumers see %q", seen)
		}
	})
}
