package sqloutbox_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
	"github.com/omnibus-kafka/omnibus/sqloutbox"
)

// blockedRows is more than the relay gives positions to before it notices that their topic is blocked.
const blockedRows = 40_000

// blockTopic inserts rows for the missing topic gone, with rising values, and runs a relay until a later row of orders is sent.
func (o *outbox) blockTopic(log *logged) (topics *kafkatest.Cluster, end func()) {
	o.createInInsertOrder()
	o.exec(`create table digits (d integer)`, `insert into digits values (0), (1), (2), (3), (4), (5), (6), (7), (8), (9)`,
		fmt.Sprintf(`insert into omnibus_outbox (topic, headers) select 'gone', concat('{"n":', n, '}') %s from (
			select a.d + 10 * b.d + 100 * c.d + 1000 * d.d + 10000 * e.d as n from digits a, digits b, digits c, digits d, digits e) numbers
			where n < %d order by n`, map[bool]string{true: "::json"}[o.server != nil], blockedRows),
		`insert into omnibus_outbox (topic, value) values ('orders', 'healthy')`)

	topics = kafkatest.Start(o, kafkatest.Topic("orders", 1))
	r := &sqloutbox.Relay{Config: omnibus.Config{Brokers: topics.Brokers(), Logger: log.logger()}}
	r.SetWaitingMax(100)
	end = o.run(r)
	testutil.Eventually(o, "the healthy topic's row is sent", func() bool { return valuesOf(topics, "orders") == "healthy" })
	if positions := r.Stats().JournalRecords; positions >= blockedRows {
		o.Errorf("%d rows have positions, so enough of them would leave none for other topics", positions)
	}
	return topics, end
}

// wantNumbers checks that the records of a topic that have a header are numbered from 0 on.
func (o *outbox) wantNumbers(topics *kafkatest.Cluster, topic string, count int) {
	o.Helper()
	n := 0
	for _, r := range topics.Records(topic)[0] {
		if len(r.Headers) == 0 {
			continue
		}
		if got := string(r.Headers[0].Value); got != fmt.Sprint(n) {
			o.Fatalf("record %d has the number %s", n, got)
		}
		n++
	}
	if n != count {
		o.Errorf("%s has %d numbered records, want %d", topic, n, count)
	}
}

func TestRelay_ABlockedTopicHoldsUpNoOtherAndKeepsItsOrder(t *testing.T) {
	inEachDatabase(t, func(o *outbox, _ func(string) string) {
		log := new(logged)
		topics, end := o.blockTopic(log)
		defer end()

		// The first of these commits after the relay has passed its id.
		const numbered = `insert into omnibus_outbox (topic, headers) values ('gone', '{"n":%d}')`
		commit := o.beginWith(fmt.Sprintf(numbered, blockedRows))
		o.exec(`insert into omnibus_outbox (topic, value) values ('orders', 'too')`)
		testutil.Eventually(o, "another row is sent", func() bool { return valuesOf(topics, "orders") == "healthy too" })
		commit()
		o.exec(fmt.Sprintf(numbered, blockedRows+1))

		topics.CreateTopic("gone", 1, nil)
		o.awaitRefused(0)
		o.wantNumbers(topics, "gone", blockedRows+2)
		if log.has("appeared below") {
			o.Error("a deferred row was taken for a late one")
		}
	})
}

// The rows of such a topic get into the producer's buffer, and must leave room there.
func TestRelay_ATopicWithoutEnoughReplicasHoldsUpNoOther(t *testing.T) {
	t.Parallel()
	o := newOutbox(t)
	o.createInInsertOrder()
	o.exec(`insert into omnibus_outbox (topic, key_text, value_text) select 'weak', n::text, repeat('x', 400) from generate_series(1, 40000) n`,
		`insert into omnibus_outbox (topic, value) values ('orders', 'healthy')`)
	topics := kafkatest.Start(t, kafkatest.Topic("orders", 1), kafkatest.Topic("weak", 24))
	topics.Fail(kafkatest.Produce, kerr.NotEnoughReplicas.Code, kafkatest.Always, kafkatest.OnTopic("weak"))

	r := &sqloutbox.Relay{Config: omnibus.Config{Brokers: topics.Brokers(), BufferBytes: 4 << 20, Logger: new(logged).logger()}}
	r.SetWaitingMax(100)
	defer o.run(r)()
	testutil.Eventually(t, "the healthy topic's row is sent", func() bool { return valuesOf(topics, "orders") == "healthy" })
}

func TestRelay_SendsDeferredRowsInOrderOnceTheirTopicIsCorrected(t *testing.T) {
	t.Parallel()
	o := newOutbox(t)
	topics, end := o.blockTopic(new(logged))
	defer end()

	o.exec(`update omnibus_outbox set topic = 'orders' where topic = 'gone'`)
	o.awaitRefused(0)
	o.wantNumbers(topics, "orders", blockedRows)
}

func TestRelay_FindsALateRowAmongDeferredOnes(t *testing.T) {
	t.Parallel()
	o, log := newOutbox(t), new(logged)
	topics, end := o.blockTopic(log)
	defer end()

	o.exec(`insert into omnibus_outbox (id, topic, value) overriding system value values (0, 'orders', 'late')`)
	testutil.Eventually(t, "the late row is sent", func() bool { return strings.HasSuffix(valuesOf(topics, "orders"), "late") })
	if !log.has("appeared below") {
		t.Error("the relay has not warned")
	}
}

func TestRelay_LogsTheTopicsThatItHasCreated(t *testing.T) {
	t.Parallel()
	o, log := newOutbox(t), new(logged)
	o.create()
	o.exec(`insert into omnibus_outbox (topic) values ('orders'), ('ordres'), ('ordres')`)
	topics := kafkatest.Start(t, kafkatest.Topic("orders", 1), kafkatest.AutoCreate(1))
	defer o.run(&sqloutbox.Relay{Config: omnibus.Config{Brokers: topics.Brokers(), Logger: log.logger()}})()

	o.awaitEmpty()
	if log.count("has been created") != 1 || !log.has("topic=ordres") {
		t.Error("the log does not name ordres, and only that, as created")
	}
}
