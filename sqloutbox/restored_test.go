package sqloutbox_test

import (
	"testing"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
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
