//go:build unix

package operators

import (
	"cmp"
	"database/sql"
	"fmt"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"github.com/lib/pq"
)

// outbox is `omnibus relay`, with a role that has only the documented rights. A site is a schema.
type outbox struct {
	*run
	db      *sql.DB
	layout  layout
	created map[*site]bool
	views   int // each has other keys
}

// layout has the parts of statements that differ between layouts.
type layout struct {
	name, id, topic, key, value string
	// The expressions that convert a text to a column's type, and the value to a text.
	toTopic, toKey, toValue, text string
}

var (
	recordLayout = layout{
		"record", "id", "topic", "key", "value", "%s", "convert_to(%s, 'UTF8')", "convert_to(%s, 'UTF8')", "convert_from(value, 'UTF8')",
	}
	debeziumLayout = layout{
		"debezium", "omnibus_id", "aggregatetype", "aggregateid", "payload",
		"replace(%s, '" + topicPrefix + "', '')", "%s", "to_jsonb(%s)", "payload::text",
	}
)

func openOutbox(r *run) source {
	o := &outbox{run: r, db: r.postgres.Open(), layout: pick(r, recordLayout, debeziumLayout), created: make(map[*site]bool)}
	r.t.Cleanup(func() { o.db.Close() })
	r.step("layout %s", o.layout.name)
	o.exec(`create role {role} login`)
	o.create(r.site)
	return o
}

// sql completes a statement for the current site.
func (o *outbox) sql(statement string) string {
	l := o.layout
	return strings.NewReplacer("{outbox}", o.site.name+".outbox", "{role}", o.name, "{id}", l.id, "{topic}", l.topic, "{key}", l.key,
		"{value}", l.value, "{text}", l.text).Replace(statement)
}

func (o *outbox) exec(statement string, args ...any) {
	o.t.Helper()
	_, err := o.db.Exec(o.sql(statement), args...)
	o.must(err)
}

// text returns the result of a query with one row and column.
func (o *outbox) text(query string, args ...any) []byte {
	o.t.Helper()
	var text []byte
	o.must(o.db.QueryRow(o.sql(query), args...).Scan(&text))
	return text
}

// change runs an update or a delete, and returns the records of its rows.
func (o *outbox) change(statement string, args ...any) []*record {
	query := `with changed as (` + statement + ` returning {text} as text) select string_agg(left(text, 20), '') from changed`
	records := o.recordsIn(o.text(query, args...))
	o.step("%s: %d rows", o.sql(statement), len(records))
	for _, record := range records {
		record.unordered = true
	}
	o.changed("rows were changed")
	return records
}

func (o *outbox) create(at *site) {
	o.created[at] = true
	o.exec(`create schema ` + at.name)
	cmd := exec.Command(o.program, "relay", "init", o.postgres.URL(), "--table", at.name+".outbox", "--layout", o.layout.name)
	if out, err := cmd.CombinedOutput(); err != nil {
		o.t.Fatalf("relay init: %v\n%s", err, out)
	}
	o.exec(fmt.Sprintf(`grant usage on schema %s to {role}; grant select, insert, update, delete on all tables in schema %[1]s to {role}`, at.name))
	o.setView(at, "aggregateid")
}

// setView replaces the view of Debezium's layout.
func (o *outbox) setView(at *site, key string) {
	if o.layout == debeziumLayout {
		o.exec(fmt.Sprintf(`create or replace view %s.outbox_rows as select omnibus_id as id, '%s' || aggregatetype as topic,
			convert_to(%s, 'UTF8') as key, convert_to(payload #>> '{}', 'UTF8') as value, json_build_object('id', id) as headers,
			null::integer as partition, null::timestamptz as created_at from %[1]s.outbox`, at.name, topicPrefix, key))
	}
}

func (o *outbox) command(again bool) *exec.Cmd {
	return o.sender(again, "relay", strings.Replace(o.postgres.URL(), "//test@", "//"+o.name+"@", 1), "--table", o.sql("{outbox}"))
}

func (o *outbox) write(records []*record) bool {
	var topics, keys, values pq.StringArray
	for _, r := range records {
		topics, keys, values = append(topics, r.topic), append(keys, r.key), append(values, r.value)
	}
	l, typeColumn, typeValue := o.layout, "", ""
	if l == debeziumLayout {
		typeColumn, typeValue = ", type", ", 'event'"
	}
	o.exec(fmt.Sprintf(`insert into {outbox} ({topic}, {key}, {value}`+typeColumn+`) select `+l.toTopic+`, `+l.toKey+`, `+l.toValue+typeValue+`
		from unnest($1::text[], $2::text[], $3::text[]) with ordinality as r (t, k, v, n) order by n`, "t", "k", "v"), topics, keys, values)
	return true
}

