package sqloutbox_test

import (
	"fmt"
	"testing"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/sqloutbox"
)

// Kafka refuses the second row of a key while later ones may be in flight.
func TestTheKeyOfARefusedRowWaitsAlone(t *testing.T) {
	t.Parallel()
	o := newOutbox(t)
	o.create()
	o.commitLate()
	const rows = 300
	_, err := o.db.Exec(`insert into omnibus_outbox (topic, key, value) select 'orders', case i % 3 when 0 then 'held' else i::text end::bytea,
		case i when 3 then decode(repeat('00', 2000000), 'hex') else i::text::bytea end from generate_series(0, $1::integer - 1) i`, rows)
	if err != nil {
		t.Fatal(err)
	}
	defer o.run(&sqloutbox.Relay{HoldKeys: true, Config: omnibus.Config{MaxRequestBytes: 4 << 20}})()
	for _, r := range o.read("orders", rows*2/3+1) {
		if string(r.Key) == "held" && string(r.Value) != "0" {
			t.Errorf("row %s was sent behind the refused one", r.Value)
		}
	}
	o.awaitEmpty()
	if refused := o.count("omnibus_outbox_refused"); refused != rows/3-1 {
		t.Errorf("%d rows are held, want %d", refused, rows/3-1)
	}
	_, err = o.db.Exec(`with again as (delete from omnibus_outbox_refused where key = 'held' returning *)
		insert into omnibus_outbox (topic, key, value) select topic, key, case when length(value) > 9 then '3' else value end from again order by id`)
	if err != nil {
		t.Fatal(err)
	}
	last := -1
	for _, r := range o.read("orders", rows) {
		if string(r.Key) != "held" {
			continue
		}
		n := 0
		if fmt.Sscan(string(r.Value), &n); n <= last {
			t.Errorf("row %d was sent behind row %d", n, last)
		}
		last = n
	}
}

func TestHoldKeys_LogsNewRowsThatItMoves(t *testing.T) {
	t.Parallel()
	o := newOutbox(t)
	o.create()
	o.exec(`insert into omnibus_outbox_refused (id, topic, key, created_at, error) values (0, 'orders', 'k', now(), 'too large')`,
		`insert into omnibus_outbox (topic, key) values ('orders', 'k')`)
	log := new(logged)
	end := o.run(&sqloutbox.Relay{HoldKeys: true, Config: omnibus.Config{Logger: log.logger()}})
	o.awaitEmpty()
	if end(); !log.has("new rows were moved") {
		t.Errorf("the log has: %s", &log.text)
	}
}

// If they were moved one by one, 10,000 rows would take more than a minute.
func TestRowsBehindARefusedOneAreMovedTogether(t *testing.T) {
	t.Parallel()
	for name, partition := range map[string]string{"by their key": "null", "where they say": "0"} {
		t.Run(name, func(t *testing.T) {
			o := newOutbox(t)
			o.create()
			o.commitLate()
			const rows = 10_000
			insert := fmt.Sprintf(`insert into omnibus_outbox (topic, key, value, partition)
				select 'orders', 'held', i::text::bytea, %s from generate_series(1, %d) i`, partition, rows)
			o.exec(`insert into omnibus_outbox (topic, key, value, partition)
				values ('orders', 'held', decode(repeat('00', 2000000), 'hex'), `+partition+`)`, insert)
			r := &sqloutbox.Relay{HoldKeys: true, Config: omnibus.Config{MaxRequestBytes: 4 << 20}}
			defer o.run(r)()
			o.awaitEmpty()
			testutil.Eventually(t, "the relay counts no rows", func() bool { return r.Stats().JournalRecords == 0 })
			o.exec(insert) // these are inserted after the relay knows that the key is held
			o.awaitEmpty()
			if refused := o.count("omnibus_outbox_refused"); refused != 1+2*rows {
				t.Errorf("%d rows are held, want %d", refused, 1+2*rows)
			}
			if n := o.count(`(select distinct xmin::text from omnibus_outbox_refused) moves`); n > rows/100 {
				t.Errorf("the rows were moved in %d transactions", n)
			}
		})
	}
}

func TestRelay_WarnsThatItDoesNotHoldTheKeysOfItsPredecessor(t *testing.T) {
	t.Parallel()
	o := newOutbox(t)
	o.create()
	o.exec(`insert into omnibus_outbox (topic, key, partition) values ('orders', 'k', -2)`)
	for i, holds := range []bool{false, false, true, false} {
		log := new(logged)
		o.exec(`insert into omnibus_outbox (topic, key) values ('orders', 'k')`)
		end := o.run(&sqloutbox.Relay{HoldKeys: holds, Config: omnibus.Config{Logger: log.logger()}})
		o.awaitEmpty()
		end()
		if log.has("an earlier relay held back") != (i == 3) {
			t.Errorf("relay %d logged %s", i, &log.text)
		}
	}
}
