package sqloutbox

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// backfillSource is the table that a backfill reads.
type backfillSource struct {
	name          string // the same whatever the user has called it; in MySQL without the outbox's database, which a restore may rename
	from          string // what follows "from"
	columns       []sourceColumn
	primary       []sourceColumn
	estimatedRows int64
	// These are expressions about a row.
	json, key, value, where string
}

// sourceColumn is a column of a backfillSource.
type sourceColumn struct {
	name         string
	quoted       string // with its table, so that it never means a column of the result
	primaryPlace int    // from 1 on, or 0 if it is not in the primary key
	// MySQL needs these.
	dataType, charset string
	zerofill          bool
}

// ErrBackfillSource means that the table of a backfill does not exist, lacks the column of the key or a primary key, or cannot be read
// and locked completely.
var ErrBackfillSource = errors.New("a backfill cannot read this table")

func openBackfillSource(ctx context.Context, l *lease, d backfillDialect, o BackfillOptions) (*backfillSource, error) {
	s, err := d.describeSource(ctx, l, Table(o.From))
	if err != nil {
		return nil, err
	}
	if len(s.columns) == 0 {
		return nil, fmt.Errorf("%w: %q does not exist, or this account may not select from it", ErrBackfillSource, o.From)
	}

	s.primary = slices.DeleteFunc(slices.Clone(s.columns), func(c sourceColumn) bool { return c.primaryPlace == 0 })
	slices.SortFunc(s.primary, func(a, b sourceColumn) int { return cmp.Compare(a.primaryPlace, b.primaryPlace) })
	if len(s.primary) == 0 {
		return nil, fmt.Errorf("%w: %s has no primary key, by which its position would be saved", ErrBackfillSource, s.name)
	}

	i := slices.IndexFunc(s.columns, func(c sourceColumn) bool { return c.name == o.Key })
	if i < 0 {
		i = slices.IndexFunc(s.columns, func(c sourceColumn) bool { return strings.EqualFold(c.name, o.Key) })
	}
	if i < 0 {
		return nil, fmt.Errorf("%w: %s has no column %q: choose the key among %s", ErrBackfillSource, s.name, o.Key, strings.Join(namesOf(s.columns), ", "))
	}

	s.key = s.columns[i].quoted
	s.value = enclose(cmp.Or(o.Value, s.json))
	s.where = enclose(cmp.Or(o.Where, "true"))
	return s, nil
}

// enclose returns an expression of the user, which may end with a comment, in parentheses.
func enclose(expression string) string { return "(" + expression + "\n)" }

func (s *backfillSource) primaryNames() []string { return namesOf(s.primary) }

func namesOf(columns []sourceColumn) (names []string) {
	for _, c := range columns {
		names = append(names, c.name)
	}
	return names
}

// backfillTarget is how a backfill inserts into the outbox.
type backfillTarget struct {
	insertInto string // the statement without its query
	columns    []eventColumn
	keyHash    string // the result of backfillDialect.lockedKeyHash, or null
}

// eventColumn is a column of the outbox, with its content.
type eventColumn struct {
	tableColumn
	role       columnRole
	expression string // for roleOther
}

// columnRole says whether a column of the outbox gets the key or the value of a source row.
type columnRole int

const (
	roleOther columnRole = iota
	roleKey
	roleValue
)

// content returns the expression for the column, given those for a row's key and value.
func (c eventColumn) content(d backfillDialect, key, value string) string {
	switch c.role {
	case roleKey:
		return d.convert(key, c.tableColumn)
	case roleValue:
		return d.convert(value, c.tableColumn)
	}
	return c.expression
}

func openBackfillTarget(ctx context.Context, l *lease, d backfillDialect, s *backfillSource, topic string, hasView bool) (t backfillTarget, err error) {
	layout := eventLayout{key: "key", value: "value", route: "topic", routeValue: topic, locked: recordKey}
	if hasView {
		if layout, err = debeziumEventLayout(ctx, l, topic); err != nil {
			return t, err
		}
	}

	columns, err := d.outboxColumns(ctx, l, l.db)
	if err != nil {
		return t, err
	}
	var names []string
	for _, c := range columns {
		if event, filled := layout.fill(d, c); filled {
			t.columns = append(t.columns, event)
			names = append(names, d.quoteName(c.name))
		}
	}
	if name := missingColumn(eventColumnNames(t.columns), layout.key, layout.value); name != "" {
		return t, fmt.Errorf("a backfill cannot write the column %s of %s: give omnibus relay init its --key-column and --payload-column", name, l.Table)
	}
	t.insertInto = l.expandSQL(`insert into {table} (`) + strings.Join(names, ", ") + `) `

	keyed := slices.Clone(t.columns)
	for i, c := range keyed {
		keyed[i].expression = c.content(d, s.key, s.value)
	}
	hash, err := d.lockedKeyHash(ctx, l, layout.locked, keyed)
	t.keyHash = cmp.Or(hash, "null")
	return t, err
}

func eventColumnNames(columns []eventColumn) []string {
	names := []string{}
	for _, c := range columns {
		names = append(names, c.name)
	}
	return names
}

// eventLayout has the names of the outbox's columns for the parts of an event. They are "" if there is none.
type eventLayout struct {
	key, value, id, eventType string
	route, routeValue         string // the column that makes the topic, and what it must have
	locked                    lockedKey
}

// backfillEventType is the content of Debezium's column type.
const backfillEventType = "Snapshot"

func debeziumEventLayout(ctx context.Context, l *lease, topic string) (eventLayout, error) {
	d, err := loadDebezium(ctx, l)
	if err != nil {
		return eventLayout{}, err
	}

	before, after, _ := strings.Cut(d.TopicPattern, routedByValue)
	routeValue := strings.TrimSuffix(strings.TrimPrefix(topic, before), after)
	if strings.Replace(d.TopicPattern, routedByValue, routeValue, 1) != topic {
		return eventLayout{}, fmt.Errorf("the topic is %q, and the events of %s go to %s: want a topic of that form", topic, l.Table, d.TopicPattern)
	}
	return eventLayout{
		key: d.KeyColumn, value: d.PayloadColumn, id: d.IDColumn, eventType: "type",
		route: d.RouteColumn, routeValue: routeValue, locked: d.lockedKey(),
	}, nil
}

// fill returns the content of a column, unless that is left to its default. Other columns that need one get the same as in a retry.
func (e eventLayout) fill(d backfillDialect, c tableColumn) (_ eventColumn, filled bool) {
	event := eventColumn{tableColumn: c}
	is := func(name string) bool { return strings.EqualFold(c.name, name) }
	switch {
	case c.serial:
		return event, false
	case is(e.value):
		event.role = roleValue
	case is(e.key):
		event.role = roleKey
	case is(e.route):
		event.expression = quoteLiteral(e.routeValue) // a topic has no backslash
	case is(e.eventType):
		event.expression = quoteLiteral(backfillEventType)
	case !c.required:
		return event, false
	case is(e.id):
		event.expression = d.newEventID(c)
	case c.time:
		event.expression = "current_timestamp"
	default:
		event.expression = "'0'"
	}
	return event, true
}
