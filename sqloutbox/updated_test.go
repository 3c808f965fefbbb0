package sqloutbox_test

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/sim"
	"github.com/omnibus-kafka/omnibus/internal/sim/pgtest"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
	"github.com/omnibus-kafka/omnibus/sqloutbox"
)

// insertNumbers returns a statement that inserts rows with the values from first to last, and the same key.
func insertNumbers(topic string, first, last int) string {
	return fmt.Sprintf(`insert into omnibus_outbox (topic, key, value)
		select '%s', 'k', i::text::bytea from generate_series(%d, %d) i`, topic, first, last)
}

// numbers returns the values of insertNumbers for pairs of first and last.
func numbers(ranges ...int) (values []string) {
	for r := range slices.Chunk(ranges, 2) {
		for i := r[0]; i <= r[1]; i++ {
			values = append(values, fmt.Sprint(i))
		}
	}
	return values
}

// wantOrders fails unless the topic orders has exactly these values, in order.
func (o *outbox) wantOrders(topics *kafkatest.Cluster, want []string) {
	o.Helper()
	var got []string
	for _, r := range slices.Concat(topics.Records("orders")...) {
		got = append(got, string(r.Value))
	}
	if !slices.Equal(got, want) {
		o.Errorf("the topic has %d records, want %d:\n%.300s, want\n%.300s", len(got), len(want), strings.Join(got, " "), strings.Join(want, " "))
	}
}

func (o *outbox) awaitRows(rows int) {
	o.Helper()
	testutil.Eventually(o, fmt.Sprintf("%d rows are left", rows), func() bool { return o.count("omnibus_outbox") == rows })
}

// logged is a log that can be searched.
type logged struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (l *logged) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(line)
}

func (l *logged) has(text string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Contains(l.text.String(), text)
}

func (l *logged) count(text string) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Count(l.text.String(), text)
}

func (l *logged) logger() *slog.Logger { return slog.New(slog.NewTextHandler(l, nil)) }

// toFormat1 removes the checksums, and so leaves the tables as a relay of format 1 did.
const toFormat1 = `update omnibus_outbox_relay set version = 1; update omnibus_outbox_order set rows = rows[:cardinality(rows) / 2]`

// The marks of the right topic have passed the positions of the corrected rows. These are more than a reader reads at once.
func TestRowsWhoseTopicIsCorrectedAreSent(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t)
	const (
		correct = `update omnibus_outbox set topic = 'orders'`
		killed  = `update omnibus_outbox_relay set beat_at = now(), beat = 1`
	)
	for name, stopped := range map[string][]string{
		"while the relay runs":             nil,
		"between two relays":               {correct},
		"after a killed relay of format 1": {toFormat1, killed, correct},
		"while a relay of format 1 ran":    {correct, toFormat1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := &outbox{T: t, db: openOther(t, server)}
			if slices.Contains(stopped, toFormat1) {
				o.createInInsertOrder()
			} else {
				o.create()
			}
			topics, log := kafkatest.Start(t, kafkatest.Topic("orders", 2)), new(logged)
			r := &sqloutbox.Relay{Config: omnibus.Config{Brokers: topics.Brokers(), Logger: log.logger()}}
			o.exec(insertNumbers("orders", 1, 10), insertNumbers("ordres", 11, 6000), insertNumbers("orders", 6001, 6010))
			end := o.run(r)
			o.awaitRows(5990)
			if stopped == nil {
				o.exec(correct)
			} else {
				end()
				o.exec(stopped...)
				end = o.run(r)
			}
			defer end()
			o.awaitEmpty()
			o.wantOrders(topics, numbers(1, 10, 6001, 6010, 11, 6000))
			if !log.has("rows were updated") {
				t.Error("the log does not say that rows were updated")
			}
		})
	}
}

func TestAMissingTopicIsNoTroubleOnceNoRowWaitsForIt(t *testing.T) {
	t.Parallel()
	o := newOutbox(t)
	o.create()
	r := &sqloutbox.Relay{Config: omnibus.Config{Brokers: kafkatest.Start(t).Brokers()}}
	o.exec(insertNumbers("ordres", 1, 1))
	defer o.run(r)()
	o.awaitTrouble("ordres")
	o.exec(`delete from omnibus_outbox`)
	testutil.Eventually(t, "the trouble has ended", func() bool { return r.Stats().JournalTrouble == "" })
}

