package sqloutbox

import (
	"cmp"
	"context"
	"database/sql"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/broker"
	"github.com/omnibus-kafka/omnibus/internal/journal"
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
// committed. To keep the order of a key, call Insert after the statement that locks or writes the row which the event is about.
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

// quotedName returns the quoted name of the table, or of one of the relay's tables for it.
func (t Table) quotedName(ending string) string { return t.quotedNameWith(quote, ending) }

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

// encodeHeaders encodes headers as a JSON object, in their order. A name may appear twice. A value is a string, null, or
// {"base64":"…"} if it is not valid text.
func encodeHeaders(headers []omnibus.Header) (any, error) {
	if len(headers) == 0 {
		return nil, nil
	}
	b := []byte{'{'}
	for i, h := range headers {
		if !utf8.ValidString(h.Key) {
			return nil, fmt.Errorf("the name of header %d is not UTF-8", i+1)
		}
		var value any
		switch {
		case h.Value == nil:
		case utf8.Valid(h.Value) && !strings.ContainsRune(string(h.Value), 0):
			value = string(h.Value)
		default:
			value = binaryHeader{h.Value}
		}
		name, err := json.Marshal(h.Key)
		if err != nil {
			return nil, err
		}
		text, err := json.Marshal(value)
		if err != nil {
			return nil, err
		}
		if i > 0 {
			b = append(b, ',')
		}
		b = append(append(append(b, name...), ':'), text...)
	}
	return string(append(b, '}')), nil
}

// binaryHeader is the JSON form of a header value that is not text.
type binaryHeader struct {
	Base64 []byte `json:"base64"`
}

// decodeHeaders reads the output of encodeHeaders, or headers that an application's own statement wrote.
func decodeHeaders(text []byte) (headers []journal.Header, err error) {
	if text == nil || string(text) == "null" {
		return nil, nil
	}
	if headers, ok := decodePlainHeaders(string(text)); ok {
		return headers, nil
	}
	d := json.NewDecoder(strings.NewReader(string(text)))
	d.UseNumber()
	if begin, err := d.Token(); err != nil || begin != json.Delim('{') || !json.Valid(text) {
		return nil, errors.New("its headers are not a JSON object")
	}
	for d.More() {
		name, err := d.Token()
		if err != nil {
			return nil, fmt.Errorf("its headers: %w", err)
		}
		var raw json.RawMessage
		if err := d.Decode(&raw); err != nil {
			return nil, fmt.Errorf("its headers: %w", err)
		}
		value, err := decodeHeader(raw)
		if err != nil {
			return nil, fmt.Errorf("its header %q: %w", name, err)
		}
		if replaced := strings.ContainsRune(name.(string)+string(value), utf8.RuneError); replaced && hasLoneSurrogate(text) {
			return nil, fmt.Errorf("its header %q has half of a surrogate pair, which UTF-8 cannot encode", name)
		}
		headers = append(headers, journal.Header{Key: name.(string), Value: value})
	}
	return headers, nil
}

// jsonEscape matches a surrogate pair, half of one, or the beginning of another escape.
var jsonEscape = regexp.MustCompile(`(?i)\\(?:ud[89ab]..\\ud[c-f]..|ud[89a-f]..|.)`)

// hasLoneSurrogate reports whether JSON has an escape that encoding/json replaces by U+FFFD.
func hasLoneSurrogate(text []byte) bool {
	return slices.ContainsFunc(jsonEscape.FindAll(text, -1), func(escape []byte) bool { return len(escape) == len(`\ud800`) })
}

// decodePlainHeaders decodes an object of strings without escapes, as most are, in a tenth of the time.
func decodePlainHeaders(text string) (headers []journal.Header, ok bool) {
	text, ok = strings.CutPrefix(strings.TrimSpace(text), "{")
	for more := true; ok && more; {
		var name, value string
		if name, text, ok = cutPlainString(text, ':'); ok {
			value, text, more = cutPlainString(text, ',')
			if !more {
				value, text, ok = cutPlainString(text, '}')
			}
			headers = append(headers, journal.Header{Key: name, Value: []byte(value)})
		}
	}
	return headers, ok && text == ""
}

// cutPlainString cuts a JSON string without escapes, and the separator after it, off the beginning of from.
func cutPlainString(from string, sign byte) (text, rest string, ok bool) {
	if from = strings.TrimLeft(from, " "); !strings.HasPrefix(from, `"`) {
		return "", from, false
	}
	text, rest, ok = strings.Cut(from[1:], `"`)
	rest = strings.TrimLeft(rest, " ")
	if !ok || len(rest) == 0 || rest[0] != sign || strings.ContainsFunc(text, func(r rune) bool { return r < ' ' || r == '\\' || r == utf8.RuneError }) {
		return "", from, false
	}
	return text, rest[1:], true
}

// decodeHeader decodes a value. A value that is neither a string nor binary is returned as its JSON.
func decodeHeader(raw json.RawMessage) ([]byte, error) {
	switch raw[0] {
	case 'n':
		return nil, nil
	case '"':
		var text string
		err := json.Unmarshal(raw, &text)
		return []byte(text), err
	case '{':
		var members map[string]*string // a struct would ignore other members, and the case of the name
		if err := json.Unmarshal(raw, &members); err == nil && len(members) == 1 && members["base64"] != nil {
			value, err := base64.StdEncoding.DecodeString(*members["base64"])
			if err != nil {
				return nil, fmt.Errorf("%w: want standard base64 with padding", err)
			}
			return value, nil
		}
	}
	return raw, nil
}
