package sqloutbox

import (
	"bytes"
	"context"
	"fmt"
	"hash/crc32"
	"strconv"
	"strings"
)

// checksum identifies the contents of a row. Its upper half covers the topic and the key, its lower half the other columns. Of
// a view it does not cover value, headers and time, which may be different each time they are read, but the event's columns in its
// table. It is 0 for no row.
//
// Checksums are saved with the positions. If their definition changed, all rows would count as updated.
type checksum int64

// topicAndKeyHash returns the part that is equal for rows with the same topic and key.
func (c checksum) topicAndKeyHash() int32 { return int32(c >> 32) }

// postgresChecksum returns the expression for a checksum. These hash functions are stable, because partitioning depends on them.
// The one for arrays takes bytea, text and null alike.
func postgresChecksum(hasView bool) string {
	key, rest := `key`, `hashint8extended(coalesce(partition, -1)::bigint, 3)`
	if hasView {
		key = `record_send(row(key))` // a view may return json, which has no hash function
		rest += ` # {event}`
	} else {
		rest += ` # hash_array_extended(array[value], 4) # hashtextextended(coalesce(headers::text, '') collate "C", 5)
			# hash_array_extended(array[created_at], 6)`
	}
	key = `hashtextextended(coalesce(topic::text, '') collate "C", 1) # hash_array_extended(array[` + key + `], 2)`
	return `(((` + key + `) & -4294967296) | ((` + rest + `) & 4294967295) | 1)`
}

// mysqlChecksum returns the expression for a checksum. Columns are hashed one by one, because a concatenation that is larger than
// max_allowed_packet is null. The labels show which columns are null.
func mysqlChecksum(hasView bool) string {
	rest := `'p', "partition"`
	if hasView {
		rest += `, {event}`
	} else {
		rest += `, 'v', crc32(value), 'h', crc32(headers), 't', created_at`
	}
	return toMySQLQuotes(`cast(crc32(concat_ws(' ', crc32(topic), 'k', crc32("key"))) >> 1 << 32 | crc32(concat_ws(' ', ` + rest + `)) | 1 as signed)`)
}

// eventExpression returns the hash of the eventColumns for a row of a view. It tells the row from a later one with its id and key.
func (d *dialect) eventExpression(table string) string {
	if len(d.eventColumns) == 0 {
		return "0"
	}
	hash := `hashtextextended(concat_ws(' ', ` + strings.Join(d.eventColumns, ", ") + `) collate "C", 7)`
	if d.product == productMySQL {
		hash = `crc32(concat_ws(' ', crc32(` + strings.Join(d.eventColumns, `), '', crc32(`) + `)))`
	}
	// The inner query hides the table's own column id from the condition.
	return `coalesce((select omnibus_hash from (select ` + d.serial + ` as omnibus_serial, ` + hash + ` as omnibus_hash from ` + table + `) event
		where omnibus_serial = id limit 1), 0)`
}

// withEventColumns returns the dialect for a table with a view. A user who wrote the view may have other columns than Debezium's.
func (l *lease) withEventColumns(ctx context.Context) (*dialect, error) {
	const names = `('id', 'payload', 'type')`
	query := `select attname::text from pg_attribute where attrelid = {regclass} and attname in ` + names + `
		and has_column_privilege(attrelid, attnum, 'select') order by 1`
	var args []any
	if l.isMySQL() {
		query = `select lower(column_name) from information_schema.columns where ` + tableCondition + ` and column_name in ` + names + ` order by 1`
		args = l.schemaArgs("")
	}
	d, column := *l.dialect, ""
	d.eventColumns = nil
	err := l.queryInTx(ctx, l.db, func() error {
		d.eventColumns = append(d.eventColumns, column)
		return nil
	}, []any{&column}, query, args...)
	return &d, err
}

// sqliteChecksum returns the expression for the two halves of a row, with a space between them. SQLite has no hash function,
// so Scan computes the checksum.
func sqliteChecksum(bool) string {
	return `cast(hex(quote(topic) || quote(key)) || ' ' || quote(partition) || ' ' || quote(created_at) || quote(headers) ||
		typeof(value) || coalesce(value, '') as blob)`
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Scan implements sql.Scanner for the phrase {checksum}.
func (c *checksum) Scan(column any) error {
	switch column := column.(type) {
	case nil:
		*c = 0
	case int64:
		*c = checksum(column)
	case []byte:
		key, rest, halves := bytes.Cut(column, []byte(" "))
		if !halves { // some drivers of MySQL return numbers as text
			n, err := strconv.ParseInt(string(column), 10, 64)
			*c = checksum(n)
			return err
		}
		*c = checksum(crc32.Checksum(key, castagnoli))<<32 | checksum(crc32.Checksum(rest, castagnoli)) | 1
	default:
		return fmt.Errorf("the driver returned a checksum of type %T: want int64 or []byte", column)
	}
	return nil
}

// checksums returns the current checksums of those rows that the table has, by id.
func (l *lease) checksums(ctx context.Context, on querier, rows []outboxRowRef) (map[int64]checksum, error) {
	sums := make(map[int64]checksum)
	var id int64
	var sum checksum
	listed := `id {listed}`
	if l.isMySQL() {
		listed = idRangesCondition(rows)
	}
	err := l.query(ctx, on, func() error {
		if _, repeated := sums[id]; repeated {
			return l.repeatedIDError(id)
		}
		sums[id] = sum
		return nil
	}, []any{&id, &sum}, `select id, {checksum} from {rows} where `+listed+` and {comparable}`, l.idListArgument(rows))
	return sums, err
}

// withCurrentChecksums returns rows with the checksums that they have now.
func (l *lease) withCurrentChecksums(ctx context.Context, on connection, rows []outboxRowRef) (now []outboxRowRef, err error) {
	err = l.withTx(ctx, on, func(on querier) error {
		sums, err := l.checksums(ctx, on, rows)
		for _, r := range rows {
			now = append(now, outboxRowRef{r.position, r.id, sums[r.id]})
		}
		return err
	})
	return now, err
}

// changedRows returns the rows that are different or missing, with the checksums that they have now.
func (l *lease) changedRows(ctx context.Context, on connection, rows []outboxRowRef) (changed []outboxRowRef, err error) {
	if len(rows) == 0 {
		return nil, nil
	}
	now, err := l.withCurrentChecksums(ctx, on, rows)
	if err != nil {
		return nil, err
	}
	for i := range now {
		if now[i] != rows[i] {
			changed = append(changed, now[i])
		}
	}
	return changed, nil
}

// idListArgument returns the ids of rows as an argument for {listed}.
func (l *lease) idListArgument(rows []outboxRowRef) string {
	ids := make([]int64, len(rows))
	for i, r := range rows {
		ids[i] = r.id
	}
	return l.dialect.formatArray(ids)
}
