package sqloutbox

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// This file makes mysql a backfillDialect.

func (mysql) backfillStatements() (create, keepExisting string) {
	return backfillTable + mysqlOptions, `on duplicate key update id = id`
}

func (mysql) describeSource(ctx context.Context, l *lease, table Table) (*backfillSource, error) {
	quoted := table.MySQL().quotedName("")
	s := &backfillSource{from: quoted + ` force index (primary)`}
	var engine string
	found, err := l.findRow(ctx, l.db, []any{&s.name, &engine, &s.estimatedRows}, `select
		concat(if(table_schema = {database}, '', concat(table_schema, '.')), table_name),
		coalesce(engine, 'InnoDB'), coalesce(table_rows, 0) from information_schema.tables where `+tableCondition, table.schemaArgs("")...)
	if !found {
		return s, err
	}
	if engine != "InnoDB" {
		return nil, fmt.Errorf("%w: %s has the engine %s, which locks no rows: want InnoDB", ErrBackfillSource, s.name, engine)
	}

	var c sourceColumn
	var invisible bool
	var members []string
	err = l.query(ctx, l.db, func() error {
		c.quoted = quoted + "." + quoteMySQL(c.name)
		s.columns = append(s.columns, c)
		if !invisible {
			members = append(members, fmt.Sprintf(`_utf8mb4 x'%x', %s`, c.name, mysqlJSONValue(c)))
		}
		return nil
	}, []any{&c.name, &c.dataType, &c.charset, &c.zerofill, &invisible, &c.primaryPlace},
		`select column_name, data_type, coalesce(character_set_name, ''), column_type like '%zerofill', lower(extra) like '%invisible%', coalesce((
			select seq_in_index from information_schema.statistics s
			where `+tableCondition+` and index_name = 'PRIMARY' and s.column_name = c.column_name), 0)
		from information_schema.columns c where `+tableCondition+` order by ordinal_position`, table.schemaArgs("")...)
	s.json = `json_object(` + strings.Join(members, ", ") + `)`
	return s, err
}

var (
	mysqlByteTypes     = []string{"binary", "varbinary", "tinyblob", "blob", "mediumblob", "longblob"}
	mysqlGeometryTypes = []string{
		"geometry", "point", "linestring", "polygon", "multipoint", "multilinestring", "multipolygon", "geometrycollection", "geomcollection",
	}
	// mysqlNumberTypes are sorted by their value as a number.
	mysqlNumberTypes = []string{"tinyint", "smallint", "mediumint", "int", "bigint", "decimal", "float", "double", "year", "bit", "enum", "set"}
)

// mysqlJSONValue returns the expression for a column in a JSON object. MariaDB would put bytes and leading zeros there as they are.
func mysqlJSONValue(c sourceColumn) string {
	switch {
	case slices.Contains(mysqlByteTypes, c.dataType): // as Postgres writes them; an Avro schema would take base64 for the bytes themselves
		return `convert(concat(char(92), 'x', lower(hex(` + c.quoted + `))) using utf8mb4)`
	case slices.Contains(mysqlGeometryTypes, c.dataType):
		return `convert(st_astext(` + c.quoted + `) using utf8mb4)`
	case c.dataType == "bit", c.dataType == "year", c.zerofill:
		return c.quoted + ` + 0`
	case c.dataType == "time": // MySQL would drop the whole days of a duration
		return `convert(` + c.quoted + ` using utf8mb4)`
	case c.charset != "" && c.charset != "utf8mb4":
		return `convert(` + c.quoted + ` using utf8mb4)`
	}
	return c.quoted
}

func (d mysql) lockedKeyHash(ctx context.Context, l *lease, k lockedKey, columns []eventColumn) (string, error) {
	if locks, _, err := d.locksKeys(ctx, l, l.db); err != nil || !locks {
		return "", err
	}

	// The trigger hashes the bytes that the outbox stores, which need not be those of the source.
	contentOf := func(name string) string {
		i := slices.IndexFunc(columns, func(c eventColumn) bool { return strings.EqualFold(c.name, name) })
		switch {
		case i < 0:
			return "null"
		case columns[i].charset == "":
			return columns[i].expression
		}
		return `convert(` + columns[i].expression + ` using ` + columns[i].charset + `)`
	}
	return `if(` + contentOf(k.key) + ` is null, null, hex(` + k.hash(contentOf) + `))`, nil
}

