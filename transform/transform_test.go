package transform_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
	"github.com/omnibus-kafka/omnibus/transform"
)

// fill sends numbered records to topic "in".
func fill(t *testing.T, c *kafkatest.Cluster, records int) {
	t.Helper()
	p, err := omnibus.Open(t.Context(), omnibus.Config{Brokers: c.Brokers()})
	if err != nil {
		t.Fatal(err)
	}
	for i := range records {
		p.Enqueue(t.Context(), omnibus.Record{Topic: "in", Key: fmt.Append(nil, i%50), Value: fmt.Append(nil, i)})
	}
	if err := p.Close(); err != nil {
		t.Fatal(err)
	}
}

// instance is one of several consumer and producer pairs that share the work.
type instance struct {
	producer *omnibus.Producer
	consumer *kgo.Client
}

func open(t *testing.T, c *kafkatest.Cluster, id string, opts ...kgo.Opt) instance {
	t.Helper()
	return openWith(t, c, omnibus.Config{TransactionalID: id}, opts...)
}

func openWith(t *testing.T, c *kafkatest.Cluster, config omnibus.Config, opts ...kgo.Opt) instance {
	t.Helper()
	config.Brokers = c.Brokers()
	producer, err := omnibus.Open(t.Context(), config)
	if err != nil {
		t.Fatal(err)
	}
	consumer, err := kgo.NewClient(append(append(transform.Options("g", "in"), kgo.SeedBrokers(c.Brokers()...)), opts...)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		consumer.CloseAllowingRebalance()
		producer.Close()
	})
	return instance{producer, consumer}
}

// TestEachRecordIsTransformedOnce copies a topic with two instances, which stop and start again, while transactions
// fail.
func TestEachRecordIsTransformedOnce(t *testing.T) {
	t.Parallel()
	for name, opts := range map[string][]kafkatest.Option{"4.0": nil, "3.6": {kafkatest.Kfake(kfake.MaxVersions(kversion.V3_6_0()))}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			records := 20_000
			if testing.Short() {
				records = 4000
			}
			c := kafkatest.Start(t, append(opts, kafkatest.Nodes(1), kafkatest.Topic("in", 4), kafkatest.Topic("out", 3))...)
			fill(t, c, records)
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			var turns atomic.Int64
			enough := errors.New("enough")
			copyRecords := func(tx *omnibus.Tx, read []*kgo.Record) error {
				for _, r := range read {
					if _, err := tx.Enqueue(ctx, omnibus.Record{Topic: "out", Key: r.Key, Value: r.Value}); err != nil {
						return err
					}
				}
				if turns.Add(1)%5 == 0 {
					return enough // the transaction is aborted, and its records are read again
				}
				return nil
			}
			ended := make(chan error, 2)
			for i := range 2 {
				go func() {
					in := open(t, c, fmt.Sprint("copy-", i), kgo.FetchMaxBytes(2000), kgo.FetchMaxPartitionBytes(2000))
					for {
						err := transform.Run(ctx, in.consumer, in.producer, copyRecords)
						if !errors.Is(err, enough) {
							ended <- err
							return
						}
					}
				}()
			}
			testutil.Eventually(t, "all records are copied", func() bool { return copiesOf(t, c) >= records })
			cancel()
			for range 2 {
				if err := <-ended; !errors.Is(err, context.Canceled) {
					t.Error(err)
				}
			}
			seen := make(map[string]int)
			last := make(map[string]int)
			for _, p := range kafkatest.ReadTopic(t, c.Brokers(), "out", kgo.FetchIsolationLevel(kgo.ReadCommitted())) {
				for _, r := range p {
					if r.Attrs.IsControl() {
						continue
					}
					seen[string(r.Value)]++
					var n int
					fmt.Sscan(string(r.Value), &n)
					if before, ok := last[string(r.Key)]; ok && n <= before {
						t.Fatalf("key %s: %d follows %d", r.Key, n, before)
					}
					last[string(r.Key)] = n
				}
			}
			for i := range records {
				if n := seen[fmt.Sprint(i)]; n != 1 {
					t.Fatalf("record %d is there %d times", i, n)
				}
			}
		})
	}
}

