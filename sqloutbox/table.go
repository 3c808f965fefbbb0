package sqloutbox

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/broker"
)

// Table is the name of an outbox table, with its schema unless that is on the search path.
type Table string

// DefaultTable is the table of the function [Insert], and of a [Relay] without a table.
const DefaultTable Table = "omnibus_outbox"

// Execer is a transaction of database/sql. For one of pgx, see [Pgx].
type Execer interface {
	// ExecContext executes a statement.
	ExecContext(ctx context.Context, query string, args ...any) (sql.Result, error)
}

// Pgx returns a transaction of pgx as an [Execer], whose results are nil. Tag is inferred, so that this package need not import pgx:
//
//	err := sqloutbox.Insert(ctx, sqloutbox.Pgx(tx), record)
func Pgx[Tag any](tx interface {
	Exec(ctx context.Context, query string, args ...any) (Tag, error)
}) Execer {
	return pgxExecer[Tag](tx.Exec)
}

type pgxExecer[Tag any] func(ctx context.Context, query string, args ...any) (Tag, error)

// ExecContext implements Execer.
func (exec pgxExecer[Tag]) ExecContext(ctx context.Context, query string, args ...any) (sql.Result, error) {
	_, err := exec(ctx, query, args...)
	return nil, err
}

// Insert writes records into the default table, within the caller's transaction. They are sent to Kafka once the transaction is
// committed. With [OrderInsert], call Insert after the statement that locks or writes the row which the event is about.
// For MySQL and MariaDB, see [Table.MySQL]. For serializers and traces, see [ForTopic].
//
// A record's Timestamp becomes the row's created_at. An impossible topic, partition or timestamp is an error that matches
// [omnibus.ErrInvalidRecord].
func Insert(ctx context.Context, tx Execer, records ...omnibus.Record) error {
	return DefaultTable.Insert(ctx, tx, records...)
}

// insertMax is the number of records in one statement. SQLite accepts 32,766 parameters, Postgres and MySQL twice as many.
const insertMax = 5000

// Insert is like the function [Insert], for this table.
func (t Table) Insert(ctx context.Context, tx Execer, records ...omnibus.Record) error {
	return t.insert(ctx, tx, t.Statement, records)
}

func (t Table) insert(
	ctx context.Context, tx Execer, statement func(...omnibus.Record) (string, []any, error), records []omnibus.Record,
) error {
	for len(records) > 0 {
		n := min(len(records), insertMax)
		query, args, err := statement(records[:n]...)
		if err != nil {
			return err
		}
		if _, err := tx.ExecContext(ctx, query, args...); err != nil {
			return fmt.Errorf("insert into %s: %w", t, err)
		}
		records = records[n:]
	}
	return nil
}

// Statement returns the statement and arguments that Insert executes, for example for a batch of pgx.
func (t Table) Statement(records ...omnibus.Record) (query string, args []any, err error) {
	// The statement is for Postgres and SQLite, and text is the only form of a time that both read.
	columns, args, err := insertArgs(records, func(at time.Time) any { return at.UTC().Format("2006-01-02T15:04:05.000Z") })
	if err != nil {
		return "", nil, err
	}
	var b strings.Builder
	fmt.Fprintf(&b, "insert into %s (%s) values ", t.quotedName(""), strings.Join(columns, ", "))
	for i := range args {
		switch {
		case i == 0:
			b.WriteString("(")
		case i%len(columns) == 0:
			b.WriteString("),(")
		default:
			b.WriteString(",")
		}
		fmt.Fprintf(&b, "$%d", i+1)
	}
	return b.String() + ")", args, nil
}

// MySQLTable is an outbox table in MySQL or MariaDB, whose statements have other quotes and parameters. [Relay], [Table.CreateWith]
// and [Table.Status] do not need it, because they ask the database what it is.
type MySQLTable struct{ table Table }

// MySQL returns the table for statements of MySQL and MariaDB:
//
//	err := sqloutbox.DefaultTable.MySQL().Insert(ctx, tx, record)
func (t Table) MySQL() MySQLTable { return MySQLTable{t} }

// Insert is like [Table.Insert].
func (t MySQLTable) Insert(ctx context.Context, tx Execer, records ...omnibus.Record) error {
	return t.table.insert(ctx, tx, t.Statement, records)
}