func TestRowsThatChangeDuringAnOutageAreSentAsTheyAre(t *testing.T) {
	t.Parallel()
	o := newOutbox(t)
	o.create()
	cluster, err := sim.Start(sim.Options{Loopback: true})
	if err != nil {
		t.Fatal(err)
	}
	defer cluster.Close()
	cluster.AddTopic("orders", 1, sim.TopicOptions{})
	log := new(logged)
	r := &sqloutbox.Relay{Config: omnibus.Config{Brokers: cluster.Brokers(), Logger: log.logger()}}
	defer o.run(r)()
	o.exec(insertNumbers("orders", 1, 1))
	o.awaitEmpty()
	cluster.StopNode(1)
	o.exec(insertNumbers("orders", 2, 4))
	testutil.Eventually(t, "the producer has the rows", func() bool { return r.Stats().Accepted == 4 })
	o.exec(`delete from omnibus_outbox where value = '3'; update omnibus_outbox set value = '5' where value = '4'`)
	testutil.Eventually(t, "the relay has noticed it", func() bool { return log.has("while it waited for Kafka") })
	if err := cluster.StartNode(1); err != nil {
		t.Fatal(err)
	}
	o.awaitEmpty()
	var got []string
	for _, record := range cluster.Records("orders", 0) {
		got = append(got, string(record.Value))
	}
	if want := numbers(1, 2, 5, 5); !slices.Equal(got, want) {
		t.Errorf("the topic has %q, want %q", got, want)
	}
}

func TestARowBelowTheSentIDsIsReported(t *testing.T) {
	t.Parallel()
	o := newOutbox(t)
	o.createInInsertOrder()
	log := new(logged)
	defer o.run(&sqloutbox.Relay{Config: omnibus.Config{Logger: log.logger()}})()
	for range 2 {
		o.exec(insertNumbers("orders", 1, 10))
		o.awaitEmpty()
	}
	const warning = "a row appeared below the ids that were sent"
	if log.has(warning) {
		t.Fatal("a false alarm")
	}
	o.exec(`insert into omnibus_outbox (id, topic) overriding system value values (3, 'orders')`)
	if o.awaitEmpty(); !log.has(warning) {
		t.Error("the log does not name the row")
	}
}

// No reader returns to the row, because the rows before it still wait.
func TestOneCorrectedRowAmongManyThatWaitIsSent(t *testing.T) {
	t.Parallel()
	o := newOutbox(t)
	o.create()
	topics := kafkatest.Start(t, kafkatest.Topic("orders", 1))
	o.exec(insertNumbers("missing", 1, 1000), insertNumbers("orders", 1001, 1001))
	defer o.run(&sqloutbox.Relay{Config: omnibus.Config{Brokers: topics.Brokers()}})()
	o.awaitRows(1000)
	o.exec(`update omnibus_outbox set topic = 'orders' where id = 900`)
	o.awaitRows(999)
	o.wantOrders(topics, []string{"1001", "900"})
}

func TestAnUpdatedRowKeepsItsPlaceAmongTheUnsentRowsOfItsKey(t *testing.T) {
	t.Parallel()
	for _, restart := range []bool{false, true} {
		t.Run(fmt.Sprint("restart ", restart), func(t *testing.T) {
			t.Parallel()
			o := newOutbox(t)
			o.create()
			topics, reachable := kafkatest.Start(t, kafkatest.Topic("orders", 1)), make(chan struct{})
			r := &sqloutbox.Relay{Config: omnibus.Config{
				Brokers: topics.Brokers(),
				Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
					select {
					case <-reachable:
						return new(net.Dialer).DialContext(ctx, network, address)
					case <-ctx.Done():
						return nil, ctx.Err()
					}
				},
			}}
			o.exec(insertNumbers("orders", 1, 4), insertNumbers("ordres", 5, 5), insertNumbers("orders", 6, 9))
			end := o.run(r)
			testutil.Eventually(t, "the rows have positions", func() bool { return o.count("omnibus_outbox_order") > 0 })
			if restart {
				end()
			}
			o.exec(`update omnibus_outbox set topic = 'orders', value = case id when 3 then 'three' else value end`, insertNumbers("orders", 10, 10))
			if restart {
				end = o.run(r)
			}
			defer end()
			testutil.Eventually(t, "the update is noticed", func() bool { return o.count(`omnibus_outbox_relay where marks like '%"vanished":[{%'`) > 0 })
			close(reachable)
			o.awaitEmpty()
			o.wantOrders(topics, slices.Concat([]string{"1", "2", "three"}, numbers(4, 10)))
		})
	}
}