func TestAConsumerThatWouldLoseRecordsIsRefused(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("in", 1))
	all := transform.Options("g", "in")
	for i, option := range []string{"ConsumerGroup", "", "DisableAutoCommit", "BlockRebalanceOnPoll", "ReadCommitted"} {
		if option == "" {
			continue
		}
		var without []kgo.Opt
		if option != "ConsumerGroup" {
			without = slices.Delete(slices.Clone(all), i, i+1)
		}
		consumer, err := kgo.NewClient(append(without, kgo.SeedBrokers(c.Brokers()...))...)
		if err != nil {
			t.Fatal(err)
		}
		if err := transform.Run(t.Context(), consumer, nil, nil); err == nil || !strings.Contains(err.Error(), option) {
			t.Errorf("without %s: %v", option, err)
		}
		consumer.CloseAllowingRebalance()
	}
}

// copying returns a function for Run that copies records to topic "out".
func copying(ctx context.Context) func(tx *omnibus.Tx, read []*kgo.Record) error {
	return func(tx *omnibus.Tx, read []*kgo.Record) error {
		for _, r := range read {
			if _, err := tx.Enqueue(ctx, omnibus.Record{Topic: "out", Key: r.Key, Value: r.Value}); err != nil {
				return err
			}
		}
		return nil
	}
}

// copiesOf returns the number of records in topic "out".
func copiesOf(t *testing.T, c *kafkatest.Cluster) (copies int) {
	for _, p := range kafkatest.ReadTopic(t, c.Brokers(), "out", kgo.FetchIsolationLevel(kgo.ReadCommitted())) {
		for _, r := range p {
			if !r.Attrs.IsControl() {
				copies++
			}
		}
	}
	return copies
}

// awaitCopies runs until "out" has more copies than records. The test adds one record at the end. When its copy
// arrives, all earlier records have been processed, and there must be no other additional copy.
func awaitCopies(t *testing.T, c *kafkatest.Cluster, records int, run func(ctx context.Context) error) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	ended := make(chan error, 1)
	go func() { ended <- run(ctx) }()
	copies := 0
	testutil.Eventually(t, "the last record is copied", func() bool {
		copies = copiesOf(t, c)
		return copies > records || len(ended) > 0
	})
	cancel()
	if err := <-ended; !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
	if copies != records+1 {
		t.Errorf("%d copies of %d records", copies, records+1)
	}
}

// begin runs an instance in the background. The function that it returns waits for the end of the run, or cancels the
// run when its context ends.
func begin(t *testing.T, i instance, f func(tx *omnibus.Tx, read []*kgo.Record) error) (end func(context.Context) error) {
	ctx, cancel := context.WithCancel(t.Context())
	t.Cleanup(cancel)
	ended := make(chan error, 1)
	go func() { ended <- transform.Run(ctx, i.consumer, i.producer, f) }()
	return func(until context.Context) error {
		select {
		case err := <-ended:
			return err
		case <-until.Done():
			cancel()
			return <-ended
		}
	}
}

func TestACommitWhoseAnswerWasLostIsNotRepeatedByTheNextRun(t *testing.T) {
	t.Parallel()
	const records = 10
	c := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("in", 1), kafkatest.Topic("out", 1))
	fill(t, c, records)
	i := open(t, c, "one")
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	c.DisconnectAnswer(kmsg.EndTxn, 1, kafkatest.When(func(kmsg.Request) bool {
		cancel()
		return true
	}))
	if err := transform.Run(ctx, i.consumer, i.producer, copying(ctx)); err == nil {
		t.Fatal("the run went on")
	}
	fill(t, c, 1)
	awaitCopies(t, c, records, func(ctx context.Context) error { return transform.Run(ctx, i.consumer, i.producer, copying(ctx)) })
}

