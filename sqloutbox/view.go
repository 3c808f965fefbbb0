package sqloutbox

import (
	"bytes"
	"context"
	"database/sql"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/omnibus-kafka/omnibus/internal/journal"
)

// view is the part of a dialect for an outbox that is read through a view. Users may replace the view. It must return each row of the
// table once.
type view struct {
	settings Debezium
	// eventColumns are the quoted columns of the table that the checksum covers. They tell a row from a later one with its id and key.
	eventColumns []string
}

// newView returns the view of an outbox. A user who wrote it may have other columns than Debezium's, so a query selects the
// eventColumns from a list of names, which replaces its %s.
func newView(ctx context.Context, l *lease, settings Debezium, quote func(string) string, query string, args ...any) (view, error) {
	columns, err := queryColumn[string](ctx, l, l.db, fmt.Sprintf(query, literalList(settings.IDColumn, settings.PayloadColumn, "type")), args...)
	for i, name := range columns {
		columns[i] = quote(name)
	}
	return view{settings, columns}, err
}

// literalList returns texts for the operator "in".
func literalList(texts ...string) string {
	literals := make([]string, len(texts))
	for i, text := range texts {
		literals[i] = quoteLiteral(text)
	}
	return "(" + strings.Join(literals, ", ") + ")"
}

// viewPhrases returns the phrases that a view changes in every database.
func viewPhrases(quoted func(ending string) string) []string {
	return []string{"{rows}", quoted("_rows"), "{rows r}", quoted("_rows") + " r", "{has_view}", "true"}
}

// eventExpression returns a hash of the eventColumns for a row of the view.
func (v view) eventExpression(table, serial, hash string) string {
	if len(v.eventColumns) == 0 {
		return "0"
	}
	// The inner query hides the table's own column id from the condition.
	return `coalesce((select omnibus_hash from (select ` + serial + ` as omnibus_serial, ` + hash + ` as omnibus_hash from ` + table + `) event
		where omnibus_serial = id limit 1), 0)`
}

// errWrongView means that the view returns other data than the events of the outbox, which would be deleted unsent.
var errWrongView = fatalError{errors.New("the view does not return the events of the outbox")}

func (view) checkStable(ctx context.Context, l *lease, revoked []rowRef) error {
	i := slices.IndexFunc(revoked, func(r rowRef) bool { return r.sum != 0 })
	if i < 0 {
		return nil
	}
	last := revoked[i]
	for range 5 {
		now, err := l.withCurrentChecksums(ctx, l.pinnedConnection(), []rowRef{last})
		if err != nil || now[0] == last {
			return err
		}
		last = now[0]
	}
	return fatalError{fmt.Errorf("the view of the outbox returns a different topic, key or partition each time a row is read: "+
		"compute them from the row's columns only (row %d)", last.id)}
}

// viewChecks returns the periodic checks of every view.
func viewChecks(q *queue, g guard) []periodicCheck {
	return []periodicCheck{{omittedRowWarning, riskUnsent}, {func(ctx context.Context, _ *lease, on connection) (string, error) {
		return guardWarning(ctx, q, g, on)
	}, "events may be lost"}}
}

// omittedRowWarning returns a warning if the view lacks the oldest row of its table. A row that it omits soon is the oldest.
func omittedRowWarning(ctx context.Context, l *lease, on connection) (string, error) {
	var id int64
	found, err := l.findRow(ctx, on, []any{&id}, `select oldest from (select min({serial}) as oldest from {table} where {table has event}) o
		where oldest is not null and not exists (select 1 from {rows} where id = oldest)`)
	if !found {
		return "", err
	}
	return describeOmittedRow(l.Table, id), nil
}

func describeOmittedRow(t Table, id int64) string {
	return fmt.Sprintf("the view omits row %d of %s, so later rows of its key are sent before it: correct the view, also if it still reads a renamed table, "+
		"or delete the row", id, t)
}

