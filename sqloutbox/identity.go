package sqloutbox

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/omnibus-kafka/omnibus/internal/broker"
)

// tableIdentity distinguishes an outbox from an earlier table with the same name. Positions refer to ids, and a table that was
// recreated, or truncated with its ids, gives the same ids to other rows. So the relay saves the identity of the table that its
// positions belong to, and each statement that selects rows by their ids checks that the table is still {same}. If it is not,
// the relay starts again: it drops the positions, and all rows in the table get new ones.
type tableIdentity struct {
	// current is an expression for the identity of the current table. same is a condition that it is the saved one.
	current, same string
	// renamedQuery is a query for the saved table's new name, if it was renamed, and whether the outbox's view still shows that
	// table. It may be "".
	renamedQuery string
	// uniqueIDs is a condition that ids are not used again all the time. begin are the statements that give a table its identity.
	uniqueIDs string
	begin     []string
	// comparable is set if checksums distinguish a row from every later one with its id. Then positions outlast the identity.
	comparable bool
}

// postgresIdentity is the table's oid, and the files of its sequences. DROP, TRUNCATE … RESTART IDENTITY and ALTER SEQUENCE
// change it. VACUUM FULL and other statements that rewrite the table do not. Every role that may read the table may query it.
func postgresIdentity(bool) tableIdentity {
	const now = `(select {regclass}::oid || coalesce(
			string_agg(' ' || pg_relation_filenode(seqrelid), '' order by seqrelid), '')
		from pg_depend join pg_sequence on seqrelid = objid
		where classid = 'pg_class'::regclass and refclassid = 'pg_class'::regclass and refobjid = {regclass})`
	return tableIdentity{current: now, same: now + ` = {noted}`, uniqueIDs: `true`, renamedQuery: `select oid::regclass::text, exists (
			select 1 from pg_depend join pg_rewrite on pg_rewrite.oid = objid
			where classid = 'pg_rewrite'::regclass and ev_class = to_regclass({view}) and refobjid = pg_class.oid)
		from pg_class where oid = split_part({noted}, ' ', 1)::oid and oid <> {regclass}`}
}

// sqliteIdentity is the last id of the table. SQLite has nothing else that distinguishes the table from an earlier one. So the
// relay raises the last id to the current time in milliseconds. If ids start again, they are lower.
func sqliteIdentity(bool) tableIdentity {
	const now = `(select coalesce(max(seq), 0) from {sequences} where name = {name} collate nocase)`
	return tableIdentity{
		current: now, same: now + ` >= cast({noted} as integer)`,
		uniqueIDs: `exists (select 1 from {schema}
			where type = 'table' and name = {name} collate nocase and sql like '%autoincrement%')`,
		begin: []string{
			`insert into {sequences} (name, seq) select {name}, 0
				where not exists (select 1 from {sequences} where name = {name} collate nocase)`,
			`update {sequences} set seq = max(seq, ` + sqliteNow + `) where name = {name} collate nocase`,
		},
	}
}

// sqlFragments returns the phrases for a table with a saved identity, or for any table if that is "". The identity may use others.
func (i tableIdentity) sqlFragments(t Table, noted string, others []string) []string {
	schema, name := t.splitSchemaName()
	phrases := []string{
		"{regclass}", quoteLiteral(t.quotedName("")) + "::regclass", "{view}", quoteLiteral(t.quotedName("_rows")),
		"{name}", quoteLiteral(name), "{sequences}", Table(schema + "sqlite_sequence").quotedName(""),
		"{schema}", Table(schema + "sqlite_master").quotedName(""), "{noted}", quoteLiteral(noted),
	}
	names, same := strings.NewReplacer(slices.Concat(phrases, others)...), "true"
	if noted != "" {
		same = names.Replace(i.same)
	}
	comparable := same
	if i.comparable { // otherwise the loss of the identity would hide rows that are still there, and they would be sent again
		comparable = "true"
	}
	return append(phrases, "{identity}", names.Replace(i.current), "{same}", same, "{comparable}", comparable)
}

// quoteLiteral returns a string literal for a statement.
func quoteLiteral(text string) string { return "'" + strings.ReplaceAll(text, "'", "''") + "'" }

var (
	// errTableReplaced means that the ids with positions may belong to other rows.
	errTableReplaced = errors.New("the outbox was recreated, or its ids restarted")

	errReusedIDs = errors.New("the outbox reuses the ids of deleted rows: recreate it with `id integer primary key autoincrement`")
	errStaleView = errors.New("the view of the outbox refers to a table that was renamed: drop the view, and recreate it with omnibus relay init")
)

func (t *outboxTables) identity() tableIdentity { return t.dialect.identity(t.hasView) }

// withIdentity returns the lease for the rows of the outbox with a given identity.
func (l *lease) withIdentity(noted string) *lease {
	same := *l
	same.outboxTables = l.forDialect(l.dialect, l.hasView, noted)
	return &same
}

