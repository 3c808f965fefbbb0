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

// A rejected row has the columns of the view, not those of its table. To send it again, the default view is applied in reverse.
// The view may be the user's, so the result is read back.

// tableColumn is a column of the outbox that an insert may set.
type tableColumn struct {
	name         string
	cast         string // follows a parameter for the column
	binary, time bool
	required     bool // it has no default, and must not be null
	serial       bool // it has the ids of the relay, and may have those of the events too
}

func queryTableColumns(ctx context.Context, l *lease, tx querier, query string, args ...any) (columns []tableColumn, err error) {
	var c tableColumn
	err = l.query(ctx, tx, func() error {
		columns = append(columns, c)
		return nil
	}, []any{&c.name, &c.cast, &c.binary, &c.time, &c.required, &c.serial}, query, args...)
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
		return r.value, true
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
