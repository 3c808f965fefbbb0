package sqloutbox

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
)

// Users may replace the view of an outbox. It must return each row of the table once.

// errRepeatedID means that an id does not identify a row. Only one of its rows would be sent before all are deleted.
var errRepeatedID = errors.New("the outbox has several rows with one id")

func (t *outboxTables) repeatedIDError(id int64) error {
	return fmt.Errorf("%w (id %d of %s): a view must return one row for each event, so insert a row for each topic; give a copied row a new id",
		errRepeatedID, id, t.Table)
}

// omittedRowWarning returns a warning if the view lacks the oldest row of its table. A row that it omits soon is the oldest.
func (l *lease) omittedRowWarning(ctx context.Context, on connection) (string, error) {
	if !l.hasView {
		return "", nil
	}
	var id int64
	err := l.queryRow(ctx, on, []any{&id}, `select oldest from (select min(`+l.dialect.serial+`) as oldest from {table} where {table has event}) o
		where oldest is not null and not exists (select 1 from {rows} where id = oldest)`)
	if errors.Is(err, sql.ErrNoRows) {
		return "", nil
	}
	if err != nil {
		return "", err
	}
	return l.describeOmittedRow(id), nil
}

func (t *outboxTables) describeOmittedRow(id int64) string {
	return fmt.Sprintf("the view omits row %d of %s, so later rows of its key are sent before it: correct the view, also if it still reads a renamed table, "+
		"or delete the row", id, t.Table)
}

// reportOmittedInHoles warns of a committed row that a search of MySQL has passed because the view omits it. If it appears later, it
// looks like a late commit.
func (p *positionAssigner) reportOmittedInHoles(ctx context.Context, holes idHoles) error {
	if !p.lease.hasView || len(holes) == 0 {
		return nil
	}
	var id int64
	err := p.lease.queryRow(ctx, p.lease.pinnedConnection(), []any{&id}, `select coalesce(max(id), 0) from (select {serial} as id from {table}) t
		where (`+holes.sqlCondition()+`) and {is event} and (select 1 from {rows} v where v.id = t.id limit 1) is null`)
	if id != 0 && id != p.lastOmitted {
		p.lastOmitted = id
		p.log.Warn("rows may be sent out of order", "error", p.lease.describeOmittedRow(id))
	}
	return err
}

// errWrongView means that the view returns other data than the events of the outbox, which would be deleted unsent.
var errWrongView = errors.New("the view does not return the events of the outbox")

// checkView returns errWrongView unless a row that the view has just returned may be sent.
func (q *queue) checkView(ctx context.Context, row outboxRowRef) error {
	switch {
	case q.lease.hasView && q.lease.isPostgres():
		return q.lease.checkViewColumns(ctx)
	case q.lease.hasView && q.lease.isMySQL() && !q.viewChecked.Load():
		proven, err := q.lease.checkViewTable(ctx, row)
		q.viewChecked.Store(proven)
		return err
	}
	return nil
}

// checkViewColumns finds a column of Debezium's that was renamed and added again. A view of Postgres keeps reading the old one. The
// new one follows all that the view reads. omnibus_id follows the four original ones, unless the user has defined the table.
func (l *lease) checkViewColumns(ctx context.Context) error {
	added, others := "", ""
	err := l.queryRow(ctx, l.db, []any{&added, &others}, `with columns as (
			select attnum, attname::text, attname in ('id', 'aggregatetype', 'aggregateid', 'payload') as of_event, attnum in (
				select refobjsubid from pg_rewrite r join pg_depend on classid = 'pg_rewrite'::regclass and objid = r.oid
				where ev_class = to_regclass({view}) and refclassid = 'pg_class'::regclass and refobjid = {regclass}) as is_read
			from pg_attribute where attrelid = {regclass} and attnum > 0)
		select added.attname, string_agg(other.attname, ', ' order by other.attnum) from columns added, columns other
		where added.of_event and added.attnum > all (select attnum from columns where is_read)
			and other.is_read and not other.of_event and other.attname not in ('omnibus_id', 'type')
			and (select attnum > 4 from columns where attname = 'omnibus_id')
		group by 1 order by 1 limit 1`)
	if errors.Is(err, sql.ErrNoRows) {
		return nil
	}
	if err != nil {
		return err
	}
	return fmt.Errorf("%w: it reads %s of %s, and not the newer column %s: fill that column in the rows that wait, drop the view %[3]s_rows, "+
		"and recreate it (omnibus relay init creates the default one)", errWrongView, others, l.Table, added)
}

// checkViewTable checks that a view of MySQL reads the table from which the relay deletes. Its definition needs a further right, so this
// deletes a row, looks for it in the view, and rolls back. proven is false if another session has deleted the row.
func (l *lease) checkViewTable(ctx context.Context, row outboxRowRef) (proven bool, err error) {
	tx, err := l.beginTx(ctx, l.db)
	if err != nil {
		return false, err
	}
	defer tx.Rollback()
	rows := []outboxRowRef{row}
	deleted, err := l.execRowsAffected(ctx, tx, `delete t from {each listed} {table} {by id}`, l.idListArgument(rows))
	if err != nil {
		return false, err
	}
	left, err := l.checksums(ctx, tx, rows)
	if len(left) > 0 {
		err = fmt.Errorf("%w: its row %d is from another table than %s, as after a dump was loaded into another database: correct the view %[3]s_rows",
			errWrongView, row.id, l.Table)
	}
	return deleted > 0 && err == nil, err
}