// guard is a pair of triggers. Debezium reads the database's log, so its programs may delete an event in the transaction that inserts
// it. No relay would see that row. So one trigger notes the first id that a transaction inserts, and the other rejects deletes from that id on.
type guard interface {
	// findGuard reports whether the table has the guard or lacks it. Neither may be known.
	findGuard(ctx context.Context, l *lease, on connection) (guarded, missing bool, err error)
	// addGuard creates the guard, unless it has to wait for the table for more than a second.
	addGuard(ctx context.Context, l *lease, tx querier) error
}

// guardMessage is the error of such a delete. MySQL allows 128 characters.
const guardMessage = "omnibus relay cannot send an event that its own transaction deletes: keep the row (in Quarkus, remove-after-insert=false)"

// guardWarning adds the guard to a table that lacks it, as those of earlier releases do. It returns a warning if that is not possible.
func guardWarning(ctx context.Context, q *queue, g guard, on connection) (string, error) {
	if q.guarded {
		return "", nil
	}
	guarded, missing, err := g.findGuard(ctx, q.lease, on)
	if q.guarded = guarded; err != nil || !missing {
		return "", err
	}
	if q.guardErr == nil { // only once, because inserts wait while this waits for its lock
		q.guardErr = q.lease.withTx(ctx, q.lease.db, func(tx querier) error { return g.addGuard(ctx, q.lease, tx) })
		if q.guardErr == nil {
			q.log.Info("added the triggers that keep a transaction from deleting its own events")
			q.guarded = true
			return "", nil
		}
	}
	return fmt.Sprintf("%s lacks the triggers that keep a transaction from deleting its own events, which are then lost: "+
		"run omnibus relay init --layout debezium as the table's owner (%v)", q.lease.Table, q.guardErr), nil
}

// A rejected row has the columns of the view, not those of its table. To send it again, the default view is applied in reverse.
// The view may be the user's, so the result is read back.

// tableColumn is a column of the outbox that an insert may set.
type tableColumn struct {
	name         string
	cast         string // follows a parameter for the column
	charset      string // only in MySQL, for text
	binary, time bool
	required     bool // it has no default, and must not be null
	serial       bool // it has the ids of the relay, and may have those of the events too
}

func queryTableColumns(ctx context.Context, l *lease, tx querier, query string, args ...any) (columns []tableColumn, err error) {
	var c tableColumn
	err = l.query(ctx, tx, func() error {
		columns = append(columns, c)
		return nil
	}, []any{&c.name, &c.cast, &c.charset, &c.binary, &c.time, &c.required, &c.serial}, query, args...)
	return columns, err
}

// viewRecord is a row of the view, or a rejected row.
type viewRecord struct {
	topic               string
	key, value, headers []byte
	partition           int64
}

func readViewRecord(ctx context.Context, l *lease, tx querier, table string, id int64) (r viewRecord, err error) {
	err = l.queryRow(ctx, tx, []any{&r.topic, &r.key, &r.value, &r.headers, &r.partition},
		`select coalesce(topic, ''), "key", value, headers, coalesce("partition", -1) from `+table+` where id = $1`, id)
	return r, err
}

// rebuildEvents is dialect.reinsert for a view. insert returns the id of its new row.
func (v view) rebuildEvents(
	ctx context.Context, l *lease, tx querier, ids []int64, keepTimestamps bool, columns []tableColumn,
	insert func(names, values string, args []any) (int64, error),
) error {
	if keepTimestamps {
		return fmt.Errorf("the layout %s cannot keep timestamps", LayoutDebezium)
	}
	newEventID := slices.ContainsFunc(columns, func(c tableColumn) bool { return c.serial && strings.EqualFold(c.name, v.settings.IDColumn) })
	for _, id := range ids {
		rejected, err := readViewRecord(ctx, l, tx, "{_refused}", id)
		if err != nil {
			return fmt.Errorf("rejected row %d: %w", id, err)
		}
		var names, values []string
		var args []any
		for _, c := range columns {
			switch value, known := v.columnValue(c, rejected); {
			case c.serial, !known && !c.required:
				continue
			case known:
				args = append(args, c.argument(value))
				values = append(values, fmt.Sprint("$", len(args), c.cast))
			case c.time:
				values = append(values, "current_timestamp")
			default: // it is a text, a number, a boolean and JSON
				values = append(values, "'0'")
			}
			names = append(names, quote(c.name))
		}
		newID, err := insert(strings.Join(names, ", "), strings.Join(values, ", "), args)
		if err != nil {
			return fmt.Errorf("rejected row %d: %w", id, err)
		}
		now, err := readViewRecord(ctx, l, tx, "{rows}", newID)
		if err != nil && !errors.Is(err, sql.ErrNoRows) {
			return err
		}
		if column := rejected.difference(now, newEventID); column != "" {
			return fmt.Errorf("rejected row %d cannot become an event again, because the view would return it with another %s: no row was moved; "+
				"correct that row, or insert its event yourself and delete the row in one transaction", id, column)
		}
	}
	return nil
}