// TestAMemberThatWasExcludedGoesOnWhereOthersGot: while a member processes records, another one processes them as well,
// and the group excludes the first member. The first member then joins again, and gets the same partitions.
func TestAMemberThatWasExcludedGoesOnWhereOthersGot(t *testing.T) {
	t.Parallel()
	const records = 10
	c := kafkatest.Start(t, kafkatest.Kfake(kfake.GroupMinSessionTimeout(100*time.Millisecond)), kafkatest.Nodes(1), kafkatest.Topic("in", 1), kafkatest.Topic("out", 1))
	fill(t, c, records)
	i := open(t, c, "one", kgo.HeartbeatInterval(50*time.Millisecond),
		kgo.SessionTimeout(time.Second), kgo.RebalanceTimeout(time.Second))
	other, err := omnibus.Open(t.Context(), omnibus.Config{Brokers: c.Brokers(), TransactionalID: "two"})
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	var once sync.Once
	awaitCopies(t, c, records, func(ctx context.Context) error {
		return transform.Run(ctx, i.consumer, i.producer, func(tx *omnibus.Tx, read []*kgo.Record) error {
			once.Do(func() {
				err := other.Transact(ctx, func(tx *omnibus.Tx) error {
					if err := copying(ctx)(tx, read); err != nil {
						return err
					}
					next := read[len(read)-1].Offset + 1
					return tx.CommitOffsets(ctx, omnibus.GroupMember{Group: "g"}, map[string]map[int32]int64{"in": {0: next}})
				})
				if err != nil {
					t.Error(err)
				}
				excluded, _ := i.consumer.GroupMetadata()
				c.Fail(kmsg.TxnOffsetCommit, kerr.UnknownMemberID.Code, kafkatest.Always, kafkatest.When(func(r kmsg.Request) bool {
					return r.(*kmsg.TxnOffsetCommitRequest).MemberID == excluded
				}))
				c.Fail(kmsg.JoinGroup, kerr.UnknownMemberID.Code, kafkatest.Always, kafkatest.When(func(r kmsg.Request) bool {
					return r.(*kmsg.JoinGroupRequest).MemberID == excluded
				}))
				c.Fail(kmsg.Heartbeat, kerr.RebalanceInProgress.Code, 1) // the member learns it from the answer to JoinGroup
				fill(t, c, 1)
			})
			return copying(ctx)(tx, read)
		})
	})
}

func TestRecordsOfAPanicAreReadAgain(t *testing.T) {
	t.Parallel()
	const records = 10
	c := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("in", 1), kafkatest.Topic("out", 1))
	fill(t, c, records)
	i := open(t, c, "one")
	func() {
		defer func() { recover() }()
		transform.Run(t.Context(), i.consumer, i.producer, func(*omnibus.Tx, []*kgo.Record) error { panic("the first record") })
	}()
	fill(t, c, 1)
	awaitCopies(t, c, records, func(ctx context.Context) error { return transform.Run(ctx, i.consumer, i.producer, copying(ctx)) })
}

func TestARunThatIsEndedWithinATransactionReturnsTheCause(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("in", 1), kafkatest.Topic("out", 1))
	fill(t, c, 1)
	i, signal := open(t, c, "one"), errors.New("terminated")
	ctx, end := context.WithCancelCause(t.Context())
	defer end(nil)
	err := transform.Run(ctx, i.consumer, i.producer, func(*omnibus.Tx, []*kgo.Record) error {
		end(signal)
		return nil
	})
	if err != signal {
		t.Errorf("%v, want the context's cause", err)
	}
}

