package sqloutbox_test

import (
	"os"
	"strings"
	"sync"
	"testing"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/sim/mysqltest"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
	"github.com/omnibus-kafka/omnibus/sqloutbox"
)

// inEachDatabase runs a test on Postgres and each installation of MySQL. translate translates a statement of MySQL.
func inEachDatabase(t *testing.T, test func(o *outbox, translate func(string) string)) {
	t.Parallel()
	t.Run("Postgres", func(t *testing.T) {
		test(newOutbox(t), strings.NewReplacer("`", "", "binary(2)", "bytea", " json", " jsonb").Replace)
	})
	mysqltest.ForEachInstallation(t, func(t *testing.T, product mysqltest.Installation) {
		test(newMyOutbox(t, product.Start(t)).outbox, func(statement string) string { return statement })
	})
}

// awaitRefused waits until no row waits, and checks the number of rejected ones.
func (o *outbox) awaitRefused(want int64) {
	o.Helper()
	if s := (&myOutbox{outbox: o}).awaitRows(0); s.Refused != want {
		o.Fatalf("%d rows are rejected, want %d", s.Refused, want)
	}
}

func (o *outbox) retry(options sqloutbox.RetryOptions, wantMoved, wantLeft int) {
	o.Helper()
	if moved, left, err := sqloutbox.DefaultTable.Retry(o.Context(), o.db, options); moved != wantMoved || left != wantLeft || err != nil {
		o.Fatalf("Retry(%+v) = %d, %d, %v; want %d, %d", options, moved, left, err, wantMoved, wantLeft)
	}
}

func TestRetry_KeepsTheOrderOfAKey(t *testing.T) {
	inEachDatabase(t, func(o *outbox, translate func(string) string) {
		o.create()
		exec := func(values string) {
			o.exec(translate("insert into omnibus_outbox (topic, `key`, value, headers) values " + values))
		}
		exec(`('orders', 'a', '1', '[]'), ('orders', 'a', '2', null), ('no topic', 'a', '', null)`)
		end := o.run(&sqloutbox.Relay{HoldKeys: true})
		o.awaitRefused(3)
		end()
		exec(`('orders', 'a', '3', null)`)
		o.exec(`update omnibus_outbox_refused set headers = null`)
		o.retry(sqloutbox.RetryOptions{Topic: "orders"}, 0, 2)
		defer o.run(&sqloutbox.Relay{HoldKeys: true})()
		o.awaitRefused(4)
		o.retry(sqloutbox.RetryOptions{Key: []byte("b")}, 0, 0)
		o.retry(sqloutbox.RetryOptions{}, 4, 0)
		o.awaitRefused(1)
		for i, r := range o.read("orders", 3) {
			if r.Value[0] != "123"[i] {
				o.Errorf("record %d is %s", i+1, r.Value)
			}
		}
	})
}

func TestRetry_LeavesARowBehindWhichALaterOneWasSent(t *testing.T) {
	inEachDatabase(t, func(o *outbox, translate func(string) string) {
		o.create()
		insert := func(values string) {
			o.exec(translate("insert into omnibus_outbox (topic, `key`, value, headers) values " + values))
		}
		topics := kafkatest.Start(o, kafkatest.Topic("orders", 1), kafkatest.Topic("other", 1))
		relay := func() (end func()) { return o.run(&sqloutbox.Relay{Config: omnibus.Config{Brokers: topics.Brokers()}}) }

		// The later rows of a, b and c come with the rejected one, after it, and under the next relay. d has only an earlier one.
		insert(`('orders', 'd', 'd1', null), ('orders', 'a', 'a1', '[]'), ('orders', 'a', 'a2', null), ('orders', 'b', 'b1', '[]'),
			('orders', 'c', 'c1', '[]'), ('orders', 'd', 'd2', '[]'), ('other', 'd', '', null), ('or ders', 'e', 'e1', null)`)
		end := relay()
		o.awaitRefused(5)
		insert(`('orders', 'b', 'b2', null), ('orders', 'e', 'e2', null)`)
		o.awaitRefused(5)
		end()
		defer relay()()
		insert(`('orders', 'c', 'c2', null)`)
		o.awaitRefused(5)

		o.exec(`update omnibus_outbox_refused set topic = 'orders', headers = null`)
		o.retry(sqloutbox.RetryOptions{}, 1, 4)
		o.awaitRefused(4)
		o.retry(sqloutbox.RetryOptions{Key: []byte("a"), Unordered: true}, 1, 0)
		o.awaitRefused(3)
		if got, want := valuesOf(topics, "orders"), "d1 a2 b2 e2 c2 d2 a1"; got != want {
			o.Errorf("the topic has %s, want %s", got, want)
		}
	})
}

