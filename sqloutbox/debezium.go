package sqloutbox

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/omnibus-kafka/omnibus/internal/broker"
)

// Debezium has the settings of Debezium's outbox event router, for a table of [LayoutDebezium]. An empty field has the router's default.
// A column's name may have letters, digits, spaces, _ and -.
type Debezium struct {
	// IDColumn becomes the header id. Default "id". Router: table.field.event.id.
	IDColumn string
	// RouteColumn completes the TopicPattern. Default "aggregatetype". Router: route.by.field.
	RouteColumn string
	// KeyColumn becomes the key. Default "aggregateid". Router: table.field.event.key.
	KeyColumn string
	// PayloadColumn becomes the value. Default "payload". Router: table.field.event.payload.
	PayloadColumn string
	// TopicPattern is the topic. It may have ${routedByValue} once, which stands for the RouteColumn. Default
	// "outbox.event.${routedByValue}". Router: route.topic.replacement.
	TopicPattern string
}

// routedByValue stands for the RouteColumn in a TopicPattern.
const routedByValue = "${routedByValue}"

// withDefaults returns the settings without empty fields.
func (d Debezium) withDefaults() Debezium {
	return Debezium{
		cmp.Or(d.IDColumn, "id"), cmp.Or(d.RouteColumn, "aggregatetype"), cmp.Or(d.KeyColumn, "aggregateid"), cmp.Or(d.PayloadColumn, "payload"),
		cmp.Or(d.TopicPattern, "outbox.event."+routedByValue),
	}
}

// Validate returns an error if a field has a value that is not allowed.
func (d Debezium) Validate() error {
	d = d.withDefaults()
	// Statements have the names and the pattern as they are.
	for _, name := range []string{d.IDColumn, d.RouteColumn, d.KeyColumn, d.PayloadColumn} {
		if strings.ContainsFunc(name, func(r rune) bool {
			return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune(" _-", r)
		}) {
			return fmt.Errorf("the name of a column is %q: want letters, digits, spaces, _ and -", name)
		}
	}
	if wanted := broker.CheckTopicName(strings.Replace(d.TopicPattern, routedByValue, "x", 1)); wanted != "" {
		return fmt.Errorf("the pattern of the topic is %q: want %s, with %s at most once", d.TopicPattern, wanted, routedByValue)
	}
	return nil
}

// DebeziumSchema is like [Table.Schema] with [LayoutDebezium], for a router with other settings. It fails if they are not valid.
func (t Table) DebeziumSchema(d Debezium) (string, error) {
	if err := d.Validate(); err != nil {
		return "", err
	}
	return postgres{}.debeziumSchema(t, d.withDefaults(), Debezium{}.withDefaults()), nil
}

// DebeziumSchema is like [MySQLTable.Schema] with [LayoutDebezium], for a router with other settings. It fails if they are not valid.
func (t MySQLTable) DebeziumSchema(d Debezium) (string, error) {
	if err := d.Validate(); err != nil {
		return "", err
	}
	return mysql{}.debeziumSchema(t.table, d.withDefaults()), nil
}

// CreateDebezium is like [Table.Create] with [LayoutDebezium], for a router with other settings. They are saved for the relay, and
// the zero value stands for the saved ones. A view that exists is kept, so other settings than the saved ones are then an error.
func (t Table) CreateDebezium(ctx context.Context, db *sql.DB, d Debezium) error {
	if err := d.Validate(); err != nil {
		return err
	}
	return t.create(ctx, db, func(l *lease) (err error) {
		saved, viewColumns, created := Debezium{}.withDefaults(), existingColumns(ctx, l, "{_rows}"), existingColumns(ctx, l, "{_relay}") != nil
		if created {
			if saved, err = loadDebezium(ctx, l); err != nil {
				return err
			}
		}
		if d = cmp.Or(d, saved).withDefaults(); created && viewColumns != nil && d != saved {
			return fmt.Errorf("it was created with other columns or another topic (%s): to change them, stop the relays and drop the view %s_rows",
				strings.Join(saved.values(), ", "), t)
		}
		if viewColumns == nil {
			err = checkDebeziumColumns(ctx, l, d.readColumns()...)
		} else if name := missingColumn(viewColumns, "id", "topic", "key", "value", "headers", "partition", "created_at"); name != "" {
			err = fmt.Errorf("its view %s_rows has no column %s: want id, topic, key, value, headers, partition and created_at", t, name)
		}
		if err != nil {
			return err
		}
		return l.dialect.createDebezium(ctx, l, d, saved)
	})
}

