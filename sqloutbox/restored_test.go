package sqloutbox_test

import (
	"testing"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/sim/pgtest"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
	"github.com/omnibus-kafka/omnibus/sqloutbox"
)

func TestRelay_SendsRowsThatAreRestoredBeforeItsCheckpoint(t *testing.T) {
	t.Parallel()
	const warning = "rows from another state than the relay's checkpoint"
	o, log := newOutbox(t), new(logged)
	o.create()
	const insert = `insert into omnibus_outbox (topic, "partition") select 'orders', 0 from generate_series(1, 20)`
	o.exec(insert)
	end := o.run(&sqloutbox.Relay{Config: omnibus.Config{DisableTopicCreation: true}})
	testutil.Eventually(t, "the rows have positions", func() bool { return o.count("omnibus_outbox_order") > 0 })
	end()
	o.exec(`create table dumped as table omnibus_outbox; create table dumped_order as table omnibus_outbox_order`, `delete from omnibus_outbox`, insert)
	end = o.run(&sqloutbox.Relay{Config: omnibus.Config{Logger: log.logger()}})
	o.awaitEmpty()
	end()
	if log.has(warning) {
		t.Error("there is a warning before the restore")
	}
	o.exec(`insert into omnibus_outbox overriding system value table dumped`, `insert into omnibus_outbox_order table dumped_order on conflict do nothing`)
	defer o.run(&sqloutbox.Relay{Config: omnibus.Config{Logger: log.logger()}})()
	o.awaitEmpty()
	if !log.has(warning) {
		t.Fatal("there is no warning")
	}
	o.read("orders", 40)
}

func TestRelay_SendsAllRowsIfPagesOverlapOrHaveUnlistedRows(t *testing.T) {
	t.Parallel()
	for name, restore := range map[string]string{
		"overlap":   `insert into omnibus_outbox_order select first + 1, rows from dumped_order`,
		"more rows": `delete from omnibus_outbox_order; insert into omnibus_outbox_order table dumped_order`,
		// The page has 601 ids, a separator, and the checksums. The first row loses its position, and the second gets its own back.
		"as many rows, but others": `update omnibus_outbox_order o set rows[1] = -9223372036854775807 - 1, rows[2] = d.rows[2], rows[604] = d.rows[604]
			from dumped_order d where o.first = d.first`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := &outbox{T: t, db: pgtest.Start(t).Open()}
			defer o.db.Close()
			o.create()
			topics := kafkatest.Start(t, kafkatest.Topic("other", 1))
			relay := func() (end func()) { return o.run(&sqloutbox.Relay{Config: omnibus.Config{Brokers: topics.Brokers()}}) }
			o.exec(`insert into omnibus_outbox (topic) select case n % 2 when 0 then 'orders' else 'missing' end from generate_series(1, 601) n`)
			end := relay()
			testutil.Eventually(t, "the rows have positions", func() bool { return o.count("omnibus_outbox_order") > 0 })
			end()
			o.exec(`create table dumped as select * from omnibus_outbox where topic = 'orders'; create table dumped_order as table omnibus_outbox_order`,
				`delete from omnibus_outbox where topic = 'orders'`,
				`insert into omnibus_outbox (topic) select 'missing' from generate_series(1, 400)`, `insert into omnibus_outbox (topic) values ('orders')`)
			topics.CreateTopic("orders", 1, nil)
			sent := func() bool { return o.count("omnibus_outbox where topic = 'orders'") == 0 }
			end = relay()
			testutil.Eventually(t, "the new row is sent", sent)
			end()
			o.exec(`insert into omnibus_outbox overriding system value table dumped`, restore)
			defer relay()()
			testutil.Eventually(t, "the restored rows are sent", sent)
			if n := len(topics.Records("orders")[0]); n != 301 {
				t.Errorf("the topic has %d records, want 301", n)
			}
		})
	}
}
