package sqloutbox

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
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
	// TombstoneOnEmptyPayload sends a null value for a payload that is empty or blank text. Router: route.tombstone.on.empty.payload.
	TombstoneOnEmptyPayload bool
	// TracingColumn has a trace's context as Java's properties, which become the headers traceparent, tracestate and baggage. By
	// default there is none. Router: tracing.span.context.field, which is "tracingspancontext" unless it is set.
	TracingColumn string
}

// traceHeaders are the properties of a TracingColumn that become headers: those of OpenTelemetry's default propagators.
var traceHeaders = []string{"traceparent", "tracestate", "baggage"}

// forTraceHeaders returns a list with a copy of an expression for each of the traceHeaders, which replaces its <name>.
func forTraceHeaders(expression string) string {
	var list []string
	for _, name := range traceHeaders {
		list = append(list, strings.ReplaceAll(expression, "<name>", name))
	}
	return "\n      " + strings.Join(list, ",\n      ")
}

// routedByValue stands for the RouteColumn in a TopicPattern.
const routedByValue = "${routedByValue}"

// withDefaults returns the settings with the defaults of their empty fields.
func (d Debezium) withDefaults() Debezium {
	d.IDColumn = cmp.Or(d.IDColumn, "id")
	d.RouteColumn = cmp.Or(d.RouteColumn, "aggregatetype")
	d.KeyColumn = cmp.Or(d.KeyColumn, "aggregateid")
	d.PayloadColumn = cmp.Or(d.PayloadColumn, "payload")
	d.TopicPattern = cmp.Or(d.TopicPattern, "outbox.event."+routedByValue)
	return d
}

// Validate returns an error if a field has a value that is not allowed.
func (d Debezium) Validate() error {
	d = d.withDefaults()
	// Statements have the names and the pattern as they are.
	for _, name := range []string{d.IDColumn, d.RouteColumn, d.KeyColumn, d.PayloadColumn, d.TracingColumn} {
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

// createDebezium creates what is missing of LayoutDebezium, unless existing tables do not fit the settings.
func (l *lease) createDebezium(ctx context.Context, d Debezium, order Order) (err error) {
	saved := Debezium{}.withDefaults()
	created := existingColumns(ctx, l, "{_relay}") != nil
	if created {
		if saved, err = loadDebezium(ctx, l); err != nil {
			return err
		}
	}

	d = cmp.Or(d, saved).withDefaults()
	viewColumns := existingColumns(ctx, l, "{_rows}")
	kept := saved
	if missingColumn(existingColumns(ctx, l, "{table}"), saved.KeyColumn) != "" { // the user's own view has never read that column
		kept.KeyColumn = d.KeyColumn
	}
	if created && viewColumns != nil && d != kept {
		return fmt.Errorf("it was created with other settings of the router (%s): to change them, stop the relays and drop the view %s_rows",
			strings.Join(saved.values(), ", "), l.Table)
	}

	if viewColumns == nil {
		err = checkDebeziumColumns(ctx, l, d.readColumns()...)
	} else if name := missingColumn(viewColumns, "id", "topic", "key", "value", "headers", "partition", "created_at"); name != "" {
		err = fmt.Errorf("its view %s_rows has no column %s: want id, topic, key, value, headers, partition and created_at", l.Table, name)
	}
	if err != nil {
		return err
	}
	return l.dialect.createDebezium(ctx, l, d, saved, order)
}

// readColumns returns the columns that the default view reads.
func (d Debezium) readColumns() (columns []string) {
	if strings.Contains(d.TopicPattern, routedByValue) {
		columns = append(columns, d.RouteColumn)
	}
	columns = append(columns, d.KeyColumn, d.PayloadColumn, d.IDColumn)
	if d.TracingColumn != "" {
		columns = append(columns, d.TracingColumn)
	}
	return columns
}

// checkDebeziumColumns rejects an existing table that lacks a column.
func checkDebeziumColumns(ctx context.Context, l *lease, wanted ...string) error {
	columns := existingColumns(ctx, l, "{table}")
	if name := missingColumn(columns, wanted...); name != "" {
		return fmt.Errorf("it has no column %s: choose among its columns (%s) with --route-column, --key-column, --payload-column, "+
			"--id-column and --tracing-column of omnibus relay init (CreateOptions.Debezium)", name, strings.Join(columns, ", "))
	}
	return nil
}

// tableDDL returns the statement for a table that does not exist yet. One column may serve several purposes.
func (d Debezium) tableDDL(idType, payloadType string) string {
	const text = "varchar(255) not null"
	var names, columns []string
	for _, c := range [][2]string{
		{d.IDColumn, idType}, {d.RouteColumn, text}, {d.KeyColumn, text}, {"type", text}, {d.PayloadColumn, payloadType},
		{d.TracingColumn, "text"},
	} {
		if c[0] != "" && !slices.Contains(names, c[0]) {
			names, columns = append(names, c[0]), append(columns, fmt.Sprintf("  %-15s %s", quote(c[0]), c[1]))
		}
	}
	return "create table if not exists {table} (\n" + strings.Join(columns, ",\n") + "\n)"
}

// complete puts the expressions for <topic>, <value> and <headers> into the statement for a view, and then the columns.
func (d Debezium) complete(statement, topic, value, headers string) string {
	statement = strings.NewReplacer("<topic>", topic, "<value>", value, "<headers>", headers).Replace(statement)
	return strings.NewReplacer(
		"<id>", quote(d.IDColumn), "<key>", quote(d.KeyColumn), "<payload>", quote(d.PayloadColumn), "<tracing>", quote(d.TracingColumn),
	).Replace(statement)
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

// needsFormat3 reports whether a setting is used that format 2 cannot save.
func (d Debezium) needsFormat3() bool { return d.TombstoneOnEmptyPayload || d.TracingColumn != "" }

// values returns the fields, in the order in which they are saved.
func (d Debezium) values() []string {
	values := []string{d.IDColumn, d.RouteColumn, d.KeyColumn, d.PayloadColumn, d.TopicPattern}
	if d.needsFormat3() {
		values = append(values, strconv.FormatBool(d.TombstoneOnEmptyPayload), d.TracingColumn)
	}
	return values
}

// saveStatement saves the settings, with commas between them. {_relay} has their column only if they ever differed from the defaults.
func (d Debezium) saveStatement() string {
	statement := `update {_relay} set debezium = ` + quoteLiteral(strings.Join(d.values(), ","))
	if d.needsFormat3() {
		statement += `, version = greatest(version, 3)`
	}
	return statement
}

// loadDebezium returns the saved settings, or the defaults.
func loadDebezium(ctx context.Context, l *lease) (d Debezium, err error) {
	columns, err := l.columnsOf(ctx, "{_relay}")
	saved := ""
	if slices.Contains(columns, "debezium") {
		err = l.queryRow(ctx, l.db, []any{&saved}, `select coalesce(max(debezium), '') from {_relay}`)
	}

	v := strings.Split(saved, ",")
	if len(v) >= 5 {
		d = Debezium{IDColumn: v[0], RouteColumn: v[1], KeyColumn: v[2], PayloadColumn: v[3], TopicPattern: v[4]}
	}
	if len(v) >= 7 {
		d.TombstoneOnEmptyPayload = v[5] == "true"
		d.TracingColumn = v[6]
	}
	return d.withDefaults(), cmp.Or(err, d.Validate())
}