func TestRetry_LeavesARowIfALaterOneIsCommittedMeanwhile(t *testing.T) {
	inEachDatabase(t, func(o *outbox, translate func(string) string) {
		o.create()
		o.exec(translate("insert into omnibus_outbox (topic, `key`, headers) values ('orders', 'k', '[]')"))
		end := o.run(&sqloutbox.Relay{})
		o.awaitRefused(1)
		end()

		waiting := `pg_locks where not granted`
		if o.server == nil {
			waiting = `information_schema.processlist where info like 'insert into%'`
		}
		commit := o.beginWith(translate("insert into omnibus_outbox (topic, `key`) values ('orders', 'k')"))
		var retrying sync.WaitGroup
		retrying.Go(func() {
			if moved, left, err := sqloutbox.DefaultTable.Retry(o.Context(), o.db, sqloutbox.RetryOptions{}); moved != 0 || left != 1 || err != nil {
				o.Errorf("Retry = %d, %d, %v; want the row to stay", moved, left, err)
			}
		})
		testutil.Eventually(o, "the retry waits", func() bool { return o.count(waiting) > 0 })
		commit()
		retrying.Wait()
	})
}

// The relays of earlier releases made no note of what they sent after a rejected row.
func TestRetry_LeavesTheRowsOfAnEarlierRelease(t *testing.T) {
	t.Parallel()
	o := newOutbox(t)
	tables, err := os.ReadFile("testdata/format-3.sql")
	if err != nil {
		t.Fatal(err)
	}
	o.exec(string(tables), `update omnibus_outbox_refused set key = 'of its own'`)
	o.retry(sqloutbox.RetryOptions{}, 0, 1)

	defer o.relay()()
	o.awaitRefused(1)
	o.retry(sqloutbox.RetryOptions{}, 0, 1)
}

func TestRetry_KeepsTimestampsOnlyIfAsked(t *testing.T) {
	t.Parallel()
	o := newOutbox(t)
	o.create()
	o.exec(`insert into omnibus_outbox_refused (id, topic, created_at, error) values (1, 'kept', '2020-01-01', ''), (2, 'new', '2020-01-01', '')`)
	o.retry(sqloutbox.RetryOptions{Topic: "kept", KeepTimestamps: true}, 1, 0)
	o.retry(sqloutbox.RetryOptions{}, 1, 0)
	if n := o.count(`omnibus_outbox where (topic = 'kept') = (created_at = '2020-01-01')`); n != 2 {
		t.Errorf("%d of 2 rows have the right timestamp", n)
	}
}

