package omnisarama

import (
	"slices"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/omnibus-kafka/omnibus/kafkatest"
)

func transactionalSettings() *sarama.Config {
	c := settings()
	c.Producer.Transaction.ID = "one"
	c.Producer.Idempotent, c.Net.MaxOpenRequests = true, 1
	return c
}

// committed returns the values that consumers with isolation.level=read_committed see.
func committed(t *testing.T, c *kafkatest.Cluster, topic string) []string {
	var values []string
	for _, r := range kafkatest.ReadTopic(t, c.Brokers(), topic, kgo.FetchIsolationLevel(kgo.ReadCommitted()))[0] {
		values = append(values, string(r.Value))
	}
	return values
}

// begins calls BeginTxn, which must not fail.
func begins(t *testing.T, p interface{ BeginTxn() error }) {
	if err := p.BeginTxn(); err != nil {
		t.Fatal(err)
	}
}

func TestConsumersSeeWhatIsCommitted(t *testing.T) {
	c := kafkatest.Start(t, kafkatest.Topic("orders", 1))
	p := newAsync(t, c.Brokers(), transactionalSettings())
	p.Input() <- text("orders", "too early")
	if err := <-p.Errors(); err.Err != sarama.ErrTransactionNotReady {
		t.Errorf("outside of a transaction: %v", err)
	}
	for _, value := range []string{"a", "taken back", "b"} {
		begins(t, p)
		p.Input() <- text("orders", value)
		end := p.CommitTxn
		if value == "taken back" {
			end = p.AbortTxn
		}
		result := make(chan error, 1)
		go func() { result <- end() }()
		select {
		case <-result:
			t.Fatalf("%s: the transaction ended before its message was received", value)
		case <-time.After(50 * time.Millisecond):
		}
		if m := <-p.Successes(); m.Value != sarama.StringEncoder(value) {
			t.Errorf("%v came back", m.Value)
		}
		if err := <-result; err != nil || p.TxnStatus() != sarama.ProducerTxnFlagReady {
			t.Fatalf("%s: %v, %v", value, err, p.TxnStatus())
		}
	}
	if got := committed(t, c, "orders"); !slices.Equal(got, []string{"a", "b"}) {
		t.Errorf("committed: %q", got)
	}
	if err := p.CommitTxn(); err != sarama.ErrTransitionNotAllowed {
		t.Errorf("nothing to commit: %v", err)
	}
}

func TestAFailedMessageLetsATransactionOnlyBeAborted(t *testing.T) {
	c := kafkatest.Start(t, kafkatest.Topic("orders", 1))
	p := newSync(t, c.Brokers(), transactionalSettings())
	begins(t, p)
	c.Fail(kafkatest.Produce, int16(sarama.ErrTopicAuthorizationFailed), 1)
	if _, _, err := p.SendMessage(text("orders", "refused")); err != sarama.ErrTopicAuthorizationFailed {
		t.Errorf("%v", err)
	}
	if p.TxnStatus()&sarama.ProducerTxnFlagAbortableError == 0 {
		t.Errorf("%v", p.TxnStatus())
	}
	if err := p.CommitTxn(); err != sarama.ErrTopicAuthorizationFailed {
		t.Errorf("commit: %v", err)
	}
	if err := p.AbortTxn(); err != nil {
		t.Errorf("abort: %v", err)
	}
	begins(t, p)
	if _, _, err := p.SendMessage(text("orders", "next")); err != nil {
		t.Error(err)
	}
	if err := p.CommitTxn(); err != nil {
		t.Error(err)
	}
	if got := committed(t, c, "orders"); !slices.Equal(got, []string{"next"}) {
		t.Errorf("committed: %q", got)
	}
}

func TestAnotherProducerTakesOverTheTransactionalID(t *testing.T) {
	c := kafkatest.Start(t, kafkatest.Topic("orders", 1))
	first := newSync(t, c.Brokers(), transactionalSettings())
	begins(t, first)
	newSync(t, c.Brokers(), transactionalSettings())
	if _, _, err := first.SendMessage(text("orders", "late")); err != sarama.ErrProducerFenced || first.TxnStatus()&sarama.ProducerTxnFlagFatalError == 0 {
		t.Errorf("%v, %v", err, first.TxnStatus())
	}
}

func TestAProducerThatCannotEndItsTransactionIsDone(t *testing.T) {
	for name, end := range map[string]func(sarama.SyncProducer) error{"commit": sarama.SyncProducer.CommitTxn, "abort": sarama.SyncProducer.AbortTxn} {
		c := kafkatest.Start(t, kafkatest.Topic("orders", 1))
		p := newSync(t, c.Brokers(), transactionalSettings())
		begins(t, p)
		if _, _, err := p.SendMessage(text("orders", "v")); err != nil {
			t.Fatal(err)
		}
		c.Fail(kafkatest.EndTxn, int16(sarama.ErrProducerFenced), kafkatest.Always)
		if err := end(p); err != sarama.ErrProducerFenced || p.TxnStatus()&sarama.ProducerTxnFlagFatalError == 0 {
			t.Errorf("%s: %v, %v", name, err, p.TxnStatus())
		}
	}
}

func TestOffsetsAreCommittedOnceWithTheTransaction(t *testing.T) {
	c := kafkatest.Start(t, kafkatest.Topic("in", 1), kafkatest.Topic("out", 1))
	p := newSync(t, c.Brokers(), transactionalSettings())
	begins(t, p)
	half := "half of it"
	for offset := range int64(5) {
		if err := p.AddMessageToTxn(&sarama.ConsumerMessage{Topic: "in", Offset: offset}, "group", &half); err != nil {
			t.Fatal(err)
		}
	}
	told := c.Observe(kafkatest.TxnOffsetCommit, kafkatest.When(func(r kmsg.Request) bool {
		at := r.(*kmsg.TxnOffsetCommitRequest).Topics[0].Partitions[0]
		return at.Offset == 5 && at.Metadata != nil && *at.Metadata == half
	}))
	all := c.Observe(kafkatest.TxnOffsetCommit)
	if err := p.CommitTxn(); err != nil || told.Hits() != 1 || all.Hits() != 1 {
		t.Errorf("%v, %d of %d requests", err, told.Hits(), all.Hits())
	}
}

func TestAProducerWithoutAnIDHasNoTransactions(t *testing.T) {
	c := kafkatest.Start(t, kafkatest.Topic("orders", 1))
	p := newSync(t, c.Brokers(), settings())
	if p.IsTransactional() {
		t.Error("it is transactional")
	}
	for _, f := range []func() error{p.BeginTxn, p.CommitTxn, p.AbortTxn, func() error { return p.AddOffsetsToTxn(nil, "group") }} {
		if err := f(); err != sarama.ErrNonTransactedProducer {
			t.Error(err)
		}
	}
}