// Statement is like [Table.Statement].
func (t MySQLTable) Statement(records ...omnibus.Record) (query string, args []any, err error) {
	columns, args, err := insertArgs(records, func(at time.Time) any { return at.UnixMilli() })
	if err != nil {
		return "", nil, err
	}
	row := "(?" + strings.Repeat(",?", len(columns)-1) + "),"
	values := strings.TrimSuffix(strings.Repeat(row, len(records)), ",")
	return "insert into " + t.quotedName("") + " (`" + strings.Join(columns, "`, `") + "`) values " + values, args, nil
}

// insertArgs returns the columns of an insert, and their values for each record. created_at is left to the database unless a record
// has a timestamp.
func insertArgs(records []omnibus.Record, encodeTime func(time.Time) any) (columns []string, args []any, err error) {
	columns = []string{"topic", "key", "value", "headers", "partition"}
	timed, now := slices.ContainsFunc(records, func(r omnibus.Record) bool { return !r.Timestamp.IsZero() }), time.Now()
	if timed {
		columns = append(columns, "created_at")
	}
	for i := range records {
		r := &records[i]
		headers, err := encodeHeaders(r.Headers)
		if err = cmp.Or(validateRecord(r), err); err != nil {
			return nil, nil, fmt.Errorf("record %d: %w: %w", i+1, omnibus.ErrInvalidRecord, err)
		}
		var partition any
		if n, explicit := r.Partition.Explicit(); explicit {
			partition = n
		}
		args = append(args, r.Topic, nullable(r.Key), nullable(r.Value), headers, partition)
		if !r.Timestamp.IsZero() {
			args = append(args, encodeTime(r.Timestamp))
		} else if timed {
			args = append(args, encodeTime(now))
		}
	}
	return columns, args, nil
}

// validateRecord returns an error if the record could not be stored or sent.
func validateRecord(r *omnibus.Record) error {
	if n, explicit := r.Partition.Explicit(); explicit && n < 0 {
		return fmt.Errorf("its partition is %d: want 0 or more", n)
	}
	if year := r.Timestamp.UTC().Year(); !r.Timestamp.IsZero() && (year < 1970 || year > 9999) {
		return fmt.Errorf("its timestamp is %v: want one from 1970 to 9999, or the zero time for now", r.Timestamp)
	}
	return validateTopic(r.Topic)
}

// validateTopic returns an error if no cluster accepts records for the topic.
func validateTopic(topic string) error {
	if wanted := broker.CheckTopicName(topic); wanted != "" {
		return fmt.Errorf("its topic is %.249q: want %s", topic, wanted)
	}
	if broker.IsInternalTopic(topic) {
		return fmt.Errorf("its topic is %q, which is internal to Kafka: want a topic that accepts records", topic)
	}
	return nil
}

// nullable returns nil, which drivers send as NULL, for nil bytes.
func nullable(b []byte) any {
	if b == nil {
		return nil
	}
	return b
}

// nameMax is the maximum length of a table's name. Postgres would truncate the names of the relay's tables if it were longer.
const nameMax = 63 - len("_refused")

// Validate returns an error if a table cannot have the name.
func (t Table) Validate() error {
	_, name := t.splitSchemaName()
	if name == "" || len(name) > nameMax {
		return fmt.Errorf("the name of the outbox is %q: want 1 to %d bytes", name, nameMax)
	}
	return nil
}

// quotedName returns the quoted name of the table, or of one of the relay's tables for it.
func (t Table) quotedName(ending string) string { return t.quotedNameWith(quote, ending) }

func (t MySQLTable) quotedName(ending string) string {
	return t.table.quotedNameWith(quoteMySQL, ending)
}

func (t Table) quotedNameWith(quote func(string) string, ending string) string {
	parts := strings.Split(string(t), ".")
	parts[len(parts)-1] += ending
	for i, part := range parts {
		parts[i] = quote(part)
	}
	return strings.Join(parts, ".")
}

// splitSchemaName returns the schema with its dot, or "", and the name in it.
func (t Table) splitSchemaName() (schema, name string) {
	dot := strings.LastIndexByte(string(t), '.') + 1
	return string(t[:dot]), string(t[dot:])
}

// quote returns a quoted identifier.
func quote(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }

// quoteLiteral returns a string literal for a statement.
func quoteLiteral(text string) string { return "'" + strings.ReplaceAll(text, "'", "''") + "'" }