// copy is like pg_dump for a new site. A restore keeps the tables, as a restored data directory does.
func (o *outbox) copy(from, to *site, what part, _ manner) {
	if !o.created[to] {
		o.create(to)
	}
	statements := `begin isolation level repeatable read;`
	for table, of := range map[string]part{"outbox": data, "outbox_refused": data, "outbox_relay": state, "outbox_order": state} {
		if of&what != 0 {
			statements += fmt.Sprintf(`delete from %s.%s; insert into %[1]s.%[2]s overriding system value select * from %s.%[2]s;`, to.name, table, from.name)
		}
	}
	if what == both {
		statements += fmt.Sprintf(`select setval(pg_get_serial_sequence('%s.outbox', '{id}'),
			coalesce(pg_sequence_last_value(pg_get_serial_sequence('%s.outbox', '{id}')), 1));`, to.name, from.name)
	}
	o.exec(statements + `commit`)
}

func (o *outbox) deadLetters() []byte {
	return o.text(`select string_agg(substr(value, 1, 20), '') from {outbox}_refused`)
}

func (o *outbox) excess() string {
	var rows, waiting, pages int
	missing := o.missing
	if o.next[missing] != nil {
		missing = ""
	}
	o.must(o.db.QueryRow(o.sql(`select count(*), count(*) filter (where {topic} = `+fmt.Sprintf(o.layout.toTopic, "$1::text")+`),
		(select count(*) from {outbox}_order) from {outbox}`), missing).Scan(&rows, &waiting, &pages))
	if rows > waiting || pages > waiting+1 {
		return fmt.Sprintf("too large: %d rows, of which %d wait, and %d pages of positions", rows, waiting, pages)
	}
	return ""
}

// someRows returns a condition for the rows of some keys.
func (o *outbox) someRows() string { return fmt.Sprintf(`{key} like '%%-%d'`, o.dice.IntN(20)) }

// killInBacklog at times kills the relay when it has sent only a part of the rows that have positions.
func (o *outbox) killInBacklog() {
	if o.oneIn(2) {
		from := o.run.write(o.topic, 1000, 0)[0].number
		o.sendSome(from)
		o.end(syscall.SIGKILL)
	}
}

func (o *outbox) update() {
	o.killInBacklog()
	o.change(`update {outbox} set {key} = {key} || 'x' where ` + o.someRows())
}

func (o *outbox) delete() {
	o.killInBacklog()
	for _, record := range o.change(`delete from {outbox} where ` + pick(o.run, o.someRows(), `{id} < (select min({id}) + 50 from {outbox})`)) {
		record.optional = true
	}
}

// correct writes rows for a missing topic among others. When the others have arrived, it corrects the topic.
func (o *outbox) correct() {
	o.run.write(o.missing, 50, 0)
	o.writeSome()
	o.catchUp()
	o.pause()
	if o.oneIn(2) {
		o.end(pick(o.run, syscall.SIGKILL, syscall.SIGTERM))
	}
	toTopic := o.layout.toTopic
	update := fmt.Sprintf(`update {outbox} set {topic} = `+toTopic+` where {topic} = `+toTopic, "$1::text", "$2::text")
	for _, record := range o.change(update, o.topic, o.missing) {
		record.topic = o.topic
	}
	o.restart()
	o.catchUp()
}

func (o *outbox) changeView() {
	o.killInBacklog()
	o.views++
	o.setView(o.site, fmt.Sprintf("aggregateid || '/%d'", o.views))
	if o.layout == debeziumLayout {
		o.changed("the view was changed")
	}
}

// forbidDeletes keeps the relay from deleting rows, with or without an error. The way out is to allow it again.
func (o *outbox) forbidDeletes() {
	change := pick(o.run, []struct{ do, undo string }{{
		`alter table {outbox} enable row level security; create policy reads on {outbox} for select using (true)`,
		`alter table {outbox} disable row level security; drop policy reads on {outbox}`,
	}, {
		`create function {outbox}_keep() returns trigger language plpgsql as 'begin return null; end';
		create trigger keep before delete on {outbox} for each row execute function {outbox}_keep()`,
		`drop function {outbox}_keep cascade`,
	}, {
		`revoke delete on {outbox} from {role}`,
		`grant delete on {outbox} to {role}`,
	}}...)
	o.writeSome()
	o.shrink()
	if o.oneIn(2) {
		o.end(syscall.SIGTERM)
	}
	o.step("%s", change.do)
	o.exec(change.do)
	reason := o.reason
	o.reason = "deletes are forbidden"
	o.writeSome()
	o.within(2*time.Second, o.start(false).exited) // an operator notices after a while
	o.end(syscall.SIGTERM)
	o.exec(change.undo)
	o.reason = cmp.Or(reason, o.latent)
}