// readColumns returns the columns that the default view reads.
func (d Debezium) readColumns() []string {
	if !strings.Contains(d.TopicPattern, routedByValue) {
		return []string{d.KeyColumn, d.PayloadColumn, d.IDColumn}
	}
	return []string{d.RouteColumn, d.KeyColumn, d.PayloadColumn, d.IDColumn}
}

// checkDebeziumColumns rejects an existing table that lacks a column.
func checkDebeziumColumns(ctx context.Context, l *lease, wanted ...string) error {
	columns := existingColumns(ctx, l, "{table}")
	if name := missingColumn(columns, wanted...); name != "" {
		return fmt.Errorf("it has no column %s: choose among its columns (%s) with --route-column, --key-column, --payload-column and "+
			"--id-column of omnibus relay init (Table.CreateDebezium)", name, strings.Join(columns, ", "))
	}
	return nil
}

// tableDDL returns the statement for a table that does not exist yet. One column may serve several purposes.
func (d Debezium) tableDDL(idType, payloadType string) string {
	const text = "varchar(255) not null"
	var names, columns []string
	for _, c := range [][2]string{{d.IDColumn, idType}, {d.RouteColumn, text}, {d.KeyColumn, text}, {"type", text}, {d.PayloadColumn, payloadType}} {
		if !slices.Contains(names, c[0]) {
			names, columns = append(names, c[0]), append(columns, fmt.Sprintf("  %-15s %s", quote(c[0]), c[1]))
		}
	}
	return "create table if not exists {table} (\n" + strings.Join(columns, ",\n") + "\n)"
}

// complete replaces <id>, <key> and <payload> in the statement for a view by their columns.
func (d Debezium) complete(statement string) string {
	return strings.NewReplacer("<id>", quote(d.IDColumn), "<key>", quote(d.KeyColumn), "<payload>", quote(d.PayloadColumn)).Replace(statement)
}

// topicParts returns the expressions whose concatenation is the topic.
func (d Debezium) topicParts() []string {
	before, after, routed := strings.Cut(d.TopicPattern, routedByValue)
	parts := []string{quoteLiteral(before)}
	if routed {
		parts = append(parts, quote(d.RouteColumn))
	}
	if after != "" {
		parts = append(parts, quoteLiteral(after))
	}
	return parts
}

// values returns the fields, in the order in which they are saved.
func (d Debezium) values() []string {
	return []string{d.IDColumn, d.RouteColumn, d.KeyColumn, d.PayloadColumn, d.TopicPattern}
}

// saveStatement saves the settings, with commas between them. {_relay} has their column only if they ever differed from the defaults.
func (d Debezium) saveStatement() string {
	return `update {_relay} set debezium = ` + quoteLiteral(strings.Join(d.values(), ","))
}

// loadDebezium returns the saved settings, or the defaults.
func loadDebezium(ctx context.Context, l *lease) (d Debezium, err error) {
	columns, err := l.columnsOf(ctx, "{_relay}")
	saved := ""
	if slices.Contains(columns, "debezium") {
		err = l.queryRow(ctx, l.db, []any{&saved}, `select coalesce(max(debezium), '') from {_relay}`)
	}
	if v := strings.Split(saved, ","); len(v) == len(d.values()) {
		d = Debezium{v[0], v[1], v[2], v[3], v[4]}
	}
	return d.withDefaults(), cmp.Or(err, d.Validate())
}