// checkIdentity checks whether the positions belong to the current table. If they do not, or if some were restored, it drops them.
func (q *queue) checkIdentity(ctx context.Context, before string, restored bool) error {
	noted, replaced := q.lease.withIdentity(before), false
	if before != "" {
		if err := noted.queryRow(ctx, q.lease.db, []any{&replaced}, `select not ({same})`); err != nil {
			return err
		}
		if !replaced && !restored {
			q.lease = noted
			return nil
		}
	}
	continued, err := restored, error(nil) // the ids still give the order of waiting and rejected rows
	if replaced && !restored {
		if continued, err = q.compareWithReplacedTable(ctx); err != nil {
			return err
		}
	}
	tx, err := q.lease.beginTx(ctx, q.lease.db)
	if err != nil {
		return err
	}
	defer tx.Rollback()
	// This statement comes first, so that no other relay takes over meanwhile.
	err = q.lease.lockState(ctx, tx)
	if err == nil && replaced {
		err = q.reportReplacedTable(ctx, tx, noted)
	}
	if err == nil && restored {
		q.log.Warn("the outbox has rows from another state than the relay's checkpoint, as after a partial restore: " +
			"sending all of its rows, including those that were sent before")
	}
	if err == nil && (restored || replaced && !q.lease.identity().comparable) {
		err = q.dropPositions(ctx, tx)
	}
	if err == nil && replaced && !continued {
		err = q.lease.renumberRejected(ctx, tx)
	}
	if err == nil {
		err = q.saveIdentity(ctx, tx)
	}
	if err != nil {
		return err
	}
	q.mu.saved = q.mu.next
	return tx.Commit()
}

// compareWithReplacedTable reports whether the table still has one of the oldest rows with a position, as after a dump was loaded. If
// positions outlast the identity, it revokes those of the rows that differ.
func (q *queue) compareWithReplacedTable(ctx context.Context) (continued bool, err error) {
	if q.hasPagesWithoutChecksums() {
		return false, nil
	}
	if q.lease.identity().comparable {
		if err := q.revokeChangedRows(ctx, q.lease.db, math.MaxUint64, func(to int32) bool { return to != absentPartition }); err != nil {
			return false, err
		}
	}
	n, err := q.countUnchanged(ctx, q.rowsFrom(0, pageMax))
	return n > 0, err
}

// reportReplacedTable logs that the outbox is not the saved one. It fails if the view still shows that.
func (q *queue) reportReplacedTable(ctx context.Context, tx querier, noted *lease) error {
	if q.lease.identity().comparable {
		q.log.Warn("the outbox was emptied or recreated, or its row -1 was deleted or changed: all new rows are sent; " +
			"if you copy rows from the old table, those that were sent and not yet deleted are sent twice")
		return nil
	}
	q.log.Warn("the outbox was recreated or restored from a dump, or its ids restarted: sending all of its rows, " +
		"including those that were sent before")
	renamed := q.lease.identity().renamedQuery
	if renamed == "" {
		return nil
	}
	name, shown := "", false
	switch err := tx.QueryRowContext(ctx, noted.expandSQL(renamed)).Scan(&name, &shown); {
	case err == nil && shown:
		return fmt.Errorf("%w (it refers to %s)", errStaleView, name)
	case err == nil:
		q.log.Warn("rows remaining in the old outbox are not sent: insert them into this one; "+
			"unless the relay was stopped first, some were sent already and are then sent twice", "earlier", name)
	case !errors.Is(err, sql.ErrNoRows):
		return err
	}
	return nil
}

// dropPositions drops all positions, so that all rows get new ones.
func (q *queue) dropPositions(ctx context.Context, tx querier) error {
	var pages []int64
	for _, p := range q.mu.pages {
		pages = append(pages, int64(p.first))
		q.mu.vanished.add(p.first, p.end(), len(p.rows))
	}
	if err := q.lease.deletePages(ctx, tx, pages); err != nil {
		return err
	}
	q.mu.pages, q.mu.known, q.mu.gaps = nil, make(idSet), make(map[broker.TopicPartition]sequenceGap)
	return nil
}

// saveIdentity saves the identity of the current table.
func (q *queue) saveIdentity(ctx context.Context, tx querier) error {
	lasting, now := false, ""
	query := q.lease.expandSQL(`select ` + q.lease.identity().uniqueIDs)
	if err := tx.QueryRowContext(ctx, query).Scan(&lasting); err != nil {
		return err
	}
	if !lasting {
		return errReusedIDs
	}
	for _, statement := range q.lease.identity().begin {
		if _, err := tx.ExecContext(ctx, q.lease.expandSQL(statement)); err != nil {
			return err
		}
	}
	if err := tx.QueryRowContext(ctx, q.lease.expandSQL(`select {identity}`)).Scan(&now); err != nil {
		return err
	}
	if now == "" { // only in MySQL
		var err error
		if now, err = q.lease.replaceCopiedMarker(ctx, tx); err != nil {
			return err
		}
	}
	q.lease = q.lease.withIdentity(now)
	_, err := q.writeCheckpoint(ctx, tx, q.mu.checkpoint)
	return err
}