// signalProduce is produceWaits that closes a channel at the first Produce request.
type signalProduce struct {
	produceWaits
	signal func()
}

func (c signalProduce) Write(request []byte) (int, error) {
	if len(request) > 6 && request[4] == 0 && request[5] == 0 {
		c.signal()
	}
	return c.produceWaits.Write(request)
}

func TestARowThatIsUpdatedOnItsWayIsSentAgainAsItIsNow(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		value, update string
		want          []string
	}{
		"value":   {`'old'`, `value = 'new'`, []string{"old", "new"}},
		"headers": {`'old'`, `headers = '{"a":"b"}'`, []string{"old", "old"}},
		"key":     {`'old'`, `key = 'other'`, []string{"old", "old"}},
		"nothing": {`'old'`, `value = value`, []string{"old"}},
		"refused": {`decode(repeat('00', 4000), 'hex')`, `value = 'new'`, []string{"new"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := newNarrowOutbox(t)
			sent, until := make(chan struct{}), make(chan struct{})
			signal := sync.OnceFunc(func() { close(sent) })
			o.exec(`insert into omnibus_outbox (topic, value, partition) values ('orders', ` + c.value + `, 0)`)
			defer o.run(&sqloutbox.Relay{Config: omnibus.Config{Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
				conn, err := new(net.Dialer).DialContext(ctx, network, address)
				return signalProduce{produceWaits{conn, until}, signal}, err
			}}})()
			<-sent
			o.exec(`update omnibus_outbox set ` + c.update)
			close(until)
			o.awaitEmpty()
			for i, r := range o.read("orders", len(c.want)) {
				if string(r.Value) != c.want[i] {
					t.Errorf("record %d is %q, want %q", i, r.Value, c.want[i])
				}
			}
			if refused := o.count("omnibus_outbox_refused"); refused != 0 {
				t.Errorf("%d rows were refused", refused)
			}
		})
	}
}

func TestView_APayloadThatIsUpdatedWhileItsDeletionWaitsIsSent(t *testing.T) {
	t.Parallel()
	o := newOutbox(t)
	o.exec(sqloutbox.SchemaOf(sqloutbox.DefaultTable, sqloutbox.LayoutDebezium),
		`insert into omnibus_outbox (aggregatetype, aggregateid, type, payload) values ('order', 'k', '', '1')`)
	tx, err := o.db.BeginTx(t.Context(), nil)
	if err == nil {
		_, err = tx.Exec(`update omnibus_outbox set payload = '2'`)
	}
	if err != nil {
		t.Fatal(err)
	}
	defer o.relay()()
	testutil.Eventually(t, "the relay waits for the row", func() bool { return o.count("pg_locks where not granted") > 0 })
	if err := tx.Commit(); err != nil {
		t.Fatal(err)
	}
	o.awaitEmpty()
	if got := o.read("outbox.event.order", 2)[1].Value; string(got) != "2" {
		t.Errorf("the second record is %s, want 2", got)
	}
}

// replaceView returns a statement that gives the view of Debezium's layout other expressions.
func replaceView(topic, key, headers string) string {
	return fmt.Sprintf(`create or replace view omnibus_outbox_rows as select omnibus_id as id, %s as topic, convert_to(%s, 'UTF8') as key,
		convert_to(payload::text, 'UTF8') as value, %s as headers, null::integer as partition, null::timestamptz as created_at
		from omnibus_outbox`, topic, key, headers)
}