// argument returns a value as drivers need it for the column.
func (c tableColumn) argument(value []byte) any {
	if c.binary || value == nil {
		return nullable(value)
	}
	return string(value)
}

// columnValue returns what a column must have for the default view to return a record.
func (v view) columnValue(c tableColumn, r viewRecord) (value []byte, known bool) {
	before, after, routed := strings.Cut(v.settings.TopicPattern, routedByValue)
	switch {
	case strings.EqualFold(c.name, v.settings.PayloadColumn):
		if r.value == nil && v.settings.TombstoneOnEmptyPayload && c.required {
			return []byte{}, true
		}
		return r.value, true
	case strings.EqualFold(c.name, v.settings.TracingColumn):
		return tracingProperties(r.headers), true
	case strings.EqualFold(c.name, v.settings.KeyColumn):
		return r.key, true
	case strings.EqualFold(c.name, v.settings.RouteColumn) && routed:
		return []byte(strings.TrimSuffix(strings.TrimPrefix(r.topic, before), after)), true
	case strings.EqualFold(c.name, v.settings.IDColumn):
		headers, _ := decodeHeaders(r.headers)
		i := slices.IndexFunc(headers, func(h journal.Header) bool { return h.Key == "id" })
		if i < 0 {
			return nil, false
		}
		if c.binary && !bytes.Contains(r.headers, []byte(`"base64"`)) { // the views of earlier releases sent the bytes
			value, err := base64.StdEncoding.DecodeString(string(headers[i].Value))
			return value, err == nil
		}
		return headers[i].Value, true
	}
	return nil, false
}

// tracingProperties returns the traceHeaders among headers as Java's properties.
func tracingProperties(encoded []byte) []byte {
	headers, _ := decodeHeaders(encoded)
	properties := []byte{}
	for _, h := range headers {
		if slices.Contains(traceHeaders, h.Key) {
			properties = fmt.Appendf(properties, "%s=%s\n", h.Key, bytes.ReplaceAll(h.Value, []byte(`\`), []byte(`\\`)))
		}
	}
	return properties
}

// difference returns a column in which two records differ, or "". A column of JSON may have reformatted a corrected value.
func (r viewRecord) difference(other viewRecord, newEventID bool) string {
	headersOf := func(text []byte) []journal.Header {
		headers, _ := decodeHeaders(text)
		return slices.DeleteFunc(headers, func(h journal.Header) bool { return newEventID && h.Key == "id" })
	}
	switch {
	case r.topic != other.topic:
		return "topic"
	case !sameBytes(r.key, other.key):
		return "key"
	case !sameBytes(r.value, other.value) && !sameJSON(r.value, other.value):
		return "value"
	case r.partition != other.partition:
		return "partition"
	case !slices.EqualFunc(headersOf(r.headers), headersOf(other.headers), func(a, b journal.Header) bool { return a.Key == b.Key && sameBytes(a.Value, b.Value) }):
		return "header"
	}
	return ""
}

// sameJSON reports whether two texts are JSON, and differ at most in spaces, escapes and the order of members.
func sameJSON(a, b []byte) bool {
	normal := func(text []byte) []byte {
		var value any
		d := json.NewDecoder(bytes.NewReader(text))
		d.UseNumber()
		_ = d.Decode(&value) // the text is valid
		text, _ = json.Marshal(value)
		return text
	}
	return json.Valid(a) && json.Valid(b) && bytes.Equal(normal(a), normal(b))
}
