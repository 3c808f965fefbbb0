package sqloutbox

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"

	"github.com/omnibus-kafka/omnibus/internal/broker"
)

// identity distinguishes an outbox from an earlier table with the same name. Positions refer to ids, and a table that was
// recreated, or truncated with its ids, gives the same ids to other rows. So the relay saves the identity of the table that its
// positions belong to, and each statement that selects rows by their ids checks that the table is still {same}. If it is not,
// the relay starts again: it drops the positions, and all rows in the table get new ones.
type identity struct {
	// now is an expression for the identity of the current table. same is a condition that it is the saved one.
	now, same string
	// renamed is a query for the saved table's new name, if it was renamed, and whether the outbox's view still shows that
	// table. It may be "".
	renamed string
	// lasting is a condition that ids are not used again all the time. begin are the statements that give a table its identity.
	lasting string
	begin   []string
}

// postgresIdentity is the table's oid, and the files of its sequences. DROP, TRUNCATE … RESTART IDENTITY and ALTER SEQUENCE
// change it. VACUUM FULL and other statements that rewrite the table do not. Every role that may read the table may query it.
func postgresIdentity() identity {
	const now = `(select {regclass}::oid || coalesce(
			string_agg(' ' || pg_relation_filenode(seqrelid), '' order by seqrelid), '')
		from pg_depend join pg_sequence on seqrelid = objid
		where classid = 'pg_class'::regclass and refclassid = 'pg_class'::regclass and refobjid = {regclass})`
	return identity{now: now, same: now + ` = {noted}`, lasting: `true`, renamed: `select oid::regclass::text, exists (
			select 1 from pg_depend join pg_rewrite on pg_rewrite.oid = objid
			where classid = 'pg_rewrite'::regclass and ev_class = to_regclass({view}) and refobjid = pg_class.oid)
		from pg_class where oid = split_part({noted}, ' ', 1)::oid and oid <> {regclass}`}
}

// sqliteIdentity is the last id of the table. SQLite has nothing else that distinguishes the table from an earlier one. So the
// relay raises the last id to the current time in milliseconds. If ids start again, they are lower.
func sqliteIdentity() identity {
	const now = `(select coalesce(max(seq), 0) from {sequences} where name = {name} collate nocase)`
	return identity{
		now: now, same: now + ` >= cast({noted} as integer)`,
		lasting: `exists (select 1 from {schema}
			where type = 'table' and name = {name} collate nocase and sql like '%autoincrement%')`,
		begin: []string{
			`insert into {sequences} (name, seq) select {name}, 0
				where not exists (select 1 from {sequences} where name = {name} collate nocase)`,
			`update {sequences} set seq = max(seq, ` + sqliteNow + `) where name = {name} collate nocase`,
		},
	}
}

// of returns the phrases for a table with a saved identity, or for any table if noted is "".
func (i identity) of(t Table, noted string) []string {
	schema, name := "", string(t)
	if dot := strings.LastIndexByte(name, '.') + 1; dot > 0 {
		schema, name = name[:dot], name[dot:]
	}
	phrases := []string{
		"{regclass}", literal(t.quoted("")) + "::regclass", "{view}", literal(t.quoted("_rows")),
		"{name}", literal(name), "{sequences}", Table(schema + "sqlite_sequence").quoted(""),
		"{schema}", Table(schema + "sqlite_master").quoted(""), "{noted}", literal(noted),
	}
	names, same := strings.NewReplacer(phrases...), "true"
	if noted != "" {
		same = names.Replace(i.same)
	}
	return append(phrases, "{identity}", names.Replace(i.now), "{same}", same)
}

// literal returns a string literal for a statement.
func literal(text string) string { return "'" + strings.ReplaceAll(text, "'", "''") + "'" }

var (
	// errReplaced means that the ids with positions may belong to other rows.
	errReplaced = errors.New("the outbox was made anew, or its ids begin again")

	errReusedIDs = errors.New("the outbox gives the ids of removed rows again: make it anew, " +
		"with `id integer primary key autoincrement`")
	errStaleView = errors.New("the view of the outbox shows a table that was renamed: drop the view, " +
		"and make it with omnibus relay init")
)

// of returns the lease for the rows of the outbox with a given identity.
func (l *lease) of(noted string) *lease {
	same := *l
	same.tables = l.in(l.dialect, l.hasView, noted)
	return &same
}

// identify checks whether the positions belong to the current table. If they do not, it drops them.
func (q *queue) identify(ctx context.Context, before string) error {
	noted, same := q.lease.of(before), false
	if before != "" {
		if err := noted.row(ctx, q.lease.db, []any{&same}, `select {same}`); err != nil {
			return err
		}
	}
	if same {
		q.lease = noted
		return nil
	}
	tx, err := q.lease.begin(ctx, q.lease.db)
	if err != nil {
		return err
	}
	defer tx.Rollback()
	// This statement comes first, so that no other relay takes over meanwhile.
	err = q.lease.lockState(ctx, tx)
	if err == nil && before != "" {
		err = q.giveUp(ctx, tx, noted)
	}
	if err == nil {
		err = q.note(ctx, tx)
	}
	if err != nil {
		return err
	}
	q.mu.saved = q.mu.next
	return tx.Commit()
}

// giveUp drops the positions of the saved outbox's rows.
func (q *queue) giveUp(ctx context.Context, tx *sql.Tx, noted *lease) error {
	q.log.Warn("the outbox was recreated or restored from a dump, or its ids begin again: all rows that it has are sent, " +
		"also those that were sent before")
	if renamed := q.lease.dialect.identity.renamed; renamed != "" {
		name, shown := "", false
		err := tx.QueryRowContext(ctx, noted.sql(renamed)).Scan(&name, &shown)
		switch {
		case err == nil && shown:
			return fmt.Errorf("%w (it shows %s)", errStaleView, name)
		case err == nil:
			q.log.Warn("rows that are left in the earlier outbox are not sent: insert them into this one", "earlier", name)
		case !errors.Is(err, sql.ErrNoRows):
			return err
		}
	}
	var pages []int64
	for _, p := range q.mu.pages {
		pages = append(pages, int64(p.first))
		q.mu.vanished.add(p.first, p.end(), len(p.rows))
	}
	if err := q.lease.deletePages(ctx, tx, pages); err != nil {
		return err
	}
	q.mu.pages, q.mu.known, q.mu.gaps = nil, make(idSet), make(map[broker.TopicPartition]gap)
	return q.lease.ageRefused(ctx, tx)
}

// note saves the identity of the current table.
func (q *queue) note(ctx context.Context, tx *sql.Tx) error {
	lasting, now := false, ""
	query := q.lease.sql(`select ` + q.lease.dialect.identity.lasting)
	if err := tx.QueryRowContext(ctx, query).Scan(&lasting); err != nil {
		return err
	}
	if !lasting {
		return errReusedIDs
	}
	for _, statement := range q.lease.dialect.identity.begin {
		if _, err := tx.ExecContext(ctx, q.lease.sql(statement)); err != nil {
			return err
		}
	}
	if err := tx.QueryRowContext(ctx, q.lease.sql(`select {identity}`)).Scan(&now); err != nil {
		return err
	}
	q.lease = q.lease.of(now)
	_, err := q.writeMarks(ctx, tx, q.mu.marks)
	return err
}