// lockKeys first tries the rows that exist, because an insert cannot be told not to wait.
func (mysql) lockKeys(ctx context.Context, l *lease, tx querier, hashes []string, wait bool) error {
	if len(hashes) == 0 {
		return nil
	}
	if !wait {
		try := `select count(*) from ` + mysqlEachKey(hashes) + ` for update nowait`
		if err := l.execEach(ctx, tx, try); err != nil {
			return err
		}
	}

	rows := make([]string, len(hashes))
	for i, hash := range hashes {
		rows[i] = `(x'` + hash + `', ` + mysqlMinute + `)`
	}
	return l.execEach(ctx, tx, `insert into {_keys} (hash, used) values `+strings.Join(rows, ", ")+mysqlKeepKey)
}

func (mysql) quoteName(name string) string { return quoteMySQL(name) }

// positionText returns a number, or else hexadecimal bytes. So a literal does not depend on the session's character set or sql_mode.
func (mysql) positionText(c sourceColumn) string {
	switch {
	case slices.Contains(mysqlNumberTypes, c.dataType):
		return `cast(` + c.quoted + ` + 0 as char)`
	case slices.Contains(mysqlByteTypes, c.dataType):
		return `hex(` + c.quoted + `)`
	}
	return `hex(convert(` + c.quoted + ` using utf8mb4))`
}

// mysqlNotInNumber matches what no result of positionText has. A damaged position must not become SQL.
var mysqlNotInNumber = regexp.MustCompile(`[^-.0-9A-Fe]`)

// mysqlPositionLiteral is the reverse of positionText.
func mysqlPositionLiteral(c sourceColumn, text string) string {
	text = mysqlNotInNumber.ReplaceAllString(text, "?")
	switch {
	case slices.Contains(mysqlNumberTypes, c.dataType):
		return text
	case slices.Contains(mysqlByteTypes, c.dataType):
		return `x'` + text + `'`
	}
	return `_utf8mb4 x'` + text + `'`
}

// compareKey spells the comparison out, because MySQL reads the whole index for one of rows.
func (mysql) compareKey(primary []sourceColumn, operator string, position []string) (condition string) {
	for i, c := range slices.Backward(primary) {
		literal := mysqlPositionLiteral(c, position[i])
		switch {
		case condition == "":
			condition = fmt.Sprintf(`%s %s %s`, c.quoted, operator, literal)
		case operator == "=":
			condition = fmt.Sprintf(`%s = %s and %s`, c.quoted, literal, condition)
		default:
			condition = fmt.Sprintf(`(%s %s %s or %[1]s = %[3]s and %s)`, c.quoted, strings.TrimSuffix(operator, "="), literal, condition)
		}
	}
	return condition
}

// convert leaves text to the server, which converts it to the column's character set.
func (mysql) convert(expression string, to tableColumn) string {
	if !to.binary {
		return expression
	}
	return fmt.Sprintf(`if(charset(concat(%s)) = 'binary', cast(%[1]s as binary), cast(convert(%[1]s using utf8mb4) as binary))`, expression)
}

func (mysql) newEventID(to tableColumn) string {
	if to.binary {
		return `unhex(replace(uuid(), '-', ''))`
	}
	return `uuid()`
}

func (d mysql) selectEvents(s *backfillSource, columns []eventColumn, from string) string {
	var contents []string
	for _, c := range columns {
		contents = append(contents, c.content(d, s.key, s.value))
	}
	return `select ` + strings.Join(contents, ", ") + from
}

// shareLock has a comment for each product, which the other skips.
func (mysql) shareLock(wait bool) string {
	const lock = ` /*M! lock in share mode */ /*!80001 for share */`
	if wait {
		return lock
	}
	return lock + ` nowait`
}

// withBatchTx is strict, so that a value that is cut or lost is an error.
func (mysql) withBatchTx(ctx context.Context, l *lease, s *backfillSource, f func(tx querier) error) error {
	settings := []sessionSetting{
		{"innodb_lock_wait_timeout", "1"},
		{"sql_mode", `concat_ws(',', nullif(@@session.sql_mode, ''), 'STRICT_ALL_TABLES')`},
	}
	if slices.ContainsFunc(s.primary, func(c sourceColumn) bool { return c.dataType == "timestamp" }) { // a local time can be ambiguous
		settings = append(settings, sessionSetting{"time_zone", `'+00:00'`})
	}
	return withSessionSettings(ctx, l, settings, f)
}