// A consumer gets no offsets from its group while an open transaction has some.
func TestARunDoesNotWaitForTheTimeoutOfItsPredecessorsTransaction(t *testing.T) {
	t.Parallel()
	const records = 10
	c := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("in", 1), kafkatest.Topic("out", 1))
	fill(t, c, records+1)
	dead, err := omnibus.Open(t.Context(), omnibus.Config{Brokers: c.Brokers(), TransactionalID: "one", TransactionTimeout: 10 * time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	defer dead.Close()
	tx, err := dead.Begin(t.Context())
	if err == nil {
		err = tx.CommitOffsets(t.Context(), omnibus.GroupMember{Group: "g", Generation: -1}, map[string]map[int32]int64{"in": {0: records}})
	}
	if err != nil {
		t.Fatal(err)
	}
	i := open(t, c, "one")
	awaitCopies(t, c, records, func(ctx context.Context) error { return transform.Run(ctx, i.consumer, i.producer, copying(ctx)) })
}

// lostGroup receives the error when a consumer loses its group.
type lostGroup chan error

func (l lostGroup) OnGroupManageError(err error) {
	select {
	case l <- err:
	default:
	}
}

func TestARunGoesOnThoughItsGroupIsLostForAWhile(t *testing.T) {
	t.Parallel()
	for name, lose := range map[string]func(c *kafkatest.Cluster) (end func()){
		"the only broker is restarted": func(c *kafkatest.Cluster) func() {
			c.StopBroker(0)
			return func() { c.StartBroker(0) }
		},
		"the session ended while the process was frozen": func(c *kafkatest.Cluster) func() {
			c.Fail(kmsg.Heartbeat, kerr.UnknownMemberID.Code, 1)
			return func() {}
		},
	} {
		t.Run(name, func(t *testing.T) {
			const records = 10
			c := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("in", 1), kafkatest.Topic("out", 1))
			fill(t, c, records)
			lost := make(lostGroup, 1)
			i := open(t, c, "one", kgo.HeartbeatInterval(50*time.Millisecond), kgo.RequestRetries(0), kgo.WithHooks(lost))
			end := begin(t, i, copying(t.Context()))
			testutil.Eventually(t, "the records are copied", func() bool { return copiesOf(t, c) >= records })
			found := lose(c)
			<-lost
			found()
			fill(t, c, 1)
			awaitCopies(t, c, records, end)
		})
	}
}

func TestARunOutlivesAnOutageThatItsTransactionDoesNot(t *testing.T) {
	t.Parallel()
	const records = 10
	c := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("in", 1), kafkatest.Topic("out", 1))
	fill(t, c, records)
	i := openWith(t, c, omnibus.Config{
		TransactionalID: "one", Topics: map[string]omnibus.TopicConfig{"out": {}}, RequestTimeout: 500 * time.Millisecond, DeliveryTimeout: time.Second,
	})
	if err := i.producer.Ready(t.Context()); err != nil {
		t.Fatal(err)
	}
	over := make(chan struct{})
	outage := sync.OnceFunc(func() {
		c.StopBroker(0)
		time.AfterFunc(2*time.Second, func() {
			c.StartBroker(0)
			close(over)
		})
	})
	end := begin(t, i, func(tx *omnibus.Tx, read []*kgo.Record) error {
		outage()
		return copying(t.Context())(tx, read)
	})
	<-over
	fill(t, c, 1)
	awaitCopies(t, c, records, end)
}

func TestARunEndsIfTheGroupRefusesItsMember(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("in", 1))
	c.Fail(kmsg.JoinGroup, kerr.GroupAuthorizationFailed.Code, kafkatest.Always)
	i := open(t, c, "one")
	if err := transform.Run(t.Context(), i.consumer, i.producer, nil); !errors.Is(err, kerr.GroupAuthorizationFailed) {
		t.Errorf("got %v", err)
	}
}

// After an unclean election, the leader has lost records, and the consumer goes back to the end of its log.
func TestARunGoesOnThoughItsTopicLostRecords(t *testing.T) {
	t.Parallel()
	const records, left = 10, 6
	c := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("in", 1), kafkatest.Topic("out", 1))
	fill(t, c, records)
	i := open(t, c, "one", kgo.MetadataMinAge(10*time.Millisecond), kgo.MetadataMaxAge(50*time.Millisecond))
	end := begin(t, i, copying(t.Context()))
	testutil.Eventually(t, "the records are copied", func() bool { return copiesOf(t, c) >= records })
	c.Kfake().ControlKey(int16(kmsg.OffsetForLeaderEpoch), func(request kmsg.Request) (kmsg.Response, error, bool) {
		response := request.ResponseKind().(*kmsg.OffsetForLeaderEpochResponse)
		partition := kmsg.NewOffsetForLeaderEpochResponseTopicPartition()
		partition.EndOffset = left
		response.Topics = []kmsg.OffsetForLeaderEpochResponseTopic{{Topic: "in", Partitions: []kmsg.OffsetForLeaderEpochResponseTopicPartition{partition}}}
		return response, nil, true
	})
	c.MoveLeader("in", 0, 0)
	awaitCopies(t, c, records+records-left-1, end)
}
