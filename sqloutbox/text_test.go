package sqloutbox_test

import (
	"os"
	"strings"
	"testing"
)

func TestTextArrivesUnchanged(t *testing.T) {
	t.Parallel()
	o := newOutbox(t)
	o.create()
	o.create()
	const event = `{"path": "C:\\temp\\x41", "quoted": "\"Zoë\"\n"}`
	o.db = o.asRelay() // any role that may insert
	const insert = `insert into omnibus_outbox (topic, partition, key_text, value_text) values ('orders', 0, `
	o.exec(insert+`'a\b', '`+event+`')`, insert+`'a\b', jsonb_build_object('path', 'C:\temp\x41', 'quoted', E'"Zoë"\n'))`,
		insert+`'old', 'old'); update omnibus_outbox set key_text = 'a\b', value_text = '`+event+`' where key = 'old'`)
	for _, parameter := range []string{`$2`, `$2::varchar`, `$2::json`, `$2::jsonb`} { // the types that drivers declare
		if _, err := o.db.Exec(insert+`$1, `+parameter+`)`, `a\b`, event); err != nil {
			t.Fatal(err)
		}
	}
	_, err := o.db.Exec(`insert into omnibus_outbox (topic, value, value_text) values ('orders', 'a', 'b')`)
	if err == nil || !strings.Contains(err.Error(), "set one of each") {
		t.Errorf("a row with two values: %v", err)
	}
	defer o.relay()()
	for i, r := range o.read("orders", 7) {
		if string(r.Key) != `a\b` || string(r.Value) != event {
			t.Errorf("record %d has key %s and value %s", i, r.Key, r.Value)
		}
	}
}

func TestTextIsRejectedIfTheTriggerDoesNotRun(t *testing.T) {
	t.Parallel()
	o := newOutbox(t)
	o.create()
	o.exec(`alter table omnibus_outbox disable trigger all`)
	if _, err := o.db.Exec(`insert into omnibus_outbox (topic, value_text) values ('orders', 'a')`); err == nil {
		t.Error("the row would be sent without a value")
	}
}

func TestCreateAddsNoTextColumnsToATable(t *testing.T) {
	t.Parallel()
	o := newOutbox(t)
	tables, err := os.ReadFile("testdata/format-1.sql")
	if err != nil {
		t.Fatal(err)
	}
	o.exec(string(tables))
	o.create()
	o.exec(`insert into omnibus_outbox (topic, value) values ('orders', convert_to('{}', 'UTF8'))`)
	if columns := o.count(`information_schema.columns where table_name = 'omnibus_outbox' and column_name like '%text'`); columns != 0 {
		t.Errorf("the table has %d text columns", columns)
	}
}

func TestText_InATableWithoutTheTriggerStopsTheRelay(t *testing.T) {
	t.Parallel()
	o := newOutbox(t)
	o.create()
	o.exec(`drop trigger omnibus_text on omnibus_outbox`, `alter table omnibus_outbox drop constraint omnibus_text_or_bytes`,
		`insert into omnibus_outbox (topic, key_text, value_text) values ('orders', '17', 'paid')`)
	const addCheck = `alter table omnibus_outbox add constraint omnibus_text_or_bytes check (key_text is null and value_text is null) not valid`
	o.wantEnd(o.db, addCheck)
	o.exec(addCheck)
	o.create()
	o.exec(`update omnibus_outbox set topic = topic; alter table omnibus_outbox validate constraint omnibus_text_or_bytes`)
	defer o.relay()()
	if r := o.read("orders", 1)[0]; string(r.Key) != "17" || string(r.Value) != "paid" {
		t.Errorf("the record has key %q and value %q, want 17 and paid", r.Key, r.Value)
	}
}