func TestDebezium_WithOtherNamesIsSentRejectedAndRetried(t *testing.T) {
	inEachDatabase(t, func(o *outbox, translate func(string) string) {
		create := func(d sqloutbox.Debezium, want string) {
			o.Helper()
			if err := sqloutbox.DefaultTable.CreateWith(o.Context(), o.db, sqloutbox.CreateOptions{Layout: sqloutbox.LayoutDebezium, Debezium: d}); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
				o.Fatalf("CreateWith(%+v) = %v, want %q", d, err, want)
			}
		}
		o.exec(translate(`create table omnibus_outbox (event_id binary(2) primary key, aggregate_type varchar(99) not null, aggregate_id integer not null,
			event_type varchar(9) not null, made date not null, body json not null)`))
		settings := sqloutbox.Debezium{
			IDColumn: "event_id", RouteColumn: "aggregate_type", KeyColumn: "aggregate_id", PayloadColumn: "body", TopicPattern: "shop.${routedByValue}.v1",
		}
		create(sqloutbox.Debezium{}, "it has no column aggregatetype: choose among its columns (event_id, aggregate_type, ")
		create(settings, "")
		create(settings, "")
		create(sqloutbox.Debezium{TopicPattern: "other"}, "drop the view omnibus_outbox_rows")
		o.exec(`drop view omnibus_outbox_rows`)
		create(sqloutbox.Debezium{}, "")
		if o.count(`omnibus_outbox_relay where debezium = 'event_id,aggregate_type,aggregate_id,body,shop.${routedByValue}.v1'`) != 1 {
			o.Error("the settings are not saved in their format")
		}
		o.exec(`insert into omnibus_outbox values ('AB', 'order', 17, 'Paid', '2020-01-01', '{"n": 1}'), ('CD', 'or der', 17, 'Sent', '2020-01-01', '"é"')`)
		log := new(logged)
		defer o.run(&sqloutbox.Relay{Config: omnibus.Config{Logger: log.logger()}})()
		o.awaitRefused(1)
		o.exec(`update omnibus_outbox_refused set topic = 'order'`)
		if _, _, err := sqloutbox.DefaultTable.Retry(o.Context(), o.db, sqloutbox.RetryOptions{}); err == nil || !strings.Contains(err.Error(), "with another topic") {
			o.Errorf("a topic that the view cannot return: got %v", err)
		}
		o.awaitRefused(1)
		o.exec(`update omnibus_outbox_refused set topic = 'shop.order.v1'`)
		o.retry(sqloutbox.RetryOptions{}, 1, 0)
		o.awaitRefused(0)
		for i, r := range o.read("shop.order.v1", 2) {
			want := []string{`17 {"n": 1} id QUI=`, `17 "é" id Q0Q=`}[i]
			if got := strings.Join([]string{string(r.Key), string(r.Value), r.Headers[0].Key, string(r.Headers[0].Value)}, " "); got != want {
				o.Errorf("record %d is %s, want %s", i+1, got, want)
			}
		}
	})
}

func TestDebezium_KeepsAViewThatExists(t *testing.T) {
	inEachDatabase(t, func(o *outbox, _ func(string) string) {
		serial, key, nulls := "generated always as identity", "convert_to(who, 'UTF8') as key", "null::json as headers, 0 as partition, now() as created_at"
		settings := sqloutbox.Debezium{}
		if o.server == nil { // MySQL, whose row -1 needs two columns
			settings = sqloutbox.Debezium{RouteColumn: "kind", KeyColumn: "who", PayloadColumn: "body"}
			serial, key, nulls = "auto_increment", "who as `key`", "null as headers, 0 as `partition`, null as created_at"
		}
		view := `create or replace view omnibus_outbox_rows as select omnibus_id as id, kind as topic, ` + key + `, body as value`
		o.exec(`create table omnibus_outbox (omnibus_id bigint `+serial+` primary key, kind text, who text, body text)`, view+` from omnibus_outbox`)
		if err := sqloutbox.DefaultTable.CreateWith(o.Context(), o.db, sqloutbox.CreateOptions{Layout: sqloutbox.LayoutDebezium, Debezium: settings}); err == nil || !strings.Contains(err.Error(), "has no column headers") {
			o.Fatalf("an incomplete view: got %v", err)
		}
		o.exec(view + `, ` + nulls + ` from omnibus_outbox`)
		if err := sqloutbox.DefaultTable.CreateWith(o.Context(), o.db, sqloutbox.CreateOptions{Layout: sqloutbox.LayoutDebezium, Debezium: settings}); err != nil {
			o.Fatal(err)
		}
		o.exec(`insert into omnibus_outbox (kind, who, body) values ('orders', '17', 'paid')`)
		defer o.run(&sqloutbox.Relay{})()
		if r := o.read("orders", 1)[0]; string(r.Key) != "17" || string(r.Value) != "paid" {
			o.Errorf("got %q: %q", r.Key, r.Value)
		}
		o.awaitRefused(0)
	})
}

func TestDebezium_RejectsWhatAStatementCannotHave(t *testing.T) {
	for _, d := range []sqloutbox.Debezium{
		{KeyColumn: `a"b`}, {RouteColumn: "a,b"}, {TopicPattern: "it's"}, {TopicPattern: "${other}"}, {TopicPattern: "${routedByValue}.${routedByValue}"},
	} {
		if _, err := sqloutbox.DefaultTable.SchemaWith(sqloutbox.CreateOptions{Layout: sqloutbox.LayoutDebezium, Debezium: d}); err == nil {
			t.Errorf("%+v is accepted", d)
		}
	}
}
