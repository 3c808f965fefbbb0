package sqloutbox

import (
	"context"
	"errors"
	"fmt"
	"strings"
)

// This file recognizes the copies of an outbox in MySQL: a loaded dump, a copied table and a replica.

// mysqlCreated is an expression for the creation times of the outbox and the relay's table, with the arguments of Table.createdArgs. A
// dump has the times that were saved, but loading it creates new tables. Some forms of ALTER TABLE change them too.
const mysqlCreated = `coalesce((select group_concat(unix_timestamp(create_time) order by table_name separator ' ')
	from information_schema.tables where table_schema = coalesce(nullif($1, ''), database()) and table_name in ($2, $3)), '')`

func (t Table) createdArgs() []any { return append(t.schemaArgs(""), t.schemaArgs("_relay")[1]) }

// saveCreated saves the creation times of new tables, because a dump may be made before the first relay starts.
func (l *lease) saveCreated(ctx context.Context) error {
	created := ""
	if err := l.queryRow(ctx, l.db, []any{&created}, `select `+mysqlCreated, l.createdArgs()...); err != nil {
		return err
	}
	_, err := l.exec(ctx, l.db, `update {_relay} set marks = json_object('created', $1) where marks is null`, created)
	return err
}

// checkReloaded warns if rows wait in tables that are not those of the last checkpoint.
func (q *queue) checkReloaded(ctx context.Context, before *checkpointExtras) error {
	if !q.lease.isMySQL() {
		return nil
	}
	hasRows, hasMarker := false, false
	err := q.lease.queryRow(ctx, q.lease.db, []any{&q.created, &hasRows, &hasMarker},
		`select `+mysqlCreated+`, exists (select 1 from {table} where {table has event}), {identity} <> ''`, q.lease.createdArgs()...)
	switch {
	case err != nil || !hasRows:
	case hasMarker && before.Outbox == "":
		q.log.Warn("a relay has worked on this outbox, but its checkpoint is gone: rows that it sent and did not delete are sent again")
	case before.Created != "" && q.created != before.Created:
		q.log.Warn("the outbox's tables were recreated or altered: if they were loaded from a dump, rows sent after that state may be sent again; " +
			"if ids were set back after a kill, a new row that equals a sent one with its id counts as sent")
	}
	return err
}

// markerText is in the row with the id -1. See mysqlIdentity.
const markerText = "omnibus relay needs this row, and does not send it"

// markerColumns returns the columns of that row for its token and for markerText.
func markerColumns(hasView bool) (token, text string) {
	if hasView {
		return "aggregatetype", "payload"
	}
	return "topic", "value"
}

// replaceCopiedMarker inserts the row with the id -1 after that had no effect, and returns the identity. If the rows were copied from
// another table, the old marker has got another id, and its other unique columns conflict with those of the new one.
func (l *lease) replaceCopiedMarker(ctx context.Context, tx querier) (identity string, err error) {
	token, text := markerColumns(l.hasView)
	var copies []outboxRowRef
	var id int64
	err = l.query(ctx, tx, func() error {
		copies = append(copies, outboxRowRef{id: id})
		return nil
	}, []any{&id}, `select {serial} from {table}
		where `+token+` like '________ ____ ____ ____ ____________' and cast(`+text+` as char) = json_quote('`+markerText+`')`)
	if err == nil {
		_, err = l.execRowsAffected(ctx, tx, `delete t from {each listed} {table} {by id}`, l.idListArgument(copies))
	}
	if err == nil {
		_, err = l.execRowsAffected(ctx, tx, l.identity().begin[0])
	}
	if err != nil {
		return "", err
	}
	var reasons []string
	code, reason := 0, ""
	err = l.query(ctx, tx, func() error {
		if noDefault := 1364; code != noDefault {
			reasons = append(reasons, reason)
		}
		return nil
	}, []any{new(string), &code, &reason}, `show warnings`)
	if err == nil {
		err = tx.QueryRowContext(ctx, l.expandSQL(`select {identity}`)).Scan(&identity)
	}
	if err == nil && identity == "" && len(reasons) == 0 {
		err = fmt.Errorf("%w: %s rejects the row with the id -1, which the relay needs: make its column %s a text of at least 36 characters",
			errUnsupported, l.Table, token)
	} else if err == nil && identity == "" {
		err = fmt.Errorf("%w: %s rejects the row with the id -1, which the relay needs (%s): change that constraint or trigger, or delete the conflicting row",
			errUnsupported, l.Table, strings.Join(reasons, "; "))
	}
	return identity, err
}

// errReplica makes a relay wait. On a replica it would send the rows that the source's relay sends, and its deletes would break the
// replication. Stopped threads do not show a promotion, because they may start again.
var errReplica = errors.New("the server is a replica, where no relay works: connect to its source, " +
	"or execute `reset replica all` if it was promoted")

// checkNotReplica returns errReplica if the server has a source. MariaDB shows every account whether it is applying changes. The rest
// needs the right REPLICATION CLIENT, or REPLICA MONITOR.
func (l *lease) checkNotReplica(ctx context.Context, on connection) error {
	if !l.isMySQL() {
		return nil
	}
	return l.withTx(ctx, on, func(tx querier) error {
		threads, listSources := 0, `show replica status`
		err := l.query(ctx, tx, func() error {
			if listSources = `show all replicas status`; threads > 0 { // only MariaDB has this variable
				return errReplica
			}
			return nil
		}, []any{new(string), &threads}, `show global status like 'Slaves_running'`)
		if err != nil {
			return err
		}
		sources, err := tx.QueryContext(ctx, listSources)
		if err != nil {
			if strings.Contains(err.Error(), "Error 1227") { // the right is missing
				return nil
			}
			return err
		}
		defer sources.Close()
		if sources.Next() {
			return errReplica
		}
		return sources.Err()
	})
}
