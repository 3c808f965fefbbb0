package sqloutbox_test

import (
	"fmt"
	"testing"

	"github.com/omnibus-kafka/omnibus/sqloutbox"
)

func TestDebezium_SendsTombstonesAndTraces(t *testing.T) {
	const parent = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"
	events := []struct {
		payload string
		trace   any // as java.util.Properties.store writes it
		want    string
	}{
		{"paid", nil, `"paid" map[id:0]`},
		{"", "", `null map[id:1]`},
		{" \t\r\n", "#Sat Jan 09 12:00:00 UTC 2027\ntraceparent=" + parent + "\n", `null map[id:2 traceparent:` + parent + `]`},
		{" é ", "#\r\nbaggage=user\\=17\r\nx-traceparent=no\r\ntracestate=a\\=1,b\\=c\\:\\\\d\r\ntraceparent=" + parent + "\r\n",
			`" é " map[baggage:user=17 id:3 traceparent:` + parent + ` tracestate:a=1,b=c:\d]`},
	}
	inEachDatabase(t, func(o *outbox, _ func(string) string) {
		insert := `insert into omnibus_outbox (id, aggregatetype, aggregateid, payload, trace) values ($1, $2, 'k', $3, $4)`
		payloadType := "text"
		if o.server == nil {
			insert = `insert into omnibus_outbox (id, aggregatetype, aggregateid, payload, trace) values (?, ?, 'k', ?, ?)`
			payloadType = "text character set latin1"
		}
		o.exec(`create table omnibus_outbox (id varchar(9), aggregatetype text, aggregateid text, payload ` + payloadType + ` not null, trace text)`)
		settings := sqloutbox.Debezium{TopicPattern: "${routedByValue}", TombstoneOnEmptyPayload: true, TracingColumn: "trace"}
		o.createWith(sqloutbox.CreateOptions{Layout: sqloutbox.LayoutDebezium, Debezium: settings})
		o.createWith(sqloutbox.CreateOptions{Layout: sqloutbox.LayoutDebezium}) // with the saved settings
		for _, topic := range []string{"orders", "no topic"} {
			for id, e := range events {
				if _, err := o.db.Exec(insert, fmt.Sprint(id), topic, e.payload, e.trace); err != nil {
					o.Fatal(err)
				}
			}
		}

		defer o.run(&sqloutbox.Relay{})()
		o.awaitRefused(int64(len(events)))
		o.exec(`update omnibus_outbox_refused set topic = 'retried'`)
		o.retry(sqloutbox.RetryOptions{}, len(events), 0)
		for _, topic := range []string{"orders", "retried"} {
			for i, r := range o.read(topic, len(events)) {
				value := "null"
				if r.Value != nil {
					value = fmt.Sprintf("%q", r.Value)
				}
				headers := make(map[string]string)
				for _, h := range r.Headers {
					headers[h.Key] = string(h.Value)
				}
				if got := fmt.Sprint(value, " ", headers); got != events[i].want {
					o.Errorf("%s has %s, want %s", topic, got, events[i].want)
				}
			}
		}
	})
}

// As for the router, bytes are never blank.
func TestDebezium_WithTombstonesKeepsOtherPayloads(t *testing.T) {
	inEachDatabase(t, func(o *outbox, translate func(string) string) {
		for i, c := range []struct{ column, payload string }{{"binary(2)", "  "}, {"json", `{"a": "é"}`}} {
			table := sqloutbox.Table(fmt.Sprint("outbox", i))
			o.exec(translate(fmt.Sprintf(`create table %s (id text, aggregatetype text, aggregateid text, payload %s)`, table, c.column)))
			if err := table.CreateWith(o.Context(), o.db, sqloutbox.CreateOptions{Layout: sqloutbox.LayoutDebezium, Debezium: sqloutbox.Debezium{TopicPattern: string(table), TombstoneOnEmptyPayload: true}}); err != nil {
				o.Fatal(err)
			}
			o.exec(fmt.Sprintf(`insert into %s (payload) values ('%s')`, table, c.payload))

			end := o.relayTable(table)
			if r := o.read(string(table), 1)[0]; string(r.Value) != c.payload {
				o.Errorf("%s: the value is %q, want %q", c.column, r.Value, c.payload)
			}
			end()
		}
	})
}