// The headers of the view are different each time they are read.
func TestRowsWhoseTopicIsCorrectedInTheViewAreSent(t *testing.T) {
	t.Parallel()
	for name, before := range map[string]string{
		"format 2":                 `select`,
		"killed relay of format 1": toFormat1 + `; update omnibus_outbox_relay set beat_at = now(), beat = 1`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := newOutbox(t)
			const headers = `json_build_object('read', clock_timestamp())`
			o.exec(sqloutbox.SchemaOf(sqloutbox.DefaultTable, sqloutbox.LayoutDebezium), replaceView(`aggregatetype::text`, `aggregateid`, headers),
				`insert into omnibus_outbox (aggregatetype, aggregateid, type, payload) values ('ordres', 'k', '', '1'), ('orders', 'k', '', '2')`)
			topics := kafkatest.Start(t, kafkatest.Topic("orders", 2))
			r := &sqloutbox.Relay{Config: omnibus.Config{Brokers: topics.Brokers()}}
			end := o.run(r)
			o.awaitRows(1)
			end()
			o.exec(before, replaceView(`'orders'::text`, `aggregateid`, headers))
			defer o.run(r)()
			o.awaitEmpty()
			o.wantOrders(topics, []string{"2", "1"})
		})
	}
}

func TestAViewWithRandomKeysStopsTheRelay(t *testing.T) {
	t.Parallel()
	o := newOutbox(t)
	o.exec(sqloutbox.SchemaOf(sqloutbox.DefaultTable, sqloutbox.LayoutDebezium), replaceView(`aggregatetype::text`, `random()::text`, `null::json`),
		`insert into omnibus_outbox (aggregatetype, aggregateid, type) values ('orders', 'k', '')`)
	o.wantEnd(o.db, "each time a row is read")
}

func TestAnOlderDatabaseIsLogged(t *testing.T) {
	t.Parallel()
	o := newOutbox(t)
	o.create()
	log := new(logged)
	r := &sqloutbox.Relay{Config: omnibus.Config{Logger: log.logger()}}
	for _, step := range []struct{ statement, warning string }{
		{`select`, ""},
		{`select`, ""},
		{`update omnibus_outbox_relay set generation = generation - 1`, "the database went back to an earlier state"},
		{`update omnibus_outbox_relay set marks = replace(marks, '"timeline":"00000001"', '"timeline":"00000000"')`, "restored or has failed over"},
	} {
		log.text.Reset()
		o.exec(step.statement, insertNumbers("orders", 1, 1))
		end := o.run(r)
		o.awaitEmpty()
		end()
		if !log.has(step.warning) || log.has("may be sent again") != (step.warning != "") {
			t.Errorf("after %s the log has %s, want %q", step.statement, &log.text, step.warning)
		}
	}
}

func TestView_WithARepeatedIDStopsTheRelay(t *testing.T) {
	t.Parallel()
	o := newOutbox(t)
	o.exec(sqloutbox.SchemaOf(sqloutbox.DefaultTable, sqloutbox.LayoutDebezium), replaceView(`topic`, `aggregateid`, `null::json`)+`, unnest(array['orders', 'audit']) topic`,
		`insert into omnibus_outbox (aggregatetype, aggregateid, type) values ('orders', 'k', '')`)
	o.wantEnd(o.db, "several rows with one id")
}

func TestView_ThatOmitsARowIsReported(t *testing.T) {
	t.Parallel()
	o := newOutbox(t)
	o.exec(sqloutbox.SchemaOf(sqloutbox.DefaultTable, sqloutbox.LayoutDebezium), replaceView(`aggregatetype::text`, `aggregateid`, `null::json`)+` where type <> 'draft'`,
		`insert into omnibus_outbox (aggregatetype, aggregateid, type) values ('orders', 'k', 'draft')`)
	defer o.relay()()
	o.awaitTrouble("the view omits row 3") // the trial of the trigger and the insert have taken numbers
}
