package sqloutbox

import (
	"cmp"
	"context"
	"crypto/sha256"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// mysql is the dialect of a table of records in MySQL or MariaDB. Their reserved words are in double quotes in statements.
type mysql struct {
	standard
	serial serialColumn
	resets []string // assignments for the beginning and the end of each transaction
}

func (d mysql) phrases(t Table) []string {
	column := quoteMySQL(d.serial.column)
	lock := fmt.Sprintf("'omnibus %x'", sha256.Sum224([]byte(strings.ToLower(d.serial.table)))) // at most 64 characters
	const timeline = "concat('server_id ', @@server_id)"
	return slices.Concat([]string{
		`"`, "`",
		"{serial}", column,
		"{checksum}", mysqlChecksum(`'v', crc32(value), 'h', crc32(headers), 't', created_at`),
		"{as integer}", "as signed",
		"{as text}", "as char",
		"{as numbers}", "as char",
		"{as bytes}", "as binary",
		"{exactly}", "binary ", // most collations ignore case, or spaces at the end
		"{sent key}", mysqlSentBytes("r.key"),
		"{sent value}", mysqlSentBytes("r.value"),
		"{now}", mysqlNow,
		"{never}", "0",
		"{heard}", "beat_at > " + mysqlNow + " - 4000",
		"{created}", "coalesce(created_at, " + mysqlNow + ")",
		// Text may have fewer bytes in UTF-8 than in its column.
		"{row size}", "coalesce(char_length(`key`), 0) + coalesce(char_length(value), 0) + coalesce(char_length(headers), 0) div 6",
		"{listed}", "in ($*1)",
		"{also listed}", "in ($*2)",
		// Statements that lock rows look up each id. With a list they may scan, and wait for rows that are not committed. MySQL
		// rejects "for update" with a json_table outside a subquery.
		"{each listed}", "(select id from json_table('[$*1]', '$[*]' columns (id bigint path '$')) ids) listed straight_join",
		"{by id}", "t force index (" + quoteMySQL(d.serial.index) + ") on t." + column + " = listed.id",
		"{locked}", "for update",
		"{lock}", "coalesce(get_lock(" + lock + ", 0), 0), connection_id()",
		"{unlock}", "release_lock(" + lock + ")",
		"{timeline}", timeline,
		"{elsewhere}", "coalesce(json_unquote(json_extract(marks, '$.timeline')) not in ('', " + timeline + "), false)",
		"{touch}", ", updates = updates + 1", // MySQL does not count a row that an update leaves as it is
		"{is event}", "id <> -1",
		"{table has event}", column + " <> -1",
		"{error with note}", "concat(error, '" + overtakenNote + "')",
	}, mysqlOrderPhrases(t), standardPhrases(t.MySQL().quotedName))
}

// mysqlChecksum returns the expression for a checksum, given the hashes of the contents. Columns are hashed one by one, because a
// concatenation that is larger than max_allowed_packet is null. The labels show which columns are null.
func mysqlChecksum(contents string) string {
	return "cast(crc32(concat_ws(' ', crc32(topic), 'k', crc32(`key`))) >> 1 << 32 | crc32(concat_ws(' ', 'p', `partition`, " + contents + ")) | 1 as signed)"
}

// mysqlSentBytes returns the expression for a column as Kafka gets it: text is in UTF-8. Text that already is stays unconverted,
// because a function returns null above max_allowed_packet. Without the cast, MariaDB rejects a column in UTF-16.
func mysqlSentBytes(column string) string {
	return fmt.Sprintf(`if(charset(%s) in ('binary', 'utf8mb4'), %[1]s, cast(convert(%[1]s using utf8mb4) as binary))`, column)
}

// mysqlNow is the time in milliseconds. unix_timestamp(now()) is ambiguous when daylight saving time ends.
const mysqlNow = "(timestampdiff(microsecond, '1970-01-01 00:00:00', utc_timestamp(3)) div 1000)"

// mysqlDeleteListed deletes rows from the table by their ids, also if the outbox has a view.
const mysqlDeleteListed = `delete t from {each listed} {table} {by id}`

// quoteMySQL returns a quoted identifier.
func quoteMySQL(name string) string { return "`" + strings.ReplaceAll(name, "`", "``") + "`" }

func (mysql) idCondition(rows []rowRef) string { return idRangesCondition(rows) }

// runGapMax is the largest distance between two ids of one run. Passing that many rows costs about as much as another range.
const runGapMax = 32

// idRangesCondition returns the condition that a row has the id of one of rows. A few ranges take a fraction of the time of a list, so the
// list only filters, and only if the ranges have other ids too.
func idRangesCondition(rows []rowRef) string {
	if len(rows) == 0 {
		return "false"
	}
	ids := idsOf(rows)
	slices.Sort(ids)
	var runs []string
	first, exact := ids[0], true
	for i, id := range ids {
		if i+1 < len(ids) && uint64(ids[i+1]-id) <= runGapMax {
			exact = exact && ids[i+1] == id+1
			continue
		}
		if runs = append(runs, fmt.Sprintf("id between %d and %d", first, id)); i+1 < len(ids) {
			first = ids[i+1]
		}
	}
	condition := "(" + strings.Join(runs, " or ") + ")"
	if !exact {
		condition += " and id + 0 in " + formatNumbers(ids, "()")
	}
	return condition
}

func (mysql) remainingHoles(p *positionAssigner, visible []rowRef, outOfOrder bool, now time.Time) idHoles {
	if len(visible) == 0 {
		return p.holes
	}
	before, seen := p.holes, p.seen
	if outOfOrder {
		before, seen = nil, noID
	}
	if last := max(visible[len(visible)-1].id, p.seen); last > seen {
		before = append(slices.Clip(before), idHole{seen + 1, last, now.Sub(p.started).Truncate(holePeriod)})
	}
	return before.without(visible)
}

// limitToReadSize returns the first of the wanted rows, until they have readBytesMax. Other databases apply that limit as they read. MySQL
// would copy all values to a temporary table for that.
func (mysql) limitToReadSize(ctx context.Context, l *lease, wanted []rowRef) (_ []rowRef, bytes int64, err error) {
	sizes := make(map[int64]int64, len(wanted))
	var id, size int64
	err = l.query(ctx, l.db, func() error {
		sizes[id] = size
		return nil
	}, []any{&id, &size}, `select id, coalesce(length("key"), 0) + coalesce(length(value), 0) + coalesce(length(headers), 0)
		from {rows} where `+idRangesCondition(wanted))
	for i, r := range wanted {
		if bytes += sizes[r.id]; bytes >= readBytesMax {
			return wanted[:i+1], bytes, err
		}
	}
	return wanted, bytes, err
}

// readRows sorts the rows itself, because large rows do not fit into MySQL's sort buffer.
func (d mysql) readRows(ctx context.Context, l *lease, wanted []rowRef, most int64, each func(*storedRow)) (n int, err error) {
	wanted, bytes, err := d.limitToReadSize(ctx, l, wanted)
	if err != nil {
		return 0, err
	}
	columns := storedColumns
	if bytes > most { // the condition would cost each row time
		columns = boundedColumns("{row size}", most)
	}
	var s storedRow
	rows, byID := make([]storedRow, 0, len(wanted)), make(map[int64]int, len(wanted))
	err = l.withTx(ctx, l.db, func(tx querier) error {
		err := l.query(ctx, tx, func() error {
			if _, repeated := byID[s.n]; repeated {
				return l.repeatedIDError(s.n)
			}
			byID[s.n], rows = len(rows), append(rows, s)
			return nil
		}, s.columns(), `select id, `+columns+` from {rows} where {comparable} and `+idRangesCondition(wanted))
		if err != nil {
			return err
		}
		return d.checkWarnings(ctx, l, tx)
	})
	if err != nil {
		return 0, err
	}
	for n, r := range wanted {
		if i, there := byID[r.id]; there {
			s = rows[i]
			s.n = int64(n + 1)
			each(&s)
		}
	}
	return len(wanted), nil
}

// harmlessWarnings are the codes of warnings about deprecated syntax, and about the plan of a query.
var harmlessWarnings = []int{1287, 1681, 1739, 3170, 3719, 3720, 3778}

// checkWarnings returns an error if the last statement may have changed a value. Where a function of a view fails, or a text exceeds a
// limit of the server, MySQL returns null or a part, and only warns.
func (mysql) checkWarnings(ctx context.Context, l *lease, tx querier) error {
	remedies := map[int]string{1260: "raise group_concat_max_len", 1301: "raise max_allowed_packet"}
	level, code, message := "", 0, ""
	return l.query(ctx, tx, func() error {
		if level == "Note" || slices.Contains(harmlessWarnings, code) {
			return nil
		}
		return fmt.Errorf("%w: it cannot return a row completely (%s): %s, or delete the row",
			errUnsupported, message, cmp.Or(remedies[code], "correct the row or the view"))
	}, []any{&level, &code, &message}, `show warnings`)
}

// deleteUnchanged locks the rows in the table, because a view takes no index hint.
func (mysql) deleteUnchanged(ctx context.Context, l *lease, tx querier, rows []rowRef) (deleted int, err error) {
	if _, err := l.exec(ctx, tx, `select count(*) from {each listed} {table} {by id} for update`, l.idListArgument(rows)); err != nil {
		return 0, err
	}
	if rows, err = l.filterUnchanged(ctx, tx, rows); err != nil {
		return 0, err
	}
	return l.exec(ctx, tx, mysqlDeleteListed, l.idListArgument(rows))
}

// deleteCountIsReliable is true, because triggers can only fail.
func (mysql) deleteCountIsReliable(context.Context, *lease, querier) (bool, error) { return true, nil }

func (d mysql) insertRejected(ctx context.Context, l *lease, tx querier, insert string, args []any) ([]int64, error) {
	const listed = `select id from {_refused} where id {listed}`
	before, err := queryColumn[int64](ctx, l, tx, listed, args[0])
	if err != nil {
		return nil, err
	}
	if _, err := l.exec(ctx, tx, insert, args...); err != nil {
		return nil, err
	}
	if err := d.checkWarnings(ctx, l, tx); err != nil {
		return nil, err
	}
	after, err := queryColumn[int64](ctx, l, tx, listed, args[0])
	return slices.DeleteFunc(after, newIDSet(before).has), err
}

// mysqlOptions end each table's definition. Topics that differ in case are different.
const mysqlOptions = ` engine = InnoDB, character set utf8mb4, collate utf8mb4_bin`

// mysqlRecordTable is the outbox of LayoutRecord. The type json would not keep the order of headers.
const mysqlRecordTable = `create table if not exists {table} (
  id          bigint not null auto_increment primary key,
  topic       varchar(255) not null,
  "key"       longblob,
  value       longblob,
  headers     longtext,
  "partition" integer,
  created_at  bigint not null default {now}
)` + mysqlOptions

// mysqlRelayTables are like relayTables. The row of {_relay} comes last, because a relay starts once it is there.
var mysqlRelayTables = []string{backfillTable + mysqlOptions, `create table if not exists {_order} (
  first   bigint primary key,
  "rows"  longtext not null,
  updates bigint not null default 0
)` + mysqlOptions, `create table if not exists {_refused} (
  id          bigint primary key,
  topic       text not null,
  "key"       longblob,
  value       longblob,
  headers     longtext,
  "partition" integer,
  created_at  bigint not null,
  error       longtext not null,
  refused_at  bigint not null default {now}
)` + mysqlOptions, `create table if not exists {_relay} (
  one        integer primary key check (one = 1),
  version    integer not null,
  has_view   boolean not null,
  generation bigint not null default 0,
  beat       bigint not null default 0,
  beat_at    bigint not null default 0,
  relay      text not null,
  trouble    longtext not null,
  rate       bigint not null default 0,
  next       bigint not null default 1,
  marks      longtext,
  updates    bigint not null default 0
)` + mysqlOptions, `insert into {_relay} (one, version, has_view, relay, trouble) values (1, 2, {has_view}, '', '')
  on duplicate key update one = one`,
}

func (d mysql) schema(t Table, order Order) string {
	d.serial.column = "id"
	return t.replacer(d, "").Replace(mysqlScript(mysqlRecordTable) + mysqlScript(mysqlRelayTables...) + mysqlOrderScript(recordKey, order))
}

func (d mysql) create(ctx context.Context, l *lease, order Order) error {
	if err := l.execEach(ctx, l.db, append([]string{mysqlRecordTable}, mysqlRelayTables...)...); err != nil {
		return err
	}
	if err := d.saveCreated(ctx, l); err != nil {
		return err
	}

	if err := d.loadTable(ctx, l); err != nil {
		return err
	}
	hasView, err := queryValue[bool](ctx, l, l.db, `select has_view from {_relay}`)
	if err != nil {
		return err
	}
	if !hasView {
		return d.applyOrder(ctx, l, recordKey, order)
	}

	settings, err := loadDebezium(ctx, l)
	if err != nil {
		return err
	}
	return d.applyOrder(ctx, l, settings.lockedKey(), order)
}

// saveCreated saves the creation times of new tables, because a dump may be made before the first relay starts.
func (mysql) saveCreated(ctx context.Context, l *lease) error {
	created, err := queryValue[string](ctx, l, l.db, `select `+mysqlCreated, l.createdArgs()...)
	if err == nil {
		_, err = l.exec(ctx, l.db, `update {_relay} set marks = json_object('created', $1) where marks is null`, created)
	}
	return err
}

// serialColumn is the auto_increment column of an outbox.
type serialColumn struct {
	table         string // with its database
	column, index string
}

// tableCondition is the condition for a table in information_schema, with the arguments of Table.schemaArgs.
const tableCondition = `table_schema = coalesce(nullif($1, ''), database()) and table_name = $2`

func (t Table) schemaArgs(ending string) []any {
	schema, name := t.splitSchemaName()
	return []any{strings.TrimSuffix(schema, "."), name + ending}
}

func (d mysql) loadTable(ctx context.Context, l *lease) (err error) {
	if d.serial, err = d.findSerialColumn(ctx, l); err == nil && d.serial.column == "" {
		return noSerialError(l.Table)
	}
	l.setDialect(d)
	return err
}

// findSerialColumn finds the auto_increment column of the outbox. It returns the zero value if there is none.
func (mysql) findSerialColumn(ctx context.Context, l *lease) (s serialColumn, err error) {
	err = l.withTx(ctx, l.db, func(tx querier) error {
		// information_schema does not say whether a table or a right is missing.
		if _, err := l.exec(ctx, tx, `select 1 from {table} limit 0`); err != nil {
			return err
		}
		columnType := ""
		err := l.queryRow(ctx, tx, []any{&s.table, &s.column, &columnType}, `select concat(table_schema, '.', table_name), column_name, column_type
			from information_schema.columns where `+tableCondition+` and extra like '%auto_increment%'`, l.schemaArgs("")...)
		if err != nil {
			return err
		}
		if strings.Contains(columnType, "unsigned") {
			return fmt.Errorf("%w: the column %s of the outbox is unsigned, and the relay needs a row with -1: execute "+
				"`alter table %s modify %[2]s bigint not null auto_increment`, or replace a generated my_row_id by another primary key", errUnsupported, s.column, s.table)
		}
		return l.queryRow(ctx, tx, []any{&s.index}, `select index_name from information_schema.statistics
			where `+tableCondition+` and column_name = $3 and seq_in_index = 1 order by non_unique limit 1`, append(l.schemaArgs(""), s.column)...)
	})
	if errors.Is(err, sql.ErrNoRows) {
		return serialColumn{}, nil
	}
	return s, err
}

var errNoSerial = errors.New("the outbox has no auto_increment column that is the first column of an index")

func noSerialError(t Table) error {
	return fmt.Errorf("%w: %w (%s): run omnibus relay init; if a migration has changed that column, make it `bigint not null auto_increment` again",
		errUnsupported, errNoSerial, t)
}

func (mysql) identity() tableIdentity {
	i := mysqlMarker{"topic", "value"}.identity()
	i.comparable = true
	return i
}

// mysqlMarker is a row with the id -1, which TRUNCATE and DROP remove. It has the identity of the outbox, because MySQL has no id of a
// table that every account may read.
type mysqlMarker struct {
	// token is the column for the identity. That is not a valid topic, so that a copy of the row with another id is rejected.
	token string
	text  string // the column for markerText
}

const markerText = "omnibus relay needs this row, and does not send it"

// identity is the marker's token.
func (m mysqlMarker) identity() tableIdentity {
	now := `(select coalesce(max(hex(` + quote(m.token) + `)), '') from {table} where {serial} = -1)`
	return tableIdentity{current: now, same: now + ` = {noted}`, establish: m.establish}
}

// establish inserts the marker if it is missing. If the rows were copied from another table, the old marker has got another id, and its
// other unique columns conflict with those of the new one. So it is deleted.
func (m mysqlMarker) establish(ctx context.Context, l *lease, tx querier) error {
	if there, _, err := m.insert(ctx, l, tx); err != nil || there {
		return err
	}
	copies, err := queryColumn[int64](ctx, l, tx, `select {serial} from {table}
		where `+quote(m.token)+` like '________ ____ ____ ____ ____________' and cast(`+quote(m.text)+` as char) = json_quote('`+markerText+`')`)
	if err != nil {
		return err
	}
	if _, err := l.exec(ctx, tx, mysqlDeleteListed, l.dialect.formatArray(copies)); err != nil {
		return err
	}
	switch there, reasons, err := m.insert(ctx, l, tx); {
	case err != nil || there:
		return err
	case len(reasons) == 0:
		return fmt.Errorf("%w: %s rejects the row with the id -1, which the relay needs: make its column %s a text of at least 36 characters",
			errUnsupported, l.Table, m.token)
	default:
		return fmt.Errorf("%w: %s rejects the row with the id -1, which the relay needs (%s): change that constraint or trigger, or delete the conflicting row",
			errUnsupported, l.Table, strings.Join(reasons, "; "))
	}
}

// insert reports whether the table has the marker afterwards, and MySQL's reasons if not. It uses "ignore", so that further columns of
// Debezium's layout need no defaults.
func (m mysqlMarker) insert(ctx context.Context, l *lease, tx querier) (there bool, reasons []string, err error) {
	_, err = l.exec(ctx, tx, `insert ignore into {table} ({serial}, `+quote(m.token)+`, `+quote(m.text)+`)
		select -1, replace(uuid(), '-', ' '), json_quote('`+markerText+`') from dual where not exists (select 1 from {table} where {serial} = -1)`)
	if err != nil {
		return false, nil, err
	}
	code, reason := 0, ""
	err = l.query(ctx, tx, func() error {
		if noDefault := 1364; code != noDefault {
			reasons = append(reasons, reason)
		}
		return nil
	}, []any{new(string), &code, &reason}, `show warnings`)
	if err == nil {
		there, err = queryValue[bool](ctx, l, tx, `select {identity} <> ''`)
	}
	return there, reasons, err
}
